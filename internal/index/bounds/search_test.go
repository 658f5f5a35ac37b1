package bounds

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// span is the greatest number that a [kind] turns into a value. The least is its negative.
const span = 10_000

// A kind is a type with a function that spells ascending numbers as ascending values, in JSON.
type kind struct {
	name  string
	value func(int) string
}

var kinds = []kind{
	{"boolean", func(v int) string { return fmt.Sprint(v > span*9/10) }},
	{"byte", func(v int) string { return fmt.Sprint(v / 100) }},
	{"short", func(v int) string { return fmt.Sprint(v) }},
	{"integer", func(v int) string { return fmt.Sprint(v * 1000) }},
	{"long", func(v int) string { return fmt.Sprint(int64(v) << 48) }},
	{"float", floatValue},
	{"double", floatValue},
	{"decimal(12,2)", func(v int) string { return fmt.Sprintf("%d.25", 2*v+1) }},
	{"decimal(38,2)", func(v int) string { return fmt.Sprintf("%d00000000000000000000.25", 2*v+1) }},
	{"string", func(v int) string { return fmt.Sprintf(`"a long prefix %05d"`, v+span) }},
	{"date", func(v int) string { return day(v).Format(`"2006-01-02"`) }},
	{"timestamp", func(v int) string { return day(v).Format(`"2006-01-02T15:04:05Z"`) }},
}

func day(v int) time.Time { return time.Date(2000, 1, v, 0, 0, 0, 0, time.UTC) }

func floatValue(v int) string {
	if v > span*99/100 {
		return `"NaN"`
	}
	return fmt.Sprint(float64(v) / 4)
}

