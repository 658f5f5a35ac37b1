package conflict_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A distantTable has an index that is one round trip away. Other writers are near.
type distantTable struct {
	indexedTable
	remote  *storetest.DistantStore
	version int64 // the newest
}

func onDistantTable(t *testing.T, store logstore.Store, files int, test func(*distantTable)) {
	synctest.Test(t, func(t *testing.T) {
		table := &distantTable{T: t, store: store, remote: storetest.Distant(store)}
		table.create("distant", files)
		table.index = indexedTable{T: t, store: table.remote}.opened().index
		test(table)
	})
}

// append commits some files with the id -1, one at a time.
func (t *distantTable) append(commits int) {
	for range commits {
		t.version++
		t.ok(t.store.PutIfAbsent(t.Context(), deltalog.CommitName(t.version), action.Append(nil, fileOfID(-1))))
	}
}

// begin expects the newest version.
func (t *distantTable) begin() *conflict.Transaction {
	txn, err := t.index.Begin(t.Context())
	if err != nil || txn.ReadVersion != t.version {
		t.Errorf("began %+v, want version %d: %v", txn, t.version, err)
	}
	return txn
}

// find expects some files for an id in the newest version.
func (t *distantTable) find(id, want int) {
	files, err := t.index.SelectFiles(t.Context(), t.begin(), conflict.Read{SQL: fmt.Sprint("id = ", id)})
	if err != nil || len(files) != want {
		t.Errorf("%d files for id %d, want %d: %v", len(files), id, want, err)
	}
}

// together returns the round trips and the requests of some concurrent calls.
func (t *distantTable) together(callers int, call func(caller int)) (int, []storetest.Request) {
	return t.remote.Trips(func() {
		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() { call(caller) })
		}
		all.Wait()
	})
}

func countOps(sent []storetest.Request, op storetest.Op) (n int) {
	for _, r := range sent {
		if r.Op == op {
			n++
		}
	}
	return n
}

func TestCallsOfBeginShareAPoll(t *testing.T) {
	onDistantTable(t, &storetest.Mem{}, 10, func(t *distantTable) {
		// A poll waits for further calls only if the one before had several. These arrive during a poll, so all of them
		// share the next one.
		var first sync.WaitGroup
		first.Go(func() { t.begin() })
		synctest.Wait()
		t.together(100, func(int) { t.begin() })
		first.Wait()
		for round := range 3 {
			t.append(1)
			trips, sent := t.together(100, func(int) { t.begin() })
			want := 1
			requests := 2
			if round == 0 { // the index expects no commit yet, and hasn't read that of its head
				want = 2
				requests = 3
			}
			if trips != want || len(sent) != requests {
				t.Errorf("round %d: %d round trips, want %d: %v", round, trips, want, sent)
			}
		}
		t.begin()
		t.begin()
		if _, sent := t.together(1, func(int) { t.begin() }); len(sent) != 1 {
			t.Errorf("in a table that has become quiet: %v", sent)
		}
	})
}

func TestBeginSeesACommitAfterTheRunningPoll(t *testing.T) {
	onDistantTable(t, &storetest.Mem{}, 10, func(t *distantTable) {
		t.append(1)
		hasty, cancel := context.WithCancel(t.Context())
		defer cancel()
		var early sync.WaitGroup
		early.Go(func() {
			if _, err := t.index.Begin(hasty); !errors.Is(err, context.Canceled) {
				t.Errorf("a canceled call: %v", err)
			}
		})
		time.Sleep(storetest.Trip * 3 / 2) // that poll has listed the log
		t.append(1)
		time.AfterFunc(storetest.Trip/4, cancel)
		t.begin()
		early.Wait()
	})
}

