package scan

import (
	"context"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/rows"
)

// The log may say that all rows of a file match, but its statistics can be false. This file decides what spares the
// test of these rows: partition values, and for a count also the file's own statistics.

// matchesUnread reports whether all rows of a file match Query.Where, whatever the file contains. In doubt, it returns
// false, and the test of the rows reports any error.
func (p *plan) matchesUnread(f File) bool {
	if !f.AllMatch || !p.readsData {
		return f.AllMatch
	}
	filter, err := p.filter()
	if err != nil {
		return false
	}
	all, err := filter.MatchesHulls(f.PartitionValues, nil)
	return all && err == nil
}

// matcherFor returns the matcher for the wanted rows of an open file.
func (p *plan) matcherFor(ctx context.Context, f File, data *rows.File) (*rows.Matcher, error) {
	foundByKeys := data.Among != nil
	if p.filter == nil || foundByKeys && p.keysDecide || p.matchesUnread(f) {
		return p.everyRow, nil
	}
	filter, err := p.filter()
	if err != nil || !p.onlyCounts || !f.AllMatch {
		return filter, err
	}
	all, err := filter.MatchesByFooter(ctx, data)
	if all {
		return p.everyRow, nil
	}
	return filter, err
}

// loggedMatches returns the number of rows of a file that match according to the log, if the log has that number.
func (p *plan) loggedMatches(f File) (n int64, known bool) {
	if !f.AllMatch || p.Keys != nil {
		return 0, false
	}
	n, known = colstats.Statistics(f.Stats).NumRecords()
	if f.DeletionVector != nil {
		known = known && f.DeletionVector.Cardinality >= 0
		n -= f.DeletionVector.Cardinality
	}
	if !known || n < 0 {
		return 0, false
	}
	return n, true
}
