package predicate

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/run/effort"
)

// describe returns everything about a binding that users can see.
func describe(p *Predicate, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s (%s)", p.Root, p.Root.Type())
}

// Binding a conjunct with the others must have the same result as binding it alone, also if the whole can't be bound.
func TestConjunctsOfAFilterAreBoundAsIfAlone(t *testing.T) {
	table := testTable(t)
	odd := []string{
		"missing = 1", "'true'", "NULL", "1", "1/0 = 1", "CASE WHEN i = 1 THEN 1/0 = 1 END", "i = 'a'", "s",
		"false", "true",
		"rand() < 0.5", "i = l", "l = 1", "current_date() = dt", "t.x = 1", "i IN (1, 'a')",
		"NOT (i < 1 OR l > 2)", "missing(i)",
	}
	rapid.Check(t, func(t *rapid.T) {
		var filter func(depth int) Expr
		filter = func(depth int) Expr {
			switch rapid.IntRange(0, 3).Draw(t, "kind") {
			case 0:
				e, err := Parse(rapid.SampledFrom(odd).Draw(t, "odd"), ParseOptions{})
				if err != nil {
					t.Fatal(err)
				}
				return e
			case 1:
				return genPredicate(t, table, 2)
			}
			if depth == 0 {
				return genPredicate(t, table, 1)
			}
			args := make([]Expr, rapid.IntRange(2, 3).Draw(t, "arguments"))
			for i := range args {
				args[i] = filter(depth - 1)
			}
			return &And{Args: args}
		}
		e := filter(2)
		env := Env{Zone: rapid.SampledFrom(testZones).Draw(t, "zone"), Joined: rapid.Bool().Draw(t, "joined")}
		f := BindFilter(e, table, env)
		conjuncts := f.Conjuncts()
		for i, e := range Conjuncts(e) {
			want, err := Bind(e, table, env)
			if got, want := describe(conjuncts[i].Bound, conjuncts[i].Err), describe(want, err); got != want {
				t.Fatalf("%s\nalone:           %s\nwith the others: %s", e, want, got)
			}
		}
	})
}

func TestBindingAFilterResolvesNamesOnce(t *testing.T) {
	table := testTable(t)
	for _, tt := range []struct {
		sql      string
		bindings int64
	}{
		{"i = 1", 1},
		{"i = 1 AND l < 5 AND (s = 'a' AND dt = DATE'2020-01-01')", 1},
		// The last two once more, because binding the whole ended at the second.
		{"i = 1 AND missing = 5 AND s = 'a'", 3},
	} {
		e, err := Parse(tt.sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		before := effort.Bindings.Load()
		f := BindFilter(e, table, Env{Zone: time.UTC})
		f.Conjuncts()
		if f.Whole != nil {
			f.Whole.Asked()
		}
		if got := effort.Bindings.Load() - before; got != tt.bindings {
			t.Errorf("%s: bound %d times, want %d", tt.sql, got, tt.bindings)
		}
	}
}
