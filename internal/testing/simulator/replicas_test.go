package simulator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/records"
)

// A fleet is the replicas of a service behind a load balancer. Their table has the defaults of a declared key.
type fleet struct {
	t        *testing.T
	store    bucket.Bucket
	replicas []*deltaskip.Table
	warnings []atomic.Int64
	serving  atomic.Int64 // how many of the replicas get calls

	calls, done atomic.Int64
	mu          sync.Mutex
	longest     time.Duration
}

type visitRow struct{ ID, Visits int64 }

const fleetRows = 5000

// stormCount is an observer that counts the advice to share versions.
type stormCount struct{ n *atomic.Int64 }

func (s stormCount) Observe(_ context.Context, e conflict.Event) {
	if _, ok := e.(conflict.StormSeen); ok {
		s.n.Add(1)
	}
}

func newFleet(t *testing.T, replicas int) *fleet {
	f := &fleet{t: t, warnings: make([]atomic.Int64, replicas)}
	for i := range replicas {
		o := deltaskip.Options{NoMaintenance: true}
		o.Commit.Observer = stormCount{&f.warnings[i]}
		store := f.store.Store(bucket.Line{Trip: joinedTrip, Seed: uint64(i)})
		table, err := deltaskip.CreateFor[visitRow](t.Context(), store, deltaskip.Definition{Keys: []string{"id"}}, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(table.Close)
		f.replicas = append(f.replicas, table)
	}
	rows := make([]visitRow, fleetRows)
	for id := range rows {
		rows[id].ID = int64(id)
	}
	if _, err := deltaskip.AppendRows(t.Context(), f.replicas[0], rows); err != nil {
		t.Fatal(err)
	}
	return f
}

// visit counts a visit at the next replica.
func (f *fleet) visit(id int64) {
	ctx, began := f.t.Context(), time.Now()
	keys, _ := records.Batch([]struct{ ID int64 }{{id}})
	defer keys.Release()
	_, err := f.replicas[f.calls.Add(1)%f.serving.Load()].Transact(ctx, func(tx *deltaskip.Tx) error {
		var row visitRow
		for old, err := range deltaskip.ScanRowsIn[visitRow](ctx, tx, deltaskip.Query{Keys: keys}) {
			if err != nil {
				return err
			}
			row = visitRow{id, old.Visits + 1}
		}
		_, err := deltaskip.UpsertRowsIn(ctx, tx, deltaskip.UpsertOptions{Keys: []string{"id"}}, []visitRow{row})
		return err
	})
	if err != nil {
		f.t.Error(err)
	}
	f.done.Add(1)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.longest = max(f.longest, time.Since(began))
}

// measure lets some replicas serve. After they have settled, it returns their calls a second, and the longest wait.
func (f *fleet) measure(replicas int, settling time.Duration) (rate float64, longest time.Duration) {
	const length = 4 * time.Second
	f.serving.Store(int64(replicas))
	time.Sleep(settling)
	before := f.done.Load()
	f.mu.Lock()
	f.longest = 0
	f.mu.Unlock()
	time.Sleep(length)
	f.mu.Lock()
	defer f.mu.Unlock()
	return float64(f.done.Load()-before) / length.Seconds(), f.longest
}

// Replicas that can't share versions take turns, also on a hot key. The rate returns when the others leave without a
// word. All times are simulated.
func TestReplicasTakeTurns(t *testing.T) {
	const (
		maxWait     = 1500 * time.Millisecond
		minLoneRate = 35 // calls a second
	)
	for _, tt := range []struct {
		replicas int
		minRate  float64
	}{{2, 17}, {3, 13}} {
		t.Run(fmt.Sprint(tt.replicas), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, tt.replicas)
				f.serving.Store(1)
				var over atomic.Bool
				var callers sync.WaitGroup
				for caller := range 12 {
					callers.Go(func() {
						for !over.Load() {
							f.visit(int64(min(caller%4, 1)) * rand.Int64N(fleetRows))
						}
					})
				}
				alone, _ := f.measure(1, time.Second)
				if n := f.warnings[0].Load(); n > 0 {
					t.Errorf("a lone writer got %d warnings", n)
				}
				// Replicas get their places by winning races, so chance decides how long that takes.
				deadline := time.Now().Add(40 * time.Second)
				together, longest := f.measure(tt.replicas, 12*time.Second)
				tooSlow := func() bool { return together < tt.minRate || longest > maxWait }
				for tooSlow() && time.Now().Before(deadline) {
					together, longest = f.measure(tt.replicas, 0)
				}
				again, _ := f.measure(1, 4*time.Second)
				over.Store(true)
				callers.Wait()

				t.Logf("calls a second: %.0f alone, %.0f together, %.0f again; longest wait %v",
					alone, together, again, longest)
				if tooSlow() || again < minLoneRate {
					t.Error("the replicas are too slow")
				}
				f.verify()
			})
		})
	}
}

func (f *fleet) verify() {
	for i := range f.warnings {
		if n := f.warnings[i].Load(); n != 1 {
			f.t.Errorf("replica %d got %d warnings, want one", i, n)
		}
	}
	var visits int64
	for row, err := range deltaskip.ScanRows[visitRow](f.t.Context(), f.replicas[0], deltaskip.Query{}) {
		if err != nil {
			f.t.Fatal(err)
		}
		visits += row.Visits
	}
	if visits != f.done.Load() {
		f.t.Errorf("the table has %d of %d visits", visits, f.done.Load())
	}
}
