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
	ctx := f.t.Context()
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
}

// serve lets some replicas serve for a time, and returns how many calls have ended meanwhile.
func (f *fleet) serve(replicas int, d time.Duration) int64 {
	f.serving.Store(int64(replicas))
	before := f.done.Load()
	time.Sleep(d)
	return f.done.Load() - before
}

// Replicas that can't share versions take turns, also on a hot key, and say so once. The rate returns when the others
// leave without a word. Rates among rivals depend on the order of goroutines, so the scripts of package pacing assert
// those. All times are simulated.
func TestReplicasTakeTurns(t *testing.T) {
	const window, minLoneCalls = 4 * time.Second, 140
	for _, replicas := range []int{2, 3} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, replicas)
				f.serving.Store(1)
				var over atomic.Bool
				var callers sync.WaitGroup
				for caller := range 12 {
					random := rand.New(rand.NewPCG(1, uint64(caller)))
					callers.Go(func() {
						for !over.Load() {
							f.visit(int64(min(caller%4, 1)) * random.Int64N(fleetRows))
						}
					})
				}
				f.serve(1, window)
				if n := f.warnings[0].Load(); n > 0 {
					t.Errorf("a lone writer got %d warnings", n)
				}
				f.serve(replicas, 6*window)
				f.serve(1, window)
				if calls := f.serve(1, window); calls < minLoneCalls {
					t.Errorf("the replica that is left serves only %d calls in %v", calls, window)
				}
				over.Store(true)
				callers.Wait()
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
