package filter

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A Sieve is the [datacolumn.Sieve] of a predicate, for one decoder.
type Sieve struct {
	Conditions *Conditions
	Sources    []Source // must have all columns of the predicate
	Allocator  memory.Allocator
	// Undecided gets the position of an undecided row in the file, and the result of [Filter.Explain]. All matches
	// before that row have been kept. If it returns nil, the row is kept too.
	Undecided func(row int64, cause error) error
	// TrustsFooter ends a row group if no value of a dictionary matches, and the footer says that all pages use it. A
	// false footer then hides rows, as false statistics do.
	TrustsFooter bool

	Evaluated int64 // counts the rows that it has got

	// These belong to the current row group.
	group  *datacolumn.Group
	stages []*stage // in the order of evaluation
	whole  *stage

	// These belong to the current call of Sift.
	ctx     context.Context
	keep    func([]int64) error
	windows float64 // about how many calls are left for the row group, including this one
}

// A stage applies a condition in one row group.
type stage struct {
	*condition
	sources []int   // the positions of its columns in Sieve.Sources
	bytes   float64 // that a row of them has in the file
	rank    float64 // the cost of dropping a row

	table   table
	outcome Outcome
	kept    []int64 // buffer
}

// Columns implements [datacolumn.Sieve].
func (s *Sieve) Columns() []*datacolumn.Column { return DataColumns(s.Sources) }

// errNoMatch reports that a condition is TRUE for no value in the dictionaries of the row group.
var errNoMatch = errors.New("no row can match")

// Sift implements [datacolumn.Sieve].
func (s *Sieve) Sift(
	ctx context.Context, g *datacolumn.Group, rows []int64, keep func([]int64) error,
) (more bool, err error) {
	if g != s.group {
		s.open(g)
	}
	s.ctx = ctx
	s.keep = keep
	s.windows = float64(g.Left) / float64(len(rows))
	s.Evaluated += int64(len(rows))
	s.order()
	err = s.narrow(s.stages, rows, false)
	if errors.Is(err, errNoMatch) {
		return false, nil
	}
	return true, err
}

func (s *Sieve) open(g *datacolumn.Group) {
	s.group = g
	s.whole = s.newStage(s.Conditions.whole)
	s.stages = s.stages[:0]
	for _, c := range s.Conditions.parts {
		s.stages = append(s.stages, s.newStage(c))
	}
}

func (s *Sieve) newStage(c *condition) *stage {
	st := &stage{condition: c}
	for _, column := range c.columns {
		i := slices.IndexFunc(s.Sources, func(source Source) bool { return source.Column == column })
		st.sources = append(st.sources, i)
		st.bytes += s.group.StoredBytes(i)
	}
	return st
}

// order sorts the stages by their cost for each row that they drop, which is best for independent conditions
// (Hellerstein and Stonebraker, "Predicate Migration", 1993). The order must not change within a call of Sift, because
// a column can't go back to rows that it has skipped.
func (s *Sieve) order() {
	for _, st := range s.stages {
		cost := 1 + st.bytes
		if st.table.status != judged {
			cost += st.effort
		}
		st.rank = cost / st.dropShare()
	}
	slices.SortStableFunc(s.stages, func(a, b *stage) int { return cmp.Compare(a.rank, b.rank) })
}

// narrow passes some rows through stages, and keeps those that are left. undecided says that earlier stages have left
// such rows. Large rows go through the stages in several parts.
func (s *Sieve) narrow(stages []*stage, rows []int64, undecided bool) error {
	switch {
	case len(rows) == 0:
		return nil
	case len(stages) == 0 && undecided:
		return s.settle(rows)
	case len(stages) == 0:
		return s.keep(rows)
	}
	st := stages[0]
	for len(rows) > 0 {
		n, err := s.apply(st, rows)
		if err != nil {
			return err
		}
		kept := st.possible(rows[:n])
		st.count(n, len(kept))
		if err := s.narrow(stages[1:], kept, undecided || bitset.Any(st.outcome.Undecided)); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// apply sets the outcome of a stage for the first of some rows, and returns their number.
func (s *Sieve) apply(st *stage, rows []int64) (n int, err error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	if err := s.judge(st, float64(len(rows))*s.windows); err != nil {
		return 0, err
	}
	if st.table.status == judged {
		if n, err = s.group.LoadCodes(st.sources, rows); err != nil || st.table.lookUp(&st.outcome, rows[:n]) {
			return n, err
		}
	}
	if n, err = s.group.Load(st.sources, rows); err != nil {
		return 0, err
	}
	values, err := s.evaluate(st, rows[:n])
	values.Release()
	if err != nil { // such as for a value that can't be converted, whose row another condition may drop
		st.outcome.clear(n)
		st.outcome.Undecided = bitset.Range(0, n)
	}
	return n, nil
}

// evaluate sets the outcome of a stage by the values of some rows that its columns hold. The caller releases these
// values, also after an error.
func (s *Sieve) evaluate(st *stage, rows []int64) (*Rows, error) {
	values := &Rows{Len: len(rows)}
	for _, i := range st.sources {
		data, err := s.group.Array(i, rows)
		if err == nil {
			err = values.Add(&s.Sources[i], data, s.Allocator)
		}
		if err != nil {
			return values, err
		}
	}
	return values, leaf.Guard(func() error { return st.Apply(&st.outcome, values, bitset.Range(0, len(rows))) })
}

// possible returns those of some rows that match or are undecided. The result is valid until the next call.
func (st *stage) possible(rows []int64) []int64 {
	o := &st.outcome
	o.open = append(o.open[:0], o.Yes...)
	for w, word := range o.Undecided {
		o.open[w] |= word
	}
	if bitset.Count(o.open) == len(rows) {
		return rows
	}
	if first := rows[0]; rows[len(rows)-1]-first == int64(len(rows)-1) { // the rows are consecutive
		st.kept = bitset.AppendPositions(st.kept[:0], o.open, first)
		return st.kept
	}
	kept := bitset.AppendPositions(st.kept[:0], o.open, 0)
	for i, at := range kept {
		kept[i] = rows[at]
	}
	st.kept = kept
	return kept
}

// settle takes rows that no condition has dropped, and of which some may be undecided. The whole predicate tells which
// these are, and which error comes first.
func (s *Sieve) settle(rows []int64) error {
	for len(rows) > 0 {
		n, err := s.group.Load(s.whole.sources, rows)
		if err != nil {
			return err
		}
		if err := s.settleHeld(rows[:n]); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// settleHeld is like settle, for rows that all columns hold.
func (s *Sieve) settleHeld(rows []int64) error {
	values, err := s.evaluate(s.whole, rows)
	defer values.Release()
	if err != nil {
		return err
	}
	possible := s.whole.possible(rows)
	for i := range bitset.Each(s.whole.outcome.Undecided) {
		before, _ := slices.BinarySearch(possible, rows[i])
		if err := s.narrow(nil, possible[:before], false); err != nil {
			return err
		}
		possible = possible[before:]
		cause := leaf.Guard(func() error { return s.whole.Explain(values, i) })
		if err := s.Undecided(s.group.First+rows[i], cause); err != nil {
			return err
		}
	}
	return s.narrow(nil, possible, false)
}
