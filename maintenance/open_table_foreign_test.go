package maintenance_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// commitLine commits one action as another engine.
func (s shop) commitLine(format string, args ...any) {
	name := deltalog.CommitName(s.Head().Version + 1)
	must(0, s.Store().PutIfAbsent(s.t.Context(), name, fmt.Appendf(nil, format+"\n", args...)))
	must(0, s.Refresh(s.t.Context()))
}

func TestChangeDataAmongTheDataFiles(t *testing.T) {
	for _, name := range []string{"Zq/cdc-00000-0f8fad5b-d9cb-469f-a165-70867728950e.c000.parquet", "changes.parquet"} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t, "delta.enableChangeDataFeed", "true")
			must(0, s.Store().Put(t.Context(), name, nil))
			time.Sleep(2 * time.Hour)
			for batch := range 110 {
				s.commitLine(`{"txn":{"appId":"a","version":%d}}`, batch)
			}
			s.commitLine(`{"cdc":{"path":%q,"partitionValues":{},"size":1,"dataChange":false}}`, name)
			if unused := must(s.UnusedFiles(t.Context())); len(unused.Files) > 0 {
				t.Errorf("the changes of the newest version are unused: %v", unused.Files)
			}
			time.Sleep(2 * time.Hour)
			if unused := must(s.UnusedFiles(t.Context())); len(unused.Files) != 1 || len(unused.Foreign) > 0 {
				t.Errorf("of %v, these are foreign: %q", unused.Files, unused.Foreign)
			}
		})
	}
}

// Invariant 6.
func TestFileWhoseTombstoneHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, "delta.checkpointInterval", "1")
		for _, name := range []string{"removed.parquet", "reused.parquet"} {
			must(0, s.Store().Put(t.Context(), name, nil))
			const remove = `{"remove":{"path":%q,"deletionTimestamp":%d,"dataChange":true}}`
			s.commitLine(remove, name, time.Now().UnixMilli())
		}
		for range 3 {
			must(0, s.Store().Put(t.Context(), "reused.parquet", nil))
			s.add(4)
			time.Sleep(day)
		}
		unused := must(s.UnusedFiles(t.Context()))
		if len(unused.Files) != 1 || !slices.Equal(namesOf(unused.Kept), []string{"reused.parquet"}) {
			t.Errorf("%v are unused, and %v are kept", unused.Files, unused.Kept)
		}
	})
}

func TestVacuumRemovesEmptyDirectories(t *testing.T) {
	type row struct{ A, B, C int64 }
	dir := t.TempDir()
	store := must(logstore.OpenLocal(dir))
	defer store.Close()
	d := deltaskip.Definition{PartitionBy: []string{"a", "b"}}
	table := must(deltaskip.CreateFor[row](t.Context(), store, d, deltaskip.Options{}))
	defer table.Close()
	must(deltaskip.AppendRows(t.Context(), table, []row{{1, 1, 0}, {1, 2, 0}, {2, 2, 0}}))
	must(table.Delete(t.Context(), "b = 2"))
	for _, empty := range []string{"a=3/b=3", "notes"} {
		must(0, os.MkdirAll(filepath.Join(dir, empty), 0o777))
	}
	o := maintenance.FilesOptions{Now: time.Now().Add(10 * day)}
	watched := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		info, err := os.Stat(filepath.Join(dir, c.Name))
		if c.Op == storetest.Delete && err == nil && info.IsDir() {
			t.Errorf("a wrapper was asked to delete the directory %s", c.Name)
		}
		return nil
	})
	log := deltalog.Open(walkingWrapper{watched, store}, deltalog.Options{})
	unused := must(maintenance.FindUnused(t.Context(), log, o))
	if _, _, err := unused.Delete(t.Context()); err != nil {
		t.Fatal(err)
	}
	stays := map[string]bool{"a=1/b=1": true, "notes": true, "a=1/b=2": false, "a=2": false, "a=3": false}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s should stay: %t: %v", name, want, err)
		}
	}
}
