package maintenance_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	day             = 24 * time.Hour
	protectedBefore = "delta.requireCheckpointProtectionBeforeVersion"
)

// Invariants 1, 2 and 3. Random commits, checkpoints and clean-ups take place while the clocks jump and the store
// fails.
func TestRetainedVersionsStayAsTheyWere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		properties := map[string]string{"delta.logRetentionDuration": "interval 3 days"}
		for property, value := range map[string]string{
			"delta.checkpointPolicy": "v2", "delta.enableInCommitTimestamps": "true",
		} {
			if rapid.Bool().Draw(t, property) {
				properties[property] = value
			}
		}
		table := newTable(t, properties)
		inOrder := start // when the last commit with a right time was made
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			table.at(table.now.Add(
				rapid.SampledFrom([]time.Duration{time.Minute, 5 * time.Hour, day, 4 * day}).Draw(t, "pause")))
			switch step := rapid.SampledFrom([]string{
				"commit", "commit", "commit", "remove", "early", "late", "checkpoint", "clean", "fail",
			}).Draw(t, "step"); step {
			case "commit":
				table.commit()
				inOrder = table.now
			case "remove":
				files := table.versions[len(table.versions)-1].files
				table.commit(table.remove(rapid.SampledFrom(files).Draw(t, "file")))
				inOrder = table.now
			case "early":
				table.store.now = inOrder.Add(
					-rapid.SampledFrom([]time.Duration{time.Second, 2 * day, 400 * day}).Draw(t, "behind"))
				table.commit()
			case "late":
				table.store.now = table.now.Add(
					rapid.SampledFrom([]time.Duration{time.Hour, 2 * day, 400 * day}).Draw(t, "ahead"))
				table.commit()
			case "checkpoint":
				if _, err := maintenance.Checkpoint(t.Context(), table.log,
					maintenance.CheckpointOptions{Now: table.now}); err != nil {
					t.Fatal(err)
				}
			case "clean", "fail":
				fails := int64(1 << 30)
				if step == "fail" {
					fails = rapid.Int64Range(1, 60).Draw(t, "call")
				}
				store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
					if c.N >= fails {
						return storetest.Fail(errors.New("the store is gone"))
					}
					return nil
				})
				_, err := maintenance.CleanLog(t.Context(), deltalog.Open(store, deltalog.Options{Workers: 1}),
					maintenance.LogOptions{Now: table.now})
				if err != nil && store.Calls() < fails {
					t.Fatal(err)
				}
				table.check(table.newestAt(table.now.Add(-3 * day)))
			}
		}
	})
}

