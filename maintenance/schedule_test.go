package maintenance_test

import (
	"context"
	"slices"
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
				if c.Op != storetest.PutIfAbsent {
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
