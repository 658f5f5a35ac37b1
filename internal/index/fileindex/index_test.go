package fileindex

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariants 1 to 5.
func TestIndexEqualsANewSnapshot(t *testing.T) {
	lower(t, &minChangesToRebuild, 30)
	lower(t, &chunkFiles, 7)
	lower(t, &windowBytes, 2<<10)
	limits := []int64{0, 0, 200 << 10, 50 << 10, 10 << 10, 1}
	seeds := len(limits) * allcases.Share(1, 8)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newHistory(t, uint64(seed))
			for range h.rnd.IntN(40) {
				h.step()
			}
			o := newOwner(h, limits[seed%len(limits)])
			for round := 0; round < allcases.Share(10, 30) && !t.Failed(); round++ {
				o.upset()
				o.race()
				o.Wait()
				if memory := o.o.Memory; memory.Used() > memory.Limit() {
					t.Errorf("the index uses %d of %d bytes", memory.Used(), memory.Limit())
				}
			}
		})
	}
}

// upset sometimes does what a long-lived index has to survive.
func (o *owner) upset() {
	h := o.h
	o.faults.Store(nil)
	switch h.rnd.IntN(14) {
	case 0:
		h.checkpoint()
		h.cleanUp(h.version)
	case 1:
		h.checkpoint()
		o.Reset()
		o.requests("c0 < 0")
		h.checkpoint()
	case 2:
		h.optimizeLikeTrino()
		o.follow()
		o.requests("true")
		h.checkpoint()
		o.requests("true")
	case 3: // a table with the same or another id, and fewer, as many or more versions
		versions := h.version - 1 + h.rnd.Int64N(3)
		h.create([]string{h.id, h.id + "'"}[h.rnd.IntN(2)])
		for h.version < versions {
			h.grow(1)
		}
		o.jump()
	case 4:
		h.step()
		o.jump()
	case 5, 6:
		every := 2 + h.rnd.Int64N(20)
		o.faults.Store(new(func(storetest.Call) storetest.Fault {
			if o.store.Calls()%every == 0 {
				return storetest.Fail(errInjected)
			}
			return nil
		}))
	}
}

// race asks for several versions at once, while their commits arrive.
func (o *owner) race() {
	var questions []question
	for range 3 {
		questions = append(questions, o.h.question(o.h.version, o.h.predicate()))
		o.h.step()
	}
	var callers sync.WaitGroup
	for _, q := range slices.Repeat(questions, 2) {
		callers.Go(func() { o.check(q) })
	}
	o.follow()
	callers.Wait()
}

// largeHistory has enough files for trees, and for bridging a gap.
func largeHistory(t *testing.T) *history {
	h := newHistory(t, 1)
	h.grow(10_000)
	h.checkpoint()
	return h
}

const narrow = "c0 = 7 AND p = '1'"

func TestOnlyNewColumnsAreDecoded(t *testing.T) {
	h := largeHistory(t)
	o := newOwner(h, 0)
	o.requests(narrow)
	if bytes := o.generation().usage().trees; bytes != 0 {
		t.Errorf("one selection has built trees of %d bytes", bytes)
	}
	before := o.generation().stored.facts.columns()
	h.columns++
	h.commit(h.metadata())
	o.follow()
	if n := o.requests(narrow); n != 0 {
		t.Errorf("%d requests after a change of other columns and properties", n)
	}
	if o.generation().usage().trees == 0 {
		t.Error("two selections have built no trees")
	}
	o.requests(narrow + " AND c2 = 1")
	after := o.generation().stored.facts.columns()
	if len(after) != len(before)+1 || !slices.Equal(after[:len(before)], before) {
		t.Errorf("the columns %v became %v", before, after)
	}
}

func TestNoCallerWaitsForARebuild(t *testing.T) {
	lower(t, &minChangesToRebuild, 30)
	h := largeHistory(t)
	o := newOwner(h, 0)
	o.requests(narrow)
	old := o.generation()
	h.grow(2000)
	h.checkpoint()
	o.follow()
	release := make(chan struct{})
	o.faults.Store(new(func(storetest.Call) storetest.Fault { return storetest.Delay(release) }))
	for range 3 {
		o.requests(narrow)
		h.grow(1)
		o.follow()
	}
	close(release)
	next := o.generation()
	if next.base <= old.base || next.recent.version() != h.version || next.usage().trees == 0 {
		t.Errorf("the next generation has versions %d to %d, and %+v", next.base, next.recent.version(), next.usage())
	}
	o.requests(narrow)
}

