package conflict

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A farStore is a store in memory. Every request takes some time in both directions.
type farStore struct {
	*storetest.Mem
	way time.Duration
}

func (s farStore) travel() { time.Sleep(s.way/2 + rand.N(s.way)) }

func (s farStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		s.travel()
		listed := slices.Collect(func(yield func(logstore.Entry) bool) {
			for e := range s.Mem.List(ctx, dir, startAfter) {
				if !yield(e) {
					return
				}
			}
		})
		s.travel()
		for _, e := range listed {
			if !yield(e, nil) {
				return
			}
		}
	}
}

func (s farStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.travel()
	defer s.travel()
	return s.Mem.Get(ctx, name, limit)
}

func (s farStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.travel()
	defer s.travel()
	return s.Mem.PutIfAbsent(ctx, name, data)
}

// Committers that do nothing but commit all get their turn, although only the last winner knows the newest version. The
// test has its own clock, so its seconds don't depend on the machine.
func TestCommittersTakeTurns(t *testing.T) {
	for _, tt := range []struct {
		committers         int
		way, work, lasting time.Duration
	}{
		{committers: 2, way: time.Millisecond, lasting: 5 * time.Second},
		{committers: 8, way: time.Millisecond, lasting: 3 * time.Second},
		{committers: 8, way: 20 * time.Millisecond, lasting: time.Minute},
		{committers: 32, way: time.Millisecond, lasting: 6 * time.Second},
		{committers: 32, way: time.Millisecond, work: time.Second, lasting: 10 * time.Second},
	} {
		if !allcases.Wanted() && (tt.committers > 8 || tt.lasting == time.Minute) { // simulating them takes a while
			continue
		}
		tt.lasting /= allcases.Share[time.Duration](3, 1)
		t.Run(fmt.Sprintf("committers=%d/way=%s/work=%s", tt.committers, tt.way, tt.work), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := farStore{newTable(t), tt.way}
				base := readTxn(t, store)
				commits := make([]int, tt.committers)
				var mu sync.Mutex
				var waits []time.Duration
				attempts := 0
				var group sync.WaitGroup
				begin := time.Now()
				for i := range tt.committers {
					c := newCommitter(t, store, CommitOptions{})
					group.Go(func() {
						txn := *base
						for time.Since(begin) < tt.lasting {
							if tt.work > 0 {
								time.Sleep(rand.N(2 * tt.work))
							}
							txn.Actions = parse(t, add(fmt.Sprintf("%d-%d", i, commits[i])))
							from := time.Now()
							got, err := c.Commit(context.Background(), &txn)
							if err != nil {
								t.Error(err)
								return
							}
							txn.ReadVersion = got.Version
							commits[i]++
							mu.Lock()
							waits = append(waits, time.Since(from))
							attempts += got.Attempts
							mu.Unlock()
						}
					})
				}
				group.Wait()
				slices.Sort(waits)
				least, most := slices.Min(commits), slices.Max(commits)
				t.Logf("%.0f commits/s, %.1f attempts each; p50 %v, p99 %v, longest %v; from %d to %d by one",
					float64(len(waits))/time.Since(begin).Seconds(),
					float64(attempts)/float64(len(waits)), waits[len(waits)/2], waits[len(waits)*99/100],
					waits[len(waits)-1], least, most)
				if least < 2 {
					t.Errorf("one committed %d times, another one %d times", most, least)
				}
			})
		})
	}
}

// A transaction that reads is checked against each winner before it can try the next version. Beside a writer that does
// nothing but append, it loses many races. It still gets in, because no winner conflicts with it.
func TestReadersGetInBesideAnAppender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := farStore{newTable(t), 10 * time.Millisecond}
		base := readTxn(t, store)
		var group sync.WaitGroup
		defer group.Wait()
		var over atomic.Bool
		defer over.Store(true)
		appender := newCommitter(t, store, CommitOptions{})
		group.Go(func() {
			txn := *base
			for i := 0; !over.Load(); i++ {
				txn.Actions = parse(t,
					add(fmt.Sprint("appended-", i),
						`"stats":"{\"numRecords\":1,\"minValues\":{\"id\":1},\"maxValues\":{\"id\":1},`+
							`\"nullCount\":{\"id\":0}}"`))
				got, err := appender.Commit(context.Background(), &txn)
				if err != nil {
					t.Error(err)
					return
				}
				txn.ReadVersion = got.Version
			}
		})
		lost := 0
		for i := range 10 {
			txn := readTxn(t, store, add(fmt.Sprint("derived-", i)))
			txn.Reads = []Read{{SQL: "id < 0"}}
			got, err := newCommitter(t, store, CommitOptions{Mode: Stats}).Commit(
				context.Background(), txn)
			if err != nil {
				t.Fatal(err)
			}
			lost = max(lost, got.Attempts-1)
		}
		if lost <= 3 {
			t.Errorf("at most %d races were lost: the appender is no rival", lost)
		}
	})
}
