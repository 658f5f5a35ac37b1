package deletionvector

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// benchRows is the number of rows in the benchmarks' data file.
const benchRows = 10_000_000

// benchPair returns two vectors of n rows each without common rows, the case in which every row must be compared.
func benchPair(n int, runs bool) (a, b *Vector) {
	r := rand.New(rand.NewPCG(uint64(n), 1))
	length := 1
	if runs {
		length = min(1000, n)
	}
	blocks := r.Perm(benchRows / length)[:2*n/length]
	expand := func(blocks []int) *Vector {
		slices.Sort(blocks)
		b := roaring64.New()
		for _, block := range blocks {
			b.AddRange(uint64(block*length), uint64((block+1)*length))
		}
		return newVector(b)
	}
	return expand(blocks[:n/length]), expand(blocks[n/length:])
}

type namedPair struct {
	name string
	rows int
	get  func() (x, y *Vector)
}

// Making all pairs takes seconds, so each is made when the first benchmark needs it.
var benchPairs = sync.OnceValue(func() (pairs []namedPair) {
	for _, shape := range []string{"random", "runs"} {
		for _, n := range []int{10, 1000, 100_000, 1_000_000} {
			get := sync.OnceValues(func() (x, y *Vector) { return benchPair(n, shape == "runs") })
			pairs = append(pairs, namedPair{fmt.Sprintf("shape=%s/rows=%d", shape, n), n, get})
		}
	}
	return pairs
})

func eachPair(b *testing.B, f func(b *testing.B, x, y *Vector)) {
	for _, pair := range benchPairs() {
		b.Run(pair.name, func(b *testing.B) {
			x, y := pair.get()
			b.ResetTimer()
			b.ReportAllocs()
			f(b, x, y)
			b.ReportMetric(float64(2*pair.rows)*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

// bitmapOf returns the only 32-bit bitmap in v's blob.
func bitmapOf(v *Vector) []byte { return v.appendBlob(nil)[16:] }

func BenchmarkDecode(b *testing.B) {
	eachPair(b, func(b *testing.B, x, _ *Vector) {
		blob := x.appendBlob(nil)
		b.SetBytes(int64(len(blob)))
		for b.Loop() {
			if _, err := Decode(blob); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func BenchmarkOverlap(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		for b.Loop() {
			if o := OverlapOf(x, y, nil); o.Count != 0 {
				b.Fatal(o)
			}
		}
	})
}

// BenchmarkClashFromBytes measures the first check against a winner: it decodes two blobs and compares them.
func BenchmarkClashFromBytes(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		p, q := x.appendBlob(nil), y.appendBlob(nil)
		cputime.Report(b)
		for b.Loop() {
			v, err := Decode(p)
			if err != nil {
				b.Fatal(err)
			}
			w, err := Decode(q)
			if err != nil {
				b.Fatal(err)
			}
			if o := OverlapOf(v, w, nil); o.Count != 0 {
				b.Fatal(o)
			}
		}
	})
}

// BenchmarkClashFromBytesFound is like BenchmarkClashFromBytes, but the vectors have common rows, some of which are
// listed.
func BenchmarkClashFromBytesFound(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		last, _ := x.Max()
		p, q := x.appendBlob(nil), y.Union(Of(last)).appendBlob(nil)
		for b.Loop() {
			v, err := Decode(p)
			if err != nil {
				b.Fatal(err)
			}
			w, err := Decode(q)
			if err != nil {
				b.Fatal(err)
			}
			if o := OverlapOf(v, w, nil); o.Count != 1 || len(o.Rows) != 1 {
				b.Fatal(o)
			}
		}
	})
}

// BenchmarkClashFromBytesRoaring is like BenchmarkClashFromBytes but only uses roaring, which doesn't check its input.
func BenchmarkClashFromBytesRoaring(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		p, q := bitmapOf(x), bitmapOf(y)
		cputime.Report(b)
		for b.Loop() {
			v, w := roaring.New(), roaring.New()
			if _, err := v.FromUnsafeBytes(p); err != nil {
				b.Fatal(err)
			}
			if _, err := w.FromUnsafeBytes(q); err != nil {
				b.Fatal(err)
			}
			if v.AndCardinality(w) != 0 {
				b.Fatal("clash")
			}
		}
	})
}

func BenchmarkMerge(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		for b.Loop() {
			if _, o, err := Merge(x, y, nil); err != nil || o.Count != 0 {
				b.Fatal(o, err)
			}
		}
	})
}

// BenchmarkMergeRoaring is the same merge with roaring alone.
func BenchmarkMergeRoaring(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		v, w := roaring.New(), roaring.New()
		if _, err := v.FromBuffer(bitmapOf(x)); err != nil {
			b.Fatal(err)
		}
		if _, err := w.FromBuffer(bitmapOf(y)); err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			if v.AndCardinality(w) != 0 {
				b.Fatal("clash")
			}
			roaring.Or(v, w).RunOptimize()
		}
	})
}

func BenchmarkRebase(b *testing.B) {
	eachPair(b, func(b *testing.B, x, y *Vector) {
		sources := []Source{{NumRecords: benchRows, Deleted: y}}
		for b.Loop() {
			if _, o, err := Rebase(sources, 0, x); err != nil || o.Count != 0 {
				b.Fatal(o, err)
			}
		}
	})
}

func BenchmarkAppendBlob(b *testing.B) {
	eachPair(b, func(b *testing.B, x, _ *Vector) {
		var blob []byte
		for b.Loop() {
			blob = x.appendBlob(blob[:0])
		}
	})
}

// BenchmarkOf measures collecting the rows of a delete that hits half of a file.
func BenchmarkOf(b *testing.B) {
	positions := make([]int64, 1<<18)
	for i := range positions {
		positions[i] = int64(2*i + i*7919%1009%2)
	}
	b.ReportAllocs()
	for b.Loop() {
		Of(positions...)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(positions)), "ns/row")
}
