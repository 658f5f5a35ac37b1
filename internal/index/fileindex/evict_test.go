package fileindex

import (
	"context"
	"testing"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

func TestEvictedIndexIsRebuiltWithoutAWarning(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(10)
	h.checkpoint()
	o := newOwner(h, 0)
	o.scans.report = func(_ context.Context, r ScanReport) { t.Errorf("a selection has scanned: %+v", r) }
	for range 3 {
		o.requests(narrow)
		o.evict(1)
		h.grow(10)
		o.follow()
	}
}

func TestEvictedAddsLeaveTheGeneration(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(50)
	h.checkpoint()
	h.grow(50)
	o := newOwner(h, 0)
	o.requests("true")
	g := o.generation()
	o.evictAdds(g.usage().adds())
	if u := g.usage(); u.adds() != 0 || o.o.Memory.Used() != u.total() {
		t.Errorf("%+v is left, and %d bytes are counted", u, o.o.Memory.Used())
	}
	if o.requests("true") == 0 || o.generation() != g {
		t.Error("the same generation should have read the adds again")
	}
}

// A table may get thousands of appends between two selections.
func TestEvictedAddsCostNoRequestForEachCommit(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(10)
	h.checkpoint()
	o := newOwner(h, 0)
	o.requests(narrow)
	const commits = 50
	for range commits {
		h.grow(1)
		o.follow()
		o.evictAdds(o.o.Memory.Used())
	}
	if n := o.requests(narrow); n >= commits {
		t.Errorf("a selection after %d commits has taken %d requests", commits, n)
	}

	o.evictAdds(o.o.Memory.Used())
	if left := o.generation().recent.view.Load().lineBytes; left != 0 {
		t.Errorf("%d bytes of lines can't be evicted after a selection", left)
	}
}

func TestCheckpointIsTakenUpSoonerAmongManyIndexes(t *testing.T) {
	const limit, indexBytes = 64 << 20, 64 << 10
	for others, wantsSuccessor := range map[int]bool{400: false, 600: true} {
		shared := budget.NewShared(limit, 0)
		for range others {
			shared.Handle(budget.Files, func(int64) {}).Set(indexBytes)
		}
		h := newHistory(t, 1)
		h.grow(10)
		h.checkpoint()
		o := newOwnerWithin(h, shared.Table(0, 0).Files)
		o.requests(narrow)
		g := o.generation()
		h.grow(500)
		h.checkpoint()
		o.follow()
		o.requests(narrow)
		o.Wait()
		if replaced := o.generation() != g; replaced != wantsSuccessor {
			t.Errorf("beside %d indexes, the generation was replaced: %t", others, replaced)
		}
	}
}
