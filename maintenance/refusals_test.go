package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

var errHeld = errors.New("under a hold")

// cleanHolding cleans the log in a store that refuses to delete some files.
func (t *testTable) cleanHolding(held func(name string) bool) error {
	store := storetest.Faulty(t.store, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Delete && held(c.Name) {
			return storetest.Fail(errHeld)
		}
		return nil
	})
	log := deltalog.Open(store, deltalog.Options{})
	_, err := maintenance.CleanLog(context.Background(), log, maintenance.LogOptions{Now: t.now})
	return err
}

// longExpired returns a table whose log can be cleaned up to the last of some checkpoints.
func longExpired(t *testing.T, checkpoints ...int) *testTable {
	table := newTable(t, map[string]string{"delta.checkpointPolicy": "v2"})
	for v := 1; v <= slices.Max(checkpoints); v++ {
		table.step(time.Minute)
		if slices.Contains(checkpoints, v) {
			table.writeCheckpoint()
		}
	}
	table.step(100 * day)
	return table
}

// Invariants 2 and 9.
func TestRefusedDeletionLeavesNoMisleadingGap(t *testing.T) {
	for _, tt := range []struct {
		held      string // parts of names
		staleHint bool
		stops     bool
	}{
		{held: "03.json"},
		{held: "03.checkpoint"},
		{held: "01.json 03.checkpoint 05.json"},
		{held: "00.json", stops: true},
		{held: "03.checkpoint 03.json", stops: true},
		{held: "03.checkpoint 04.json 06.checkpoint", stops: true},
		{held: "03.checkpoint", staleHint: true, stops: true},
	} {
		t.Run(tt.held, func(t *testing.T) {
			table := longExpired(t, 3, 6, 9)
			if tt.staleHint {
				_ = table.cleanHolding(func(string) bool { return true }) // adds a classic checkpoint, with a hint
				must(0, table.store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", []byte(`{"version":3}`)))
			}
			err := table.cleanHolding(func(name string) bool {
				within := func(part string) bool { return strings.Contains(name, "0000000"+part) }
				return slices.ContainsFunc(strings.Fields(tt.held), within)
			})
			if !errors.Is(err, errHeld) {
				t.Errorf("the error is %v", err)
			}
			table.expect(tt.stops, deltalog.CommitName(6), deltalog.CommitName(8))
			table.check(9)
			for want, v := range table.versions {
				if got, err := table.log.VersionAt(t.Context(), v.at); err == nil && got != int64(want) {
					t.Errorf("the time of version %d leads to version %d", want, got)
				}
			}
			if _, err := table.files(3); err != nil && strings.Contains(tt.held, "checkpoint") {
				t.Errorf("the checkpoint that stays: %v", err)
			}
			// This retention reaches back before the log.
			must(maintenance.FindUnused(t.Context(), table.log, maintenance.FilesOptions{Now: start}))

			must(0, table.cleanHolding(func(string) bool { return false }))
			for v := range int64(9) {
				table.expect(false, deltalog.CommitName(v))
			}
		})
	}
}

// Invariant 9.
func TestRefusedFolderIsOnlySampled(t *testing.T) {
	table := longExpired(t, 3)
	for i := range 1000 {
		table.put(fmt.Sprint(deltalog.Dir, "/_sidecars/unused-", i))
	}
	table.step(2 * day)
	var refused atomic.Int64
	err := table.cleanHolding(func(name string) bool { return strings.Contains(name, "unused") && refused.Add(1) > 0 })
	if !errors.Is(err, errHeld) || refused.Load() > 100 {
		t.Errorf("%d refusals: %v", refused.Load(), err)
	}
}

// cutWalk ends a walk at the log of another table.
type cutWalk struct{ *clockStore }

func (s cutWalk) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Mem.Walk(ctx, func(dir string) bool { return dir == "other/_delta_log" || skip(dir) }) {
			if !yield(e, err) {
				return
			}
		}
		yield(logstore.Entry{}, logstore.ErrDenied)
	}
}

func TestIncompleteWalkSparesOtherTables(t *testing.T) {
	table := newTable(t, nil)
	for _, name := range []string{"other/a", "other/" + deltalog.CommitName(0), "p=1/unused"} {
		table.put(name)
	}
	log := deltalog.Open(cutWalk{table.store}, deltalog.Options{})
	u := must(maintenance.FindUnused(t.Context(), log, maintenance.FilesOptions{Now: start.Add(100 * day)}))
	if len(u.Files) != 1 || !errors.Is(u.Warning, logstore.ErrDenied) {
		t.Errorf("%v, %v", u.Files, u.Warning)
	}
}

// onDisk copies a table to a directory.
func onDisk(t *testing.T, table *testTable) (dir string, find func() (*maintenance.Unused, error)) {
	dir = t.TempDir()
	store := must(logstore.OpenLocal(dir))
	t.Cleanup(func() { store.Close() })
	for e, err := range table.store.Walk(t.Context(), func(string) bool { return false }) {
		data, _, err := table.store.Get(t.Context(), must(e, err).Name, e.Size)
		must(0, store.Put(t.Context(), e.Name, must(data, err)))
	}
	return dir, func() (*maintenance.Unused, error) {
		later := maintenance.FilesOptions{Now: time.Now().Add(100 * day)}
		return maintenance.FindUnused(t.Context(), deltalog.Open(store, deltalog.Options{}), later)
	}
}

// lock takes all permissions from a directory.
func lock(t *testing.T, dir string) {
	must(0, os.Chmod(dir, 0))
	t.Cleanup(func() { must(0, os.Chmod(dir, 0o777)) })
	if _, err := os.ReadDir(dir); err == nil {
		t.Skip("this user may read any directory")
	}
}

func TestVacuumBesideUnusualFolders(t *testing.T) {
	table := newTable(t, nil)
	path := "p=" + strings.Repeat("%25D0%25AF", 30) + "/a" // too long for a name, unless it is unescaped
	table.commit(addOf(path, nil))
	for _, name := range []string{must(action.FileName(path)), "lost+found/#12", "private/.keep", "q/unused"} {
		table.put(name)
	}
	dir, find := onDisk(t, table)
	if u := must(find()); len(u.Files) != 1 || u.Warning != nil {
		t.Fatalf("%v, %v", u.Files, u.Warning)
	}
	t.Run("locked", func(t *testing.T) {
		lock(t, filepath.Join(dir, "private"))
		u := must(find())
		if len(u.Files) != 1 || !errors.Is(u.Warning, fs.ErrPermission) {
			t.Errorf("%v, %v", u.Files, u.Warning)
		}
	})
}

// Invariant 5.
func TestLinkInALockedFolderStopsAVacuum(t *testing.T) {
	table := newTable(t, nil)
	table.commit(addOf("p=1/a", nil))
	table.put("p=1/.keep")
	table.put("archive/a")
	dir, find := onDisk(t, table)
	symlink.Create(t, "../archive/a", filepath.Join(dir, "p=1", "a"))
	lock(t, filepath.Join(dir, "p=1"))
	if u, err := find(); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("%+v, %v", u, err)
	}
}
