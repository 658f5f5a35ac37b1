package rows

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/codeset"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Most columns have a dictionary, and most conditions are about one column, or about a few with small dictionaries.
// Such a condition is evaluated once for each combination of their values. A row then costs one lookup in a table, and
// no row is read if no combination matches.

// A condition is the AND of all conjuncts of a read that use the same columns.
type condition struct {
	columns []*schema.Column
	read    *predicate.Predicate
	program func() (*vectorized.Program, error) // compiles it when first needed
	// tooMany is set once a row group has had too many combinations. Others are alike, so their dictionaries aren't
	// read in vain.
	tooMany atomic.Bool
}

// rowsPerCombination is the least number of rows that pay for making a combination of several values.
const rowsPerCombination = 4

// conditions are the parts of a read.
type conditions struct {
	list     []*condition // those with fewer columns come first
	complete bool         // the read has no other conjunct
}

// splitRead returns the conditions of a read.
func splitRead(read *predicate.Predicate) conditions {
	c := conditions{complete: true}
	var conjuncts [][]predicate.Expr // parallel to c.list
	for _, e := range predicate.Conjuncts(read.Root) {
		used := predicate.ColumnsOf(e)
		if len(used) == 0 || !(&predicate.Predicate{Root: e}).Deterministic() {
			c.complete = false
			continue
		}
		slices.SortFunc(used, func(a, b *schema.Column) int { return slices.Compare(a.Path, b.Path) })
		i := slices.IndexFunc(c.list, func(other *condition) bool { return slices.Equal(other.columns, used) })
		if i < 0 {
			i = len(c.list)
			c.list, conjuncts = append(c.list, &condition{columns: used}), append(conjuncts, nil)
		}
		conjuncts[i] = append(conjuncts[i], e)
	}
	for i, part := range c.list {
		part.read = &predicate.Predicate{Root: predicate.AllOf(conjuncts[i]...), Table: read.Table, Env: read.Env}
		part.program = sync.OnceValues(func() (*vectorized.Program, error) {
			return vectorized.Compile([]*predicate.Predicate{part.read}, vectorized.Options{Verdicts: true, Workers: 1})
		})
	}
	slices.SortStableFunc(c.list, func(a, b *condition) int { return len(a.columns) - len(b.columns) })
	return c
}

// filterByDictionaries removes rows for which a condition is not TRUE. It reports whether all other rows are known to
// match.
func (s *scan) filterByDictionaries(ctx context.Context, rows *datacolumn.Selection) (bool, error) {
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
func (s *scan) apply(
	ctx context.Context, c *condition, rows *datacolumn.Selection, o datacolumn.GroupOptions,
) (bool, error) {
	most := max(rows.Count(), datacolumn.BatchRows) // beyond that, evaluating the rows is less work
	if len(c.columns) > 1 {
		if c.tooMany.Load() || rows.Count() < datacolumn.BatchRows {
			return false, nil
		}
		most = rows.Count() / rowsPerCombination
	}
	all, err := s.dictionariesOf(c.columns, rows.Group)
	if all == nil {
		return false, err
	}
	defer all.close()
	if err := all.open(ctx, s.parquet, rows.Group, o, most); err != nil {
		return false, err
	}
	if all.combinations > most {
		c.tooMany.Store(all.combinations > rows.Len/rowsPerCombination)
		return false, nil
	}
	switch matches, ok := s.judgeCombinations(ctx, c, all); {
	case !ok:
		return false, nil
	case bytes.IndexByte(matches, 1) < 0:
		clear(rows.Rows)
	case bytes.IndexByte(matches, 0) >= 0:
		return true, keepCodes(ctx, all, setOf(matches), rows)
	}
	return true, nil
}

// judgeCombinations returns 1 for each combination that matches, and 0 for the others. It returns false if one can't be
// read or evaluated. That is only an error if a row has it, which the caller finds out.
func (s *scan) judgeCombinations(ctx context.Context, c *condition, all *dictionaries) (matches []byte, ok bool) {
	s.matches = slices.Grow(s.matches[:0], int(all.combinations))
	for matches = s.matches; int64(len(matches)) < all.combinations; {
		values, err := all.decode(len(matches), s.o.Allocator)
		if err != nil {
			return nil, false
		}
		matches, ok = s.appendMatches(matches, c, &cell.Row{Columns: c.columns, Arrays: values})
		datacolumn.Release(values)
		if !ok || ctx.Err() != nil {
			return nil, false
		}
	}
	return matches, true
}

// appendMatches appends 1 for each row for which a condition is TRUE, and 0 for the others.
func (s *scan) appendMatches(dst []byte, c *condition, rows *cell.Row) (_ []byte, ok bool) {
	program, err := c.program()
	if err != nil {
		return nil, false
	}
	n, layout := rows.Arrays[0].Len(), program.Layout()
	var demanded []arrow.Array
	for _, d := range layout.Demands {
		demanded = append(demanded, rows.Of(d.Column))
	}
	facts, err := colstats.BatchFromValues(layout, n, demanded)
	if err != nil {
		return nil, false
	}
	defer facts.Release()
	verdicts, err := program.Eval(facts, &s.scratch)
	if err != nil {
		return nil, false
	}
	o := s.matchBy(verdicts, c.read, bitset.Range(0, n), rows)
	for rows.Index = range bitset.Each(o.doubt) {
		match, err := s.decide(c.read, rows)
		if err != nil || match == maybe {
			return nil, false
		}
		bitset.SetIf(o.yes, rows.Index, match == yes)
	}
	first := len(dst)
	dst = append(dst, make([]byte, n)...)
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

// keepCodes removes the rows whose combination doesn't match.
func keepCodes(ctx context.Context, all *dictionaries, matches *codeset.Set, rows *datacolumn.Selection) error {
	mask := datacolumn.Mask{Set: rows.Rows}
	var others, matching datacolumn.RowSet
	for rest := (datacolumn.Run{To: rows.Len}); ctx.Err() == nil; {
		r := mask.Next(rest)
		if r.Len() == 0 {
			return nil
		}
		codes, err := all.read(r)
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
