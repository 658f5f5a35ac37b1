package conflict

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// leading returns a committer whose collector has found no offers, and has just begun to wait for some.
func leading(t *testing.T, store logstore.Store) *GroupCommitter {
	g := newGroup(t, store, sharingChanges())
	t.Cleanup(g.Close)
	if err := g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	g.c.writer.Measured(storetest.Trip)
	g.c.startCollector(0)
	time.Sleep(storetest.Trip + time.Millisecond)
	return g
}

// tripsOfOffer commits a transaction through an offer, and returns how many round trips that took.
func tripsOfOffer(t *testing.T, g *GroupCommitter, txn *Transaction) float64 {
	t.Helper()
	began := time.Now()
	if got, err := g.Commit(t.Context(), txn); err != nil || !got.Shared {
		t.Fatalf("%+v, %v", got, err)
	}
	return float64(time.Since(began)) / float64(storetest.Trip)
}

// oneByOne calls a function from some goroutines, each a moment after the one before, and waits for them.
func oneByOne(callers int, call func(caller int)) {
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			time.Sleep(time.Duration(caller) * 10 * time.Microsecond)
			call(caller)
		})
	}
	all.Wait()
}

func TestTheCallersOfAGroupShareTheirNextPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(newTable(t))
		index, err := OpenIndex(t.Context(), deltalog.Open(store, deltalog.Options{}), IndexOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer index.Close()
		q := gathering(t, store, GroupOptions{})
		const callers = 4
		for caller := range callers {
			txn, _ := index.Begin(t.Context())
			txn.Actions = parse(t, add(fmt.Sprint(caller)))
			q.submit(t.Context(), fmt.Sprint(caller), txn)
		}
		q.version("0")
		trips, _ := store.Trips(func() {
			oneByOne(callers, func(int) {
				if txn, err := index.Begin(t.Context()); err != nil || txn.ReadVersion != 1 {
					t.Errorf("began %+v: %v", txn, err)
				}
			})
		})
		if trips != 1 {
			t.Errorf("%d round trips", trips)
		}
	})
}

func TestAnOfferWakesTheCollectorOfItsProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		g := leading(t, storetest.Distant(o.store))
		if trips := tripsOfOffer(t, g, o.txn("a", add("a"))); trips != 1 {
			t.Errorf("%v round trips", trips)
		}
	})
}

// queued returns a member as the queue has it.
func queued(t *testing.T, g *GroupCommitter, txn *Transaction) *member {
	m, err := g.c.prepare(t.Context(), txn)
	if err != nil {
		t.Fatal(err)
	}
	m.caller = t.Context()
	m.ticket = &ticket{ctx: t.Context(), done: make(chan struct{})}
	return m
}

func hasAnswer(m *member) bool {
	select {
	case <-m.ticket.done:
		return true
	default:
		return false
	}
}

// A caller that came back before the queue had counted it would count twice, and the next group would wait in vain.
func TestTheQueueCountsTheCallersOfAnOfferBeforeTheyGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		g := leading(t, storetest.Distant(o.store))
		m := queued(t, g, o.txn("a", add("a")))

		outcome := g.commit([]*member{m})
		if hasAnswer(m) {
			t.Error("the caller has its answer before the queue has counted it")
		}
		outcome.Answer()
		<-m.ticket.done
		if m.err != nil || !m.committed.Shared {
			t.Errorf("%+v, %v", m.committed, m.err)
		}
	})
}

func TestAnAcceptedMemberOfAnOfferDoesNotWaitForARefusedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		g := leading(t, storetest.Distant(o.store))
		wins := queued(t, g, replacing(t, o.store, "wins", 1))
		loses := queued(t, g, replacing(t, o.store, "loses", 1))

		defer g.commit([]*member{wins, loses}).Answer()
		if !hasAnswer(wins) || !wins.committed.Shared || !errors.Is(loses.err, ErrConflict) {
			t.Errorf("answered %t: %+v, and %v", hasAnswer(wins), wins.committed, loses.err)
		}
	})
}

