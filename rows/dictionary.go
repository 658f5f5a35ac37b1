package rows

import (
	"bytes"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/bitset"
	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/internal/base/codeset"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Most conditions are about one column, and most columns have a dictionary. Such a condition is evaluated once for each
// value of the dictionary. A row then costs one lookup in a table, and no row is read if no value matches.

// A condition is the AND of all conjuncts of a read that use only one column.
type condition struct {
	column  *schema.Column
	read    *predicate.Predicate
	program *vectorized.Program
}

// conditions are the parts of a read.
type conditions struct {
	list     []condition
	complete bool // the read has no other conjunct
}

// splitRead returns the conditions of a read.
func splitRead(read *predicate.Predicate) conditions {
	c := conditions{complete: true}
	var columns []*schema.Column
	conjuncts := map[*schema.Column][]predicate.Expr{}
	for _, e := range predicate.Conjuncts(read.Root) {
		used := predicate.ColumnsOf(e)
		if len(used) != 1 || !(&predicate.Predicate{Root: e}).Deterministic() {
			c.complete = false
			continue
		}
		conjuncts[used[0]] = append(conjuncts[used[0]], e)
		if len(conjuncts[used[0]]) == 1 {
			columns = append(columns, used[0])
		}
	}
	for _, column := range columns {
		part := &predicate.Predicate{Root: predicate.AllOf(conjuncts[column]...), Table: read.Table, Env: read.Env}
		program, err := vectorized.Compile([]*predicate.Predicate{part}, vectorized.Options{Verdicts: true, Workers: 1})
		if err != nil {
			c.complete = false
			continue
		}
		c.list = append(c.list, condition{column, part, program})
	}
	return c
}

// filterByDictionaries removes rows for which a condition is not TRUE. It reports whether all other rows are known to
// match.
func (s *scan) filterByDictionaries(ctx context.Context, rows *Selection) (bool, error) {
	o := datacolumn.GroupOptions{Allocator: s.o.Allocator, UseIndex: rows.Count() < rows.Len, Codes: true}
	all := s.conditions()
	decided := all.complete
	for _, c := range all.list {
		if datacolumn.RowSet(rows.Rows).Next(0) < 0 {
			return true, nil
		}
		applied, err := s.apply(ctx, c, rows, o)
		if err != nil {
			return false, err
		}
		decided = decided && applied
	}
	return decided, nil
}

// apply removes the rows for which a condition is not TRUE. If it can't, it removes none and returns false.
func (s *scan) apply(ctx context.Context, c condition, rows *Selection, o datacolumn.GroupOptions) (bool, error) {
	source := &s.columns[slices.Index(s.Matcher.columns, c.column)]
	if !source.ordered || source.upper != nil {
		return false, nil
	}
	if source.constant != nil {
		matches, ok := s.appendMatches(nil, c, source.constant)
		if ok && matches[0] == 0 {
			clear(rows.Rows)
		}
		return ok, nil
	}
	if coded, err := s.parquet.Coded(rows.Group, source.data); !coded {
		return false, err
	}
	group, err := s.parquet.OpenGroup(ctx, rows.Group, []*datacolumn.Column{source.data}, o)
	if err != nil {
		return false, err
	}
	defer group.Close()
	n, err := group.Codes()
	if err != nil || int64(n) > max(rows.Count(), datacolumn.BatchRows) { // evaluating the rows is less work
		return false, err
	}
	switch matches, ok := s.judgeCodes(ctx, c, group, n); {
	case !ok:
		return false, nil
	case bytes.IndexByte(matches, 1) < 0:
		clear(rows.Rows)
	case bytes.IndexByte(matches, 0) >= 0:
		return true, keepCodes(ctx, group, setOf(matches), rows)
	}
	return true, nil
}

// judgeCodes returns 1 for each of n codes whose value matches, and 0 for the others. It returns false if some value
// can't be read or evaluated. That is only an error if a row has the value, which the caller finds out.
func (s *scan) judgeCodes(ctx context.Context, c condition, group *datacolumn.Group, n int) (matches []byte, ok bool) {
	s.matches = slices.Grow(s.matches[:0], n)
	for matches = s.matches; len(matches) < n; {
		values, err := group.Decode(len(matches), min(n-len(matches), datacolumn.BatchRows))
		if err != nil {
			return nil, false
		}
		matches, ok = s.appendMatches(matches, c, values)
		values.Release()
		if !ok || ctx.Err() != nil {
			return nil, false
		}
	}
	return matches, true
}

// appendMatches appends 1 for each value for which a condition is TRUE, and 0 for the others.
func (s *scan) appendMatches(dst []byte, c condition, values arrow.Array) (_ []byte, ok bool) {
	layout := c.program.Layout()
	columns := slices.Repeat([]arrow.Array{values}, len(layout.Demands))
	facts, err := colstats.BatchFromValues(layout, values.Len(), columns)
	if err != nil {
		return nil, false
	}
	defer facts.Release()
	verdicts, err := c.program.Eval(facts, &s.scratch)
	if err != nil {
		return nil, false
	}
	rows := &cell.Row{Columns: []*schema.Column{c.column}, Arrays: []arrow.Array{values}}
	o := s.matchBy(verdicts, c.read, bitset.Range(0, values.Len()), rows)
	for rows.Index = range bitset.Each(o.doubt) {
		match, err := s.decide(c.read, rows)
		if err != nil || match == maybe {
			return nil, false
		}
		bitset.SetIf(o.yes, rows.Index, match == yes)
	}
	first := len(dst)
	dst = append(dst, make([]byte, values.Len())...)
	for i := range bitset.Each(o.yes) {
		dst[first+i] = 1
	}
	return dst, true
}

// setOf returns the set of the codes for which matches has 1.
func setOf(matches []byte) *codeset.Set {
	set := new(codeset.Set)
	set.Reset(len(matches))
	for code, match := range matches {
		if match == 1 {
			set.Add(code)
		}
	}
	return set
}

// keepCodes removes the rows whose code doesn't match.
func keepCodes(ctx context.Context, group *datacolumn.Group, matches *codeset.Set, rows *Selection) error {
	mask := datacolumn.Mask{Set: rows.Rows}
	var others, matching datacolumn.RowSet
	for rest := (datacolumn.Run{To: rows.Len}); ctx.Err() == nil; {
		r := mask.Next(rest)
		if r.Len() == 0 {
			return nil
		}
		codes, err := group.ReadCodes(r.From, int(r.Len()))
		if err != nil {
			return err
		}
		others = mask.In(r, others)
		matching = slices.Grow(matching[:0], len(others))[:len(others)]
		codeset.Match(matches, matching, codes)
		for word := range others {
			others[word] &^= matching[word]
		}
		mask.Set.Remove(r.From, others)
		rest.From = r.To
	}
	return ctx.Err()
}
