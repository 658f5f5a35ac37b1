package ahead

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// hedgedFile opens a file in a remote store with stragglers. Call it in a bubble.
func hedgedFile(t *testing.T, data []byte) logstore.File {
	t.Helper()
	files := memstore.New()
	if err := files.Put(t.Context(), "file", data); err != nil {
		t.Fatal(err)
	}
	remote := bucket.Over(files).Connect(bucket.Line{Trip: storetest.Trip, Stragglers: true})
	f, err := hedge.Store(remote).Open(t.Context(), "file")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if _, ok := f.(pooledReader); !ok {
		t.Fatal("a hedged file doesn't hand over its buffers")
	}
	return f
}

// Streams and the copies of hedged requests share one pool, so a buffer that is freed too early corrupts another read.
func TestConcurrentStreamsReturnTheFile(t *testing.T) {
	data := make([]byte, 64*leastBlock+1)
	for i := range data {
		data[i] = byte(i % 251)
	}
	size := int64(len(data))
	synctest.Test(t, func(t *testing.T) {
		f := hedgedFile(t, data)
		w := NewWindow(t.Context(), 0)
		defer w.Close()
		var readers sync.WaitGroup
		for range 8 {
			readers.Go(func() {
				s := w.Stream(f, Range{Bytes: size}, leastBlock)
				got, err := io.ReadAll(io.NewSectionReader(s, 0, size))
				if err != nil || !bytes.Equal(got, data) {
					t.Errorf("the %d bytes differ from the file: %v", len(got), err)
				}
				if len(s.blocks) > 0 {
					t.Errorf("a stream at its end holds %d blocks", len(s.blocks))
				}
			})
		}
		readers.Wait()
	})
}

// The rest of a reused buffer has the bytes of some other file.
func TestAStreamFailsIfItsFileIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWindow(t.Context(), 0)
		defer w.Close()
		s := w.Stream(hedgedFile(t, make([]byte, 99)), Range{Bytes: 100}, 0)
		if n, err := s.ReadAt(make([]byte, 100), 0); n > 0 || !errors.Is(err, io.EOF) {
			t.Errorf("%d bytes, %v", n, err)
		}
	})
}
