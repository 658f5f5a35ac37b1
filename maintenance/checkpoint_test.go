package maintenance_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// Somebody restores the table from a backup while a checkpoint is being written, after any of the times at which its
// last commit is read. The checkpoint would have files of the old version.
func TestNoCheckpointOfATableThatWasRestored(t *testing.T) {
	for _, policy := range []string{"classic", "v2"} {
		t.Run(policy, func(t *testing.T) {
			for restoredAfter := int64(1); ; restoredAfter++ {
				table := newTable(t, map[string]string{"delta.checkpointPolicy": policy})
				table.commit()
				var reads atomic.Int64
				store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
					if c.Name != deltalog.CommitName(1) || reads.Add(1) != restoredAfter {
						return nil
					}
					return func(_ context.Context, do func() error) error {
						err := do()
						if err := table.store.Delete(t.Context(), deltalog.CommitName(1)); err != nil {
							t.Error(err)
						}
						table.versions = table.versions[:1]
						table.at(table.now.Add(day))
						table.commit(table.remove("f0"))
						return err
					}
				})
				done, err := maintenance.Checkpoint(t.Context(), deltalog.Open(store, deltalog.Options{}),
					maintenance.CheckpointOptions{Now: table.now})
				if reads.Load() < restoredAfter {
					if restoredAfter == 1 {
						t.Error("the commit was never read")
					}
					return
				}
				if err == nil {
					t.Errorf("restored after read %d: %+v", restoredAfter, done)
				}
				table.check(0)
			}
		})
	}
}

// Uploading the sidecars may take long, and nothing is read meanwhile.
func TestNoCheckpointOfATableThatWasRestoredDuringASidecar(t *testing.T) {
	table := newTable(t, map[string]string{"delta.checkpointPolicy": "v2"})
	table.commit()
	store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
		if !strings.Contains(c.Name, "/_sidecars/sidecar-") {
			return nil
		}
		return func(_ context.Context, do func() error) error {
			if err := table.store.Put(t.Context(), deltalog.CommitName(1), []byte("{}\n")); err != nil {
				t.Error(err)
			}
			return do()
		}
	})
	log := deltalog.Open(store, deltalog.Options{})
	_, err := maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{Now: table.now})
	if err == nil || strings.Contains(table.names(), ".checkpoint.") {
		t.Errorf("got %v, and these files:\n%s", err, table.names())
	}
}
