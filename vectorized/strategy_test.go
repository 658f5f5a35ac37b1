package vectorized

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// randomBatch returns n files for a program. With codes, the files share the entries of their partition columns.
func randomBatch(rng *rand.Rand, p *Program, n int, codes bool) *colstats.Batch {
	const partitions = 40
	facts := map[*schema.Column]*colstats.Facts{}
	shared := map[*schema.Column][]uint16{}
	for _, d := range p.layout.Demands {
		entries := make([]fileFacts, n)
		if codes && d.Column.Partition {
			entries = make([]fileFacts, min(n, partitions))
			for range n {
				shared[d.Column] = append(shared[d.Column], uint16(rng.IntN(len(entries))))
			}
		}
		for i := range entries {
			_, known := nearbyFile(rng, []*schema.Column{d.Column})
			entries[i] = known[0]
		}
		facts[d.Column] = layFacts(d.Column, entries, rng.IntN(9), false)
	}
	b := batchOfFacts(p, facts, n)
	for i, d := range p.layout.Demands {
		if e := b.Encoded(i); shared[d.Column] != nil {
			e.Len, e.Codes = min(n, partitions), shared[d.Column]
		}
	}
	return b
}

// ran returns the strategies of the nodes that a run has evaluated for its last batch.
func (r *execution) ran() (all []strategy) {
	for _, g := range r.registers {
		if g != nil && g.epoch == r.batches && g.strategy != 0 {
			all = append(all, g.strategy)
		}
	}
	return all
}

// compareWithReference evaluates a batch with kernels, which may be forced, and file by file. It returns the strategies
// that ran.
func compareWithReference(t *testing.T, p *Program, b *colstats.Batch, forced strategy) []strategy {
	t.Helper()
	slow := *p
	slow.options.Reference = true
	want, err := slow.Eval(b, new(Scratch))
	if err != nil {
		t.Fatal(err)
	}
	if kept := bitset.Count(want.May); b.Len() > 64 && (kept == 0 || kept == b.Len()) {
		t.Fatalf("%d of %d files may match: nothing is tested", kept, b.Len())
	}
	s := Scratch{run: execution{forced: forced}}
	compare := func() {
		got, err := p.Eval(b, &s)
		if err != nil || !slices.Equal(got.May, want.May) || !slices.Equal(got.Partition, want.Partition) {
			t.Fatalf("%v keep other files than the reference among %d (error: %v):\n%v", s.run.ran(), b.Len(), err, p)
		}
	}
	compare()
	withoutAssembly(compare)
	return s.run.ran()
}

// randomReads returns n reads of a format. Each ? becomes a random value of the column that was named last.
func randomReads(rng *rand.Rand, format string, n int) (reads []string) {
	for range n {
		words := strings.Fields(format)
		var c *schema.Column
		for i, word := range words {
			if named, err := testTable.Lookup(word); err == nil {
				c = named
			} else if word == "?" {
				words[i] = nth(c, rng.IntN(ordinals)).SQL()
			}
		}
		reads = append(reads, strings.Join(words, " "))
	}
	return reads
}

// Each strategy is forced on batches for which its thresholds would choose another one. Invariant 3.
func TestForcedStrategiesEqualTheReference(t *testing.T) {
	type reads struct {
		format string
		n      int
	}
	var steps, coded []reads
	for _, name := range []string{"sh", "i", "l", "f", "d", "e", "big", "s", "dt", "ts"} {
		steps = append(steps,
			reads{name + " = ?", 1},
			reads{name + " IS NULL OR " + name + " IN ( ? , ? )", 1},
			reads{name + " NOT IN ( ?" + strings.Repeat(" , ?", 25) + " )", 1})
	}
	for _, name := range []string{"p", "ps"} {
		coded = append(coded, reads{name + " IN ( ? , ? , ? )", 1}, reads{name + " <> ?", 1})
	}
	searches := []reads{{"p = ? AND l = ?", 300}, {"ps = ? AND p <= ? AND s = ?", 300}, {"p >= ? AND d = ?", 100}}
	functions := []reads{{"p % 3 = 1", 1}, {"p % 3 = 1 OR p % 5 = 2 AND reverse(ps) > '5'", 1}}

	var tested strategy
	for _, tt := range []struct {
		forced strategy
		reads  []reads
	}{
		{byIntervals, steps},
		{bySieve, steps},
		{byBinarySearch, steps},
		{byIntervals | bySparse, []reads{{"l = ? OR i > ?", 1}, {"s IN ( ? , ? ) AND e <> ?", 3}, {"d < ?", 1}}},
		{byIntervals | byCodes, coded},
		{bySieve | byCodes, coded},
		{byBinarySearch | byCodes, coded},
		{byColumns, []reads{{"l < l2", 1}, {"d >= d2", 1}, {"s = s2", 1}, {"e <> e2 AND e > e2", 1}}},
		{byColumns, []reads{{"i + i2 > 0", 1}}},
		{byColumns | byCache, functions},
		{byColumns | byCodes, functions},
		{bySearch, searches},
		{byBoxes, []reads{{"p = ? AND coalesce( l , l2 ) = ?", 300}, {"coalesce( d , d2 ) = ?", 100}}},
		{bySearch | byCodes, searches},
		{bySearch | byCodes | byJoin, searches},
		{byBoxes, []reads{{"l = ? AND i <> ?", 100}, {"p = ? AND s <> ? AND d > ?", 100}}},
		{byScalar, append([]reads{{"i + i2 > 0", 1}}, functions...)},
		{byScalar | byCache, functions},
		{byScalar | byCodes, functions},
		{byScalar | byCodes | byCache, functions},
	} {
		tested |= tt.forced
		t.Run(tt.forced.String(), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(tt.forced), 1))
			for _, r := range allcases.Sample(4, tt.reads) {
				p := mustCompile(t, Options{}, randomReads(rng, r.format, r.n)...)
				for _, n := range []int{63, chunkFiles + 65} {
					b := randomBatch(rng, p, n, tt.forced.has(byCodes))
					if ran := compareWithReference(t, p, b, tt.forced); !slices.Contains(ran, tt.forced) {
						t.Errorf("%s on %d files: %q ran", r.format, n, ran)
					}
				}
			}
		})
	}
	if all := strategy(1<<len(strategyNames) - 1); tested != all {
		t.Errorf("not tested: %v", all&^tested)
	}
}