func TestSkippedCommitsDontRebuildALargeTable(t *testing.T) {
	h := largeHistory(t)
	o := newOwner(h, 0)
	o.requests(narrow)
	old := o.generation()
	for range maxBehind + 1 {
		h.commit(remove(h.take()))
	}
	o.jump()
	o.requests(narrow)
	if o.generation() != old {
		t.Error("the checkpoint was read again")
	}

	versions := h.version
	h.create(h.id)
	for h.version <= versions {
		h.grow(3)
	}
	o.jump()
	o.requests("true")

	q := h.question(0, "true")
	h.create("another")
	o.jump()
	if _, err := o.Select(t.Context(), q.at, q.program); !errors.Is(err, deltalog.ErrReplaced) {
		t.Errorf("selecting in a table that is gone: %v", err)
	}
}

// Invariant 4.
func TestColumnsThatDontFitAreStreamed(t *testing.T) {
	h := largeHistory(t)
	whole := newOwner(h, 0)
	whole.requests(narrow)
	o := newOwner(h, whole.generation().usage().needed+100<<10)
	o.requests(narrow)
	g := o.generation()
	for range 3 {
		h.commit(remove(h.take()), h.add())
		o.follow()
		o.requests("c1 = 7")
	}
	if o.generation() != g || len(g.stored.facts.columns()) != 2 || g.usage().total() > g.limit {
		t.Errorf("%d columns and %+v, with a limit of %d", len(g.stored.facts.columns()), g.usage(), g.limit)
	}
}

// replaceAll commits a new file for each live one.
func (h *history) replaceAll() {
	var actions []action.Action
	for i, old := range h.live {
		h.live[i] = h.add()
		actions = append(actions, remove(old), h.live[i])
	}
	h.commit(actions...)
}

// Invariant 4.
func TestNewestVersionsAreFreedLast(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(50)
	whole := newOwner(h, 0)
	whole.requests(narrow)
	const room = 20 // versions
	o := newOwner(h, room*whole.generation().usage().needed)
	o.requests(narrow)
	for range 3 * room {
		h.replaceAll()
		o.follow()
		g := o.generation()
		if oldest := g.recent.view.Load().oldest; oldest > max(h.version-room/4, 0) || g.usage().total() > g.limit {
			t.Fatalf("version %d of %d is the oldest in memory, which is %+v", oldest, h.version, g.usage())
		}
	}
}

func TestRemovedFilesAreFreed(t *testing.T) {
	h := newHistory(t, 1)
	const files = 20
	h.grow(files)
	o := newOwner(h, 0)
	o.requests(narrow)
	for range 4 * keptVersions {
		h.replaceAll()
		o.follow()
	}
	if n := len(o.generation().recent.histories); n > 3*keptVersions*files || o.Count(h.version) != files {
		t.Errorf("the index knows %d files, and counts %d", n, o.Count(h.version))
	}
	for _, age := range []int64{0, keptVersions, 2 * keptVersions, 3 * keptVersions} {
		o.check(h.question(h.version-age, "true"))
	}
	if oldest := o.generation().recent.view.Load().oldest; oldest > h.version-keptVersions {
		t.Errorf("version %d of %d is the oldest in memory", oldest, h.version)
	}
}

func TestRestoreToTheOwnersVersion(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(3)
	o := newOwner(h, 0)
	h.grow(3)
	o.check(h.question(o.version, "true")) // the index reads one commit more than its owner
	if err := h.store.Delete(t.Context(), deltalog.CommitName(h.version)); err != nil {
		t.Fatal(err)
	}
	h.version--
	h.grow(3)
	o.follow()
	o.requests("true")
}

