package fileindex

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// churned returns the owner of an index that has become full, although the table has few files.
func churned(t *testing.T) *owner {
	h := newHistory(t, 1)
	h.grow(50)
	h.checkpoint()
	o := newOwner(h, 256<<10)
	o.requests(narrow)
	var again []action.Action // removes would leave tombstones, and the next checkpoint wouldn't fit
	for _, a := range h.live {
		again = append(again, a)
	}
	for !o.generation().overflows() {
		h.commit(again...)
		o.follow()
		o.requests(narrow)
	}
	return o
}

// failEach makes each nth request fail.
func (o *owner) failEach(n int64) {
	o.faults.Store(new(func(c storetest.Call) storetest.Fault {
		if c.N%n == 0 {
			return storetest.Fail(errInjected)
		}
		return nil
	}))
}

// The checkpoint ends the overflow, although neither a pass nor the commits after it get by without a failed request.
func TestAFullIndexTakesUpACheckpointOnAFlakyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := churned(t)
		h := o.h
		advance := func() {
			for range 110 {
				h.commit()
			}
			o.follow()
		}
		advance()
		o.requests(narrow) // an index that nobody uses is dropped instead
		o.Wait()
		h.checkpoint()
		base := h.version
		advance()
		o.failEach(100)
		for range 5 {
			o.requests(narrow)
			o.Wait()
			time.Sleep(time.Second)
		}
		g := o.generation()
		if g == nil {
			t.Fatalf("the generation was dropped: %v", o.whyAbsent())
		}
		if g.base != base || g.overflows() {
			t.Errorf("the generation has checkpoint %d, want %d without an overflow", g.base, base)
		}
	})
}

// Passes fail for good, but the checkpoint can be read.
func TestFailingPassesDontKeepTheIndexFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := churned(t)
		o.Wait()
		o.h.checkpoint()
		q := o.h.question(o.h.version, narrow)
		time.Sleep(time.Second)
		o.faults.Store(new(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Get && strings.HasSuffix(c.Name, ".json") {
				return storetest.Fail(errInjected)
			}
			return nil
		}))
		o.check(q)
		if o.generation().overflows() {
			t.Error("the index is still full")
		}
	})
}

// Columns that were used once take so much that later commits don't fit beside them. One index is in use meanwhile, and
// never overflows. The other one does, and recovers without a checkpoint once it is used again. Invariant 4.
func TestIdleColumnsYieldToCommits(t *testing.T) {
	const columns, files, limit = 16, 500, 600 << 10
	for _, checkpointed := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			h := newHistory(t, 1)
			h.columns = columns
			h.commit(h.metadata())
			h.grow(files)
			if checkpointed {
				h.checkpoint()
			}
			var terms []string
			for c := range columns {
				terms = append(terms, fmt.Sprintf("c%d = 1000", c))
			}
			wide, usual := h.question(h.version, strings.Join(terms, " AND ")), h.question(h.version, narrow)
			use := func(o *owner) {
				time.Sleep(time.Second)
				must(o.Select(t.Context(), Version{Number: h.version, TableID: h.id}, usual.program))
				o.Wait()
			}
			busy, quiet := newOwner(h, limit), newOwner(h, limit)
			busy.check(wide)
			quiet.check(wide)
			commit := func() {
				h.grow(6)
				busy.follow()
				quiet.follow()
				use(busy)
			}
			for !quiet.generation().overflows() {
				commit()
			}
			commit()
			commit()
			if busy.generation().selections.Load() != h.version-wide.at.Number+1 {
				t.Errorf("checkpoint %t: the busy index was rebuilt within %d versions", checkpointed, h.version)
			}
			for range idlePerUse + 2 {
				use(quiet)
			}
			for _, o := range []*owner{busy, quiet} {
				o.requests(narrow)
				if g := o.generation(); g.overflows() || g.usage().total() > g.limit {
					t.Errorf("checkpoint %t, busy %t: an overflow, or %+v", checkpointed, o == busy, g.usage())
				}
			}
		})
	}
}
