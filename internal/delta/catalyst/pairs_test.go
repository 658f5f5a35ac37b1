package catalyst

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A printedPair is a random predicate, and what Delta on Spark logs for it. testdata/print.py makes the pairs.
type printedPair struct {
	Zone    string // of the session
	SQL     string
	Printed []string
}

func readPairs(t testing.TB) (list []printedPair) {
	t.Helper()
	data, err := os.ReadFile("testdata/pairs.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data) {
		var p printedPair
		if err := json.Unmarshal(line, &p); err != nil {
			t.Fatal(err)
		}
		list = append(list, p)
	}
	return list
}

// constants appends the constants of a bound expression.
func constants(list []predicate.Value, e predicate.Expr) []predicate.Value {
	if l, ok := e.(*predicate.Literal); ok && !l.Value.Null {
		return append(list, l.Value)
	}
	for _, child := range e.Children() {
		list = constants(list, child)
	}
	return list
}

// valuesFor returns the values of a column that may tell meanings apart: the constants of a predicate, their parts and
// their neighbors.
func valuesFor(c *schema.Column, p *predicate.Predicate) []predicate.Value {
	near := []predicate.Value{predicate.BoolOf(true), predicate.BoolOf(false)}
	for _, text := range []string{"null", "1", "0.1", "2147483647", "2024-11-03 01:30:00"} {
		near = append(near, predicate.StringOf(text))
	}
	for _, v := range constants(nil, p.Root) {
		near = append(near, v)
		for piece := range strings.SplitSeq(v.S, ",") {
			near = append(near, predicate.StringOf(piece), predicate.StringOf(strings.TrimSpace(piece)))
		}
		if v.Type.Kind == schema.Timestamp {
			const halfHour = 30 * 60e6
			for _, shift := range []int64{-2 * halfHour, -halfHour, -1, 1, halfHour, 2 * halfHour} {
				near = append(near, predicate.IntOf(schema.Timestamp, v.I+shift))
			}
		}
	}
	values := []predicate.Value{predicate.NullOf(c.Type)}
	for _, v := range near {
		if v, err := predicate.CastValue(v, c.Type, &p.Env); err == nil {
			values = append(values, v)
		}
	}
	return values
}

// TestPairs: with and without the session's zone, a check covers the original, and a change refuses the text or takes
// the same rows. Invariant 1.
func TestPairs(t *testing.T) {
	table := testTable(t)
	random := rand.New(rand.NewPCG(1, 1))
	var printed, exact, narrowed int
	for _, p := range readPairs(t) {
		text := strings.Join(p.Printed, " AND ")
		if !Printed(text) { // Spark has folded it to a constant
			continue
		}
		env := inZone(t, p.Zone)
		original := bound(t, p.SQL, table, env)
		rows := make([]row, 60)
		for i := range rows {
			rows[i] = row{}
		}
		for _, c := range allColumns(t, table) {
			values := valuesFor(c, original)
			for _, r := range rows {
				r[c] = values[random.IntN(len(values))]
			}
		}
		var r *Reading
		for _, known := range []predicate.Env{{}, env} {
			var err error
			if r, err = Cover(p.Printed, table, known); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			if _, err := Exact(p.Printed, table, known); (err == nil) != r.isExact() {
				t.Errorf("%s: %v", text, err)
			}
			compare(t, original, text, r, rows)
		}
		printed++
		if r.isExact() {
			exact++
		} else if len(r.Conjuncts) > 0 {
			narrowed++
		}
	}
	t.Logf("of %d texts, %d have one meaning, and %d others restrict the rows", printed, exact, narrowed)
	if exact < printed/3 { // a reader that understands nothing would pass the rest
		t.Errorf("only %d of %d texts have one meaning", exact, printed)
	}
}

func allColumns(t *testing.T, table *schema.Table) (list []*schema.Column) {
	t.Helper()
	paths := [][]string{{"a", "b"}, {"a", "s"}}
	for _, f := range table.Fields {
		if f.Type.Kind != schema.Struct {
			paths = append(paths, []string{f.Name})
		}
	}
	for _, path := range paths {
		c, err := table.Lookup(path...)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, c)
	}
	return list
}
