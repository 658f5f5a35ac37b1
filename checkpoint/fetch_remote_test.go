package checkpoint

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// Invariant 4.
func TestAWrongPageSizeDoesNotMakeATaskHoldAWholeChunk(t *testing.T) {
	f := new(Checkpoint).newFetcher(t.Context())
	defer f.close()
	got, err := f.fetch(t.Context(), pageSet{ranges: []ahead.Range{{Bytes: 1 << 30}}}, nil, 0)
	defer got.release()
	if err != nil || got.held != nil {
		t.Errorf("got %+v and %v, want no request", got, err)
	}
}