// The rebuild has listed the log before Trino's checkpoint, so its generation proves nothing about the removed file.
func TestTrinoOptimizesDuringARebuild(t *testing.T) {
	lower(t, &minChangesToRebuild, 30)
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1)
		o := newOwner(h, 0)
		o.requests("true")
		for range 60 {
			h.step()
		}
		h.checkpoint()
		h.grow(1)
		o.follow()
		release := make(chan struct{})
		last := deltalog.CommitName(h.version)
		o.faults.Store(new(func(c storetest.Call) storetest.Fault {
			if c.Name == last {
				return storetest.Delay(release)
			}
			return nil
		}))
		o.requests("true")
		synctest.Wait()
		h.optimizeLikeTrino()
		if h.version == o.version {
			t.Error("no file has a deletion vector")
		}
		h.checkpoint()
		o.follow()
		var caller sync.WaitGroup
		caller.Go(func() { o.requests("true") })
		synctest.Wait()
		close(release)
		caller.Wait()
	})
}

// eachCheckpointFile calls change with the names of all files of checkpoints.
func (h *history) eachCheckpointFile(change func(name string) error) {
	for e, err := range h.store.List(h.t.Context(), deltalog.Dir, "") {
		if err == nil && strings.HasSuffix(e.Name, ".parquet") {
			err = change(e.Name)
		}
		if err != nil {
			h.t.Fatal(err)
		}
	}
}

// Invariant 1.
func TestIndexLeavesACheckpointThatLacksFiles(t *testing.T) {
	for _, healed := range []string{"superseded", "deleted", "rewritten"} {
		h := newHistory(t, 1)
		h.grow(6)
		all := h.live
		h.live = all[2:]
		h.checkpoint()
		h.live = all
		o := newOwner(h, 0)
		o.o.Head = func() *deltalog.Head {
			return &deltalog.Head{Version: h.version, Size: &deltalog.Size{Files: int64(len(h.live))}}
		}
		o.requests("true")
		if healed == "superseded" {
			h.grow(1)
			o.follow()
		} else {
			h.eachCheckpointFile(func(name string) error { return h.store.Delete(t.Context(), name) })
		}
		if healed != "deleted" {
			h.checkpoint()
		}
		o.requests("true")
		if n := o.requests("true"); n != 0 || o.Count(h.version) != int64(len(h.live)) {
			t.Errorf("%s: %d files, and %d requests for each selection", healed, o.Count(h.version), n)
		}
	}
}

func TestHeadThatCountsAFileTwiceCostsFewRequests(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(2)
	again := new(*h.live[0])
	again.DataChange = true
	h.commit(again)
	head := must(h.log.Head(t.Context()))
	if head.Size == nil || head.Size.Files != int64(len(h.live))+1 {
		t.Fatalf("the head has the size %v, and the table %d files", head.Size, len(h.live))
	}
	h.checkpoint()
	o := newOwner(h, 0)
	o.o.Head = func() *deltalog.Head { return &deltalog.Head{Version: head.Version, Size: head.Size} }
	looks := 0
	for i := range 2 * retryAfter {
		if o.requests("true") > 0 && i > retryAfter {
			looks++
		}
	}
	if looks != 1 {
		t.Errorf("%d of the later selections have made requests, want 1", looks)
	}
}

// Invariant 1.
func TestUnreadableCheckpointOfTrinoBringsNoFileBack(t *testing.T) {
	h := newHistory(t, 1)
	h.grow(2)
	marked := new(*h.live[0])
	marked.DeletionVector = &action.DeletionVector{StorageType: "i", PathOrInlineDV: "v", Cardinality: 1}
	h.commit(remove(h.live[0]), marked)
	h.live[0] = marked
	h.optimizeLikeTrino()
	h.checkpoint()
	q := h.question(h.version, "true")
	h.eachCheckpointFile(func(name string) error { return h.store.Put(t.Context(), name, []byte("no Parquet")) })
	o := newOwner(h, 0)
	for range 2 { // without a generation, and with one
		if matches, err := o.Select(t.Context(), q.at, q.program); !errors.Is(err, checkpoint.ErrCorrupt) {
			t.Errorf("%v, %v", describe(matches), err)
		}
	}
}
