package conditions

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

// A condition is what a program has to cope with. The zero condition is a usual object store.
type condition struct {
	name      string
	latency   time.Duration // 0 means 50 ms
	bandwidth int           // bytes a second; 0 means 1 GiB
	memory    int64         // Options.MaxCacheBytes
	stalled   int           // scans, and as many feeds, whose consumers stop after one batch
	pause     time.Duration // of the table, from the start of the program
	ownStore  bool          // it has no optional methods, and reports no progress

	window int // how many bytes the budget leaves in flight; 0 means all
}

var conditions = []condition{
	{name: "usual"},
	{name: "little bandwidth", bandwidth: mib},
	{name: "high latency", latency: 2 * time.Second},
	{name: "small budget", memory: 32 * mib, window: 8 * mib},
	{name: "slow consumers", stalled: 8, window: 16 * mib},
	{name: "pause", pause: 5 * time.Second},
	{name: "own store", ownStore: true},
	{name: "own store with little bandwidth", ownStore: true, bandwidth: mib},
}

type cost struct {
	requests, bytes int
	time            time.Duration
}

func TestProgramsCostWhatTheirWorkNeeds(t *testing.T) {
	for i, p := range programs {
		for j, c := range conditions {
			if !allcases.Includes(len(conditions), j+3*i) { // the share has each program and each condition
				continue
			}
			t.Run(p.name+"/"+c.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					got := c.measure(t, p)
					t.Logf("%d requests, %d bytes, %.2f s", got.requests, got.bytes, got.time.Seconds())
					most := c.bound(p)
					if got.requests > most.requests || got.bytes > most.bytes || got.time > most.time {
						t.Errorf("want at most %d requests, %d bytes, %s", most.requests, most.bytes, most.time)
					}
				})
			})
		}
	}
}

// bound returns the most that a program may cost.
func (c condition) bound(p program) cost {
	const (
		perFile  = 2  // requests: the footer and the pages, or the write and its confirmation
		overhead = 16 // requests for the log and the claims
	)
	most := cost{requests: perFile*p.files + p.bytes/mib + overhead, bytes: p.bytes + p.bytes/4}
	trips := 2 * p.steps
	if c.window > 0 { // less read-ahead means more round trips, and smaller requests
		trips += p.bytes / c.window
		most.requests += 3 * p.bytes / c.window
	}
	most.time = time.Duration(trips)*c.trip() + c.transfer(most.bytes)
	if p.writes && c.pause > 0 {
		most.time += c.pause + time.Second // writers poll for its end
		most.requests += overhead
	}
	return most
}

func (c condition) trip() time.Duration { return cmp.Or(c.latency, 50*time.Millisecond) }

func (c condition) transfer(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(cmp.Or(c.bandwidth, 1<<30))
}

// measure runs a program on a table that is open, and knows its files.
func (c condition) measure(t *testing.T, p program) cost {
	ctx := t.Context()
	files := p.table.shared
	if p.writes {
		files = p.table.create
	}
	link := &link{condition: c}
	table := c.open(t, link.connect(files(t)))
	_, err := table.Count(ctx, deltaskip.Where("id >= 0"))
	must(t, err)
	for range c.stalled {
		stall(t, table.Scan(ctx, deltaskip.Query{}))
		stall(t, table.Changes(ctx, deltaskip.ChangeQuery{}))
	}
	time.Sleep(time.Second)
	if c.pause > 0 {
		pause(t, table, c.pause)
	}
	link.takeCost()
	began := time.Now()
	must(t, p.run(ctx, table, p.table))
	spent := link.takeCost()
	spent.time = time.Since(began)
	return spent
}

func (c condition) open(t *testing.T, store logstore.Store) *deltaskip.Table {
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{MaxCacheBytes: c.memory, NoMaintenance: true})
	must(t, err)
	t.Cleanup(func() {
		table.Close()
		time.Sleep(time.Hour) // hedged requests may still be in flight
	})
	return table
}

// stall takes the first batch of a loop, and keeps it until the end of the test.
func stall(t *testing.T, loop batches) {
	next, stop := iter.Pull2(loop)
	t.Cleanup(stop)
	_, err, _ := next()
	must(t, err)
}

// pause returns when a pause of the table has begun.
func pause(t *testing.T, table *deltaskip.Table, length time.Duration) {
	begun := make(chan struct{})
	ended := make(chan error)
	go func() {
		ended <- table.Pause(context.Background(), func(context.Context) error {
			close(begun)
			time.Sleep(length)
			return nil
		})
	}()
	select {
	case <-begun:
		t.Cleanup(func() { must(t, <-ended) })
	case err := <-ended:
		t.Fatal(err)
	}
}

// A link counts the traffic to a store. Its transfers share the bandwidth.
type link struct {
	condition

	mu   sync.Mutex
	cost cost
	idle time.Time // when the bytes so far have passed
}

func (l *link) connect(files logstore.Store) logstore.Store {
	line := bucket.Line{Trip: l.trip(), Timing: bucket.Even, Up: l.pass, Down: l.pass, Sent: l.count}
	if l.ownStore {
		return bucket.Over(files).Store(line)
	}
	return bucket.Over(files).Connect(line)
}

func (l *link) count(bucket.Op, string, int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cost.requests++
}

func (l *link) pass(bytes int) {
	l.mu.Lock()
	l.cost.bytes += bytes
	wait := max(time.Until(l.idle), 0) + l.transfer(bytes)
	l.idle = time.Now().Add(wait)
	l.mu.Unlock()
	time.Sleep(wait)
}

// takeCost returns the traffic since the last call.
func (l *link) takeCost() cost {
	l.mu.Lock()
	defer l.mu.Unlock()
	spent := l.cost
	l.cost = cost{}
	return spent
}
