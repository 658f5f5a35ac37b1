package scan

import (
	"context"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Count returns the number of rows that [Open] would return. It takes the number of a file's rows from the log
// if the query has no predicate, or if the file's partition values prove it.
func Count(ctx context.Context, v Version, q Query) (int64, error) {
	p, err := newPlan(ctx, v, q, true)
	if err != nil {
		return 0, err
	}
	p.Ordered = false
	n, err := p.countLogged(ctx)
	if err != nil {
		return 0, err
	}
	if q.Limit > 0 {
		if p.Limit -= n; p.Limit <= 0 {
			return q.Limit, nil
		}
	}
	for batch, err := range Batches(func() (*Reader, error) { return newReader(ctx, p), nil }) {
		if err != nil {
			return 0, err
		}
		n += batch.NumRows()
	}
	return n, nil
}

// countLogged returns the matches that the log knows of, and sets p.files to the files that have to be read.
func (p *plan) countLogged(ctx context.Context) (n int64, err error) {
	reset := func() {
		n = 0
		p.files = nil
	}
	count := func(f File) {
		if matches, known := p.loggedMatches(f); known && p.matchesUnread(f) {
			n += matches
		} else {
			p.files = append(p.files, f)
		}
	}
	if p.version.sift == nil || p.readsData || p.Keys != nil { // nearly all files are read, which takes their adds
		err = p.version.eachPart(ctx, p.where, func(part []File, first bool) error {
			if first {
				reset()
			}
			for _, f := range part {
				count(f)
			}
			return nil
		})
		return n, err
	}
	sieve := fileindex.Sieve{Fields: storedadds.Rows, Reset: reset}
	sieve.Settle = func(b *fileindex.Batch) (unsettled []int, _ error) {
		var all storedadds.Totals
		all.Add(b.Columns)
		if all.Rows != storedadds.Unknown && b.MatchesAll() {
			n += all.Rows
			return nil, nil
		}
		for i := range b.Len {
			if rows := b.LiveRows(i); rows != storedadds.Unknown && b.Verdict(i) == vectorized.All {
				n += rows
			} else {
				unsettled = append(unsettled, i)
			}
		}
		return unsettled, nil
	}
	trimmer := live.Trimmer{}
	sieve.Visit = func(part []fileindex.Match) error {
		for _, m := range part {
			trimmer.Trim(m.Add)
			count(File{Add: m.Add, AllMatch: m.All})
		}
		return nil
	}
	err = p.version.sift(ctx, []conflict.Read{{Expr: p.where}}, sieve)
	return n, err
}
