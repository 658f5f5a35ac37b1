package fileindex

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
)

// A selection may ask for a version before the owner has told of it.
func TestAnIdleGenerationDoesNotReadACommitBehindACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1)
		h.grow(2)
		o := newOwner(h, 0)
		o.requests("true")
		o.Wait()
		h.grow(1)
		freed := h.version
		h.grow(1)
		h.checkpoint()
		time.Sleep(time.Hour)
		for _, version := range []int64{0, freed} {
			if err := h.store.Delete(t.Context(), deltalog.CommitName(version)); err != nil {
				t.Fatal(err)
			}
		}
		newest := h.version
		h.version = freed - 1
		h.commit(h.add())
		h.version = newest
		o.requests("true")
	})
}
