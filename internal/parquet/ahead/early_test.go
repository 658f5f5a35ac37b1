package ahead

import (
	"bytes"
	"context"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

// An early file answers after a second, and only then asks for memory.
type early struct {
	*slow
	connections chan struct{}
}

func (f early) ReadEarly(_ context.Context, offset, _ int64, memory func() ([]byte, error)) error {
	if offset == 0 {
		time.Sleep(time.Millisecond) // later requests overtake this one
	}
	f.connections <- struct{}{}
	defer func() { <-f.connections }()
	f.requests.Add(1)
	time.Sleep(time.Second)
	p, err := memory()
	if err == nil {
		_, err = f.ReadAt(p, offset)
	}
	return err
}

func TestEarlyRequests(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would replace idle buffers

	const size, buffers = 4 << 10, 4 * reach // the window holds two
	for name, c := range map[string]struct {
		connections int
		work        time.Duration // for each buffer
		longest     time.Duration
		repeated    int64 // requests at most
	}{
		"a fast decoder":   {buffers, 0, 3 * time.Second, 0},
		"a slow decoder":   {buffers, time.Minute, buffers*time.Minute + 2*time.Second, 2 * reach},
		"a steady decoder": {buffers, time.Second, (buffers + 2) * time.Second, 0},
		"few connections":  {2, 0, time.Minute, 2 * reach},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, data := slowFile(size * buffers)
				file := NewPartial(early{f, make(chan struct{}, c.connections)})
				w := NewWindow(t.Context(), 2*size)
				defer w.Close()
				fetched := make(chan *Buffer, buffers)
				go func() {
					for i := range int64(buffers) {
						b, _ := w.Fetch(t.Context(), file, []Range{{i * size, size}})
						fetched <- b
					}
				}()
				began, memory := time.Now(), map[*byte]bool{}
				for i := range int64(buffers) {
					b := <-fetched
					v, err := b.View(i*size, size)
					if time.Sleep(c.work); err != nil || !bytes.Equal(v, data[i*size:][:size]) {
						t.Fatalf("buffer %d has other bytes: %v", i, err)
					}
					memory[&v[0]] = true
					b.Release()
				}
				if took := time.Since(began); took > c.longest || len(memory) > 2 ||
					f.requests.Load() > buffers+c.repeated {
					t.Errorf("%v, memory for %d buffers, %d requests", took, len(memory), f.requests.Load())
				}
			})
		})
	}
}

func TestReleaseOfAWaitingBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := slowFile(300)
		w := NewWindow(t.Context(), 100)
		defer w.Close()
		var b [3]*Buffer
		for i := range b {
			b[i], _ = w.Fetch(t.Context(), f, []Range{{int64(i) * 100, 100}})
		}
		b[1].Release()
		b[0].Release()
		if v, err := b[2].View(200, 100); err != nil || !bytes.Equal(v, data[200:]) {
			t.Errorf("%d bytes, %v", len(v), err)
		}
	})
}
