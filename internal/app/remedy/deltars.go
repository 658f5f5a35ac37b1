package remedy

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
)

// readsByKeys matches the releases of Python's deltalake from 1.7 on. Their merges read only by the source's keys.
var readsByKeys = lazy.Regexp(`^delta-rs:py-(?:1\.(?:[7-9]|\d\d)|[2-9])\.`)

// unstreamed returns the remedy for a merge that reads more than its keys need. It returns none if the winner shows
// that the table's jobs run on a release that doesn't need it.
func (s *situation) unstreamed() []Remedy {
	if readsByKeys().MatchString(s.Conflict.Winner.Engine) {
		return nil
	}
	return []Remedy{{
		Text: "Before 1.7, a merge that streams its source, as it does by default, doesn't know the source's keys. " +
			"Upgrade, or hold the source in memory. Then jobs don't conflict if their ranges of keys are in " +
			"different files:",
		Python: "table.merge(source, predicate, streamed_exec=False, …)",
	}}
}

const separateFiles = "Jobs that change rows of the same file conflict, whatever their keys are. Partition the table " +
	"by a column that tells the jobs apart, and compare it with literals in each job. Or run the jobs one after the " +
	"other."

// replacedAllFiles reports whether the winner has removed as many files as the job found in the table.
func replacedAllFiles(ctx context.Context, job Job) bool {
	if job.Removed == 0 {
		return false
	}
	files := 0
	for _, err := range job.Snapshot.Adds(ctx) {
		files++
		if err != nil || files > job.Removed {
			return false
		}
	}
	return true
}

func (s *situation) onDeltaRS() []Remedy {
	const compares = "delta-rs compares the condition with the minimum and maximum of each new file"
	switch {
	case s.Rearranged:
		return one(compactAlone)
	case s.replacedAll && (len(s.reads.keys) > 0 || s.Txn == nil && s.Conflict.Kind == conflict.ConcurrentAppend):
		return one("The winner rewrote every file of the table, so no condition avoids it. " + separateFiles)
	case s.Txn == nil && s.Conflict.Kind == conflict.ConcurrentAppend:
		return append(s.unstreamed(), Remedy{Text: separateFiles})
	case s.Txn == nil:
		return one("For an append, an overwrite without a predicate and, before 1.7, a compaction, delta-rs counts " +
			"every file as read. Retry these on a conflict, or run them while no other job deletes or changes rows.")
	case s.Conflict.Reason == conflict.WholeTableRead:
		overwrite := Remedy{
			Text: "The job reads the whole table, as a merge with when_not_matched_by_source does, before 1.7 even " +
				"if that clause has a filter. Overwrite with a predicate instead, which selects the job's rows.",
		}
		if i := slices.IndexFunc(s.filter.literals, func(c compared) bool { return len(c.values) > 0 }); i >= 0 {
			overwrite.Python = fmt.Sprintf(`write_deltalake(table, rows, mode="overwrite", predicate=%s)`,
				strconv.Quote(inStandardSQL(s.filter.literals[i]).sql()))
		}
		return []Remedy{overwrite}
	}
	var list []Remedy
	if len(s.reads.keys) > 0 {
		list = s.unstreamed()
	}
	if s.samePartition || slices.ContainsFunc(s.partitions, s.reads.restricts) {
		return append(list,
			one("Both jobs touch the same partition, and files whose ranges of values overlap. Give each job its own "+
				"range and its own files, or run the jobs one after the other.")...)
	}
	if s.reads.hasConstants() {
		return append(list,
			one(compares+
				". Write files that hold the rows of one job each, for example by partitions. Or run the jobs one "+
				"after the other.")...)
	}
	text := compares + ", but only where it compares columns with literals. Add a comparison that tells the jobs apart"
	if columns := slices.Concat(s.partitions, s.reads.keys); len(columns) > 0 {
		text += fmt.Sprintf(", such as one of %s with the values that the job changes", s.alias+columns[0])
	}
	if len(s.reads.keys) > 0 {
		text += fmt.Sprintf(". The source's keys are enough: add %[1]s IN (…) with all of them, "+
			"or %[1]s BETWEEN … AND … with the smallest and the greatest", s.alias+s.reads.keys[0])
	}
	list = append(list, Remedy{Text: text + "."})
	if s.Removed > 0 {
		list = append(list, Remedy{Text: "The winner rewrote files, so that may not be enough. " + separateFiles})
	}
	return list
}

// inStandardSQL respells the strings of a comparison. Spark escapes a quote with a backslash, and others double it.
func inStandardSQL(c compared) compared {
	c.values = slices.Clone(c.values)
	for i, v := range c.values {
		e, _ := predicate.Parse(v, predicate.ParseOptions{}) // what isn't a string stays as it is
		if literal, ok := e.(*predicate.Literal); ok && strings.ContainsAny(v[:1], `'"`) {
			c.values[i] = "'" + strings.ReplaceAll(literal.Value.S, "'", "''") + "'"
		}
	}
	return c
}
