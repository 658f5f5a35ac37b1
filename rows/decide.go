package rows

import (
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file decides the candidates that the program leaves. The column evaluator decides nearly all of them at once.
// The scalar evaluator decides the doubtful rest one by one, in the order of rows, so errors keep their order, too.

// An outcome has the rows that may match a read, after the column evaluator has seen them.
type outcome struct {
	yes   []uint64 // the read is TRUE
	doubt []uint64 // the scalar evaluator must decide
}

// match overwrites o with the outcome of a read for some candidates. It changes the Index of the rows.
func (s *scan) match(o *outcome, read *predicate.Predicate, candidates []uint64, rows *cell.Row) {
	o.yes = append(o.yes[:0], make([]uint64, len(candidates))...)
	o.doubt = append(o.doubt[:0], make([]uint64, len(candidates))...)
	switch {
	case !bitset.Any(candidates):
	case read == nil:
		copy(o.yes, candidates)
	case s.inDoubt(read): // the rows have only the lower bound
		copy(o.doubt, candidates)
	default:
		s.expression(read).Match(o.yes, o.doubt, candidates, rows)
	}
}

// matchBy is like match for all wanted rows, given the verdicts of the read's program. The result is valid until the
// next call.
func (s *scan) matchBy(r vectorized.Result, read *predicate.Predicate, wanted []uint64, rows *cell.Row) *outcome {
	s.undecided = s.undecided[:0]
	for word := range wanted {
		s.undecided = append(s.undecided, wanted[word]&r.May[word]&^bitset.Word(r.All, word))
	}
	s.match(&s.outcome, read, s.undecided, rows)
	for word := range wanted {
		s.outcome.yes[word] |= wanted[word] & bitset.Word(r.All, word)
	}
	return &s.outcome
}

// expression compiles a read when it is first needed. A transaction may have 100,000 reads, of which few have
// candidates.
func (m *Matcher) expression(read *predicate.Predicate) *lanes.Expression {
	x, ok := m.expressions.Load(read)
	if !ok {
		x, _ = m.expressions.LoadOrStore(read, lanes.Compile(read.Root, &read.Env))
	}
	return x.(*lanes.Expression)
}

// inDoubt reports whether a read depends on a partition value that is not known exactly. Then only the bounds of the
// value are known, and the read may match.
func (s *scan) inDoubt(read *predicate.Predicate) bool {
	return slices.ContainsFunc(s.columns, func(c columnSource) bool {
		return c.upper != nil && slices.Contains(read.Columns(), c.Column)
	})
}

// An answer is the result of matching a row.
type answer uint8

const (
	no answer = iota
	maybe
	yes
)

// decide reports whether a read is TRUE for a doubtful row. The answer is maybe if this engine can't evaluate the
// predicate.
func (s *scan) decide(read *predicate.Predicate, row *cell.Row) (answer, error) {
	if s.inDoubt(read) {
		return maybe, nil
	}
	v, err := read.Eval(row)
	if _, unknown := errors.AsType[*predicate.UnsupportedError](err); unknown {
		return maybe, nil
	}
	if err != nil || v.Null || v.I == 0 {
		return no, err
	}
	return yes, nil
}
