package datafile

import (
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// freeScratch saves an allocation of the kernels' buffers for each batch.
var freeScratch = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

// checkConstraints returns an error about the first row that violates a constraint.
func (t *Table) checkConstraints(r *storedRows, rules *rules) error {
	for _, c := range rules.constraints {
		if slices.Contains(r.computed, c.generates) && c.generates.exact {
			continue
		}
		exempt := t.exempt(c, r, rules)
		for from := 0; from < r.len; from += colstats.MaxBatchLen {
			if err := t.checkConstraint(c, r, exempt, from, min(from+colstats.MaxBatchLen, r.len)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkConstraint checks a range of rows. The program excludes nearly all of them. The column evaluator decides the
// others, and leaves the doubtful ones to the scalar evaluator.
func (t *Table) checkConstraint(c *constraint, r *storedRows, exempt datacolumn.RowSet, from, to int) error {
	rows := t.row(r, c.violation.Columns(), from, to)
	defer datacolumn.Release(rows.Arrays)
	layout := c.program.Layout()
	values := make([]arrow.Array, len(layout.Demands))
	for i, d := range layout.Demands {
		values[i] = rows.Of(d.Column)
	}
	batch, err := colstats.BatchFromValues(layout, to-from, values)
	if err != nil {
		return err
	}
	defer batch.Release()
	scratch := freeScratch.Get().(*vectorized.Scratch)
	defer freeScratch.Put(scratch)
	verdicts, err := c.program.Eval(batch, scratch)
	if err != nil {
		return err
	}
	if !bitset.Any(verdicts.May) {
		return nil
	}
	suspects := bitset.New(to - from)
	doubt := bitset.New(to - from)
	c.compiled().Match(suspects, doubt, verdicts.May, rows)
	for word := range suspects {
		suspects[word] |= doubt[word]
	}
	suspects = without(suspects, bitset.Slice(exempt, from, to))
	for rows.Index = range bitset.Each(suspects) { // the first row that isn't doubtful ends the loop
		violated, err := c.violation.Eval(rows)
		if err != nil || !violated.Null && violated.I != 0 {
			row := int64(from + rows.Index)
			reason := "the row violates " + c.text
			if c.generates != nil && err == nil && !slices.Contains(r.computed, c.generates) {
				reason += "; leave the column out, and the table computes it"
			}
			return &RowError{Row: row, Column: c.column, Reason: reason, Err: err}
		}
	}
	return nil
}

// row returns the values of some columns in a range of rows, for evaluating an expression. The caller releases the
// arrays.
func (t *Table) row(r *storedRows, columns []*schema.Column, from, to int) *cell.Row {
	row := &cell.Row{Columns: columns}
	for _, c := range columns {
		var a arrow.Array
		if i := indexOf(t.columns, c.Path[0]); i >= 0 {
			a = cell.Below(r.columns[i], c.Path[1:])
		}
		if a != nil {
			a = array.NewSlice(a, int64(from), int64(to))
		} else {
			a = datacolumn.Absent(c.Type, to-from, zeroed.Allocator(nil))
		}
		row.Arrays = append(row.Arrays, a)
	}
	return row
}
