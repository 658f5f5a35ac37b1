package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

const (
	joinedTrip = 50 * time.Millisecond
	bookEngine = "simulator"
)

// A guestBook is a table with one file for each key. The file's name lists the calls that have changed the key, so the
// table shows each call that was lost or applied twice.
type guestBook struct {
	t     *testing.T
	store bucket.Bucket
	txnID string // of all transactions; empty means that each has its own

	mu     sync.Mutex
	builds [][]*entry
}

// An entry is a call that adds its number to some keys.
type entry struct {
	number int
	keys   []int
	bad    error // of Build
	panics bool
	slow   bool // see delayCalls
	err    error
}

func newGuestBook(t *testing.T, shared bool) *guestBook {
	b := &guestBook{t: t}
	columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	o := definition.Options{Properties: map[string]string{conflict.SharedVersionsProperty: strconv.FormatBool(shared)}}
	log := deltalog.Open(b.store.Store(bucket.Line{}), deltalog.Options{})
	if _, err := definition.Create(t.Context(), log, columns, o); err != nil {
		t.Fatal(err)
	}
	return b
}

// open starts a replica, whose transactions take some time to write their files.
func (b *guestBook) open(line bucket.Line, writing time.Duration) *conflict.Joiner[int, *entry] {
	var o conflict.GroupOptions
	o.Observer = &conflict.Counters{} // takes the advice to share versions
	committer, err := conflict.OpenCommitter(b.t.Context(), b.store.Store(line), o)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(committer.Close)
	build := func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		b.mu.Lock()
		b.builds = append(b.builds, entries)
		b.mu.Unlock()
		txn, err := signBook(ctx, committer.Index(), entries)
		if err == nil && b.txnID != "" {
			txn.CommitInfo.SetString("txnId", b.txnID)
		}
		select {
		case <-time.After(writing):
			return txn, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return &conflict.Joiner[int, *entry]{Committer: committer, Build: build}
}

func signBook(ctx context.Context, index *conflict.Index, entries []*entry) (*conflict.Transaction, error) {
	added := map[int][]string{}
	for _, e := range entries {
		if e.panics {
			panic("a bug of the program")
		}
		if e.bad != nil {
			return nil, e.bad
		}
		for _, key := range e.keys {
			added[key] = append(added[key], strconv.Itoa(e.number))
		}
	}
	txn, err := index.Begin(ctx)
	if err != nil {
		return nil, err
	}
	const dataChange = true
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	for key, numbers := range added {
		files, err := index.SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprint("id = ", key)})
		if err != nil {
			return nil, err
		}
		for _, old := range files {
			numbers = slices.Concat(pageOf(old)[1:], numbers)
			txn.Actions = append(txn.Actions, old.Removal(new(time.Now().UnixMilli()), dataChange))
		}
		name := fmt.Sprintf("%d_%s.%s.parquet", key, strings.Join(numbers, "_"), uuid.New())
		add := &action.Add{Path: name, Size: 1, DataChange: dataChange, Stats: fmt.Sprintf(stats, key)}
		txn.Actions = append(txn.Actions, add)
	}
	txn.Describe("MERGE", bookEngine)
	return txn, nil
}

// pageOf returns the key of a file, and then the numbers of its calls.
func pageOf(file *action.Add) []string {
	name, _, _ := strings.Cut(file.Path, ".")
	return strings.Split(name, "_")
}

func (e *entry) send(ctx context.Context, j *conflict.Joiner[int, *entry]) {
	_, e.err = j.Commit(ctx, e.keys, e)
}

// verify requires that the table has exactly the acknowledged calls, and those that Resolve finds. It returns how many
// calls were resolved.
func (b *guestBook) verify(entries []*entry) (resolved int) {
	t, ctx := b.t, b.t.Context()
	time.Sleep(longestDelay)
	near := b.open(bucket.Line{}, 0).Committer
	if err := near.Pause(ctx, func(context.Context) error { return nil }); err != nil { // decides the last version
		t.Fatal(err)
	}
	want := map[string]int{}
	for _, e := range entries {
		if mixed := advice.Check(e.err); mixed != nil {
			t.Error(mixed)
		}
		applied := e.err == nil
		if unknown, ok := errors.AsType[*conflict.OutcomeUnknownError](e.err); ok {
			fate, err := near.Resolve(ctx, unknown)
			if err != nil || fate != conflict.Landed && fate != conflict.Lost {
				t.Errorf("call %d is %v: %v", e.number, fate, err)
			}
			applied = fate == conflict.Landed
			resolved++
		}
		for _, key := range e.keys {
			if applied {
				want[fmt.Sprint("key ", key, ", call ", e.number)]++
			}
		}
	}
	if got := b.read(near.Log()); !maps.Equal(got, want) {
		t.Errorf("the table has %v\nwant %v", got, want)
	}
	return resolved
}