// table has the columns a and b, and the partition column p.
func (k kind) table(t *testing.T) *schema.Table {
	var fields []string
	for _, name := range []string{"a", "b", "p"} {
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, name, k.name))
	}
	table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, []string{"p"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// add returns a file. Most have narrow ranges, and a few have wide ones, NULLs or no statistics.
func (k kind) add(r *rand.Rand) colstats.File {
	var lower, upper, nulls []string
	for _, name := range []string{"a", "b"} {
		from := r.IntN(2*span) - span
		to := min(from+r.IntN(5), span)
		count := 0
		switch r.IntN(1000) {
		case 0:
			continue
		case 1, 2:
			nulls = append(nulls, fmt.Sprintf(`%q:10`, name))
			continue
		case 3:
			count = 1
		case 4:
			to += r.IntN(span - to + 1)
		}
		lower = append(lower, fmt.Sprintf(`%q:%s`, name, k.value(from)))
		upper = append(upper, fmt.Sprintf(`%q:%s`, name, k.value(to)))
		nulls = append(nulls, fmt.Sprintf(`%q:%d`, name, count))
	}
	add := colstats.File{Path: "file", PartitionValues: map[string]*string{"p": nil}}
	if r.IntN(500) > 0 {
		add.PartitionValues["p"] = new(strings.Trim(k.value(r.IntN(2*span)-span), `"`))
	}
	add.Stats = fmt.Sprintf(`{"numRecords":10,"minValues":{%s},"maxValues":{%s},"nullCount":{%s}}`,
		strings.Join(lower, ","), strings.Join(upper, ","), strings.Join(nulls, ","))
	return add
}

func (k kind) predicate(r *rand.Rand) string {
	literal := func(v int) string { return fmt.Sprintf("CAST('%s' AS %s)", strings.Trim(k.value(v), `"`), k.name) }
	atom := func() string {
		v := r.IntN(2*span) - span
		tests := []string{
			" = " + literal(v),
			" = " + literal(span),
			" IN (" + literal(v) + ", " + literal(-v) + ")",
			" BETWEEN " + literal(v) + " AND " + literal(v+200),
			" < " + literal(r.IntN(500)-span),
			" >= " + literal(span-r.IntN(500)),
			" <> " + literal(v),
			" IS NULL",
			" < b",
		}
		return string("abp"[r.IntN(3)]) + tests[r.IntN(len(tests))]
	}
	forms := []string{atom(), atom(), atom() + " AND " + atom(), atom() + " OR " + atom(), "NOT " + atom()}
	return forms[r.IntN(len(forms))]
}

// files has the same facts as batches, and as columns with trees.
type files struct {
	batches []*colstats.Batch
	columns map[*schema.Column]*Chunked
	n       int
}

// newFiles makes batches of odd lengths, and copies each in two steps, so that no range begins with a word.
func newFiles(t *testing.T, r *rand.Rand, k kind, table *schema.Table, n int, trust colstats.Trust) files {
	adds := make([]colstats.File, n)
	for i := range adds {
		adds[i] = k.add(r)
	}
	return filesOf(t, r, table, adds, trust, n)
}

// batchLength is that of the batches of files.
const batchLength = 1001

// filesOf is like newFiles, with chunks of some batches.
func filesOf(
	t *testing.T, r *rand.Rand, table *schema.Table, adds []colstats.File, trust colstats.Trust, chunkBatches int,
) files {
	layout := &colstats.Layout{Table: table}
	for _, field := range table.Fields {
		column, err := table.Lookup(field.Name)
		if err != nil {
			t.Fatal(err)
		}
		layout.Demands = append(layout.Demands, colstats.Demand{Column: column, Bounds: true, Nulls: true})
	}
	f := files{n: len(adds), columns: map[*schema.Column]*Chunked{}}
	o := colstats.Options{Allocator: arrowtest.Allocator(t), Trust: trust}
	for some := range slices.Chunk(adds, batchLength) {
		for b, err := range colstats.Batches(layout, slices.Values(some), o) {
			if err != nil {
				t.Fatal(err)
			}
			b.Retain()
			t.Cleanup(b.Release)
			f.batches = append(f.batches, b)
		}
	}
	for i, demand := range layout.Demands {
		var chunks []*Column
		for batches := range slices.Chunk(f.batches, chunkBatches) {
			builder := NewBuilder(demand, 0)
			for _, b := range batches {
				cut := r.IntN(b.Len())
				if !builder.Append(b.Encoded(i), 0, cut) || !builder.Append(b.Encoded(i), cut, b.Len()) {
					t.Fatal("the bounds are too long")
				}
			}
			chunks = append(chunks, builder.Column())
		}
		f.columns[demand.Column] = withTree(t, chunks...)
	}
	return f
}

// withTree joins chunks, and gives them a tree if they need one.
func withTree(t *testing.T, chunks ...*Column) *Chunked {
	t.Helper()
	c := Join(chunks...)
	if !c.NeedsTree(math.MaxInt64) {
		return c
	}
	const workers = 2
	c, err := c.WithTree(t.Context(), math.MaxInt64, workers)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// compare compares a search with an evaluation of the batches. It returns how many tests the search made.
func (f files) compare(t *testing.T, table *schema.Table, sql string, reference bool) (tests int64) {
	t.Helper()
	compile := func(reference bool) *vectorized.Program {
		p, err := vectorized.CompileSQL(table, []string{sql}, vectorized.Options{Verdicts: true, Reference: reference})
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		return p
	}
	var want []Hit
	judge := compile(reference)
	first := 0
	for _, all := range f.batches {
		b := all.Select(judge.Layout())
		result, err := judge.Eval(b, new(vectorized.Scratch))
		b.Release()
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		want = AppendHits(want, first, result)
		first += all.Len()
	}
	p := compile(false)
	var columns []*Chunked
	for _, demand := range p.Layout().Demands {
		columns = append(columns, f.columns[demand.Column])
	}
	return effort.Tests.Measure(func() {
		if got, err := Search(t.Context(), p, columns, f.n, len(want)); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s: %d files, want %d (error: %v)", sql, len(got), len(want), err)
		}
	})
}

// Invariant 1.
func TestSearchEqualsTheSlowEvaluator(t *testing.T) {
	for seed, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			table := k.table(t)
			searched := 0
			for _, trust := range []colstats.Trust{0, colstats.FullTrust} {
				for _, n := range []int{65, minTreeFiles + 1 + r.IntN(1000)} {
					f := newFiles(t, r, k, table, n, trust)
					for range allcases.Share(10, 40) {
						const reference = true
						if tests := f.compare(t, table, k.predicate(r), reference); tests > 0 && tests < int64(n) {
							searched++
						}
					}
				}
			}
			if searched == 0 {
				t.Error("no predicate used a tree")
			}
		})
	}
}

// shrinkTrees replaces each tree by one that lacks the room for some chunks.
func (f files) shrinkTrees(t *testing.T, r *rand.Rand) {
	columns := slices.SortedFunc(maps.Keys(f.columns), func(a, b *schema.Column) int {
		return slices.Compare(a.Physical, b.Physical)
	})
	for _, column := range columns {
		c := f.columns[column]
		room := c.TreeBytes() * (4 + r.Int64N(4)) / 8
		if c = c.WithoutTree(); !c.NeedsTree(room) {
			continue
		}
		c, err := c.WithTree(t.Context(), room, 1)
		if err != nil || c.TreeBytes() > room || len(c.tree.order) == f.n {
			t.Fatalf("a tree of %d bytes has %d files and %d bytes: %v", room, len(c.tree.order), c.TreeBytes(), err)
		}
		f.columns[column] = c
	}
}

