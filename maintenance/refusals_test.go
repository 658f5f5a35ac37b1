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
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const hintFile = deltalog.Dir + "/_last_checkpoint"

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
		{held: "03.checkpoint", staleHint: true},
		{held: "_last_checkpoint", staleHint: true, stops: true},
	} {
		t.Run(tt.held, func(t *testing.T) {
			table := longExpired(t, 3, 6, 9)
			if tt.staleHint {
				_ = table.cleanHolding(func(string) bool { return true }) // adds a classic checkpoint, with a hint
				must(0, table.store.Put(t.Context(), hintFile, []byte(`{"version":3}`)))
			}
			err := table.cleanHolding(func(name string) bool {
				within := func(part string) bool { return strings.Contains(name, "0000000"+part) }
				return slices.ContainsFunc(strings.Fields(tt.held), within) || strings.HasSuffix(name, "/"+tt.held)
			})
			if !errors.Is(err, errHeld) {
				t.Errorf("the error is %v", err)
			}
			table.expect(tt.stops, deltalog.CommitName(6), deltalog.CommitName(8))
			table.expect(tt.stops || !tt.staleHint, hintFile)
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
			must(findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{Now: start}))

			must(0, table.cleanHolding(func(string) bool { return false }))
			for v := range int64(9) {
				table.expect(false, deltalog.CommitName(v))
			}
		})
	}
}

// denying returns the log in a store that denies some kinds of request for the names with a prefix.
func (t *testTable) denying(prefix string, ops ...storetest.Op) *deltalog.Log {
	store := storetest.Faulty(t.store, func(c storetest.Call) storetest.Fault {
		if slices.Contains(ops, c.Op) && strings.HasPrefix(c.Name, prefix) {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	type walking struct {
		logstore.Store
		logstore.Walker
	}
	return deltalog.Open(walking{store, t.store}, deltalog.Options{})
}

func TestCheckpointOfALockedHintStays(t *testing.T) {
	for _, ops := range [][]storetest.Op{{storetest.Delete}, {storetest.Delete, storetest.Get}} {
		table := newTidyTable(t, nil)
		for range 4 {
			table.step(time.Minute)
			table.writeCheckpoint()
		}
		must(0, table.store.Put(t.Context(), hintFile, []byte(`{"version":2}`)))
		for _, retention := range []time.Duration{tidyFiles, tidyLog} {
			table.step(retention + time.Hour)
			log := table.denying(hintFile, ops...)
			_, err := maintenance.Tidy(t.Context(), log, maintenance.TidyOptions{Now: table.now})
			if !errors.Is(err, logstore.ErrDenied) {
				t.Errorf("%v after %v: %v", ops, retention, err)
			}
			table.expect(true, deltalog.Dir+"/00000000000000000002.checkpoint.parquet", deltalog.CommitName(3))
		}
	}
}

// No search of the folder would delete f0, because its name doesn't prove that it is the table's.
func TestDenialThatPassesLeavesNoGarbage(t *testing.T) {
	for prefix, ops := range map[string][]storetest.Op{
		"f":                    {storetest.Open},
		"f0":                   {storetest.Delete},
		notice.Dir:             {storetest.Put},
		deltalog.CommitName(1): {storetest.Get, storetest.Open},
	} {
		t.Run(prefix, func(t *testing.T) {
			table := newTidyTable(t, nil)
			table.step(time.Minute, table.remove("f0"))
			table.tidy(maintenance.TidyOptions{})
			snapshot := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
			defer snapshot.Close()
			head := snapshot.Head()
			head.Size = new(must(snapshot.Size(t.Context())))
			must(0, table.log.WriteChecksum(t.Context(), head)) // lets the vacuum go on without the commit
			table.expire()
			log := table.denying(prefix, ops...)
			done, err := maintenance.Tidy(t.Context(), log, maintenance.TidyOptions{Now: table.now})
			if !errors.Is(err, logstore.ErrDenied) || errors.Is(done.Warning, maintenance.ErrInconsistent) {
				t.Errorf("%+v, %v", done, err)
			}
			table.step(time.Hour)
			table.tidy(maintenance.TidyOptions{})
			table.expect(false, "f0")
		})
	}
}

func TestVacuumReportsNoticesThatStay(t *testing.T) {
	table := newTidyTable(t, nil)
	table.put(notice.Dir + "/delete-old")
	table.step(time.Minute, table.remove("f0"))
	table.expire()
	table.log = table.denying(notice.Dir, storetest.Delete)
	if done := table.tidy(maintenance.TidyOptions{}); !errors.Is(done.Warning, logstore.ErrDenied) {
		t.Errorf("%+v", done)
	}
	table.expect(false, "f0")
}

// Without a checksum file, only the commits can show that a checkpoint has lost a file.
func TestUnverifiedSearchNeedsTheExpiredCommits(t *testing.T) {
	table := newTable(t, nil)
	table.put("unknown.parquet")
	table.step(time.Minute)
	table.step(time.Minute)
	must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{NoChecksum: true}))
	table.step(100 * day)
	log := table.denying(deltalog.CommitName(1), storetest.Get, storetest.Open)
	u, err := findWhateverTheName(t.Context(), log, maintenance.FilesOptions{Now: table.now})
	if !errors.Is(err, logstore.ErrDenied) {
		t.Errorf("%+v, %v", u, err)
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
	u := must(findWhateverTheName(t.Context(), log, maintenance.FilesOptions{Now: start.Add(100 * day)}))
	if len(u.Files) != 1 || u.Files[0].Name != "p=1/unused" || !errors.Is(u.Warning, logstore.ErrDenied) {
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
		return findWhateverTheName(t.Context(), deltalog.Open(store, deltalog.Options{}), later)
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
