package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/internal/engine/confirm"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// compileWhole returns a matcher that can prove that all rows of a file match.
func (v *View) compileWhole(bound *predicate.Predicate) (_ *rows.Matcher, err error) {
	reads := []*predicate.Predicate{bound}
	o := v.rowOptions()
	if o.Program, err = vectorized.Compile(reads, vectorized.Options{Verdicts: true, Workers: 1}); err != nil {
		return nil, err
	}
	return rows.Compile(reads, o)
}

// readsData reports whether a predicate has a column that isn't a partition column.
func readsData(bound *predicate.Predicate) bool {
	return slices.ContainsFunc(bound.Columns(), func(c *schema.Column) bool { return !c.Partition })
}

// confirmAll tests the log's claim that all rows of a file match, which may rest on false statistics. It marks all rows
// if the partition values or the file confirm the claim, or if the file can no longer be read. Otherwise it marks none.
func (v *View) confirmAll(ctx context.Context, c *compiledRead, f File) (marks Marks, err error) {
	if !c.readsData {
		return Marks{All: true}, nil
	}
	matcher, err := c.whole()
	if err != nil {
		return Marks{}, err
	}
	if marks.All, err = matcherOps.MatchesPartition(matcher, f.PartitionValues); err != nil || marks.All {
		return marks, err
	}
	err = confirm.Read(ctx, v.Source, f.Add, func(data *rows.File) (err error) {
		marks.All, marks.fileRows, err = matcherOps.MatchesAll(matcher, ctx, data)
		return err
	})
	if confirm.IsUnreadable(err) {
		const text = "%s can't be read, so only the log's statistics show that all its rows match. " +
			"Further such files aren't listed: %v"
		c.warning.Do(func() { v.table.Warn(fmt.Sprintf(text, f.Path, err)) })
		return Marks{All: true}, nil
	}
	return marks, err
}
