package fileindex

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// overflowing returns the owner of an index that has just become full.
func overflowing(t *testing.T) *owner {
	h := newHistory(t, 1)
	o := newOwner(h, 64<<10)
	o.requests(narrow)
	for len(o.generation().recent.view.Load().overflow) == 0 {
		h.grow(50)
		o.follow()
		o.requests(narrow)
	}
	return o
}

// slowly makes each request take some time, and counts the requests of one kind.
func (o *owner) slowly(op storetest.Op, delay time.Duration) *atomic.Int64 {
	count := new(atomic.Int64)
	o.faults.Store(new(func(c storetest.Call) storetest.Fault {
		if c.Op == op {
			count.Add(1)
		}
		return func(_ context.Context, do func() error) error {
			time.Sleep(delay)
			return do()
		}
	}))
	return count
}

func (o *owner) checkAtOnce(questions []question) {
	var callers sync.WaitGroup
	for _, q := range questions {
		callers.Go(func() { o.check(q) })
	}
	callers.Wait()
}

// Invariants 1, 4 and 8.
func TestCallersShareAPassOverTheOverflow(t *testing.T) {
	lower(t, &windowBytes, 2<<10)
	synctest.Test(t, func(t *testing.T) {
		o := overflowing(t)
		h, g := o.h, o.generation()
		var questions []question
		for i := range 20 {
			a := h.add()
			h.commit(remove(h.take()), a)
			h.commit(remove(a), h.add())
			questions = append(questions, h.question(h.version-int64(i%2), fmt.Sprintf("c0 >= %d", i)))
		}
		o.follow()
		o.check(questions[0])
		gets := o.slowly(storetest.Get, time.Millisecond)
		o.checkAtOnce(questions)
		const passes = 3 // the callers don't arrive at quite the same time
		if overflow := int64(len(g.recent.view.Load().overflow)); gets.Load() > passes*overflow {
			t.Errorf("%d callers have read %d commits with %d requests", len(questions), overflow, gets.Load())
		}
		if o.generation() != g || g.usage().total() > g.limit {
			t.Errorf("the generation was replaced, or takes %+v", g.usage())
		}
	})
}

// Invariants 1 and 8.
func TestCallersShareAPassOverTheCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1)
		h.grow(300)
		h.checkpoint()
		s := must(h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		defer s.Close()
		var questions []question
		for i := range 10 {
			questions = append(questions, h.questionOn(s, fmt.Sprintf("c%d = %d", i%2, 10*i)))
		}
		o := newOwner(h, 1)
		reads := o.slowly(storetest.ReadAt, time.Millisecond)
		o.check(questions[0])
		alone := reads.Swap(0)
		o.checkAtOnce(slices.Repeat(questions, 5))
		const passes, layouts = 2, 2
		if alone == 0 || reads.Load() > passes*layouts*alone || o.generation() != nil {
			t.Errorf("%d requests for one caller, %d for 50, or the generation has stayed", alone, reads.Load())
		}
	})
}

// Invariant 1.
func TestOverflowThatHasChanged(t *testing.T) {
	o := overflowing(t)
	g := o.generation()
	name := deltalog.CommitName(o.h.version)
	text, _, err := o.h.store.Get(t.Context(), name, 1<<20)
	if err == nil {
		err = o.h.store.Put(t.Context(), name, bytes.Replace(text, []byte(`"txnId":"`), []byte(`"txnId":"x`), 1))
	}
	o.requests("true")
	if err != nil || o.generation() == g {
		t.Errorf("the generation has stayed; error: %v", err)
	}
}

func TestOverflowWithoutSelectionsIsDropped(t *testing.T) {
	o := overflowing(t)
	for range keptVersions + 1 {
		o.h.grow(1)
	}
	o.follow()
	if o.generation() != nil {
		t.Error("the generation has stayed")
	}
	o.requests("true")
}

func TestSegmentsStayFewWithoutTheirLines(t *testing.T) {
	o := outgrown(t)
	const most = 6 // the logarithm of its 40 commits with adds
	if n := len(o.generation().recent.view.Load().segments); n > most {
		t.Errorf("%d segments", n)
	}
}

// Invariant 1.
func TestFullIndexLeavesACheckpointThatLacksFiles(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(6)
	all := h.live
	h.live = all[2:]
	h.checkpoint()
	h.live = all
	const limit = 512 << 10
	h.grow(limit / (2 * bytesPerEntry))
	o := newOwner(h, limit)
	o.o.Head = func() *deltalog.Head {
		return &deltalog.Head{Version: h.version, Size: &deltalog.Size{Files: int64(len(h.live))}}
	}
	o.requests("p = 'none'") // it needs no add, so it won't notice by itself that the checkpoint is gone
	g := o.generation()
	if len(g.recent.view.Load().overflow) == 0 {
		t.Fatal("all commits fit")
	}
	h.eachCheckpointFile(func(name string) error { return h.store.Delete(t.Context(), name) })
	o.requests("p = 'none'")
	if o.generation() == g {
		t.Error("the generation has stayed")
	}
}

// Invariant 7.
func TestFullIndexBacksOffFromLookingForCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := overflowing(t)
		g := o.generation()
		var lists atomic.Int64
		var throttled atomic.Bool
		o.faults.Store(new(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.List {
				lists.Add(1)
				time.Sleep(time.Second)
			}
			if throttled.Load() {
				return storetest.Fail(errInjected)
			}
			return nil
		}))
		for _, fails := range []bool{false, true} {
			throttled.Store(fails)
			for range 3 {
				o.requests(narrow)
				o.Wait()
			}
			time.Sleep(backoffFactor * time.Second)
		}
		if n := lists.Load(); n != 2 { // failing passes are a reason to look, too
			t.Errorf("%d listings, want one for each round", n)
		}
		o.faults.Store(nil)
		o.h.checkpoint()
		o.requests(narrow)
		if o.generation() == g {
			t.Error("the generation has stayed")
		}
	})
}

// Invariant 4.
func TestUnusualQueryDisplacesNoColumnInUse(t *testing.T) {
	o := outgrown(t)
	for range 4 {
		o.requests(narrow)
	}
	g := o.generation()
	var terms []string
	for i := range o.h.columns {
		terms = append(terms, fmt.Sprintf("c%d = 7", i))
	}
	o.requests(strings.Join(terms, " AND "))
	if o.generation() != g || g.usage().total() > g.limit {
		t.Errorf("the generation was replaced, or takes %+v", g.usage())
	}
	if n := len(g.recent.view.Load().segments[0].facts.columns()); n != 2 {
		t.Errorf("%d columns have stayed, want 2", n)
	}
	o.requests(narrow)
}
