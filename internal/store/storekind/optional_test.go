package storekind

import (
	"context"
	"testing"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/logstore"
)

type countedSync struct {
	logstore.Store
	calls int
}

func (s *countedSync) SyncFolder(context.Context, string) error {
	s.calls++
	return nil
}

type wrapped struct{ logstore.Store }

func (w wrapped) Unwrap() logstore.Store { return w.Store }

func TestSyncFolderLooksThroughWrappers(t *testing.T) {
	s := &countedSync{}
	if err := SyncFolder(t.Context(), wrapped{wrapped{s}}, "_delta_log"); err != nil || s.calls != 1 {
		t.Errorf("%d calls, %v", s.calls, err)
	}
	if err := SyncFolder(t.Context(), wrapped{nil}, "_delta_log"); err != nil {
		t.Error(err)
	}
}
