package conflict

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestTheCacheOfFilesHeedsTheLimitOfMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(newOneFileTable(t).store)
		for limit, kept := range map[int64]bool{0: true, 64 << 10: false} {
			var o GroupOptions
			o.MaxMemoryBytes = limit
			g := newGroup(t, distant, o)
			defer g.Close()
			name := uuid.NewString() + ".bin"
			if err := g.DataFiles().Table.Put(t.Context(), name, make([]byte, 100<<10)); err != nil {
				t.Fatal(err)
			}
			trips, _ := distant.Trips(func() {
				f, err := g.DataFiles().Table.Open(t.Context(), name)
				if err != nil {
					t.Fatal(err)
				}
				f.Close()
			})
			if kept != (trips == 0) {
				t.Errorf("limit %d: %d round trips", limit, trips)
			}
		}
	})
}

func TestAStreamOfUnknownAgeCountsAsSkipped(t *testing.T) {
	h := &hazards{gap: time.Now()}
	txn := &Transaction{WrittenSince: h.gap.Add(-time.Second)}
	txn.Describe("WRITE", "test")
	for head, want := range map[*deltalog.Head]bool{nil: true, {}: true, {NewestAt: txn.WrittenSince}: false} {
		txn.head = head
		if got := h.skippedFor(txn); got != want {
			t.Errorf("head %v: got %t", head, got)
		}
	}
}
