package vectorized_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

const keysSchema = `{"type":"struct","fields":[{"name":"a","type":"long"},{"name":"b","type":"integer"},` +
	`{"name":"s","type":"string"},{"name":"list","type":{"type":"array","elementType":"long"}},` +
	`{"name":"point","type":{"type":"struct","fields":[{"name":"x","type":"long"}]}}]}`

func compileSQL(t testing.TB, sql string) *vectorized.Program {
	t.Helper()
	table, err := schema.Parse(keysSchema, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	bound, err := predicate.Bind(e, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := vectorized.Compile([]*predicate.Predicate{bound}, vectorized.Options{Verdicts: true})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func verdictsOf(t *testing.T, sql string, stats []string) []vectorized.Verdict {
	t.Helper()
	p := compileSQL(t, sql)
	b := colstats.NewBuilder(p.Layout(), colstats.Options{})
	for _, s := range stats {
		if err := b.Append(&colstats.File{Path: "f", Stats: s}); err != nil {
			t.Fatal(err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	verdicts := make([]vectorized.Verdict, len(stats))
	if err := p.Verdicts(verdicts, batch, &vectorized.Scratch{}); err != nil {
		t.Fatal(err)
	}
	return verdicts
}

// Invariant 1. A file is kept if and only if a key is within its bounds.
func TestCompositeKeysAgainstEachKey(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	keys, arms, rows := map[[2]int]bool{}, []string{}, []string{}
	for range 300 {
		a, b := random.IntN(40), random.IntN(40)
		keys[[2]int{a, b}] = true
		arms, rows = append(arms, fmt.Sprintf("a = %d AND b = %d", a, b)), append(rows, fmt.Sprintf("(%dL, %d)", a, b))
	}
	var stats []string
	var want, wantNot []vectorized.Verdict
	for range 2000 {
		a, b, width, height := random.IntN(42), random.IntN(42), random.IntN(3), random.IntN(3)
		nulls := random.IntN(4) / 3
		stats = append(stats, fmt.Sprintf(`{"numRecords":9,"minValues":{"a":%d,"b":%d},"maxValues":{"a":%d,"b":%d},`+
			`"nullCount":{"a":0,"b":%d}}`, a, b, a+width, b+height, nulls))
		verdict, negated := vectorized.None, vectorized.All
		for k := range keys {
			if a <= k[0] && k[0] <= a+width && b <= k[1] && k[1] <= b+height {
				verdict, negated = vectorized.Some, vectorized.Some
			}
		}
		if verdict == vectorized.Some && width+height+nulls == 0 {
			verdict, negated = vectorized.All, vectorized.None
		}
		want, wantNot = append(want, verdict), append(wantNot, negated)
	}
	chain, list := strings.Join(arms, " OR "), "(a, b) IN ("+strings.Join(rows, ", ")+")"
	for sql, want := range map[string][]vectorized.Verdict{chain: want, list: want, "NOT " + list: wantNot} {
		for i, got := range verdictsOf(t, sql, stats) {
			if got != want[i] {
				t.Fatalf("%.30s for %s: %v, want %v", sql, stats[i], got, want[i])
			}
		}
	}
}

// Invariant 1. Statistics prove nothing about the contents of arrays.
func TestContentsProveNothing(t *testing.T) {
	stats := []string{
		`{"numRecords":2,"minValues":{"s":"x"},"maxValues":{"s":"x"},"nullCount":{"s":0,"list":0}}`,
		`{"numRecords":2,"minValues":{"s":"x"},"maxValues":{"s":"x"},"nullCount":{"s":0,"list":2}}`,
	}
	for _, sql := range []string{
		"list[0] = 1", "array_contains(list, 1)", "list = array(1L)", "size(list) < 1",
		"split(s, ',') = array('x')", "split(s, ',') <> split(s, 'x')", "string(list) = '[1]'",
	} {
		if got := fmt.Sprint(verdictsOf(t, sql, stats)); got != "[Some Some]" {
			t.Errorf("%s: %s", sql, got)
		}
	}
}

// Invariant 1. A CASE has the values of its branches, also if these are structs.
func TestChoicesAmongStructsKeepFiles(t *testing.T) {
	stats := []string{`{"numRecords":9,"minValues":{"a":0},"maxValues":{"a":9},"nullCount":{"a":0}}`}
	for _, sql := range []string{
		"if(a > 5, point, NULL) IS NULL",
		"if(a > 5, point, NULL) IS NOT NULL",
		"coalesce(point, named_struct('x', 0L)) = named_struct('x', 1L)",
		"nullif(point, named_struct('x', 0L)) IS NOT NULL",
		"coalesce(point, named_struct('x', 0L)).x = 1",
	} {
		if got := verdictsOf(t, sql, stats)[0]; got != vectorized.Some {
			t.Errorf("%s: %v", sql, got)
		}
	}
}

// BenchmarkLongLists parses, binds and compiles lists of keys. The time per key should not grow with their number.
func BenchmarkLongLists(b *testing.B) {
	for _, form := range []struct{ name, before, key, between, after string }{
		{"in", "a IN (", "%[1]d", ",", ")"},
		{"or", "", "a = %[1]d", " OR ", ""},
		{"unequal", "", "a <> %[1]d", " AND ", ""},
		{"ranges", "", "a BETWEEN %[1]d AND %[1]d + 1", " OR ", ""},
		{"composite", "", "a = %d AND b = %d", " OR ", ""},
		{"composite-ranges", "", "a = %d AND b > %d", " OR ", ""},
		{"not-composite-ranges", "NOT (", "a = %d AND b > %d", " OR ", ")"},
		{"tuples", "(a, b) IN (", "(%dL, %d)", ",", ")"},
	} {
		for _, n := range []int{1000, 10_000} {
			b.Run(fmt.Sprintf("form=%s/keys=%d", form.name, n), func(b *testing.B) {
				keys := make([]string, n)
				for i := range keys {
					keys[i] = fmt.Sprintf(form.key, 7*i, i%1000)
				}
				sql := form.before + strings.Join(keys, form.between) + form.after
				for b.Loop() {
					compileSQL(b, sql)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/key")
			})
		}
	}
}
