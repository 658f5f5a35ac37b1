package filter_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Sieves need data files. The tests of package scan compare them with the scalar evaluator, and bound their cost.

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newTable returns a table with the data columns x and s, and the partition column p.
func newTable(t *testing.T) *schema.Table {
	table, err := schema.Parse(`{"type": "struct", "fields": [
		{"name": "x", "type": "long", "nullable": true},
		{"name": "s", "type": "string", "nullable": true},
		{"name": "p", "type": "long", "nullable": true}]}`, []string{"p"}, nil)
	must(t, err)
	return table
}

func columnOf(t *testing.T, table *schema.Table, name string) *schema.Column {
	column, err := table.Lookup(name)
	must(t, err)
	return column
}

func arrayOf(t *testing.T, mem memory.Allocator, typ arrow.DataType, values string) arrow.Array {
	a, _, err := array.FromJSON(mem, typ, strings.NewReader(values))
	must(t, err)
	return a
}

// sixRows returns rows whose partition value is 5, or from 5 to 9 if it isn't exact.
func sixRows(t *testing.T, table *schema.Table, exact bool) *filter.Rows {
	mem := arrowtest.Allocator(t)
	rows := &filter.Rows{Len: 6}
	t.Cleanup(rows.Release)
	x := arrayOf(t, mem, arrow.PrimitiveTypes.Int64, `[0, 1, 2, null, 0, 3]`)
	must(t, rows.Add(&filter.Source{Column: columnOf(t, table, "x")}, x, mem))
	s := arrayOf(t, mem, arrow.BinaryTypes.String, `["1", "one", "2", "3", "zero", null]`)
	must(t, rows.Add(&filter.Source{Column: columnOf(t, table, "s")}, s, mem))

	p := &filter.Source{Column: columnOf(t, table, "p"), Constant: arrayOf(t, mem, arrow.PrimitiveTypes.Int64, `[5]`)}
	defer p.Constant.Release()
	if !exact {
		p.Upper = arrayOf(t, mem, arrow.PrimitiveTypes.Int64, `[9]`)
		defer p.Upper.Release()
	}
	must(t, rows.Add(p, nil, mem))
	return rows
}

func compile(t *testing.T, table *schema.Table, sql string) (*predicate.Predicate, *vectorized.Program) {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	must(t, err)
	read, err := predicate.Bind(e, table, predicate.Env{Zone: time.UTC})
	must(t, err)
	program, err := vectorized.Compile([]*predicate.Predicate{read}, vectorized.Options{Verdicts: true})
	must(t, err)
	return read, program
}

// describe applies a filter, and returns a letter for each row: y if it matches, a dot if not, ? if it can't be
// evaluated, and otherwise the first letter of its error class.
func describe(t *testing.T, f *filter.Filter, o *filter.Outcome, rows *filter.Rows, selection uint64) string {
	must(t, f.Apply(o, rows, []uint64{selection}))
	letters := slices.Repeat([]byte{'.'}, rows.Len)
	for i := range bitset.Each(o.Undecided) {
		cause := f.Explain(rows, i)
		if _, opaque := errors.AsType[*predicate.UnsupportedError](cause); opaque {
			letters[i] = '?'
		} else {
			letters[i] = predicate.ErrorClass(cause)[0]
		}
	}
	for i := range bitset.Each(o.Yes) {
		if bitset.Has(o.Undecided, i) {
			t.Errorf("row %d matches, and is undecided", i)
		}
		letters[i] = 'y'
	}
	if want := slices.IndexFunc(letters, func(letter byte) bool { return letter != '.' }); o.First() != want {
		t.Errorf("the first row of %s is %d", letters, o.First())
	}
	return string(letters)
}

const allRows = 0b111111

// D is DIVIDE_BY_ZERO, and C is CAST_INVALID_INPUT. Invariant 1. Invariant 2. Invariant 3.
func TestOutcomes(t *testing.T) {
	tests := []struct{ name, sql, want string }{
		{"no row matches", "x > 9", "......"},
		{"NULL doesn't match", "x >= 0", "yyy.yy"},
		{"each conjunct must be TRUE", "x % 2 = 0 AND length(s) < p - 3", "y.y..."},
		{"a row that fails is undecided", "6 / x > 2", "Dyy.D."},
		{"a guard before", "x <> 0 AND 6 / x > 2", ".yy..."},
		{"a guard after", "6 / x > 2 AND x % 9 <> 0", ".yy..."},
		{"a guard that is NULL", "6 / (x - 3) < 0 AND length(s) > 0", "yyy.y."},
		{"the division fails first", "6 / x > 0 AND CAST(s AS int) > 0", "DCy.D."},
		{"the cast fails first", "CAST(s AS int) > 0 AND 6 / x > 0", "DCy.C."},
		{"an opaque conjunct leaves what others don't exclude", "rand() < 0.5 AND x % 2 = 1", ".?...?"},
		{"an opaque conjunct before an error", "rand() < 0.5 AND 6 / x > 2", "???.?."},
		{"an error before an opaque conjunct", "6 / x > 2 AND rand() < 0.5", "D??.D."},
	}
	table := newTable(t)
	var reused filter.Outcome
	for _, tt := range tests {
		for _, withProgram := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/program=%t", tt.name, withProgram), func(t *testing.T) {
				read, program := compile(t, table, tt.sql)
				if !withProgram {
					program = nil
				}
				f := filter.New(read, program)
				rows := sixRows(t, table, true)
				for selection := range uint64(allRows + 1) {
					if got, want := describe(t, f, &reused, rows, selection), only(tt.want, selection); got != want {
						t.Fatalf("selection %06b: got %s, want %s", selection, got, want)
					}
				}
			})
		}
	}
}

// only replaces the letters of the rows that aren't selected by dots.
func only(description string, selection uint64) string {
	letters := []byte(description)
	for i := range letters {
		if selection>>i&1 == 0 {
			letters[i] = '.'
		}
	}
	return string(letters)
}

func TestNoPredicateMatchesTheSelection(t *testing.T) {
	got := describe(t, filter.New(nil, nil), new(filter.Outcome), sixRows(t, newTable(t), true), 0b101100)
	if want := "..yy.y"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Invariant 3.
func TestBoundsDecideOnlyWhatHoldsForAllTheirValues(t *testing.T) {
	table := newTable(t)
	for sql, want := range map[string]string{
		"p >= 5":            "yyyyyy",
		"p > 9":             "......",
		"p = 5":             "??????",
		"p = 7 AND x > 1":   "..?..?",
		"p = 7 OR x > 1":    "??y??y",
		"length(s) + 1 = 2": "y.yy..",
	} {
		f := filter.New(compile(t, table, sql))
		rows := sixRows(t, table, false)
		for _, place := range []string{"last", "first"} {
			if got := describe(t, f, new(filter.Outcome), rows, allRows); got != want {
				t.Errorf("%s, with p as the %s column: got %s, want %s", sql, place, got, want)
			}
			slices.Reverse(rows.Columns)
			slices.Reverse(rows.Arrays)
			slices.Reverse(rows.Upper)
		}
	}
}
