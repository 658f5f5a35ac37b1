package filter

import (
	"cmp"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Filter evaluates one predicate. It is immutable and safe for concurrent use. Each evaluator is compiled when a row
// first gets to it.
type Filter struct {
	read       *predicate.Predicate // nil matches every row
	program    func() (*vectorized.Program, error)
	expression func() *lanes.Expression
	conjuncts  func() []predicate.Expr
}

// New returns the filter of a bound predicate. nil matches every row. program is the compiled predicate, best with
// [vectorized.Options].Verdicts. It may be nil if it would exclude no selected row.
func New(read *predicate.Predicate, program *vectorized.Program) *Filter {
	return &Filter{
		read:       read,
		program:    func() (*vectorized.Program, error) { return program, nil },
		expression: sync.OnceValue(func() *lanes.Expression { return lanes.Compile(read.Root, &read.Env) }),
		conjuncts:  sync.OnceValue(func() []predicate.Expr { return predicate.Conjuncts(read.Root) }),
	}
}

// compile is like New, but compiles the program itself.
func compile(read *predicate.Predicate) *Filter {
	f := New(read, nil)
	f.program = sync.OnceValues(func() (*vectorized.Program, error) {
		return vectorized.Compile([]*predicate.Predicate{read}, vectorized.Options{Verdicts: true, Workers: 1})
	})
	return f
}

// An Outcome has the selected rows that match, and those that may. The zero value is ready for use.
type Outcome struct {
	Yes       []uint64
	Undecided []uint64 // see [Filter.Explain]

	open, matched []uint64 // buffers
}

// clear makes o the outcome in which none of n rows matches.
func (o *Outcome) clear(n int) {
	for _, bitmap := range []*[]uint64{&o.Yes, &o.Undecided, &o.matched} {
		*bitmap = append((*bitmap)[:0], make([]uint64, (n+63)/64)...)
	}
}

// First returns the first row that matches or is undecided, or -1.
func (o *Outcome) First() int {
	for w := range o.Yes {
		for i := range bitset.EachIn(w, o.Yes[w]|o.Undecided[w]) {
			return i
		}
	}
	return -1
}

// freeScratch saves an allocation of the kernels' buffers for each batch.
var freeScratch = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

// Apply overwrites o with the outcome for a selection, which is a bitmap of some rows. The rows must have all columns
// of the predicate. An error is about their arrays.
func (f *Filter) Apply(o *Outcome, rows *Rows, selection []uint64) error {
	o.clear(rows.Len)
	o.open = append(o.open[:0], selection...)
	if f.read == nil {
		copy(o.Yes, selection)
		return nil
	}
	if err := f.applyProgram(o, rows); err != nil || !bitset.Any(o.open) {
		return err
	}
	if f.lacksValues(rows) {
		copy(o.Undecided, o.open)
		return nil
	}
	f.expression().Match(o.matched, o.Undecided, o.open, &rows.Row)
	for w := range o.Yes {
		o.Yes[w] |= o.matched[w]
	}
	for i := range bitset.Each(o.Undecided) {
		if match, err := f.decide(rows, i); err == nil {
			bitset.Clear(o.Undecided, i)
			bitset.SetIf(o.Yes, i, match)
		}
	}
	return nil
}

// applyProgram removes the rows that the program decides from the open ones.
func (f *Filter) applyProgram(o *Outcome, rows *Rows) error {
	program, err := f.program()
	if program == nil {
		return err
	}
	facts, err := rows.Facts(program.Layout())
	if err != nil {
		return err
	}
	defer facts.Release()
	scratch := freeScratch.Get().(*vectorized.Scratch)
	defer freeScratch.Put(scratch)
	verdicts, err := program.Eval(facts, scratch)
	if err != nil {
		return err
	}
	for w := range o.open {
		o.Yes[w] = o.open[w] & bitset.Word(verdicts.All, w)
		o.open[w] &= verdicts.May[w] &^ o.Yes[w]
	}
	return nil
}

// lacksValues reports whether the rows have only bounds for a column of the predicate.
func (f *Filter) lacksValues(rows *Rows) bool {
	for i, upper := range rows.Upper {
		if upper != nil && slices.Contains(f.read.Columns(), rows.Columns[i]) {
			return true
		}
	}
	return false
}

// decide evaluates one row by the package's invariants.
func (f *Filter) decide(rows *Rows, i int) (match bool, failure error) {
	rows.Index = i
	for _, conjunct := range f.conjuncts() {
		v, err := predicate.Eval(conjunct, &f.read.Env, &rows.Row)
		if err == nil && (v.Null || v.I == 0) {
			return false, nil
		}
		failure = cmp.Or(failure, err)
	}
	return failure == nil, failure
}

// Explain returns why row i is undecided: an error of [predicate.Eval]. That is a [*predicate.UnsupportedError] if this
// engine can't evaluate the predicate for the row.
func (f *Filter) Explain(rows *Rows, i int) error {
	if f.lacksValues(rows) {
		return &predicate.UnsupportedError{Reason: "a value is not known exactly"}
	}
	_, err := f.decide(rows, i)
	return err
}
