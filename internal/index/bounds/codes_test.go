package bounds

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// partitionBatch returns a batch with a dictionary of n random values, some of them NULL, empty or unknown.
func partitionBatch(t *testing.T, r *rand.Rand, layout *colstats.Layout, n, distinct int) *colstats.Batch {
	mem := arrowtest.Allocator(t)
	texts := array.NewStringBuilder(mem)
	defer texts.Release()
	var hasKey []uint64
	for range n {
		hasKey = append(hasKey, r.Uint64())
		switch r.IntN(100) {
		case 0:
			texts.AppendNull()
		case 1:
			texts.Append("")
		default:
			texts.Append(fmt.Sprint(r.IntN(distinct)))
		}
	}
	leaves := colstats.RawDemand{ValueText: texts.NewArray(), HasValueText: hasKey}
	defer leaves.ValueText.Release()
	raw := &colstats.Raw{Len: n, Demands: []colstats.RawDemand{leaves}}
	b, err := colstats.NewBatch(layout, raw, colstats.Options{Allocator: mem})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Release)
	return b
}

// Invariant 1.
func TestCodesChangeNoResult(t *testing.T) {
	for _, name := range allcases.Sample(2, []string{"string", "integer", "double", "decimal(12,2)"}) {
		t.Run(name, func(t *testing.T) { checkCodes(t, kind{name: name}.table(t)) })
	}
}

func checkCodes(t *testing.T, table *schema.Table) {
	const batchLen = 3001
	for _, tt := range []struct {
		batches, distinct int
		coded             bool
	}{{1, 50, false}, {25, 50, true}, {12, 10 * maxEntries, false}} {
		for _, sql := range []string{"p = '7'", "p IS NULL OR p > '48'", "CAST(p AS string) LIKE '%11%'"} {
			p, err := vectorized.CompileSQL(table, []string{sql}, vectorized.Options{Verdicts: true})
			if err != nil {
				t.Fatal(err)
			}
			r := rand.New(rand.NewPCG(1, 2))
			builder := NewBuilder(p.Layout().Demands[0], 0)
			var want []Hit
			for i := range tt.batches {
				b := partitionBatch(t, r, p.Layout(), batchLen, tt.distinct)
				result, err := p.Eval(b, new(vectorized.Scratch))
				if err != nil || !builder.Append(b.Encoded(0), 0, 7) || !builder.Append(b.Encoded(0), 7, batchLen) {
					t.Fatalf("batch %d isn't appended: %v", i, err)
				}
				want = AppendHits(want, i*batchLen, result)
			}
			c := builder.Column()
			if coded := c.codes != nil; coded != tt.coded {
				t.Errorf("%+v: coded is %t", tt, coded)
			}
			for _, c := range []*Chunked{Join(c), withTree(t, c)} {
				got, err := Search(t.Context(), p, []*Chunked{c}, c.n, c.n)
				if err != nil || !slices.Equal(got, want) {
					t.Errorf("%+v, %s, tree %t: %d files, want %d: %v",
						tt, sql, c.tree != nil, len(got), len(want), err)
				}
			}
		}
	}
}

func TestLongPartitionValuesAreNotExpanded(t *testing.T) {
	const files, length = 50_000, 250
	p, err := vectorized.CompileSQL(kind{name: "string"}.table(t), []string{"p = 'a'"}, vectorized.Options{})
	if err != nil {
		t.Fatal(err)
	}
	appendFiles := func(to *Builder, n, length int) bool {
		texts := array.NewStringBuilder(arrowtest.Allocator(t))
		defer texts.Release()
		texts.AppendValues(slices.Repeat([]string{strings.Repeat("x", length)}, n), nil)
		raw := &colstats.Raw{Len: n, Demands: []colstats.RawDemand{{ValueText: texts.NewArray()}}}
		defer raw.Demands[0].ValueText.Release()
		b, err := colstats.NewBatch(p.Layout(), raw, colstats.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Release()
		return to.Append(b.Encoded(0), 0, n)
	}
	builder := NewBuilder(p.Layout().Demands[0], 0)
	builder.MaxBytes = 1 << 20
	if !appendFiles(builder, files, length) || !appendFiles(builder, 1, 1) {
		t.Fatal("the codes don't fit")
	}

	c := builder.column()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	hulls := withTree(t, c).tree.levels[0]
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > files*length/2 {
		t.Errorf("building the tree allocates %d bytes", used)
	}
	if hulls.Bytes() > c.treeBytes() {
		t.Errorf("the hulls take %d bytes, but the tree counts as %d", hulls.Bytes(), c.treeBytes())
	}
	if appendFiles(builder, 1, maxEntryBytes+1) {
		t.Errorf("the builder has grown to %d bytes", builder.Bytes())
	}
}
