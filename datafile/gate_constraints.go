package datafile

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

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

// checkConstraint checks a range of rows.
func (t *Table) checkConstraint(c *constraint, r *storedRows, exempt datacolumn.RowSet, from, to int) error {
	rows := &filter.Rows{Row: *t.row(r, c.violation.Columns(), from, to), Len: to - from}
	defer rows.Release()
	var violations filter.Outcome
	checked := without(bitset.Range(0, rows.Len), bitset.Slice(exempt, from, to))
	if err := c.filter.Apply(&violations, rows, checked); err != nil {
		return err
	}
	first := violations.First()
	if first < 0 {
		return nil
	}
	failure := &RowError{Row: int64(from + first), Column: c.column, Reason: "the row violates " + c.text}
	switch {
	case bitset.Has(violations.Undecided, first):
		failure.Err = c.filter.Explain(rows, first)
	case c.generates != nil && !slices.Contains(r.computed, c.generates):
		failure.Reason += "; leave the column out, and the table computes it"
	}
	return failure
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
