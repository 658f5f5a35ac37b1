package conflict

import (
	"io"
	"testing"
	"testing/synctest"
	"uuid"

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
			name := uuid.New().String() + ".bin"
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

// The writer of a lost commit may use the names of its files again. A cached copy would hide the new rows from checks.
func TestTheCacheOfFilesDoesNotOutliveALostCommit(t *testing.T) {
	for _, loss := range []string{"deleted", "overwritten"} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table())
			c := newCommitter(t, storetest.Distant(o.store), CommitOptions{})
			defer c.Close()
			o.put(deltalog.CommitName(1), `{"commitInfo":{"txnId":"lost"}}`)
			begin(t, c)
			name := uuid.New().String() + ".bin"
			if err := c.DataFiles().Table.Put(t.Context(), name, []byte("old")); err != nil {
				t.Fatal(err)
			}

			if err := o.store.Delete(t.Context(), deltalog.CommitName(1)); err != nil {
				t.Fatal(err)
			}
			if loss == "overwritten" {
				o.put(deltalog.CommitName(1), `{"commitInfo":{"txnId":"another"}}`)
			}
			o.put(name, "new")
			if _, err := c.Commit(t.Context(), o.txn("next", add("a"))); err != nil {
				t.Fatal(err)
			}

			f, err := c.DataFiles().Table.Open(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if got, err := io.ReadAll(io.NewSectionReader(f, 0, f.Entry().Size)); string(got) != "new" {
				t.Errorf("%s: the file has %q: %v", loss, got, err)
			}
		})
	}
}
