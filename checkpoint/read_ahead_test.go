package checkpoint

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// Invariant 4.
func TestAWrongPageSizeDoesNotMakeATaskHoldAWholeChunk(t *testing.T) {
	const chunkBytes = 1 << 30
	w := ahead.NewWindow(t.Context(), aheadBytes)
	defer w.Close()
	file := &parquetFile{far: ahead.NewPartial(strings.NewReader(""))}
	got, err := file.fetch(t.Context(), w, []ahead.Range{{Bytes: chunkBytes}}, chunkBytes)
	if err != nil || got.held != nil || got.streams == nil {
		t.Errorf("got %+v and %v, want streams", got, err)
	}
}