// One tree covers all chunks or the first ones, of which some have no statistics at all. Invariant 1.
func TestSearchOfChunksEqualsTheSlowEvaluator(t *testing.T) {
	for seed, k := range kinds {
		if !allcases.Includes(3, seed) { // the test above has each kind
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 2))
			table := k.table(t)
			adds := make([]colstats.File, 24*batchLength+r.IntN(batchLength))
			for i := range adds {
				adds[i] = k.add(r)
			}
			blank := r.IntN(24) * batchLength
			for i := range batchLength {
				adds[blank+i].Stats = ""
			}
			f := filesOf(t, r, table, adds, colstats.FullTrust, 1)
			if seed%2 == 1 {
				f.shrinkTrees(t, r)
			}
			searched := 0
			for range allcases.Share(10, 40) {
				const reference = false
				if tests := f.compare(t, table, k.predicate(r), reference); tests < int64(f.n) {
					searched++
				}
			}
			if searched == 0 {
				t.Error("no predicate used a tree")
			}
		})
	}
}

// A key costs as many tests in any number of chunks, because their files are sorted together.
func TestChunksCostASearchNothing(t *testing.T) {
	const n = 40 * batchLength
	for _, k := range []kind{
		{"long", func(v int) string { return fmt.Sprint(v) }},
		{"string", func(v int) string { return fmt.Sprintf(`"%06d"`, v) }},
	} {
		r := rand.New(rand.NewPCG(1, 3))
		table := k.table(t)
		adds := make([]colstats.File, n)
		for i, v := range r.Perm(n) {
			const stats = `{"numRecords":1,"minValues":{"a":%s},"maxValues":{"a":%[1]s},"nullCount":{"a":0}}`
			adds[i].Stats = fmt.Sprintf(stats, k.value(v))
		}
		sql := "a = " + strings.ReplaceAll(k.value(n/2), `"`, "'")
		const reference = false
		inOne := filesOf(t, r, table, adds, colstats.FullTrust, n).compare(t, table, sql, reference)
		inMany := filesOf(t, r, table, adds, colstats.FullTrust, 2).compare(t, table, sql, reference)
		if inMany != inOne || inOne > topHulls {
			t.Errorf("%s: %d tests in one chunk, and %d in twenty", k.name, inOne, inMany)
		}
	}
}

// A tree that excludes all of its files says nothing about the others.
func TestSearchFindsAFileThatTheTreeLacks(t *testing.T) {
	const n = 24 * batchLength
	r := rand.New(rand.NewPCG(1, 4))
	table := kind{name: "long"}.table(t)
	adds := make([]colstats.File, n)
	for i := range adds {
		const stats = `{"numRecords":1,"minValues":{"a":%d},"maxValues":{"a":%[1]d},"nullCount":{"a":0}}`
		adds[i].Stats = fmt.Sprintf(stats, i)
	}
	f := filesOf(t, r, table, adds, colstats.FullTrust, 1)
	f.shrinkTrees(t, r)
	const reference = true
	if tests := f.compare(t, table, fmt.Sprint("a = ", n-1), reference); tests >= n {
		t.Errorf("%d tests: the search has used no tree", tests)
	}
}

func TestJoinedZerosAreExactOnlyIfAllAre(t *testing.T) {
	exact, inexact := &Column{n: 1, exactZero: true}, &Column{n: 1}
	if !concat([]*Column{exact, exact}).exactZero || concat([]*Column{exact, inexact, exact}).exactZero {
		t.Error("the joined column differs from its parts")
	}
}

func TestCanceledTreeIsNoTree(t *testing.T) {
	k := kind{"long", func(v int) string { return fmt.Sprint(v) }}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range newFiles(t, rand.New(rand.NewPCG(1, 4)), k, k.table(t), minTreeFiles, 0).columns {
		if _, err := c.WithoutTree().WithTree(ctx, math.MaxInt64, 1); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	}
}

func TestSearchTestsFewFiles(t *testing.T) {
	k := kind{"long", func(v int) string { return fmt.Sprint(v) }}
	table := k.table(t)
	f := newFiles(t, rand.New(rand.NewPCG(1, 1)), k, table, colstats.MaxBatchLen+5000, 0)
	const reference = false
	for _, sql := range []string{"a = 7", "b > -9000 AND a IN (-700, 7)", "a + 1 = 8", "p = 7 AND b < 9000"} {
		if tests := f.compare(t, table, sql, reference); tests > int64(f.n)/5 {
			t.Errorf("%s: %d tests for %d files", sql, tests, f.n)
		}
	}
	for _, sql := range []string{"a > 0", "a = 7 OR b = 7", "true"} { // no tree helps
		f.compare(t, table, sql, reference)
	}
}
