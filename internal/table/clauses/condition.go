package clauses

import (
	"errors"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A sqlCondition is a [Condition] in SQL.
type sqlCondition struct {
	text    string // for errors
	columns []*schema.Column
	filter  *filter.Filter
}

// checkCondition binds a condition, and refuses it unless it can be evaluated exactly, and again after a conflict.
func (c *compiler) checkCondition(e predicate.Expr) (predicate.Expr, error) {
	if err := predicate.CheckQuotes(e, c.sourceTable); err != nil {
		return nil, err
	}
	bound, err := assign.BindExactly(e, c.joined, c.env)
	if err == nil && predicate.IsRandom(bound) {
		return nil, errors.New("a condition must have the same result each time: move the random part into the source")
	}
	return bound, err
}

// condition compiles the AND of some checked conjuncts. It returns nil if there are none.
func (c *compiler) condition(text string, conjuncts ...predicate.Expr) (Condition, error) {
	if len(conjuncts) == 0 {
		return nil, nil
	}
	bound, err := predicate.Bind(predicate.AllOf(conjuncts...), c.joined, c.env)
	if err != nil {
		return nil, err
	}
	c.noteDeciding(bound.Columns())
	return &sqlCondition{text: text, columns: bound.Columns(), filter: filter.New(bound, nil)}, nil
}

// Holds implements [Condition].
func (c *sqlCondition) Holds(p *Pairs, among []uint64) ([]uint64, error) {
	read, err := assign.Read(p, c.columns)
	if err != nil {
		return nil, err
	}
	defer datacolumn.Release(read.Arrays)
	rows := &filter.Rows{Row: read, Len: p.Len()}
	var outcome filter.Outcome
	if err := c.filter.Apply(&outcome, rows, among); err != nil {
		return nil, err
	}
	for i := range bitset.Each(outcome.Undecided) {
		return nil, p.InSource(&datafile.RowError{
			Row: int64(i), Err: c.filter.Explain(rows, i),
			Reason: fmt.Sprintf("%.200s can't be evaluated for %s", c.text, describe(read, i)),
		})
	}
	return outcome.Yes, nil
}

// describe returns the values of row i, for a message.
func describe(rows cell.Row, i int) string {
	rows.Index = i
	values := make([]string, len(rows.Columns))
	for at, c := range rows.Columns {
		text := rows.Value(c).SQL()
		if c.Type.Kind.Container() {
			text = rows.Arrays[at].ValueStr(i)
		}
		values[at] = fmt.Sprintf("%s = %.100s", c, text)
	}
	return strings.Join(values, ", ")
}

// passing returns the positions of the pairs for which a condition holds. nil always does.
func passing(c Condition, p *Pairs) (positions []int, err error) {
	holds := bitset.Range(0, p.Len())
	if c != nil {
		if holds, err = c.Holds(p, holds); err != nil {
			return nil, err
		}
	}
	return positionsOf(holds), nil
}

// positionsOf returns the set bits of a bitmap. The result is never nil, which would select all rows.
func positionsOf(bitmap []uint64) []int {
	positions := make([]int, 0, bitset.Count(bitmap))
	for i := range bitset.Each(bitmap) {
		positions = append(positions, i)
	}
	return positions
}
