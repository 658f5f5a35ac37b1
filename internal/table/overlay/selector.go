package overlay

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Selector chooses the rows that have one of some keys, or for which one of some predicates is TRUE.
type Selector struct {
	Columns []*schema.Column // of the keys; nil for predicates

	family string // names the columns; empty for predicates
	terms  []*term
	has    map[string]bool // the texts of the terms
}

// A term is one key or one predicate. Terms of a family that have the same text choose the same rows.
type term struct {
	text string

	values []arrow.Array // a key is in one row of these
	row    int

	parsed predicate.Expr
	bound  *predicate.Predicate
}

// ByKeys returns a selector for keys. values has an array for each column, of the type that [keys.Convert] returns. The
// selector doesn't refer to them.
func ByKeys(columns []*schema.Column, values []arrow.Array) (_ *Selector, err error) {
	s := &Selector{Columns: columns, has: map[string]bool{}}
	copies := make([]arrow.Array, len(values))
	for i, c := range columns {
		s.family += schema.QuoteName(c.Field.Name) + ","
		if copies[i], err = copyOf(values[i]); err != nil {
			return nil, err
		}
	}
	for row, text := range keys.Texts(columns, copies) {
		if text != "" { // a NULL equals no row
			s.add(&term{text: text, values: copies, row: row})
		}
	}
	return s, nil
}

// ByPredicate returns a selector for a predicate, whose meaning must not depend on the time.
func ByPredicate(parsed predicate.Expr, bound *predicate.Predicate) *Selector {
	s := &Selector{has: map[string]bool{}}
	s.add(&term{text: parsed.String(), parsed: parsed, bound: bound})
	return s
}

func (s *Selector) add(t *term) {
	if !s.has[t.text] {
		s.has[t.text] = true
		s.terms = append(s.terms, t)
	}
}

// where returns a selector with some of the terms.
func (s *Selector) where(keep func(*term) bool) *Selector {
	some := &Selector{Columns: s.Columns, family: s.family, has: map[string]bool{}}
	for _, t := range s.terms {
		if keep(t) {
			some.add(t)
		}
	}
	return some
}

// Len returns the number of keys or predicates.
func (s *Selector) Len() int { return len(s.terms) }

// These estimate the memory of a term.
const (
	termBytes             = 256
	bytesPerKeyByte       = 2  // the text and the array
	bytesPerPredicateByte = 32 // the parsed and the bound tree
)

// Bytes returns about how much memory the keys or predicates take.
func (s *Selector) Bytes() (n int64) {
	factor := int64(bytesPerKeyByte)
	if s.Columns == nil {
		factor = bytesPerPredicateByte
	}
	for _, t := range s.terms {
		n += termBytes + factor*int64(len(t.text))
	}
	return n
}

// Without returns the keys or predicates that a selection lacks.
func (s *Selector) Without(other Selection) *Selector {
	same := other.family(s.family)
	if same == nil {
		return s
	}
	return s.where(func(t *term) bool { return !same.has[t.text] })
}

// WithoutKeysOf returns the keys that none of some rows has.
func (s *Selector) WithoutKeysOf(rows []*Row) (*Selector, error) {
	taken := map[string]bool{}
	for _, r := range rows {
		key, err := r.key(s)
		if err != nil {
			return nil, err
		}
		taken[key] = true
	}
	return s.where(func(t *term) bool { return !taken[t.text] }), nil
}

// Keys returns an array for each column of the keys. There must be at least one key.
func (s *Selector) Keys() (values []arrow.Array, err error) {
	values = make([]arrow.Array, len(s.Columns))
	pieces := make([]arrow.Array, len(s.terms))
	for c := range values {
		for i, t := range s.terms {
			pieces[i] = array.NewSlice(t.values[c], int64(t.row), int64(t.row+1))
		}
		if values[c], err = array.Concatenate(pieces, Memory); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// Predicate returns the OR of the predicates, not bound.
func (s *Selector) Predicate() predicate.Expr {
	all := make([]predicate.Expr, len(s.terms))
	for i, t := range s.terms {
		all[i] = t.parsed
	}
	return predicate.AnyOf(all...)
}

// Matches reports whether the selector chooses a row. An error means that this is unknown.
func (s *Selector) Matches(r *Row) (bool, error) {
	if s.Columns != nil {
		key, err := r.key(s)
		return s.has[key], err
	}
	for _, t := range s.terms {
		if match, err := t.matches(r); match || err != nil {
			return match, err
		}
	}
	return false, nil
}

func (t *term) matches(r *Row) (bool, error) {
	v, err := t.bound.Eval(r)
	return err == nil && !v.Null && v.I != 0, err
}

// Filter returns the rows that the selector chooses.
func (s *Selector) Filter(rows []*Row) (chosen []*Row, err error) {
	for _, r := range rows {
		match, err := s.Matches(r)
		if err != nil {
			return nil, err
		}
		if match {
			chosen = append(chosen, r)
		}
	}
	return chosen, nil
}

// A Selection is a union of selectors. It has one for each list of key columns, and one for all predicates. None of
// them is empty.
type Selection []*Selector

func (s Selection) family(name string) *Selector {
	if i := slices.IndexFunc(s, func(one *Selector) bool { return one.family == name }); i >= 0 {
		return s[i]
	}
	return nil
}

// Add adds the keys and predicates of selectors. It changes none of these.
func (s *Selection) Add(selectors ...*Selector) {
	for _, other := range selectors {
		own := s.family(other.family)
		if own == nil && other.Len() > 0 {
			own = &Selector{Columns: other.Columns, family: other.family, has: map[string]bool{}}
			*s = append(*s, own)
		}
		for _, t := range other.terms {
			own.add(t)
		}
	}
}

// Covers reports whether the selection has all keys and predicates of another.
func (s Selection) Covers(other Selection) bool {
	return !slices.ContainsFunc(other, func(one *Selector) bool { return one.Without(s).Len() > 0 })
}

// Overlaps reports whether two selections have a key or a predicate in common.
func (s Selection) Overlaps(other Selection) bool {
	return slices.ContainsFunc(s, func(one *Selector) bool {
		same := other.family(one.family)
		return same != nil && slices.ContainsFunc(one.terms, func(t *term) bool { return same.has[t.text] })
	})
}

// MayChoose reports whether the selection may choose one of some rows.
func (s Selection) MayChoose(rows []*Row) bool {
	return slices.ContainsFunc(rows, func(r *Row) bool {
		match, err := s.matches(r)
		return match || err != nil
	})
}

// Predicates returns the number of predicates.
func (s Selection) Predicates() int {
	if predicates := s.family(""); predicates != nil {
		return predicates.Len()
	}
	return 0
}

// matches is like [Selector.Matches].
func (s Selection) matches(r *Row) (bool, error) {
	for _, one := range s {
		if match, err := one.Matches(r); match || err != nil {
			return match, err
		}
	}
	return false, nil
}
