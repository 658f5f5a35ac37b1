package ahead

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A slow file answers after a second. It counts its requests, and fails those that touch a broken byte.
type slow struct {
	*bytes.Reader
	requests atomic.Int64
	broken   int64
}

func (f *slow) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	f.requests.Add(1)
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if f.broken >= offset && f.broken < offset+int64(len(p)) {
		return 0, errBroken
	}
	return f.ReadAt(p, offset)
}

var errBroken = errors.New("broken")

func slowFile(size int) (*slow, []byte) {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(i * i >> 8)
	}
	return &slow{Reader: bytes.NewReader(data), broken: -1}, data
}

func TestRangesArriveInOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := slowFile(10 << 20)
		w := NewWindow(t.Context(), 8<<20)
		defer w.Close()
		began := time.Now()
		b, err := w.Fetch(t.Context(), f, []Range{{9 << 20, 100}, {0, 10}, {gap, 1}, {3 << 20, 3 << 20}})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Release()
		for _, r := range []Range{{9 << 20, 100}, {0, 10}, {gap, 1}, {4<<20 + 1, 2<<20 - 1}} {
			p := make([]byte, r.Bytes)
			if n, err := b.ReadAt(p, r.Offset); err != nil || !bytes.Equal(p, data[r.Offset:r.end()]) {
				t.Errorf("%v: %d bytes, %v", r, n, err)
			}
		}
		// The long range takes two requests, the first two share one.
		if took := time.Since(began); took != time.Second || f.requests.Load() != 4 {
			t.Errorf("%v, %d requests", took, f.requests.Load())
		}
	})
}

// Invariants 2 and 3.
func TestWindowBoundsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := slowFile(10 << 20)
		w := NewWindow(t.Context(), 2<<20)
		defer w.Close()
		first, err := w.Fetch(t.Context(), f, []Range{{0, 1 << 20}, {5 << 20, 1 << 20}})
		if err != nil {
			t.Fatal(err)
		}
		var second atomic.Pointer[Buffer]
		go func() {
			b, _ := w.Fetch(t.Context(), f, []Range{{1 << 20, 1 << 20}})
			if _, err := b.View(1<<20, 1); err != nil {
				t.Error(err)
			}
			second.Store(b)
		}()
		time.Sleep(time.Minute)
		if second.Load() != nil {
			t.Error("the second buffer didn't wait for memory")
		}
		first.Release()
		time.Sleep(time.Second)
		synctest.Wait()
		if second.Load() == nil {
			t.Error("released memory isn't reused")
		}
	})
}

// Invariant 4.
func TestCloseEndsRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := slowFile(10 << 20)
		w := NewWindow(t.Context(), 8<<20)
		b, err := w.Fetch(t.Context(), f, []Range{{0, 5 << 20}})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		w.Close()
		if _, err := b.View(0, 1); !errors.Is(err, context.Canceled) || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestABrokenRangeFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := slowFile(10 << 20)
		f.broken = 5 << 20
		w := NewWindow(t.Context(), 8<<20)
		defer w.Close()
		b, err := w.Fetch(t.Context(), f, []Range{{0, 100}, {5 << 20, 100}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.View(0, 100); err != nil {
			t.Error(err)
		}
		if n, err := b.ReadAt(make([]byte, 100), 5<<20); n > 0 || !errors.Is(err, errBroken) {
			t.Errorf("%d bytes, %v", n, err)
		}
	})
}

// TestReadersReturnTheFile reads at random offsets through every kind of reader. Invariant 1.
func TestReadersReturnTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := slowFile(1 << 20)
		r := rand.New(rand.NewPCG(1, 2))
		size := int64(len(data))
		w := NewWindow(t.Context(), 4<<20)
		defer w.Close()
		for range 50 {
			file := NewPartial(f)
			for range 3 {
				from := r.Int64N(size)
				file.Keep(from, data[from:from+r.Int64N(size-from)])
			}
			buffer, err := w.Fetch(t.Context(), file,
				[]Range{{r.Int64N(size / 2), r.Int64N(size / 2)}, {r.Int64N(size / 2), r.Int64N(size / 2)}})
			if err != nil {
				t.Fatal(err)
			}
			begin := r.Int64N(size / 2)
			stream := w.Stream(file, Range{begin, r.Int64N(size / 2)}, r.Int64N(size))
			at := begin
			for range 20 {
				offset := r.Int64N(size)
				p := make([]byte, r.Int64N(size-offset))
				for _, reader := range []io.ReaderAt{file, buffer} {
					if n, err := reader.ReadAt(p, offset); n != len(p) || err != nil && err != io.EOF ||
						!bytes.Equal(p, data[offset:offset+int64(n)]) {
						t.Fatalf("%T: %d bytes of %d at %d, %v", reader, n, len(p), offset, err)
					}
				}
				p = p[:min(int64(len(p)), size-at)]
				if n, err := stream.ReadAt(p, at); n != len(p) || err != nil && err != io.EOF ||
					!bytes.Equal(p, data[at:at+int64(n)]) {
					t.Fatalf("stream: %d bytes of %d at %d, %v", n, len(p), at, err)
				}
				at = min(size, at+r.Int64N(size/10))
			}
			buffer.Release()
		}
	})
}
