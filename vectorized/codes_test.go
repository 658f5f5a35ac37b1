package vectorized

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

func batchOfFacts(p *Program, facts map[*schema.Column]*colstats.Facts, n int) *colstats.Batch {
	var all []colstats.Facts
	for _, d := range p.layout.Demands {
		all = append(all, *facts[d.Column])
	}
	return colstats.BatchOfKept(p.layout, n, all, nil)
}

// checkEncodings repeats n files in random order, and gives some columns codes. Each copy must get the result of its
// original. Now and then there are enough copies for a sieve. Invariants 2 and 3.
func checkEncodings(t *rapid.T, p *Program, facts map[*schema.Column]*colstats.Facts, n int, want evaluated) {
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "encoding"), uint64(len(p.nodes))))
	codes := make([]uint16, 1+rng.IntN(150))
	if rng.IntN(32) == 0 {
		codes = make([]uint16, sieveBuckets+rng.IntN(64))
	}
	for i := range codes {
		codes[i] = uint16(rng.IntN(n))
	}
	b := batchOfFacts(p, facts, len(codes))
	for i, d := range p.layout.Demands {
		e := b.Encoded(i)
		if rng.IntN(4) == 0 == d.Column.Partition {
			e.Entries = *repeated(&e.Entries, codes)
		} else {
			e.Len, e.Codes = n, codes
		}
		e.Entries.LowerHeads, e.Entries.UpperHeads = nil, nil
	}
	got := evaluateBatch(t, p, b)
	for i, file := range codes {
		if got.partition[i] != want.partition[file] || got.may[i] != want.may[file] ||
			got.partial[i] != want.partial[file] {
			t.Fatalf("file %d gets another result as row %d of %d", file, i, len(codes))
		}
	}
}

// Entries are evaluated in chunks, like files. The last entry counts wherever its chunk ends. Invariant 2.
func TestLastEntryOfAColumn(t *testing.T) {
	p := mustCompile(t, Options{}, "l = 1")
	for _, n := range []int{1, chunkFiles - 1, chunkFiles, chunkFiles + 1} {
		entries := slices.Repeat([]fileFacts{boundsOf("l", 0, 0)}, n)
		entries[n-1] = boundsOf("l", 1, 1)
		b := colstats.BatchOfKept(p.layout, 1, []colstats.Facts{*layFacts(testColumn("l"), entries, 0, false)}, nil)
		b.Encoded(0).Len = n
		b.Encoded(0).Codes = []uint16{uint16(n - 1)}
		if result, err := p.Eval(b, new(Scratch)); err != nil || result.Verdict(0) == None {
			t.Errorf("%d entries: %+v, %v", n, result, err)
		}
	}
}

// repeated returns the facts of the given files.
func repeated(f *colstats.Facts, files []uint16) *colstats.Facts {
	all := make([]fileFacts, len(files))
	for i, file := range files {
		at := int(file)
		all[i] = fileFacts{
			bounded: colstats.IsSet(f.Bounded, at), mayNaN: colstats.IsSet(f.MayNaN, at),
			noNull: colstats.IsSet(f.NoNull, at), allNull: colstats.IsSet(f.AllNull, at),
		}
		if f.Lower != nil {
			all[i].lower, all[i].upper = cell.At(f.Lower, f.Column.Type, at), cell.At(f.Upper, f.Column.Type, at)
		}
	}
	return layFacts(f.Column, all, 0, false)
}