// Invariant 4.
func TestTablesOfOthersAreRefused(t *testing.T) {
	for name, change := range map[string]action.Action{
		"catalog": &action.Protocol{
			MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: []string{"catalogManaged"},
		},
		"preview of catalogs": &action.Protocol{
			MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: []string{"catalogOwned-preview"},
		},
		"newer readers": &action.Protocol{MinReaderVersion: 4, MinWriterVersion: 7},
		"newer writers": &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 8},
		"coordinator":   metadataWith(map[string]string{"delta.coordinatedCommits.commitCoordinator-preview": "c"}),
		"unknown": &action.Protocol{
			MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: []string{"filesInSpace"},
		},
		"redirect": &action.Metadata{
			ID: "t", Configuration: map[string]string{"delta.redirectWriterOnly-preview": "{}"},
			SchemaString: `{"type":"struct","fields":[]}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			table := newTable(t, nil)
			table.commit(change)
			before := table.names()
			if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err == nil {
				t.Error("Checkpoint has no error")
			}
			if _, err := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{}); err == nil {
				t.Error("CleanLog has no error")
			}
			if after := table.names(); after != before {
				t.Errorf("the log has changed:\n%s", after)
			}
		})
	}
}

func TestCleaningCanBeDisabled(t *testing.T) {
	table := newTable(t, map[string]string{"delta.enableExpiredLogCleanup": "false", autoVacuum: "true"})
	table.commit()
	if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err != nil {
		t.Fatal(err)
	}
	done, err := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: start.Add(400 * day)})
	if err != nil || !done.Disabled || !table.has(deltalog.CommitName(0)) {
		t.Errorf("%+v, %v, and the log is\n%s", done, err, table.names())
	}
	table.expireAll()
	table.doSteps("tidy")
	table.expect(true, deltalog.CommitName(0))
}

// Old checkpoints may be there for readers that don't know a feature which the table had before. They go together, or
// not at all.
func TestProtectedCheckpointsStay(t *testing.T) {
	for protected, deleted := range map[string]bool{"5": true, "6": false} {
		table := newTable(t, nil)
		table.commit(
			&action.Protocol{
				MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: []string{"checkpointProtection"},
			},
			&action.Metadata{
				ID: "t", Configuration: map[string]string{protectedBefore: protected},
				SchemaString: `{"type":"struct","fields":[]}`,
			},
		)
		for range 4 {
			table.commit()
		}
		if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err != nil {
			t.Fatal(err)
		}
		table.at(table.now.Add(100 * day))
		table.commit()
		_, err := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: table.now})
		if err != nil || table.has(deltalog.CommitName(0)) == deleted {
			t.Errorf("protected before version %s: %v\n%s", protected, err, table.names())
		}
	}
}

// tableWithOldCheckpoints returns a table with checkpoints of versions 2 and 5, in which all versions before 5 have
// expired.
func tableWithOldCheckpoints(t *testing.T, properties map[string]string) *testTable {
	table := newTable(t, properties)
	table.commit(&action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7,
		ReaderFeatures: []string{"v2Checkpoint"}, WriterFeatures: []string{"v2Checkpoint", "checkpointProtection"},
	})
	for v := 2; v <= 5; v++ {
		if table.commit(); v != 2 && v != 5 {
			continue
		}
		if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	table.at(table.now.Add(100 * day))
	table.commit()
	return table
}

func TestInvalidProtectionStopsACleanUp(t *testing.T) {
	table := tableWithOldCheckpoints(t, map[string]string{protectedBefore: "six"})
	if err := irreversibleSteps["log"].run(t.Context(), table); err == nil {
		t.Error("no error")
	}
	table.expect(true, deltalog.CommitName(0))
}

func TestProtectedCheckpointsOutliveTheirCommits(t *testing.T) {
	table := tableWithOldCheckpoints(t, map[string]string{protectedBefore: "5"})
	const protected = deltalog.Dir + "/00000000000000000002.checkpoint.parquet"
	store := storetest.Faulty(table.store, func(storetest.Call) storetest.Fault {
		if !table.has(protected) && (table.has(deltalog.CommitName(1)) || table.has(deltalog.CommitName(4))) {
			t.Error("the checkpoint is gone, and commits are left")
		}
		return nil
	})
	log := deltalog.Open(store, deltalog.Options{})
	if _, err := maintenance.CleanLog(t.Context(), log, maintenance.LogOptions{Now: table.now}); err != nil {
		t.Fatal(err)
	}
	if table.check(5); table.has(protected) {
		t.Errorf("the log is\n%s", table.names())
	}
}

// Readers that don't know V2 checkpoints must still find the protocol.
func TestCleaningLeavesAClassicCheckpoint(t *testing.T) {
	table := tableWithOldCheckpoints(t, map[string]string{"delta.checkpointPolicy": "v2"})
	const classic = deltalog.Dir + "/00000000000000000005.checkpoint.parquet"
	for _, o := range []maintenance.LogOptions{{Now: table.now, DryRun: true}, {Now: table.now}} {
		if _, err := maintenance.CleanLog(t.Context(), table.log, o); err != nil || table.has(classic) == o.DryRun {
			t.Errorf("%+v: %v, and the log is\n%s", o, err, table.names())
		}
	}
	table.check(5)
}

func TestClassicCheckpointOfACleaningHasOnlyUnexpiredTombstones(t *testing.T) {
	for retention, want := range map[string]int{"interval 7 days": 0, "interval 100 days": 1} {
		table := newTable(t, map[string]string{"delta.checkpointPolicy": "v2"})
		table.commit(table.remove("f0"))
		_, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{Now: table.now})
		if err != nil {
			t.Fatal(err)
		}
		head, err := table.log.Head(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		later := *head.Metadata
		later.Configuration = map[string]string{"delta.deletedFileRetentionDuration": retention}
		table.commit(&later)
		table.at(table.now.Add(40 * day))
		if _, err := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: table.now}); err != nil {
			t.Fatal(err)
		}
		names := []string{deltalog.Dir + "/" + checkpoint.Name{Version: 1}.String()}
		classic, err := checkpoint.Open(t.Context(), table.store, names, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer classic.Close()
		got := 0
		for _, err := range classic.Removes(t.Context(), nil) {
			if err != nil {
				t.Fatal(err)
			}
			got++
		}
		if got != want {
			t.Errorf("%s: %d tombstones, want %d", retention, got, want)
		}
	}
}

func TestCheckpointReusesASidecarOfTombstones(t *testing.T) {
	const halfASidecar = 64 << 10
	table := newTable(t, map[string]string{"delta.checkpointPolicy": "v2"})
	s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(t.Context()))
	state.Removes = func(yield func(*action.Remove, error) bool) {
		for i := range halfASidecar {
			if !yield(&action.Remove{Path: fmt.Sprint(i), DeletionTimestamp: new(table.now.UnixMilli())}, nil) {
				return
			}
		}
	}
	must(checkpoint.Write(t.Context(), table.store, state, checkpoint.WriteOptions{V2: true}))
	table.commit()
	done := must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{Now: table.now}))
	var stored int64
	for e := range table.store.List(t.Context(), deltalog.Dir+"/_sidecars", "") {
		stored += e.Size
	}
	if stored == 0 || stored > done.Bytes*3/2 {
		t.Errorf("the sidecars of both checkpoints have %d bytes, and the second checkpoint %d", stored, done.Bytes)
	}
}

func TestCleaningIsEnabledInAnyLetterCase(t *testing.T) {
	table := tableWithOldCheckpoints(t, map[string]string{"delta.enableExpiredLogCleanup": "TRUE"})
	done, err := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: table.now})
	if err != nil || done.Disabled || table.has(deltalog.CommitName(0)) {
		t.Errorf("%+v, %v, and the log is\n%s", done, err, table.names())
	}
}

func TestPropertiesWithoutEffectDoNotStopACleanUp(t *testing.T) {
	table := newTable(t, map[string]string{
		protectedBefore:                    "9", // the protocol lacks the feature
		"delta.redirectWriterOnly-preview": "",
	})
	table.play(t, "commit copy")
	table.expireAll()
	table.doSteps("log")
	table.expect(false, deltalog.CommitName(0))
}

func TestLogThatBeginsWithAV2CheckpointGetsAClassicOne(t *testing.T) {
	table := longExpired(t, 1)
	table.play(t, "expire")
	table.doSteps("log")
	table.expect(true, deltalog.Dir+"/"+checkpoint.Name{Version: 1}.String())
}
