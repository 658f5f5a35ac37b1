package maintenance_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

func TestSchedule(t *testing.T) {
	for _, tt := range []struct {
		name     string
		interval string
		takes    time.Duration // a checkpoint; a commit takes a second
		want     []int64
	}{
		{"a busy table gets fewer", "", 0, []int64{10, 20, 30, 40, 50, 60, 70, 80, 90, 100, 200}},
		{"the interval decides", "70", 0, []int64{70, 140, 210}},
		{"slow ones get a tenth of the time", "10", 10 * time.Second, []int64{10, 100, 190}},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &action.Metadata{Configuration: map[string]string{"delta.checkpointInterval": tt.interval}}
			table := newTable(t, nil)
			store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
				if c.Op != storetest.PutIfAbsent || !strings.Contains(c.Name, ".checkpoint.") {
					return nil
				}
				return func(_ context.Context, do func() error) error {
					time.Sleep(tt.takes)
					return do()
				}
			})
			log := deltalog.Open(store, deltalog.Options{})
			var schedule maintenance.Schedule
			var got []int64
			for version := int64(1); version <= 210; version++ {
				time.Sleep(time.Second)
				table.at(time.Now())
				table.commit()
				calls := store.Calls()
				written, err := schedule.After(t.Context(), log, m, version)
				if err != nil || !maintenance.Due(m, version) && store.Calls() > calls {
					t.Fatalf("%s, version %d: %d requests, %v", tt.name, version, store.Calls()-calls, err)
				}
				if written != nil {
					got = append(got, written.Version)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s: checkpoints of %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestNoRequestOutlivesACanceledCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := newTable(t, nil)
		for range 10 {
			table.commit()
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var running atomic.Int64
		store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
			if c.Name != deltalog.CommitName(5) {
				return nil
			}
			return func(_ context.Context, do func() error) error {
				running.Add(1)
				defer running.Add(-1)
				cancel()
				time.Sleep(100 * time.Millisecond)
				return do()
			}
		})
		var schedule maintenance.Schedule
		_, err := schedule.After(ctx, deltalog.Open(store, deltalog.Options{}), &action.Metadata{}, 10)
		if !errors.Is(err, context.Canceled) || running.Load() > 0 {
			t.Errorf("%d requests still run: %v", running.Load(), err)
		}
	})
}

func TestEveryScheduledCheckpointGetsAChecksumFile(t *testing.T) {
	for _, script := range []string{
		"commit",                  // no checkpoint and no checksum file
		"copy commit",             // like the tables of delta-rs
		"sum copy commit",         // the size is a sum over the commits
		"sum copy commit remove",  // the remove has no size
		"sum copy addAgain",       // the sum counts a file twice
		"sum copy commit restate", // only a replay can tell the size
	} {
		for _, optOut := range []bool{false, true} {
			table := newTable(t, nil)
			table.play(t, script)
			m := &action.Metadata{Configuration: map[string]string{"delta.checkpointInterval": "1"}}
			schedule := maintenance.Schedule{Options: maintenance.CheckpointOptions{NoChecksum: optOut}}
			version := int64(len(table.versions) - 1)
			if written, err := schedule.After(t.Context(), table.log, m, version); written == nil || err != nil {
				t.Fatalf("%s: %+v, %v", script, written, err)
			}
			s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
			defer s.Close()
			if sum := must(s.Checksum(t.Context())); (sum == nil) != optOut {
				t.Errorf("%s, NoChecksum %t:\n%s", script, optOut, table.names())
			}
			if err := s.Validate(t.Context()); err != nil {
				t.Errorf("%s: %v", script, err)
			}
		}
	}
}

func TestScheduleProtectsAVacuum(t *testing.T) {
	table := scriptedTable(t, "copy commit")
	m := &action.Metadata{Configuration: map[string]string{"delta.checkpointInterval": "1"}}
	must(new(maintenance.Schedule).After(t.Context(), table.log, m, 3))
	table.play(t, "commit lose")
	table.expireAll()
	err := irreversibleSteps["vacuum"].run(t.Context(), table)
	if !table.has("f0") {
		t.Errorf("a live file was deleted; error: %v", err)
	}
}