func TestThresholdsChooseTheStrategy(t *testing.T) {
	list := func(name string, edges int) []string {
		return []string{fmt.Sprintf("%s IN (%s)", name, strings.Join(numbered("%d0", edges/2), ", "))}
	}
	const rows = 100
	pairs := numbered("p = %d AND l = %[1]d", rows)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		reads []string
		files int
		want  strategy
	}{
		{list("l", fewEdges), sieveEntries, byIntervals | bySparse},
		{list("l", fewEdges+2), sieveEntries, bySieve | bySparse},
		{list("l", fewEdges+2), sieveEntries - 1, byBinarySearch | bySparse},
		{[]string{"s > 'the same head 100'"}, sieveEntries, byIntervals},
		{list("i", 2*fewEdges), sieveEntries, byIntervals | bySparse},
		{list("i", 2*fewEdges+2), sieveEntries, bySieve | bySparse},
		{pairs, rows, bySearch | byCodes | byJoin},
		{pairs, rows - 1, bySearch | byCodes},
		{slices.Concat(numbered("p = 1 AND l = %d", maxJoined), numbered("p = 2 AND l = %d", maxJoined)), 2000,
			bySearch | byCodes},
		{[]string{"p % 3 = 1"}, 100, byColumns | byCodes | byCache},
		{[]string{"concat(reverse(ps), p) > '5'"}, 100, byColumns | byCache},
	} {
		p := mustCompile(t, Options{}, tt.reads...)
		const codes = true
		if ran := compareWithReference(t, p, randomBatch(rng, p, tt.files, codes), 0); !slices.Contains(ran, tt.want) {
			t.Errorf("%.50s on %d files: %q ran, want %q", tt.reads[0], tt.files, ran, tt.want)
		}
	}
}

// After a condition that keeps few files, a number costs only these files.
func TestSparseFilesAreTestedAlone(t *testing.T) {
	rows := make([]testRow, chunkFiles)
	for i := range rows {
		rows[i] = testRow{testColumn("p"): nth(testColumn("p"), 0), testColumn("l"): nth(testColumn("l"), ordinals)}
	}
	const left = chunkWords / sparseWords
	for i := range left {
		rows[64*sparseWords*i][testColumn("p")] = nth(testColumn("p"), ordinals/2+1)
	}
	read := predicate.AllOf(
		predicate.Eq(predicate.Col("p"), predicate.Lit(1)), predicate.Gt(predicate.Col("l"), predicate.Lit(0)))
	may, tests := keptRows(t, []predicate.Expr{read}, rows)
	if kept := bitset.Count(may); kept != left || tests != chunkFiles+left {
		t.Errorf("%d files are kept after %d tests, want %d after %d", kept, tests, left, chunkFiles+left)
	}
}

// While a column is pending, Prune leaves out the scalar evaluator, unless files share their entries.
func TestPruneIsHastyWhileAColumnIsPending(t *testing.T) {
	const files = 200
	rng := rand.New(rand.NewPCG(1, 2))
	for sql, cheapOnly := range map[string]bool{"i + i2 > 0": true, "p % 3 = 1": false} {
		p := mustCompile(t, Options{}, sql)
		const codes = true
		b := randomBatch(rng, p, files, codes)
		want := p.Prune()(b)
		if bitset.Count(want) == files {
			t.Fatalf("%s excludes no file", sql)
		}
		if cheapOnly {
			want = bitset.Range(0, files)
		}
		b.Encoded(0).Pending = true
		if got := p.Prune()(b); !slices.Equal(got, want) {
			t.Errorf("%s keeps %x, want %x", sql, got, want)
		}
	}
}

// While another column is pending, lanes exclude files, but keep those about which they have doubts.
func TestPruneUsesTheColumnsThatWereRead(t *testing.T) {
	p := mustCompile(t, Options{}, "l + l2 > 0 AND i + i2 > 0")
	const smallest = math.MinInt64
	var arrays []arrow.Array
	for _, d := range p.layout.Demands {
		values := map[string][]int64{"l": {1, -5, smallest}, "l2": {1, 1, smallest}, "i": {1, 1, 1}, "i2": {-2, -2, -2}}
		var column []predicate.Value
		for _, v := range values[d.Column.Path[0]] {
			column = append(column, predicate.Value{Type: d.Column.Type, I: v})
		}
		arrays = append(arrays, makeArray(d.Column.Type, column, 0))
	}
	b, err := colstats.BatchFromValues(p.layout, 3, arrays)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Release()
	b.Encoded(slices.IndexFunc(p.layout.Demands, func(d colstats.Demand) bool { return d.Column == testColumn("i") })).
		Pending = true
	if got := p.Prune()(b); !slices.Equal(got, []uint64{0b101}) {
		t.Errorf("the files %b are kept", got)
	}
}
