package maintenance_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// partlyExpired is like scriptedTable. The versions before the bar in the script have expired, and it also returns the
// last of them.
func partlyExpired(t *testing.T, script string) (*testTable, int64) {
	old, young, _ := strings.Cut(script, "|")
	table := scriptedTable(t, old)
	last := int64(len(table.versions) - 1)
	table.at(table.now.AddDate(0, 2, 0))
	table.play(t, young)
	return table, last
}

// withFaults returns the table as another process sees it, whose requests follow a plan.
func (t *testTable) withFaults(plan func(storetest.Call) storetest.Fault) *testTable {
	other := *t
	other.log = deltalog.Open(walkable{storetest.Faulty(t.store, plan), t.store}, deltalog.Options{Workers: 1})
	return &other
}

// wantNoLoss writes a checkpoint, which must have all files, and vacuums once the earlier versions have expired.
func (t *testTable) wantNoLoss(when string) {
	t.t.Helper()
	t.doSteps("checkpoint")
	newest := len(t.versions) - 1
	if got, err := t.files(int64(newest)); !slices.Equal(got, t.versions[newest].files) {
		t.t.Errorf("%s: files %v, %v, want %v", when, got, err, t.versions[newest].files)
	}
	t.expireAll()
	t.doSteps("vacuum")
	if !t.has("f0") {
		t.t.Errorf("%s: a live file was deleted", when)
	}
}

// Invariant 8.
func TestCleanUpLeavesAChecksumFile(t *testing.T) {
	for _, script := range []string{
		"sum commit copy | commit",
		"sum restate copy | commit",
		"sum commit copy brokenSum | commit",
		"sum commit brokenSum commit copy | commit",
		"sum commit copy emptySum | commit",
		"sum remove copy | commit",
		"addAgain highSum copy | commit",
	} {
		for _, step := range []string{"log", "tidy"} {
			table, _ := partlyExpired(t, script)
			table.doSteps(step)
			if table.has(deltalog.CommitName(2)) {
				t.Errorf("%s has left expired commits:\n%s", step, table.names())
			}
			found, err := irreversibleSteps["vacuum"](t.Context(), table)
			if err != nil || found != (maintenance.Findings{}) {
				t.Errorf("%s, %s: %+v, %v", script, step, found, err)
			}
			table.play(t, "lose commit")
			if err := irreversibleSteps["checkpoint"].run(t.Context(), table); !errors.Is(err, deltalog.ErrMismatch) {
				t.Errorf("%s, %s: after a wrong checkpoint: %v", script, step, err)
			}
		}
	}
}

func TestCleanUpConfirmsNoUnverifiedCheckpoint(t *testing.T) {
	table, last := partlyExpired(t, "brokenSum commit lose vacuumed | commit")
	table.doSteps("log")
	if table.has(checksumName(last)) {
		t.Errorf("a checksum file confirms the loss:\n%s", table.names())
	}
}

func TestCleanUpKeepsTheProofOfALoss(t *testing.T) {
	for _, step := range []string{"log", "tidy"} {
		table := scriptedTable(t, "lose"+strings.Repeat(" commit", 101)+" sum copy")
		table.expireAll()
		table.doSteps(step)
		if !table.has(deltalog.CommitName(0)) {
			t.Fatalf("%s has deleted the commit of the lost file", step)
		}
		table.wantNoLoss(step)
	}
}

func TestCleanUpKeepsWhatExplainsLaterChecksumFiles(t *testing.T) {
	for _, script := range []string{
		"addAgain highSum copy | commit highSum",
		"addAgain copy | commit highSum",
		"addAgain highSum copy | commit highSum copy commit sum copy",
	} {
		for _, step := range []string{"log", "tidy"} {
			table, _ := partlyExpired(t, script)
			table.doSteps(step, step, "vacuum")
			if !table.has(deltalog.CommitName(3)) {
				t.Errorf("%s, %s: the second add is gone", script, step)
			}
			table.wantHealed()
		}
	}
}

func TestTidyReportsItsFindingsWithTheLog(t *testing.T) {
	table, _ := partlyExpired(t, "copy | commit")
	done := must(maintenance.Tidy(t.Context(), table.log, maintenance.TidyOptions{Now: table.now}))
	if done.Log.Files == 0 || !done.Log.Unverified {
		t.Errorf("%+v", done)
	}
}

