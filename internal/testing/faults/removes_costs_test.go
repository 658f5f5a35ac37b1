package faults

import (
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/maintenance"
)

// removeMany commits removes of files that the table lacks. Their adds would make no difference.
func (tb *table) removeMany(version int64, engine string, n int) {
	actions := make([]action.Action, n)
	for i := range actions {
		actions[i] = removal(tb.newFile(""))
	}
	tb.writeAt(version, engine, "DELETE", actions)
}

// keptAfterRemoves returns the memory of a log that has read the removes of another engine.
func keptAfterRemoves(t *testing.T, hasVectors bool, engine string, commits int) int64 {
	tb := newTable(t, hasVectors)
	for version := range int64(commits) {
		tb.removeMany(version+1, engine, 2000)
	}
	before := heap.Live()
	log := tb.log()
	must(log.Snapshot(t.Context(), deltalog.SnapshotOptions{})).Close()
	must(log.Head(t.Context()))
	defer runtime.KeepAlive(log)
	defer runtime.KeepAlive(tb)
	return heap.Live() - before
}

func TestMemoryOfRemovesIsBounded(t *testing.T) {
	const noise = 64 << 10
	for _, commits := range []int{4, allcases.Share(16, 40)} {
		exact := keptAfterRemoves(t, false, exactEngine, commits)
		if plain := keptAfterRemoves(t, false, unknownEngine, commits); plain > exact+noise {
			t.Errorf("%d commits: a plain table keeps %d bytes instead of %d", commits, plain, exact)
		}
		if fragile := keptAfterRemoves(t, true, unknownEngine, commits); fragile > exact+strays.MaxBytes {
			t.Errorf("%d commits: a table with vectors keeps %d bytes instead of %d", commits, fragile, exact)
		}
	}
}

func TestRemovesCountAgainstTheLimitUntilTheirEnd(t *testing.T) {
	const removes = 1000
	for name, end := range map[string]func(*table, *conflict.GroupCommitter, *deltalog.Log){
		"Close": func(_ *table, c *conflict.GroupCommitter, _ *deltalog.Log) { c.Close() },
		"a foreign checkpoint": func(tb *table, c *conflict.GroupCommitter, _ *deltalog.Log) {
			tb.checkpoint(1, nil)
			check(c.Refresh(tb.Context()))
		},
		"an own checkpoint": func(tb *table, _ *conflict.GroupCommitter, log *deltalog.Log) {
			must(maintenance.Checkpoint(tb.Context(), log, maintenance.CheckpointOptions{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			tb := newTable(t, true)
			tb.removeMany(1, unknownEngine, removes)
			limit := conflict.NewSharedLimit(0, 0)
			log := tb.log()
			c := must(conflict.NewGroupCommitter(t.Context(), log, conflict.GroupOptions{SharedLimit: limit}))
			defer c.Close()
			check(c.Refresh(t.Context()))
			const counted = removes * strays.EntryBytes
			if used := limit.Usage().Bytes; used < counted {
				t.Errorf("the limit counts %d bytes", used)
			}
			end(tb, c, log)
			if used := limit.Usage().Bytes; used >= counted/2 {
				t.Errorf("the limit still counts %d bytes", used)
			}
		})
	}
}

func TestSkippedCommitsAreReadOnceAndSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tb := newTable(t, true)
		kept, missed := marked(tb.newFile("")), marked(tb.newFile(""))
		tb.writeAt(1, unknownEngine, "WRITE", []action.Action{kept, missed})
		const commits = 200
		for version := int64(2); version <= commits; version++ {
			tb.removeMany(version, unknownEngine, 3)
		}
		tb.write(unknownEngine, "OPTIMIZE", &action.Remove{Path: missed.Path})
		tb.checksum()
		log := deltalog.Open(tb.far, deltalog.Options{MaxCommitBytes: 1 << 10})
		c := must(conflict.NewCommitter(t.Context(), log, conflict.CommitOptions{SkipProbe: true}))
		defer c.Close()
		mark := func(file *action.Add) error {
			return beginThenList(tb, c, idOf(file)).commit([]action.Action{removal(file), marked(file)})
		}
		trips, sent := tb.far.Trips(func() {
			for range 3 {
				check(mark(kept))
				kept = marked(kept)
			}
		})
		if trips > commits/4 {
			t.Errorf("%d round trips", trips)
		}
		if len(sent) > commits+commits/4 {
			t.Errorf("%d requests for %d commits", len(sent), commits)
		}
		if err := mark(missed); !errors.Is(err, strays.ErrDoubted) {
			t.Error(err)
		}
	})
}

func TestNewFilesReadNoSkippedCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tb := newTable(t, true)
		plain := tb.newFile("")
		tb.write(unknownEngine, "WRITE", plain, marked(tb.newFile("")))
		tb.removeMany(2, unknownEngine, 3)
		tb.write(unknownEngine, "WRITE", tb.newFile(""))
		tb.checksum()
		for _, actions := range [][]action.Action{{tb.newFile("p=New%20York/")}, {removal(plain), marked(plain)}} {
			_, sent := tb.far.Trips(func() {
				check(beginThenList(tb, tb.committer(tb.far), idOf(plain)).commit(actions))
			})
			for _, r := range sent {
				if r.Name == deltalog.CommitName(2) {
					t.Errorf("%T: %+v", actions[0], r)
				}
			}
		}
	})
}

func TestOneLookupServesLaterTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tb := newTable(t, true)
		kept, missed := marked(tb.newFile("")), marked(tb.newFile(""))
		tb.write(unknownEngine, "WRITE", kept, missed)
		tb.checkpoint(1, nil)
		tb.write(unknownEngine, "OPTIMIZE", &action.Remove{Path: missed.Path})
		tb.removeMany(3, unknownEngine, 2*strays.MaxBytes/strays.EntryBytes)
		tb.write(unknownEngine, "WRITE", tb.newFile(""))
		tb.checksum()
		c := tb.committer(tb.far)
		mark := func(file *action.Add) error {
			return beginThenList(tb, c, idOf(file)).commit([]action.Action{removal(file), marked(file)})
		}
		check(mark(kept))
		_, sent := tb.far.Trips(func() { check(mark(marked(kept))) })
		for _, r := range sent {
			if r.Name == deltalog.CommitName(3) {
				t.Errorf("%+v", r)
			}
		}
		if err := mark(missed); !errors.Is(err, strays.ErrDoubted) {
			t.Error(err)
		}
	})
}

func TestOwnCommitsLeaveNoDoubtUnderAnyName(t *testing.T) {
	for _, engine := range []string{"", "shop/1.0"} {
		t.Run(fmt.Sprintf("%q", engine), func(t *testing.T) {
			tb := newTable(t, true)
			file := marked(tb.newFile(""))
			tb.write(unknownEngine, "WRITE", file)
			var o deltaskip.Options
			o.Commit.Engine = engine
			check(beginAtTable(t.Context(), tb.open(tb.store, o), idOf(file)).commit([]action.Action{removal(file)}))
			info := must(tb.log().Commit(t.Context(), 2)).Info
			if !strays.IsExact(info) || engine != "" && info.EngineInfo() != engine {
				t.Errorf("%s", action.Append(nil, info))
			}
		})
	}
}

func TestRestoreReadsNoCommitWhole(t *testing.T) {
	tb := newTable(t, true)
	tb.removeMany(1, unknownEngine, 100)
	tb.checksum()
	tb.write(exactEngine, "WRITE", tb.newFile(""))
	table := tb.open(tb.store, deltaskip.Options{Log: deltalog.Options{MaxCommitBytes: 2 << 10}})
	done := must(table.Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64(1))}))
	if done.FilesRemoved != 1 {
		t.Errorf("%+v", done)
	}
}
