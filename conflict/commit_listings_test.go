package conflict

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A wholeLister is a store whose listings can't start at a name.
type wholeLister struct{ *storetest.Mem }

func (wholeLister) ListsWholeLog() bool { return true }

// A mergingProcess runs MERGEs with an index and a group committer.
type mergingProcess struct {
	index *Index
	g     *GroupCommitter
}

func newMergingProcess(t *testing.T, store logstore.Store) mergingProcess {
	index, err := OpenIndex(t.Context(), deltalog.Open(store, deltalog.Options{}), IndexOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { index.Close() })
	g := newGroup(t, store, sharingChanges())
	t.Cleanup(g.Close)
	return mergingProcess{index, g}
}

// insert adds the row of an id, after reading that it is absent.
func (p mergingProcess) insert(t *testing.T, id int) {
	txn, err := p.index.Begin(t.Context())
	if err == nil {
		_, err = p.index.SelectFiles(t.Context(), txn, Read{SQL: fmt.Sprint("id = ", id)})
	}
	if err == nil {
		txn.Actions = parse(t, add(fmt.Sprint(id), statsOfID(id)))
		_, err = p.g.Commit(t.Context(), txn)
	}
	if err != nil {
		t.Error(err)
	}
}

// Where a listing can't start at a name, each one costs as much as the log is long. A committer that has lost a race
// reads the winners by their names, unless it is far behind or meets a gap.
func TestBusyGroupsRarelyListTheLog(t *testing.T) {
	const callers, rounds = 4, 20
	for _, tt := range []struct {
		processes int
		offers    bool
	}{{1, false}, {3, false}, {3, true}} {
		synctest.Test(t, func(t *testing.T) {
			files := wholeLister{tableOf(t, basicProtocol, table(fmt.Sprint(SharedVersionsProperty, "=", tt.offers)))}
			var listings, writes atomic.Int64
			counted := storetest.Faulty(files, func(c storetest.Call) storetest.Fault {
				if c.Op == storetest.List && !strings.Contains(c.Name, "_deltaskip") {
					listings.Add(1)
				}
				if c.Op == storetest.PutIfAbsent {
					writes.Add(1)
				}
				return nil
			})
			var processes []mergingProcess
			for i := range tt.processes {
				p := newMergingProcess(t, storetest.Distant(counted))
				p.insert(t, -1-i)
				processes = append(processes, p)
			}
			listings.Store(0)
			var running sync.WaitGroup
			for caller := range callers * tt.processes {
				running.Go(func() {
					for round := range rounds {
						processes[caller%tt.processes].insert(t, caller*rounds+round)
					}
				})
			}
			running.Wait()
			listed, versions := listings.Load(), readTxn(t, files).ReadVersion
			t.Logf("%+v: %d listings for %d versions and %d writes", tt, listed, versions, writes.Load())
			if tt.processes == 1 && listed > 0 || listed > versions/4 {
				t.Error("too many listings")
			}
		})
	}
}
