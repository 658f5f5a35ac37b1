package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const hintBeyondLog = `{"version":1780,"size":14250}`

// tableOfTen returns a table whose newest version is 10.
func tableOfTen(t *testing.T, policy string) *testTable {
	table := newTable(t, map[string]string{"delta.checkpointPolicy": policy})
	for range 10 {
		table.commit()
	}
	return table
}

func (t *testTable) checkpointOf(version int64) {
	t.t.Helper()
	o := maintenance.CheckpointOptions{Version: &version}
	if _, err := maintenance.Checkpoint(context.Background(), t.log, o); err != nil {
		t.t.Fatal(err)
	}
}

func (t *testTable) setHint(text string) {
	t.t.Helper()
	if err := t.store.Put(context.Background(), hintFile, []byte(text)); err != nil {
		t.t.Fatal(err)
	}
}

func (t *testTable) hintText() string {
	t.t.Helper()
	text, _, err := t.store.Get(context.Background(), hintFile, 1<<20)
	if err != nil {
		t.t.Fatal(err)
	}
	return string(text)
}

func (t *testTable) wantHint(version int64) *checkpoint.LastCheckpoint {
	t.t.Helper()
	hint, err := checkpoint.ParseLastCheckpoint([]byte(t.hintText()))
	if err != nil || hint.Version != version {
		t.t.Fatalf("the hint is %s (%v), want version %d", t.hintText(), err, version)
	}
	return hint
}

func TestEveryCheckpointReplacesAWrongHint(t *testing.T) {
	const otherID = "80a083e8-7026-4e79-81be-64bd76c43a11"
	hints := map[string]string{
		"beyond the log":     hintBeyondLog,
		"missing checkpoint": `{"version":9,"size":5}`,
		"missing part":       `{"version":8,"size":5,"parts":2}`,
		"other parts":        `{"version":10,"size":5,"parts":3}`,
		"one part":           `{"version":10,"size":5,"parts":1}`,
		"other V2 file": fmt.Sprintf(`{"version":10,"size":5,"v2Checkpoint":{"path":%q}}`,
			checkpoint.Name{Version: 10, UUID: otherID, JSON: true}),
	}
	for _, route := range []struct {
		name    string
		existed bool // version 10 has a checkpoint
		version int64
	}{
		{"new checkpoint", false, 10},
		{"existing checkpoint", true, 10},
		{"older checkpoint", true, 5},
	} {
		for _, policy := range []string{"classic", "v2"} {
			for name, text := range hints {
				t.Run(route.name+"/"+policy+"/"+name, func(t *testing.T) {
					table := tableOfTen(t, policy)
					table.put(deltalog.Dir + "/" + checkpoint.Name{Version: 8, Part: 1, Parts: 2}.String())
					if route.existed {
						table.checkpointOf(10)
					}
					table.setHint(text)
					table.checkpointOf(route.version)

					const actions = 13 // the protocol, the metadata and eleven adds
					hint := table.wantHint(10)
					if hint.Parts != 0 || hint.Size < actions || (hint.V2Path != "") != (policy == "v2") {
						t.Errorf("the hint is %s", table.hintText())
					}
				})
			}
		}
	}
}

func TestExistingCheckpointReplacesADamagedHint(t *testing.T) {
	table := tableOfTen(t, "classic")
	table.checkpointOf(10)
	written := table.wantHint(10)
	table.setHint(`{"version":10,"si`)
	table.checkpointOf(10)
	if mended := table.wantHint(10); mended.Size != written.Size {
		t.Errorf("the hint counts %d actions, want %d", mended.Size, written.Size)
	}
}

func TestHintOfANewerCheckpointStays(t *testing.T) {
	for _, policy := range []string{"classic", "v2"} {
		table := tableOfTen(t, policy)
		table.checkpointOf(10)
		short := `{"version":10,"size":13,"parts":null,"v2Checkpoint":null}`
		if policy == "v2" {
			short = fmt.Sprintf(`{"version":10,"v2Checkpoint":{"path":%q}}`, table.wantHint(10).V2Path)
		}
		for i, text := range []string{table.hintText(), short} {
			table.setHint(text)
			table.checkpointOf(int64(i + 1))
			table.checkpointOf(10)
			if got := table.hintText(); got != text {
				t.Errorf("%s: %s has replaced %s", policy, got, text)
			}
		}
	}
}

func TestNewHintAvoidsADamagedCheckpoint(t *testing.T) {
	table := tableOfTen(t, "classic")
	table.put(deltalog.Dir + "/" + checkpoint.Name{Version: 10}.String())
	table.setHint(hintBeyondLog)
	table.checkpointOf(5)
	table.wantHint(5)
}

// Another writer finishes a newer checkpoint before each read or listing in turn.
func TestMendingAHintSparesThatOfARival(t *testing.T) {
	for _, op := range []storetest.Op{storetest.Get, storetest.List} {
		for n := int64(1); ; n++ {
			table := tableOfTen(t, "classic")
			table.setHint(hintBeyondLog)
			raced := false
			rival := func(_ context.Context, do func() error) error {
				raced = true
				_, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{})
				if err != nil {
					t.Error(err)
				}
				return do()
			}
			log := deltalog.Open(storetest.Faulty(table.store, storetest.OnCall(op, n, rival)), deltalog.Options{})
			older := maintenance.CheckpointOptions{Version: new(int64(5))}
			if _, err := maintenance.Checkpoint(t.Context(), log, older); err != nil {
				t.Fatal(err)
			}
			if !raced {
				table.wantHint(5)
				break
			}
			table.wantHint(10)
		}
	}
}

func TestWrongHintThatCannotBeReplacedIsReported(t *testing.T) {
	table := tableOfTen(t, "classic")
	table.checkpointOf(10)
	table.setHint(hintBeyondLog)
	readOnly := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Put {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	log := deltalog.Open(readOnly, deltalog.Options{})
	done, err := maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if !done.Existed || !refusal.Is(done.Warning) || !errors.Is(done.Warning, logstore.ErrDenied) {
		t.Errorf("got %+v", done)
	}
}

func TestWrongHintDoesNotPostponeScheduledCheckpoints(t *testing.T) {
	table := tableOfTen(t, "classic")
	table.setHint(hintBeyondLog)
	schedule := maintenance.Schedule{Options: maintenance.CheckpointOptions{Now: table.now}}
	if _, err := schedule.After(t.Context(), table.log, metadataWith(nil), 10); err != nil {
		t.Fatal(err)
	}
	table.wantHint(10)
}