func TestHadoopsChecksumsGoInAnyStore(t *testing.T) {
	table, last := partlyExpired(t, "addAgain highSum copy | commit")
	hidden := []string{deltalog.Dir + "/._last_vacuum_info.crc", fmt.Sprintf("%s/.%020d.crc.crc", deltalog.Dir, last)}
	for _, name := range hidden {
		table.put(name)
	}
	table.doSteps("tidy")
	if slices.ContainsFunc(hidden, table.has) {
		t.Error(table.names())
	}
}

func TestCleanUpToAVersionWithADroppedFeature(t *testing.T) {
	for _, feature := range []string{"unknown", "catalogManaged"} {
		table := scriptedTable(t, "sum commit")
		s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		defer s.Close()
		state := must(s.State(t.Context()))
		features := []string{feature}
		state.Protocol = &action.Protocol{
			MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
		}
		must(checkpoint.Write(t.Context(), table.store, state, checkpoint.WriteOptions{}))
		table.at(table.now.AddDate(0, 2, 0))
		table.commit(s.Protocol)
		table.doSteps("log")
		if table.has(deltalog.CommitName(2)) {
			t.Errorf("%s: expired commits are left:\n%s", feature, table.names())
		}
	}
}

func TestCleanUpThatCannotWriteAChecksumFile(t *testing.T) {
	for failure, cleans := range map[error]bool{
		logstore.ErrDenied: true, syscall.ENOSPC: true, logstore.ErrNotWritten: false,
	} {
		table, _ := partlyExpired(t, "sum commit copy | commit")
		err := irreversibleSteps["log"].run(t.Context(), table.withFaults(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.PutIfAbsent {
				return storetest.Fail(failure)
			}
			return nil
		}))
		if (err == nil) != cleans || table.has(deltalog.CommitName(2)) == cleans {
			t.Errorf("%v: %v\n%s", failure, err, table.names())
		}
	}
}

func TestWrongChecksumFileThatStaysKeepsItsCommits(t *testing.T) {
	table, last := partlyExpired(t, "addAgain highSum copy | commit")
	table.log = table.denying(checksumName(last), storetest.Put)
	if err := irreversibleSteps["log"].run(t.Context(), table); !errors.Is(err, logstore.ErrDenied) {
		t.Error(err)
	}
	table.expect(true, deltalog.CommitName(0))
}

// Invariants 7 and 8.
func TestVerificationBesideACleanUp(t *testing.T) {
	for _, script := range []string{
		"sum commit copy | commit lose commit sum",           // the earlier checksum file expires
		"sum commit lose commit sum | commit",                // the wrong checkpoint expires with its checksum files
		"addAgain highSum copy commit highSum copy | commit", // the commits that explain the mismatch expire
	} {
		for _, step := range []string{"checkpoint", "log", "vacuum"} {
			t.Run(script+"/"+step, func(t *testing.T) {
				request := 1
				for overtakeAt(t, script, step, request) {
					request += allcases.Share(24, 2)
				}
			})
		}
	}
}

// stopsAlone reports whether a step ends with the same error if no other process interferes. A clean-up beside its last
// request comes too late to change that.
func stopsAlone(t *testing.T, script, step string, err error) bool {
	table, _ := partlyExpired(t, script)
	alone := irreversibleSteps[step].run(t.Context(), table)
	return alone != nil && alone.Error() == err.Error()
}

// overtakeAt runs a step. Before one of its requests, another process writes a checkpoint of the last expired
// version, and cleans the log. It reports whether the step has made that many requests.
func overtakeAt(t *testing.T, script, step string, request int) bool {
	table, last := partlyExpired(t, script)
	var mu sync.Mutex
	made := 0
	err := irreversibleSteps[step].run(t.Context(), table.withFaults(func(storetest.Call) storetest.Fault {
		mu.Lock()
		defer mu.Unlock()
		made++
		if made != request {
			return nil
		}
		_, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{Version: &last})
		if err := errors.Join(err, irreversibleSteps["log"].run(t.Context(), table)); err != nil {
			t.Errorf("the other process, before request %d: %v", request, err)
		}
		return nil
	}))
	mu.Lock()
	defer mu.Unlock()
	if made < request {
		return false
	}
	// The step may miss a file, and leave its work to the next call. But it must not send anybody to a backup.
	if errors.Is(err, deltalog.ErrMismatch) && !stopsAlone(t, script, step, err) {
		t.Errorf("request %d: %v", request, err)
	}
	if err != nil {
		table.doSteps(step)
	}
	table.wantNoLoss(fmt.Sprint("request ", request))
	return true
}
