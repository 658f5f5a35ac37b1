package predicate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// valuesByName is a row in which all other columns are NULL.
type valuesByName map[string]Value

func (r valuesByName) Value(c *schema.Column) Value {
	if v, ok := r[c.Path[0]]; ok {
		return v
	}
	return NullOf(c.Type)
}

func bindValue(t *testing.T, table *schema.Table, sql string) Expr {
	t.Helper()
	e, err := Parse(sql, ParseOptions{})
	if err == nil {
		e, err = BindValue(e, table, Env{})
	}
	if err != nil {
		t.Fatalf("%.100s: %v", sql, err)
	}
	return e
}

// TestLongListsEqualTheirParts compares a sorted list with the OR of short lists, which are evaluated key by key.
func TestLongListsEqualTheirParts(t *testing.T) {
	table, random := testTable(t), rand.New(rand.NewPCG(1, 2))
	for _, form := range []struct{ before, key, between, after string }{
		{"i IN (", "%[1]d%[2]d", ", ", ")"},
		{"i IN (NULL, ", "%[1]d%[2]d", ", ", ")"},
		{"", "i = %[1]d%[2]d", " OR ", ""},
		{"", "i <=> %[1]d%[2]d", " OR ", ""},
		{"NOT (", "i <> %[1]d%[2]d", " AND ", ")"},
		{"", "i = %d AND s = '%d'", " OR ", ""},
		{"l = 1 OR ", "'%[2]d' = s AND i = %[1]d", " OR ", ""},
		{"(i, s) IN (", "(%d, '%d')", ", ", ")"},
		{"(i, s) IN (", "(%d, '%d')", ", ", ", (CAST(NULL AS int), '3'))"},
	} {
		keys := make([]string, 3*shortList)
		for i := range keys {
			keys[i] = fmt.Sprintf(form.key, random.IntN(30), random.IntN(20))
		}
		form.before = strings.Replace(form.before, "(i, s)", "named_struct('col1', i, 'col2', s)", 1)
		text := func(keys []string) string { return form.before + strings.Join(keys, form.between) + form.after }
		long, parts := bindValue(t, table, text(keys)), &Or{}
		for i := 0; i < len(keys); i += shortList / 2 {
			parts.Args = append(parts.Args, bindValue(t, table, text(keys[i:i+shortList/2])))
		}
		if !isSorted(long) || isSorted(parts) {
			t.Fatalf("%v: only the long list should be sorted", form)
		}
		for i := -1; i < 60; i++ {
			for s := -1; s < 22; s++ {
				row := valuesByName{}
				if i >= 0 {
					row["i"] = integer(i)
				}
				if s >= 0 {
					row["s"] = StringOf(fmt.Sprint(s))
				}
				got, err := Eval(long, nil, row)
				if want, _ := Eval(parts, nil, row); err != nil || got != want {
					t.Fatalf("%v for %v: %v, %v; want %v", form, row, got, err, want)
				}
			}
		}
	}
}

func isSorted(e Expr) bool {
	if in, ok := e.(*In); ok && in.sorted != nil || sortedKeys(e) {
		return true
	}
	return slices.ContainsFunc(e.Children(), isSorted)
}
