package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A heldWriter is one of the routes by which a program commits.
type heldWriter interface {
	Begin(context.Context) (*conflict.Transaction, error)
	Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
	Close()
}

var heldRoutes = map[string]func(context.Context, logstore.Store) (heldWriter, error){
	"Table": func(ctx context.Context, store logstore.Store) (heldWriter, error) {
		return deltaskip.Open(ctx, store, deltaskip.Options{OnError: func(error) {}})
	},
	"OpenCommitter": func(ctx context.Context, store logstore.Store) (heldWriter, error) {
		return conflict.OpenCommitter(ctx, store, conflict.GroupOptions{})
	},
	"Committer": func(ctx context.Context, store logstore.Store) (heldWriter, error) {
		return conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{})
	},
	"own snapshots": func(ctx context.Context, store logstore.Store) (heldWriter, error) {
		g, err := conflict.NewGroupCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.GroupOptions{})
		return ownSnapshots{g}, err
	},
}

// ownSnapshots fills in its transactions by hand, so its committer reads no commit of others.
type ownSnapshots struct{ *conflict.GroupCommitter }

func (w ownSnapshots) Begin(ctx context.Context) (*conflict.Transaction, error) {
	head, err := w.Log().Head(ctx)
	if err != nil {
		return nil, err
	}
	return &conflict.Transaction{ReadVersion: head.Version, Protocol: head.Protocol, Metadata: head.Metadata}, nil
}

// The times of a pausePlan count from the start of the run.
const (
	pauseBegins = 5 * time.Second
	pauseLasts  = 2 * time.Minute
	recovery    = 10 * time.Second
)

// A pausePlan has one writer, one pause and one outage.
type pausePlan struct {
	opens, idles   time.Duration // the writer idles before its first transaction
	fails          string        // "holder", "writer", "both", or the writer's "listings" of claims
	from, until    time.Duration // of the outage
	silent, shared bool
}

func newPausePlan(seed uint64) pausePlan {
	random := rand.New(rand.NewPCG(seed, 0))
	upTo := func(most time.Duration) time.Duration { return time.Duration(random.Int64N(int64(most))) }
	p := pausePlan{silent: random.IntN(2) == 0, shared: random.IntN(2) == 0}
	p.fails = []string{"holder", "writer", "both", "listings"}[seed%4]
	p.opens = []time.Duration{0, pauseBegins - upTo(4*joinedTrip), 2 * pauseBegins}[seed%3]
	p.idles = time.Duration(random.IntN(2)) * 2 * pauseBegins
	p.from = 5*pauseBegins + upTo(pauseBegins)
	p.until = p.from + upTo(time.Minute)
	return p
}

// connect returns a store whose chosen calls fail during the outage.
func (p pausePlan) connect(store logstore.Store, chosen func(storetest.Call) bool) logstore.Store {
	start := time.Now()
	return storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if now := time.Since(start); now < p.from || now >= p.until || !chosen(c) {
			return nil
		}
		return func(ctx context.Context, _ func() error) error {
			wait := joinedTrip
			if p.silent {
				wait = p.until - time.Since(start)
			}
			select {
			case <-time.After(wait):
			case <-ctx.Done():
			}
			return logstore.ErrNotWritten
		}
	})
}

// A writer commits during a pause only if the holder is cut off for a lease, and reports that. Ten seconds after the
// outage the writer is held again, and ten seconds after the pause it commits again.
func TestAPauseHoldsWritersOrReportsItsLapse(t *testing.T) {
	for route := range heldRoutes {
		for i := range uint64(cmp.Or(*runsFlag, allcases.Share(6, 48))) {
			seed := *seedFlag + i
			t.Run(fmt.Sprint(route, "/seed=", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { newPausePlan(seed).play(t, route) })
			})
		}
	}
}

func (p pausePlan) play(t *testing.T, route string) {
	t.Logf("%+v", p)
	start := time.Now()
	b := newGuestBook(t, p.shared)
	holderFails := p.fails == "holder" || p.fails == "both"
	near := p.connect(b.store.Store(bucket.Line{}), func(storetest.Call) bool { return holderFails })
	far := p.connect(b.store.Store(bucket.Line{Trip: joinedTrip}), func(c storetest.Call) bool {
		return p.fails != "holder" && (p.fails != "listings" || strings.HasPrefix(c.Name, claims.Dir))
	})
	holder, err := conflict.OpenCommitter(t.Context(), near, conflict.GroupOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()

	ctx, cancel := context.WithTimeout(t.Context(), pauseBegins+pauseLasts+recovery)
	defer cancel()
	var writing sync.WaitGroup
	var commits map[int64]time.Duration
	writing.Go(func() { commits = p.write(ctx, t, route, far) })

	time.Sleep(pauseBegins)
	var announced int64
	err = holder.Pause(ctx, func(context.Context) error {
		announced = holder.Head().Version
		time.Sleep(pauseLasts)
		return nil
	})
	ended := time.Since(start)
	writing.Wait()

	mayLapse := holderFails && p.until-p.from >= claims.PauseLease/2
	if err != nil && !(mayLapse && errors.Is(err, conflict.ErrPauseLapsed)) {
		t.Errorf("the pause has failed: %v", err)
	}
	resumed := false
	for version, at := range commits {
		resumed = resumed || at > ended
		inLapse := err != nil && at > p.from && at < p.until+recovery
		if version > announced && at <= ended && !inLapse {
			t.Fatalf("version %d was committed at %v, and the pause has returned %v", version, at, err)
		}
	}
	if !resumed {
		t.Error("the writer has not resumed")
	}
}

// write commits once a second until ctx ends, and returns the time of each version.
func (p pausePlan) write(
	ctx context.Context, t *testing.T, route string, store logstore.Store,
) map[int64]time.Duration {
	start := time.Now()
	time.Sleep(p.opens)
	w, err := heldRoutes[route](ctx, store)
	if err != nil {
		t.Error(err)
		return nil
	}
	defer w.Close()
	time.Sleep(p.idles)
	commits := map[int64]time.Duration{}
	for ctx.Err() == nil {
		if committed, err := addFile(ctx, w); err == nil {
			commits[committed.Version] = time.Since(start)
		}
		time.Sleep(time.Second)
	}
	return commits
}

func addFile(ctx context.Context, w heldWriter) (conflict.Committed, error) {
	txn, err := w.Begin(ctx)
	if err != nil {
		return conflict.Committed{}, err
	}
	txn.Actions = []action.Action{&action.Add{Path: uuid.New().String() + ".parquet", Size: 1, DataChange: true}}
	return w.Commit(ctx, txn)
}

func TestALoneAppenderListsTheClaimsOnlyAtItsStart(t *testing.T) {
	for route, open := range heldRoutes {
		synctest.Test(t, func(t *testing.T) {
			var listings atomic.Int64
			count := func(_ bucket.Op, name string, _ int64) {
				if name == claims.Dir {
					listings.Add(1)
				}
			}
			w, err := open(t.Context(), newGuestBook(t, false).store.Store(bucket.Line{Sent: count}))
			if err != nil {
				t.Fatal(err)
			}
			defer w.Close()
			for range 20 {
				if _, err := addFile(t.Context(), w); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
			}
			want := int64(1)
			if _, ok := w.(ownSnapshots); ok { // its committer can't tell when the first one was read
				want++
			}
			if listings.Load() != want {
				t.Errorf("%s: %d listings", route, listings.Load())
			}
		})
	}
}
