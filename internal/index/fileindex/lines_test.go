package fileindex

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// outgrown returns the owner of a table whose commits since the checkpoint have more lines than fit into its index. Any
// scan fails the test.
func outgrown(t *testing.T) *owner {
	h := newHistory(t, 1)
	h.columns = 32
	h.commit(h.metadata())
	h.grow(10)
	h.checkpoint()
	const limit = 1 << 20
	o := newOwner(h, limit)
	o.scans.report = func(_ context.Context, r ScanReport) { t.Errorf("a selection has scanned: %+v", r) }
	for i := range 40 {
		h.grow(50)
		h.commit(remove(h.take()))
		o.follow()
		if i%4 == 0 {
			o.requests(narrow)
		}
		if used := o.o.Memory.Used(); used > limit {
			t.Fatalf("the index uses %d of %d bytes", used, limit)
		}
	}
	if o.generation().recent.view.Load().segments[0].dropped == 0 {
		t.Fatal("all lines fit")
	}
	return o
}

// Invariant 4.
func TestDroppedLinesAreReadAgain(t *testing.T) {
	o := outgrown(t)
	g := o.generation()
	o.requests(narrow)
	if n := o.requests("c0 < 0 AND c0 IS NOT NULL AND p = 'none'"); n > 2*o.h.version {
		t.Errorf("%d requests for more facts of %d commits", n, o.h.version)
	}
	if n := o.requests("p = 'none'"); n != 0 {
		t.Errorf("%d requests for no files", n)
	}
	o.requests("c31 = 7")
	for age := range allcases.Share[int64](4, 20) {
		o.check(o.h.question(o.h.version-age, "true"))
	}
	if o.generation() != g {
		t.Error("the generation was replaced")
	}
}

// Invariant 1.
func TestDroppedLinesThatTheLogNoLongerHas(t *testing.T) {
	const version = 3 // the first after the checkpoint
	name := deltalog.CommitName(version)
	changes := map[string]func(h *history) error{
		"cleaned up": func(h *history) error {
			h.checkpoint()
			h.cleanUp(h.version)
			return nil
		},
		"moved": func(h *history) error {
			text, _, err := h.store.Get(h.t.Context(), name, 1<<20)
			if err != nil {
				return err
			}
			return h.store.Put(h.t.Context(), name, append([]byte("\n\n"), text...))
		},
		"changed, at the same size": func(h *history) error {
			text, _, err := h.store.Get(h.t.Context(), name, 1<<20)
			if err != nil {
				return err
			}
			return h.store.Put(h.t.Context(), name, bytes.ReplaceAll(text, []byte("part-"), []byte("else-")))
		},
	}
	for what, change := range changes {
		t.Run(what, func(t *testing.T) {
			o := outgrown(t)
			g := o.generation()
			if err := change(o.h); err != nil {
				t.Fatal(err)
			}
			o.requests("true")
			if o.generation() == g {
				t.Error("the generation has stayed")
			}
		})
	}
}

// Invariant 4.
func TestRemovedFilesAreFreedWithoutTheirLines(t *testing.T) {
	h := newHistory(t, 1)
	h.columns = 32
	h.commit(h.metadata())
	h.grow(400)
	o := newOwner(h, 1<<19)
	o.requests(narrow)
	g := o.generation()
	if g.recent.view.Load().segments[0].dropped == 0 {
		t.Fatal("all lines fit")
	}
	for range 20 {
		h.replaceAll()
		o.follow()
	}
	o.requests(narrow)
	if o.generation() != g || len(g.recent.view.Load().overflow) > 0 {
		t.Error("the generation was abandoned, or has overflowed")
	}
}

// A dropped line costs a request, and a forgotten version a scan. So lines are no reason to forget the newest versions.
func TestOldRemovedFilesDontDisplaceTheNewestVersions(t *testing.T) {
	h := newHistory(t, 1)
	h.columns = 32
	h.commit(h.metadata())
	h.grow(1000)
	o := newOwner(h, 1<<20)
	o.requests(narrow)
	g := o.generation()
	if g.recent.view.Load().segments[0].dropped == 0 {
		t.Fatal("all lines fit")
	}
	h.take() // this file stays in the table
	var removes []action.Action
	for len(h.live) > 5 {
		removes = append(removes, remove(h.take()))
	}
	h.commit(removes...)
	first := h.version
	for range 20 {
		h.replaceAll()
		o.follow()
	}
	if oldest := g.recent.view.Load().oldest; oldest > first {
		t.Errorf("the oldest version is %d of %d, want at most %d", oldest, h.version, first)
	}
	o.check(h.question(first, "true"))
}

func TestScansTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1)
		h.grow(5)
		old := h.question(h.version, "true")
		h.grow(5)
		h.checkpoint()
		o := newOwner(h, 0)
		o.requests("true")
		var scans atomic.Int64
		release := make(chan struct{})
		o.faults.Store(new(func(c storetest.Call) storetest.Fault {
			if c.Name != deltalog.CommitName(0) {
				return nil
			}
			scans.Add(1)
			return storetest.Delay(release)
		}))
		var callers sync.WaitGroup
		for range 3 * maxScans {
			callers.Go(func() { o.check(old) })
		}
		synctest.Wait()
		if n := scans.Load(); n != maxScans {
			t.Errorf("%d scans are under way, want %d", n, maxScans)
		}
		close(release)
		callers.Wait()
	})
}
