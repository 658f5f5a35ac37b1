package filecache

import (
	"context"
	"io"
	"testing"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A downloadingStore has the whole file in memory once it is open.
type downloadingStore struct {
	logstore.Store
	opened int
}

func (s *downloadingStore) Open(ctx context.Context, name string) (logstore.File, error) {
	s.opened++
	return fileOf(ctx, name, []byte("small")), nil
}

func TestSmallFilesAreDownloadedOnce(t *testing.T) {
	inner := &downloadingStore{Store: &storetest.Mem{}}
	store := New(budget.New(0, 0).Rows).Store(inner)
	for range 3 {
		f, err := store.Open(t.Context(), nameOf(1))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(logstore.NewReader(f))
		if string(got) != "small" || err != nil || inner.opened != 1 {
			t.Errorf("got %q and %v, after %d downloads", got, err, inner.opened)
		}
		f.Close()
	}
}