func (b *guestBook) read(log *deltalog.Log) map[string]int {
	snapshot, err := log.Snapshot(b.t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	defer snapshot.Close()
	got := map[string]int{}
	for file, err := range snapshot.Adds(b.t.Context()) {
		if err != nil {
			b.t.Fatal(err)
		}
		page := pageOf(file)
		for _, number := range page[1:] {
			got["key "+page[0]+", call "+number]++
		}
	}
	return got
}

// TestJoinedCallsWhoseCallersLeave lets the callers of up to three replicas change a few keys. Half of the calls have
// short deadlines. In some runs, requests straggle or get no answer. Each call must be in the table as it was told,
// each caller must leave on time, and no patient call may fail.
func TestJoinedCallsWhoseCallersLeave(t *testing.T) {
	var joined, left, resolved int
	for i := range uint64(cmp.Or(*runsFlag, allcases.Share(6, 24))) {
		synctest.Test(t, func(t *testing.T) {
			seed := *seedFlag + i
			b := newGuestBook(t, seed%2 == 0)
			if seed/2%2 == 1 {
				b.txnID = "of a request"
			}
			entries := b.play(seed)
			resolved += b.verify(entries)
			for _, build := range b.builds {
				joined += min(len(build)-1, 1)
			}
			for _, e := range entries {
				if e.err != nil && !errors.Is(e.err, conflict.ErrOutcomeUnknown) {
					left++
				}
			}
			if t.Failed() {
				t.Logf("anomaly: seed %d", seed)
			}
		})
	}
	if joined == 0 || left == 0 || resolved == 0 {
		t.Errorf("%d transactions had several calls, %d calls were left out, and %d resolved", joined, left, resolved)
	}
}

func (b *guestBook) play(seed uint64) (entries []*entry) {
	const callers, callsEach, keys = 8, 6, 5
	var all sync.WaitGroup
	for replica := range 1 + seed%3 {
		line := bucket.Line{Trip: joinedTrip, Seed: seed + replica}
		if seed/6%2 == 1 {
			line.Stragglers = true
			line.Silence = silence(line.Seed)
		}
		j := b.open(line, joinedTrip)
		for caller := range uint64(callers) {
			random := rand.New(rand.NewPCG(seed, replica*callers+caller))
			first := len(entries)
			for n := range callsEach {
				entries = append(entries, &entry{number: first + n, keys: random.Perm(keys)[:1+random.IntN(2)]})
			}
			own := entries[first:]
			all.Go(func() {
				for _, e := range own {
					b.call(j, e, time.Duration(random.IntN(2)*random.IntN(800))*time.Millisecond)
				}
			})
		}
	}
	all.Wait()
	return entries
}

// call sends an entry. A timeout of 0 means none.
func (b *guestBook) call(j *conflict.Joiner[int, *entry], e *entry, timeout time.Duration) {
	timeout = cmp.Or(timeout, time.Hour)
	ctx, cancel := context.WithTimeout(b.t.Context(), timeout)
	defer cancel()
	began := time.Now()
	e.send(ctx, j)
	took := time.Since(began)
	const grace = 3 * joinedTrip // the simulated store can't cancel a request that is in flight
	if took > timeout+gather.LeaveDelay+grace ||
		e.err != nil && (took < timeout || !errors.Is(e.err, context.DeadlineExceeded)) {
		b.t.Errorf("call %d with a timeout of %v ended after %v: %v", e.number, timeout, took, e.err)
	}
}

// sendAll sends the first entry, and the others in their order while the first has its keys.
func sendAll(ctx context.Context, j *conflict.Joiner[int, *entry], entries []*entry) {
	var all sync.WaitGroup
	for _, e := range entries {
		all.Go(func() { e.send(ctx, j) })
		synctest.Wait()
	}
	all.Wait()
}

func entriesOfOneKey(n int) (entries []*entry) {
	for number := range n {
		entries = append(entries, &entry{number: number, keys: []int{0, 1 + number}})
	}
	return entries
}

func TestAJoinedTransactionIsFoundByTheIDFromBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		b.txnID = "order 17"
		e := &entry{keys: []int{1}}
		committed, err := b.open(bucket.Line{}, 0).Commit(t.Context(), e.keys, e)
		if err != nil {
			t.Fatal(err)
		}
		for id, want := range map[string]bool{committed.TxnID: true, "order 17": true, "order 1": false} {
			if conflict.Holds(committed.Written, id) != want {
				t.Errorf("Holds(%q) is not %t", id, want)
			}
		}
	})
}

func TestALoneWriterSeldomListsOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const versions = 96
		var listings atomic.Int64
		count := func(_ bucket.Op, name string, _ int64) {
			if strings.HasSuffix(name, "/offers") {
				listings.Add(1)
			}
		}
		j := newGuestBook(t, true).open(bucket.Line{Trip: joinedTrip, Sent: count}, joinedTrip)
		for range 2 { // the second round counts
			listings.Store(0)
			for key := range versions {
				sendAll(t.Context(), j, []*entry{{keys: []int{key}}})
			}
		}
		if n := listings.Load(); n == 0 || n > versions/6 {
			t.Errorf("%d listings in %d versions", n, versions)
		}
	})
}

func TestCallsOfABusyKeyBecomeOneTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		entries := append(entriesOfOneKey(40), &entry{number: 40, keys: []int{100}})
		sendAll(t.Context(), b.open(bucket.Line{Trip: joinedTrip}, joinedTrip), entries)
		want := [][]*entry{entries[:1], entries[40:], entries[1:40]}
		if !slices.EqualFunc(b.builds, want, slices.Equal) {
			t.Errorf("%d transactions, want those of the first call, the free key, and the rest", len(b.builds))
		}
		b.verify(entries)
	})
}

func TestABadJoinedCallFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		entries := entriesOfOneKey(12)
		entries[4].bad = errors.New("invalid request")
		entries[9].panics = true
		sendAll(t.Context(), b.open(bucket.Line{Trip: joinedTrip}, joinedTrip), entries)
		for _, e := range entries {
			_, panicked := errors.AsType[*conflict.PanicError](e.err)
			if panicked != e.panics || !panicked && e.err != e.bad {
				t.Errorf("call %d: %v", e.number, e.err)
			}
		}
		b.verify(entries)
	})
}

// A caller leaves every 20 ms, which is less than a transaction takes.
func TestPassingDeadlinesDontStopJoinedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
		entries := entriesOfOneKey(100)
		var all sync.WaitGroup
		for i, e := range entries {
			all.Go(func() { b.call(j, e, time.Duration(200+20*(i*37%100))*time.Millisecond) })
			synctest.Wait()
		}
		all.Wait()
		failed := slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return e.err == nil })
		if len(failed) > len(entries)/2 {
			t.Errorf("%d of %d calls have failed", len(failed), len(entries))
		}
		b.verify(entries)
	})
}

// keepChanging changes a key with two callers, until ctx ends.
func (b *guestBook) keepChanging(ctx context.Context, all *sync.WaitGroup, j *conflict.Joiner[int, *entry], key int) {
	for range 2 {
		all.Go(func() {
			for ctx.Err() == nil {
				e := &entry{keys: []int{key}}
				e.send(ctx, j)
			}
		})
	}
}

func TestNoJoinedCallStarves(t *testing.T) {
	const patience = 10 * time.Second
	for _, tt := range []struct {
		name            string
		shared, foreign bool
	}{
		{name: "between two busy keys"},
		{name: "beside a faster replica", foreign: true},
		{name: "beside a collector", foreign: true, shared: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newGuestBook(t, tt.shared)
				line := bucket.Line{Trip: joinedTrip, Timing: bucket.Even}
				busy := b.open(line, joinedTrip)
				slow := busy
				if tt.foreign {
					slow = b.open(line, 8*joinedTrip)
				}
				ctx, stop := context.WithCancel(t.Context())
				var all sync.WaitGroup
				for key := range 2 {
					b.keepChanging(ctx, &all, busy, key)
					time.Sleep(3 * joinedTrip / 2) // so that the keys are never free at the same time
				}
				for range 3 {
					e := &entry{keys: []int{0, 1}}
					if b.call(slow, e, patience); e.err != nil {
						t.Error(e.err)
					}
				}
				stop()
				all.Wait()
			})
		})
	}
}

func TestAPauseGetsPastTheJoinedCallsThatItHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, joinedTrip)
		entries := entriesOfOneKey(2)
		var held sync.WaitGroup
		err := j.Committer.Pause(t.Context(), func(ctx context.Context) error {
			held.Go(func() { entries[0].send(t.Context(), j) })
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(ctx, time.Minute)
			defer cancel()
			entries[1].send(ctx, j)
			return entries[1].err
		})
		held.Wait()
		if err := cmp.Or(err, entries[0].err); err != nil {
			t.Error(err)
		}
		b.verify(entries)
	})
}

func TestJoinedCallsEndWithTheirCommitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGuestBook(t, false)
		j := b.open(bucket.Line{Trip: joinedTrip}, time.Second)
		entries := entriesOfOneKey(4)
		time.AfterFunc(joinedTrip, j.Committer.Close)
		sendAll(t.Context(), j, entries[:3])
		entries[3].send(t.Context(), j)
		for _, e := range entries {
			if !errors.Is(e.err, conflict.ErrClosed) {
				t.Errorf("call %d: %v", e.number, e.err)
			}
		}
		b.verify(entries)
	})
}