func TestTheCallersOfAnOfferFormTheNextGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		g := leading(t, storetest.Distant(o.store))
		const callers, calls = 8, 5
		oneByOne(callers, func(caller int) {
			for call := range calls {
				name := fmt.Sprintf("%d-%d", caller, call)
				if _, err := g.Commit(t.Context(), o.txn(name, add(name))); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Duration(caller+1) * 10 * time.Microsecond)
			}
		})
		if got := g.Head().Version; got > calls+1 { // the very first call is alone
			t.Errorf("%d versions for %d calls of each caller", got, calls)
		}
	})
}

// marking returns a transaction that marks a row of a table's file, and needs no rows for its checks.
func (m oneFileTable) marking(id int64) *Transaction {
	txn := m.update(id)
	txn.Actions, txn.MarksRowsRead = txn.Actions[:2], true
	return txn
}

// knownTo puts the vector of a transaction into the cache of a committer, as if an index had begun the transaction.
func (m oneFileTable) knownTo(g *GroupCommitter, txn *Transaction) *Transaction {
	for _, a := range txn.Actions {
		if add, ok := a.(*action.Add); ok {
			if _, err := g.c.checker.source().Vector(m.t.Context(), add.DeletionVector, -1); err != nil {
				m.t.Fatal(err)
			}
		}
	}
	return txn
}

func TestACollectorWritesItsOwnOffersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t, sharesVersions)
		txns := []*Transaction{m.marking(0), m.marking(1), m.marking(2), readTxn(t, m.store, add("a", statsOfID(-1)))}
		g := leading(t, storetest.Distant(m.store))
		tripsOfOffer(t, g, txns[0])
		m.knownTo(g, txns[2])
		tripsOfOffer(t, g, txns[1])
		if trips := tripsOfOffer(t, g, txns[2]); trips != 2 {
			t.Errorf("%v round trips, want one each for the vectors and the commit", trips)
		}
		if trips := tripsOfOffer(t, g, txns[3]); trips != 2 {
			t.Errorf("%v round trips for an append, want one each for the confirmation and the commit", trips)
		}
	})
}

func TestACollectorThatMergesVectorsReadsTheOthersAhead(t *testing.T) {
	for _, merges := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newOneFileTable(t, sharesVersions)
			first, second := m.marking(0), m.marking(1)
			other := m.rowTable.file(uuid.New().String()+".parquet", 1000, 1001)
			files, vectors, err := deletionvector.Pack(
				[]*deletionvector.Vector{deletionvector.Of(0)}, deletionvector.PackOptions{})
			if err != nil {
				t.Fatal(err)
			}
			m.put(files[0].Path, files[0].Data)
			other.DeletionVector = &vectors[0]
			second.Actions, second.ByRows = append(second.Actions, other), false

			distant := storetest.Distant(m.store)
			g := leading(t, distant)
			if merges {
				tripsOfOffer(t, g, first)
			}
			_, sent := distant.Trips(func() { tripsOfOffer(t, g, second) })
			read := slices.ContainsFunc(sent, func(r storetest.Request) bool { return r.Name == files[0].Path })
			if read != merges {
				t.Errorf("merges %t: %v", merges, sent)
			}
		})
	}
}

// Each version has a single offer, but the next one arrives while it is written.
func TestACollectorGoesOnWhileOffersWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		const versions = maxSingles + 2
		offered := 1
		g := leading(t, storetest.Distant(storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.List && c.Name == offerfile.Dir && offered <= versions {
				o.offer(o.txn(fmt.Sprint(offered), add(fmt.Sprint(offered))))
				offered++
			}
			return nil
		})))
		g.c.sharing.running.Wait()
		commits, _ := g.c.tail.since("t", 1)
		for _, commit := range commits {
			if goesOn, _ := collecting(commit); !goesOn {
				t.Errorf("version %d asks writers to race", commit.Version)
			}
		}
		if len(commits) != versions {
			t.Errorf("%d versions, want %d", len(commits), versions)
		}
	})
}