func TestColdSelectionsShareTheirPages(t *testing.T) {
	const files = 20_000
	onDistantTable(t, &storetest.Mem{}, files, func(t *distantTable) {
		const callers = 16
		var ids []int
		for caller := range callers {
			ids = append(ids, caller*files/callers)
		}
		begun := make([]*conflict.Transaction, callers)
		for i := range begun {
			begun[i] = t.begin()
		}
		_, sent := t.together(callers, func(caller int) {
			read := conflict.Read{SQL: fmt.Sprint("id = ", ids[caller])}
			if found, err := t.index.SelectFiles(t.Context(), begun[caller], read); err != nil || len(found) != 1 {
				t.Errorf("%d files: %v", len(found), err)
			}
		})

		t.index = indexedTable{T: t.T, store: t.remote}.opened().index
		txn := t.begin()
		byIDs, err := conflict.Prepare(txn.Metadata, "id IN (?)")
		t.ok(err)
		_, alone := t.remote.Trips(func() { _, err = t.index.SelectFiles(t.Context(), txn, byIDs.With(ids)) })
		t.ok(err)
		if len(sent) > len(alone) {
			t.Errorf("%d selections sent %v, and one selection of their files %v", callers, sent, alone)
		}
	})
}

func TestSmallAddsAreFetchedWithTheirNeighbors(t *testing.T) {
	onDistantTable(t, &storetest.Mem{}, 40_000, func(t *distantTable) {
		t.find(1, 1) // shows how small they are
		t.find(2, 1)
		if trips, sent := t.remote.Trips(func() { t.find(3, 1) }); trips != 1 {
			t.Errorf("%d round trips: %v", trips, sent)
		}
	})
}

func TestIndexFarBehindReadsWhatItMissedOnce(t *testing.T) {
	const tail, missed = 300, 100
	onDistantTable(t, &storetest.Mem{}, 10, func(t *distantTable) {
		t.append(tail)
		t.find(-1, tail)
		t.append(missed)
		_, sent := t.together(16, func(int) { t.find(-1, tail+missed) })
		if len(sent) > missed+20 {
			t.Errorf("%d requests for %d commits", len(sent), missed)
		}

		t.append(tail)
		t.writeCheckpoint()
		_, sent = t.together(16, func(int) { t.find(-1, 2*tail+missed) })
		if len(sent) > tail/3 {
			t.Errorf("%d requests, although a checkpoint has the commits", len(sent))
		}
	})
}

func TestCommitterFarBehindReadsWhatItMissed(t *testing.T) {
	const tail, missed = 300, 40
	onDistantTable(t, &storetest.Mem{}, 10, func(t *distantTable) {
		t.append(tail)
		log := deltalog.Open(t.remote, deltalog.Options{})
		c, err := conflict.NewCommitter(t.Context(), log, conflict.CommitOptions{})
		t.ok(err)
		t.ok(c.Refresh(t.Context()))
		t.append(missed)
		_, sent := t.remote.Trips(func() { t.ok(c.Refresh(t.Context())) })
		if len(sent) > missed+5 || c.Head().Version != t.version {
			t.Errorf("%d requests for %d commits, up to version %d", len(sent), missed, c.Head().Version)
		}
	})
}

// A wholeLister is a store whose listings can't start at a name.
type wholeLister struct{ *storetest.Mem }

func (wholeLister) ListsWholeLog() bool { return true }

func TestBeginAsksForNamesWhereListingsAreWhole(t *testing.T) {
	onDistantTable(t, wholeLister{&storetest.Mem{}}, 10, func(t *distantTable) {
		lists := func() int {
			_, sent := t.remote.Trips(func() { t.begin() })
			return countOps(sent, storetest.List)
		}
		for _, commits := range []int{0, 1, 2, 3, 10, 50} {
			t.append(commits)
			if n := lists(); n != 0 {
				t.Errorf("%d listings for %d commits", n, commits)
			}
		}

		// A clean-up may have freed the next names, and left the head's commit.
		for _, c := range []struct {
			idle  time.Duration
			freed int64
		}{{0, 1}, {time.Minute, 5}} {
			time.Sleep(c.idle)
			head := t.version
			t.append(int(c.freed) + 1)
			t.writeCheckpoint()
			for version := head + 1; version < t.version; version++ {
				t.ok(t.store.Delete(t.Context(), deltalog.CommitName(version)))
			}
			if lists() == 0 {
				t.Errorf("no listing after %v, with %d names freed", c.idle, c.freed)
			}
		}
	})
}
