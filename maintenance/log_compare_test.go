package maintenance_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// checkpointWith writes a checkpoint without tombstones that has the given files, whatever the commits say.
func (t *testTable) checkpointWith(test *testing.T, adds ...*action.Add) {
	s := must(t.log.Snapshot(test.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(test.Context()))
	state.Removes = nil
	state.Adds = func(yield func(*action.Add, error) bool) {
		for _, a := range adds {
			if !yield(a, nil) {
				return
			}
		}
	}
	must(checkpoint.Write(test.Context(), t.store, state, checkpoint.WriteOptions{}))
}

// cleanExpired lets all versions expire, and cleans the log.
func (t *testTable) cleanExpired(test *testing.T) error {
	t.expireAll()
	return irreversibleSteps["log"].run(test.Context(), t)
}

// Invariant 7.
func TestCleanUpStopsAtACheckpointThatTheCommitsContradict(t *testing.T) {
	many := strings.Repeat(" commit", 101)
	for name, script := range map[string]string{
		"a lost file":                          "lose",
		"a damaged path":                       "flip",
		"a lost deletion vector":               "mark unmark",
		"another deletion vector":              "mark shift",
		"a loss that was copied":               "lose commit copy commit copy",
		"a loss that a checksum file counted":  "lose" + many + " lowSum copy",
		"a file that only a checkpoint has":    "copy expire commit lose",
		"a loss long after the last checksum":  "sum copy" + many + " lose",
		"a loss beside a right checksum file":  "sum lose" + many + " copy",
		"a loss before a later checksum file":  "lose commit lowSum",
		"a loss whose tombstones have expired": "nextWeek commit prune commit lose",
	} {
		t.Run(name, func(t *testing.T) {
			table := scriptedTable(t, script)
			table.expireAll()
			before := table.names()
			for _, dryRun := range []bool{true, false} {
				o := maintenance.LogOptions{Now: table.now, DryRun: dryRun}
				_, err := maintenance.CleanLog(t.Context(), table.log, o)
				if !errors.Is(err, deltalog.ErrMismatch) || !strings.Contains(err.Error(), " f0,") {
					t.Fatalf("%v\n%s", err, table.names())
				}
			}
			if table.names() != before {
				t.Errorf("the log has changed:\n%s", table.names())
			}
			table.play(t, "vacuumed") // a person gives its rows up
			table.doSteps("log")
			table.expect(false, deltalog.CommitName(1))
		})
	}
}

func TestTidyStopsAtALossSinceItsLastRound(t *testing.T) {
	table := scriptedTable(t, "copy")
	table.expireAll()
	table.doSteps("tidy")
	table.play(t, "commit lose")
	table.expireAll()
	if err := irreversibleSteps["tidy"].run(t.Context(), table); !errors.Is(err, deltalog.ErrMismatch) {
		t.Errorf("%v\n%s", err, table.names())
	}
	table.expect(true, "f0", deltalog.CommitName(3))
}

func TestCleanUpStopsAtARemovedFileThatIsBack(t *testing.T) {
	table := scriptedTable(t, "")
	table.checkpointWith(t, addAt("f0"), addAt("f1"), addAt("f2"))
	err := table.cleanExpired(t)
	if !errors.Is(err, deltalog.ErrMismatch) || !strings.Contains(err.Error(), "removes f1") {
		t.Errorf("%v\n%s", err, table.names())
	}
}

func TestCleanUpComparesTheColumnsButNotTheirSpelling(t *testing.T) {
	for script, stops := range map[string]bool{
		"schema": true, "partition": true, "respell": false, "alter copy alter respell": false,
	} {
		err := scriptedTable(t, script).cleanExpired(t)
		if errors.Is(err, deltalog.ErrMismatch) != stops || !stops && err != nil {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestCleanUpGoesOnAfterTheRepairsThatItsErrorNames(t *testing.T) {
	for _, accepts := range []bool{false, true} {
		table := scriptedTable(t, "lose")
		if err := table.cleanExpired(t); !errors.Is(err, deltalog.ErrMismatch) {
			t.Fatal(err)
		}
		names := []string{deltalog.Dir + "/" + checkpoint.Name{Version: 2}.String()}
		if accepts {
			names = []string{deltalog.CommitName(0), deltalog.CommitName(1)}
		}
		for _, name := range names {
			must(0, table.store.Delete(t.Context(), name))
		}
		table.doSteps("checkpoint")
		if err := table.cleanExpired(t); err != nil {
			t.Errorf("accepted: %t: %v", accepts, err)
		}
		table.expect(false, deltalog.CommitName(2))
	}
}

func TestCleanUpAcceptsTheCheckpointsOfOtherWriters(t *testing.T) {
	const escaped = "p=a%2520b/New%20York"
	for name, write := range map[string]func(*testTable) (live []*action.Add){
		"a path that was decoded twice": func(table *testTable) []*action.Add {
			table.commit(addAt(escaped))
			return []*action.Add{addAt("p=a b/New York")}
		},
		"a respelled remove that has met its file": func(table *testTable) []*action.Add {
			table.commit(addAt(escaped))
			table.commit(table.remove("p=a%20b/New York"))
			return nil
		},
		"a respelled remove that has missed its file": func(table *testTable) []*action.Add {
			table.commit(addAt(escaped))
			table.commit(table.remove("p=a b/New York"))
			return []*action.Add{addAt(escaped)}
		},
		"one deletion vector after another": func(table *testTable) []*action.Add {
			table.commit(table.written("a"))
			table.commit(table.remove("a"), table.marked("a", 1))
			table.commit(table.marked("a", 2), table.marked("a", 1).Removal(nil, true))
			return []*action.Add{table.marked("a", 2)}
		},
		"a remove without its deletion vector": func(table *testTable) []*action.Add {
			table.commit(table.marked("a", 1))
			table.commit(table.remove("a"))
			return nil
		},
		"a restored file": func(table *testTable) []*action.Add {
			table.commit(table.written("a"))
			table.commit(table.remove("a"))
			table.commit(table.written("a"))
			return []*action.Add{addAt("a")}
		},
		"an add and a remove in one commit": func(table *testTable) []*action.Add {
			table.commit(table.written("a"), table.remove("a"))
			return nil
		},
		"a remove in a missing commit": func(table *testTable) []*action.Add {
			table.commit(table.written("a"))
			table.commit(table.remove("a"))
			table.play(t, "commit copy commit")
			must(0, table.store.Delete(t.Context(), deltalog.CommitName(2)))
			return nil
		},
		"a commit that a frozen writer has created again": func(table *testTable) []*action.Add {
			table.play(t, "commit copy expire commit")
			table.at(table.now.Add(day))
			table.putAll(fileSet{deltalog.CommitName(0): action.Append(nil, table.written("late"))})
			table.play(t, "commit")
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			table := newTable(t, nil)
			table.put(must(action.FileName(escaped)))
			table.checkpointWith(t, write(table)...) // the files f0 and so on don't exist, so they may be lacking
			if err := table.cleanExpired(t); err != nil {
				t.Fatal(err)
			}
			table.expect(false, deltalog.CommitName(0))
		})
	}
}

func TestCleanUpNeedsTheCommitsThatNoChecksumFileVouchesFor(t *testing.T) {
	for script, needsCommit := range map[string]bool{
		"commit copy":                      true,
		"commit sum copy":                  false,
		"commit sum commit copy":           false,
		"commit sum copy commit copy":      false,
		"commit copy commit sum copy":      true,
		"sum copy commit commit sum copy":  false,
		"sum copy commit copy commit copy": true,
		"commit brokenSum copy":            true,
	} {
		table := scriptedTable(t, script)
		table.log = table.denying(deltalog.CommitName(1), storetest.Get, storetest.Open)
		err := table.cleanExpired(t)
		if errors.Is(err, logstore.ErrDenied) != needsCommit || !needsCommit && err != nil {
			t.Errorf("%s: %v", script, err)
		}
		table.expect(needsCommit, deltalog.CommitName(0))
	}
}

func TestCleanUpGoesOnPastADamagedCommit(t *testing.T) {
	table := scriptedTable(t, "commit commit copy")
	table.put(deltalog.CommitName(3))
	table.expireAll()
	found, err := irreversibleSteps["log"](t.Context(), table)
	if err != nil || !errors.Is(found.Warning, maintenance.ErrInconsistent) {
		t.Errorf("%v, %v", found.Warning, err)
	}
	table.expect(false, deltalog.CommitName(3))
}

func TestCleanUpReadsCommitsSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := scriptedTable(t, strings.Repeat("commit ", 200)+"copy")
		table.expireAll()
		var reading, most atomic.Int64
		slow := table.withFaults(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Get && strings.HasSuffix(c.Name, ".json") {
				reading.Add(1)
				time.Sleep(time.Millisecond)
				most.Store(max(most.Load(), reading.Load()))
				time.Sleep(time.Millisecond)
				reading.Add(-1)
			}
			return nil
		})
		slow.doSteps("log")
		if n := most.Load(); n < 32 || n > 64 {
			t.Errorf("%d commits were read at once", n)
		}
	})
}
