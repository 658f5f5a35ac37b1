package fileindex

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The new table has the same id, and fewer, as many or more versions. Its commits arrive before the next selection.
func TestCommitsAfterAGapDontContinueAnotherTable(t *testing.T) {
	for versions := range 4 {
		h := newHistory(t, 1)
		h.grow(1)
		h.grow(1)
		o := newOwner(h, 0)
		o.requests("true")
		old := h.version
		h.create(h.id)
		for range versions {
			h.grow(2)
		}
		o.jump()
		if n := o.Count(old); n != 0 {
			t.Errorf("the index still counts %d files", n)
		}
		for range 3 {
			h.grow(1)
		}
		o.follow()
		o.requests("true")
	}
}

// The owner's head comes from a listing that is recent, but lacks the checkpoint that takes a file out of the table.
func TestOnlyTheFirstGenerationUsesTheListingOfTheHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1)
		marked := h.add()
		marked.DeletionVector = &action.DeletionVector{StorageType: "i", PathOrInlineDV: "v", Cardinality: 1}
		h.live = append(h.live, marked)
		h.commit(marked)
		o := newOwner(h, 0)
		head := must(o.log.Head(t.Context()))
		o.o.Head = func() *deltalog.Head { return head }
		o.requests("true")
		h.optimizeLikeTrino()
		h.checkpoint()
		o.follow()
		o.requests("true")
	})
}

func TestSelectionSurvivesACleanUpAtAnyRequest(t *testing.T) {
	reached := true
	for request := int64(1); reached; request++ {
		synctest.Test(t, func(t *testing.T) {
			h := newHistory(t, 1)
			h.grow(2)
			h.grow(2)
			o := newOwner(h, 0)
			cleanUp := sync.OnceFunc(func() {
				h.checkpoint()
				h.cleanUp(h.version)
			})
			o.faults.Store(new(func(storetest.Call) storetest.Fault {
				if o.store.Calls() >= request {
					cleanUp()
				}
				return nil
			}))
			reached = o.requests("true") >= request
		})
	}
}

// A selection may fail long after another one has replaced its generation.
func TestAFailureOfAnOldGenerationLeavesItsSuccessor(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(2)
	o := newOwner(h, 0)
	o.requests("true")
	old := o.acquire()
	defer old.release()
	o.Reset()
	o.requests("true")
	o.abandon(old, errStale, retryAfter)
	if n := o.requests("true"); n != 0 {
		t.Errorf("the next selection has made %d requests", n)
	}
}

// Once files have seemed to be missing, an unknown size doesn't end the search for a better checkpoint.
func TestASuspicionOutlastsTheSizeOfTheHead(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(6)
	all := h.live
	h.live = all[2:]
	h.checkpoint()
	h.live = all
	head := &deltalog.Head{Version: h.version, Size: &deltalog.Size{Files: int64(len(all))}}
	o := newOwner(h, 0)
	o.o.Head = func() *deltalog.Head { return head }
	for range 2 { // without a generation, and with one
		o.requests("true")
	}
	h.grow(1) // the head now has the size of another version
	h.checkpoint()
	o.follow()
	o.requests("true")
}
