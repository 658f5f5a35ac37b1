package fileindex

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// withUnreadAdds returns the owner of an index whose next wide selection reads from the checkpoint.
func withUnreadAdds(t *testing.T) *owner {
	h := newHistory(t, 1)
	h.columns = 32 // much more than is read with the footer
	h.commit(h.metadata())
	h.grow(3000)
	h.checkpoint()
	o := newOwner(h, 0)
	o.requests("p = 'none'")
	return o
}

// Invariant 7.
func TestThrottlingStartsNoScanAndNoRebuild(t *testing.T) {
	behind := func(t *testing.T) *owner {
		o := newOwner(newHistory(t, 1), 0)
		o.requests("true")
		o.h.grow(1)
		return o
	}
	owners := map[string]func(*testing.T) *owner{
		"dropped lines":  outgrown,
		"checkpoint":     withUnreadAdds,
		"missing commit": behind,
		"skipped commit": func(t *testing.T) *owner {
			o := behind(t)
			o.jump()
			return o
		},
	}
	for name, prepare := range owners {
		for _, rejected := range allcases.Share([]int64{1, 1000}, []int64{1, 3, 1000}) {
			t.Run(fmt.Sprintf("%s/rejected=%d", name, rejected), func(t *testing.T) {
				o := prepare(t)
				g := o.generation()
				o.scans.report = func(_ context.Context, r ScanReport) { t.Errorf("a selection has scanned: %+v", r) }
				var calls atomic.Int64
				o.faults.Store(new(func(storetest.Call) storetest.Fault {
					if calls.Add(1) <= rejected {
						return storetest.Fail(errInjected)
					}
					return nil
				}))
				q := o.h.question(o.h.version, "true")
				_, err := o.Select(t.Context(), q.at, q.program)
				if calls.Load() == 0 || err != nil && (rejected == 1 || !errors.Is(err, errInjected)) {
					t.Errorf("after %d requests: %v", calls.Load(), err)
				}
				o.faults.Store(nil)
				o.check(q)
				if o.generation() != g {
					t.Error("the generation was replaced")
				}
			})
		}
	}
}

func TestBrokenFileOfAnUnchangedCheckpointIsOpenedAgain(t *testing.T) {
	o := withUnreadAdds(t)
	g := o.generation()
	o.faults.Store(new(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Get { // a rebuild has begun
			o.faults.Store(nil)
		}
		if c.Op == storetest.ReadAt {
			return storetest.Fail(errInjected)
		}
		return nil
	}))
	q := o.h.question(o.h.version, "true")
	for range maxFailedReads {
		_, _ = o.Select(t.Context(), q.at, q.program)
	}
	if o.generation() == g {
		t.Error("the generation has stayed")
	}
}

func TestBrokenLaterPartOfACheckpointIsOpenedAgain(t *testing.T) {
	h := newHistory(t, 1)
	h.columns = 32 // much more than is read with the footer
	h.commit(h.metadata())
	h.grow(6000)
	s := must(h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	must(checkpoint.Write(t.Context(), h.store, must(s.State(t.Context())), checkpoint.WriteOptions{Parts: 2}))
	o := newOwner(h, 0)
	o.requests("p = 'none'")
	g := o.generation()
	o.faults.Store(new(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Get { // a rebuild has begun
			o.faults.Store(nil)
		}
		if c.Op == storetest.ReadAt && strings.Contains(c.Name, ".checkpoint.0000000002.") {
			return storetest.Fail(errInjected)
		}
		return nil
	}))
	q := h.question(h.version, "c1 = 1")
	for range maxFailedReads {
		_, _ = o.Select(t.Context(), q.at, q.program)
	}
	if o.generation() == g {
		t.Error("the generation has stayed")
	}
}
