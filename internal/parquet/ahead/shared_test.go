package ahead

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func mustFetch(t *testing.T, w *Window, p *Partial, known Blocks, ranges ...Range) *Buffer {
	t.Helper()
	b, err := w.Fetch(t.Context(), p, ranges, known)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Invariants 1 and 5.
func TestBuffersRequestOnlyWhatTheirCallerLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 40 * gap
		f, data := slowFile(size)
		counted := &countingFile{slow: f}
		w, file := NewWindow(t.Context(), size), NewPartial(counted)
		defer w.Close()
		r := rand.New(rand.NewPCG(1, 2))
		random := func() (ranges []Range) {
			for range 1 + r.IntN(8) {
				ranges = append(ranges, Range{r.Int64N(size - 4*gap), 1 + r.Int64N(4*gap)})
			}
			return ranges
		}
		read := func(ranges []Range, known Blocks) Blocks {
			b := mustFetch(t, w, file, known, ranges...)
			defer b.Release()
			b.Blocks().Wait()
			planned := counted.bytes.Load()
			for _, r := range ranges {
				got := make([]byte, r.Bytes)
				_, err := b.ReadAt(got, r.Offset)
				if err != nil || !bytes.Equal(got, data[r.Offset:r.end()]) || b.blockAt(r.end()-1) == nil {
					t.Fatalf("%v has other bytes, or wasn't planned: %v", r, err)
				}
			}
			if counted.bytes.Load() != planned {
				t.Fatalf("reading %v took further requests", ranges)
			}
			return Retain(ranges, b.Blocks())
		}
		for range 50 {
			one, other := random(), random()
			known := slices.Concat(read(one, nil), read(other, nil)) // they overlap
			before := counted.bytes.Load()
			read(slices.Concat(one, other), known).Release()
			if again := counted.bytes.Load() - before; again != 0 {
				t.Errorf("%d bytes of %v and %v were requested again", again, one, other)
			}
			read(random(), known).Release()
			known.Release()
		}
	})
}

type countingFile struct {
	*slow
	bytes atomic.Int64
}

func (f *countingFile) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	f.bytes.Add(int64(len(p)))
	return f.slow.ReadAtContext(ctx, p, offset)
}

// Invariant 3.
func TestABlockOutlivesABufferThatNeverHadMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := slowFile(1 << 20)
		w, p := NewWindow(t.Context(), 100), NewPartial(f)
		defer w.Close()
		defer mustFetch(t, w, p, nil, Range{0, 100}).Release()
		r := Range{2 * gap, 100}
		waiting := mustFetch(t, w, p, nil, r)
		sharing := mustFetch(t, w, p, waiting.Blocks(), r)
		defer sharing.Release()
		waiting.Release()
		if v, err := sharing.View(r.Offset, 100); err != nil || !bytes.Equal(v, data[r.Offset:r.end()]) {
			t.Errorf("%d bytes, %v", len(v), err)
		}
	})
}
