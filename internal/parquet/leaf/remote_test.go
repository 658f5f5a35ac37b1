package leaf

import (
	"bytes"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

type requestCounter struct {
	*bytes.Reader
	requests atomic.Int64
}

func (r *requestCounter) ReadAt(p []byte, offset int64) (int, error) {
	r.requests.Add(1)
	return r.Reader.ReadAt(p, offset)
}

func TestAPageThatSpansTwoRequestsNeedsNoThird(t *testing.T) {
	const start, size = ahead.RequestBytes - 100, 200
	data := make([]byte, 2*ahead.RequestBytes)
	rand.NewChaCha8([32]byte{}).Read(data)
	file := &requestCounter{Reader: bytes.NewReader(data)}
	w := ahead.NewWindow(t.Context(), int64(len(data)))
	defer w.Close()
	buffer, err := w.Fetch(t.Context(), file, []ahead.Range{{Bytes: start + size}})
	if err != nil {
		t.Fatal(err)
	}
	defer buffer.Release()
	var p pages
	p.init(&File{r: buffer}, &Chunk{Bytes: int64(len(data))})
	got, err := p.bytes(start, size, readAhead)
	if err != nil || !bytes.Equal(got, data[start:start+size]) || file.requests.Load() != 2 {
		t.Errorf("got %x and %v, after %d requests", got, err, file.requests.Load())
	}
}
