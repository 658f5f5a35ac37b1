package simulator

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/records"
)

// This file plays the workloads of TestRates on real tables.

type visitRow struct{ ID, Visits int64 }

const fleetRows = 2000

// newVisits returns a bucket with a table of rows without visits. The table has the defaults of a declared key.
func newVisits(t *testing.T, shared bool) *bucket.Bucket {
	b := new(bucket.Bucket)
	d := deltaskip.Definition{Keys: []string{"id"}}
	if shared {
		d.Properties = map[string]string{conflict.SharedVersionsProperty: "true"}
	}
	o := deltaskip.Options{NoMaintenance: true}
	table, err := deltaskip.CreateFor[visitRow](t.Context(), b.Store(bucket.Line{}), d, o)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	rows := make([]visitRow, fleetRows)
	for id := range rows {
		rows[id].ID = int64(id)
	}
	if _, err := deltaskip.AppendRows(t.Context(), table, rows); err != nil {
		t.Fatal(err)
	}
	return b
}

// openVisits opens that table until the test ends. The observer may be nil.
func openVisits(t *testing.T, store logstore.Store, observer conflict.Observer) *deltaskip.Table {
	o := deltaskip.Options{NoMaintenance: true}
	o.Logger = slog.New(slog.DiscardHandler) // dead replicas can't clean up
	o.Commit.Observer = observer
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// countVisit reads a row, and writes it back with one more visit.
func countVisit(ctx context.Context, table *deltaskip.Table, id int64) error {
	keys, err := records.Batch([]struct{ ID int64 }{{id}})
	if err != nil {
		return err
	}
	defer keys.Release()
	_, err = table.Transact(ctx, func(tx *deltaskip.Tx) error {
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
	return err
}

// stormCount is an observer that counts the advice to share versions.
type stormCount struct{ n *atomic.Int64 }

func (s stormCount) Observe(_ context.Context, e conflict.Event) {
	if _, ok := e.(conflict.StormSeen); ok {
		s.n.Add(1)
	}
}

// A fleet is one run of a service.
type fleet struct {
	service
	t          *testing.T
	start, end time.Time // of the measurement
	members    []*fleetMember

	sent, acknowledged atomic.Int64 // calls, including those of the warm-up

	mu       sync.Mutex
	measured measurement
}

// A fleetMember is a replica.
type fleetMember struct {
	table    *deltaskip.Table
	life     context.Context
	kill     func()
	warnings atomic.Int64
}

func (m *fleetMember) dead() bool { return m.life.Err() != nil }

// play runs the workload once, and returns a measurement for each service.
func (w workload) play(t *testing.T, seed uint64) []measurement {
	const timeToOpen = 10 * time.Second
	b := newVisits(t, w.shared)
	random := rand.New(rand.NewPCG(seed, 0))
	firstCall := time.Now().Add(timeToOpen)
	start := firstCall.Add(w.warmUp)
	var fleets []*fleet
	for _, s := range w.services {
		f := &fleet{service: s, t: t, start: start, end: start.Add(w.length)}
		for range max(s.replicas, 1) {
			f.addReplica(b, random.Uint64())
		}
		fleets = append(fleets, f)
	}
	time.Sleep(time.Until(firstCall))

	var callers sync.WaitGroup
	for _, f := range fleets {
		if f.dying > 0 {
			callers.Go(f.killReplicas)
		}
		for caller := range f.callers {
			own := rand.New(rand.NewPCG(random.Uint64(), 0))
			callers.Go(func() { f.keepCalling(caller, own) })
		}
	}
	callers.Wait()

	verifyVisits(t, b, fleets)
	mayWarn := !w.shared && (len(fleets) > 1 || fleets[0].replicas > 1)
	var measurements []measurement
	for _, f := range fleets {
		measurements = append(measurements, f.finish(mayWarn))
	}
	return measurements
}

func (f *fleet) addReplica(b *bucket.Bucket, seed uint64) {
	m := new(fleetMember)
	m.life, m.kill = context.WithCancel(context.Background())
	line := bucket.Line{
		Trip:    cmp.Or(f.trip, joinedTrip),
		Seed:    seed,
		Silence: func(bucket.Op) bucket.Silence { return bucket.Silence{Swallowed: m.dead()} },
		Sent:    func(bucket.Op, string, int64) { f.count(&f.measured.requests) },
	}
	m.table = openVisits(f.t, b.Store(line), conflict.Observers(f, stormCount{&m.warnings}))
	f.members = append(f.members, m)
}

// killReplicas cuts replicas off from the store, so that their turns, claims and offers stay behind.
func (f *fleet) killReplicas() {
	time.Sleep(f.crash)
	for _, m := range f.members[:f.dying] {
		m.kill()
	}
}

// keepCalling makes one call after the other, until the measurement ends.
func (f *fleet) keepCalling(caller int, random *rand.Rand) {
	for {
		time.Sleep(time.Duration(2 * random.Float64() * float64(f.pause)))
		for range max(f.burst, 1) {
			if !time.Now().Before(f.end) {
				return
			}
			id := random.Int64N(fleetRows)
			if caller < f.hotCallers {
				id = 0
			}
			f.call(f.route(caller), id)
		}
	}
}

// route is the load balancer.
func (f *fleet) route(caller int) *fleetMember {
	n := int(f.sent.Add(1))
	if f.pinned {
		n = caller
	}
	living := slices.DeleteFunc(slices.Clone(f.members), (*fleetMember).dead)
	return living[n%len(living)]
}

func (f *fleet) call(m *fleetMember, id int64) {
	began := time.Now()
	if err := countVisit(m.life, m.table, id); err != nil {
		if !m.dead() {
			f.t.Error(err)
		}
		return
	}
	f.acknowledged.Add(1)
	f.count(&f.measured.calls)
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().After(f.start) { // also after the end, because only then does a starved call return
		f.measured.longest = max(f.measured.longest, time.Since(began))
	}
}

// Observe counts the attempts that were in vain.
func (f *fleet) Observe(_ context.Context, e conflict.Event) {
	switch e := e.(type) {
	case conflict.Attempted:
		if errors.Is(e.Err, logstore.ErrExists) {
			f.count(&f.measured.losses)
		}
	case conflict.Offered:
		if e.Refusal != "" {
			f.count(&f.measured.losses)
		}
	}
}

// count increments a field of the measurement, if that is under way.
func (f *fleet) count(field *int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := time.Now(); now.After(f.start) && now.Before(f.end) {
		*field++
	}
}

// finish returns the measurement. A replica may advise shared versions once, and only if they would help.
func (f *fleet) finish(mayWarn bool) measurement {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		n := int(m.warnings.Load())
		if n > 1 || n > 0 && !mayWarn {
			f.t.Errorf("a replica got %d warnings", n)
		}
		f.measured.warnings += n
	}
	return f.measured
}

// verifyVisits requires each acknowledged visit once. The last calls of a dead replica may have committed, too.
func verifyVisits(t *testing.T, b *bucket.Bucket, fleets []*fleet) {
	var sent, acknowledged, visits int64
	for _, f := range fleets {
		sent += f.sent.Load()
		acknowledged += f.acknowledged.Load()
	}
	table := openVisits(t, b.Store(bucket.Line{}), nil)
	for row, err := range deltaskip.ScanRows[visitRow](t.Context(), table, deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		visits += row.Visits
	}
	if visits < acknowledged || visits > sent {
		t.Errorf("the table has %d visits after %d calls, of which %d were acknowledged", visits, sent, acknowledged)
	}
}
