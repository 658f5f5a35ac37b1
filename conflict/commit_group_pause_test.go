package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// pauseLength is more than a transaction's budget, and than the lease of a claim.
const pauseLength = 90 * time.Second

// A pausedTable has processes that commit groups of updates, and another one that pauses them.
type pausedTable struct {
	oneFileTable
	t       *testing.T
	writers []*queue
	pauser  *GroupCommitter
	names   []string // of the submitted updates, by id
}

// newPausedTable returns a table whose writers offer their groups if offers is set. They have all read the table.
func newPausedTable(t *testing.T, writers int, offers bool) *pausedTable {
	p := &pausedTable{t: t, oneFileTable: newOneFileTable(t, fmt.Sprint(SharedVersionsProperty, "=", offers))}
	p.put(deltalog.CommitName(1),
		fmt.Appendf(nil, `{"commitInfo":{"timestamp":%d,%q:%t}}`, time.Now().UnixMilli(), collectingKey, offers))
	p.pauser = newGroup(t, storetest.Distant(p.store), GroupOptions{})
	t.Cleanup(p.pauser.Close)
	o := sharingChanges()
	o.Random = func() float64 { return 0.5 }
	for range writers {
		q := gathering(t, storetest.Distant(p.store), o)
		head := readTxn(t, p.store).head
		before := *head
		before.Version-- // so that the writer reads the commit of the collector
		q.g.Start(&before)
		if _, err := q.g.c.readOn(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		if q.g.c.collectorAtWork() != offers {
			t.Fatal("the writer has missed the commit of the collector")
		}
		p.writers = append(p.writers, q)
	}
	return p
}

// submit gives each writer a group of three updates.
func (p *pausedTable) submit(ctx context.Context) {
	for range 3 * len(p.writers) {
		id := len(p.names)
		txn := p.update(int64(id))
		name := txn.CommitInfo.TxnID()
		p.names = append(p.names, name)
		p.writerOf(id).submit(ctx, name, txn)
	}
}

func (p *pausedTable) writerOf(id int) *queue { return p.writers[id%len(p.writers)] }

// pause calls begin during a pause, and checks that no version is written until the pause ends.
func (p *pausedTable) pause(begin func()) {
	err := p.pauser.Pause(p.t.Context(), func(context.Context) error {
		announced := p.pauser.Head().Version
		begin()
		time.Sleep(pauseLength)
		if newest := readTxn(p.t, p.store).ReadVersion; newest != announced {
			p.t.Errorf("version %d was written during the pause of version %d", newest, announced)
		}
		return nil
	})
	if err != nil {
		p.t.Error(err)
	}
}

// commits returns all commits of the log.
func (p *pausedTable) commits() (all []*deltalog.Commit) {
	log := deltalog.Open(p.store, deltalog.Options{})
	for version := range readTxn(p.t, p.store).ReadVersion + 1 {
		commit, err := log.Commit(p.t.Context(), version)
		if err != nil {
			p.t.Fatal(err)
		}
		all = append(all, commit)
	}
	return all
}

func (p *pausedTable) countAdds() (n int64) {
	for _, commit := range p.commits() {
		n += int64(commit.NumAdds())
	}
	return n
}

// wantCommitted checks that the log has the updates of some ids once, and no others.
func (p *pausedTable) wantCommitted(ids ...int64) {
	var found []int64
	lacks := positions()
	for _, commit := range p.commits() {
		for id, name := range p.names {
			if Holds(commit, name) {
				found = append(found, int64(id))
				lacks = p.lacks(commit)
			}
		}
	}
	slices.Sort(found)
	if !slices.Equal(found, ids) || lacks != positions(ids...) {
		p.t.Errorf("the log has the updates %v, and the file lacks %s, want %v", found, lacks, ids)
	}
}

// wantAllCommitted waits for the answers to all updates.
func (p *pausedTable) wantAllCommitted() {
	var ids []int64
	for id, name := range p.names {
		p.writerOf(id).version(name)
		ids = append(ids, int64(id))
	}
	p.wantCommitted(ids...)
}

func withAndWithoutOffers(t *testing.T, name string, writers int, test func(p *pausedTable)) {
	for _, offers := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s/offers=%t", name, offers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newPausedTable(t, writers, offers)) })
		})
	}
}

// The pause is requested at each step of the groups: while they gather, are checked, offered, collected and written.
func TestAPauseHoldsGroupsThatAreUnderWay(t *testing.T) {
	var starts []time.Duration
	for trips := -4; trips < 32; trips++ {
		starts = append(starts, time.Second+time.Duration(trips)*storetest.Trip+storetest.Trip/2)
	}
	for _, start := range allcases.Sample(5, starts) {
		withAndWithoutOffers(t, start.String(), 2, func(p *pausedTable) {
			var pausing sync.WaitGroup
			pausing.Go(func() {
				time.Sleep(start)
				p.pause(func() {})
			})
			p.submit(p.t.Context())
			pausing.Wait()
			p.wantAllCommitted()
		})
	}
}

// The transactions have read the version of the pause, as from an index. So their committer skips that version.
func TestAPauseHoldsGroupsThatBeginDuringIt(t *testing.T) {
	withAndWithoutOffers(t, "two writers", 2, func(p *pausedTable) {
		p.pause(func() { p.submit(p.t.Context()) })
		p.wantAllCommitted()
	})
}

// The pause has to win its version against processes that commit all the time.
func TestAPauseHoldsBusyGroups(t *testing.T) {
	const callers = 6
	withAndWithoutOffers(t, "two processes", 0, func(p *pausedTable) {
		var over atomic.Bool
		var ids atomic.Int64
		var running sync.WaitGroup
		for range 2 {
			process := newMergingProcess(p.t, storetest.Distant(p.store))
			for range callers {
				running.Go(func() {
					for !over.Load() {
						process.insert(p.t, 1000+int(ids.Add(1)))
					}
				})
			}
		}
		time.Sleep(time.Second)
		p.pause(func() {})
		over.Store(true)
		running.Wait()
		if inserted := p.countAdds() - 1; inserted != ids.Load() {
			p.t.Errorf("the log has %d of %d inserts", inserted, ids.Load())
		}
	})
}

// Invariant 6.
func TestCallersWhoLeaveDuringAPauseHarmNoOthers(t *testing.T) {
	withAndWithoutOffers(t, "one writer", 1, func(p *pausedTable) {
		ctx, cancel := context.WithTimeout(p.t.Context(), pauseLength/2)
		defer cancel()
		p.submit(ctx)
		p.submit(p.t.Context())
		p.pause(func() {})
		q := p.writers[0]
		for _, name := range p.names[3:] {
			q.version(name)
		}
		for _, name := range p.names[:3] {
			err := q.err(name)
			if !errors.Is(err, context.DeadlineExceeded) {
				p.t.Errorf("a caller who left got %v", err)
			}
			if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
				if fate, err := q.g.Resolve(p.t.Context(), unknown); fate != Lost {
					p.t.Errorf("%v, %v", fate, err)
				}
			}
		}
		p.wantCommitted(3, 4, 5)
	})
}
