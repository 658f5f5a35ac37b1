package fileindex

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// keyedFiles is the number of files in a keyedHistory. Their checkpoint is several times as large as its tail.
const keyedFiles = 40_000

// keyStats are the statistics of a file with one key.
const keyStats = `{"numRecords":1,"minValues":{"c0":%d},"maxValues":{"c0":%[1]d},"nullCount":{"c0":0}}`

// keyedTemplate is the first keyedHistory. Making one takes seconds, so tests get copies.
var keyedTemplate *history

// keyedHistory has one file for each key in c0, in random order. Their paths hardly compress.
func keyedHistory(t *testing.T) *history {
	if keyedTemplate == nil {
		keyedTemplate = newKeyedHistory(t)
	}
	return keyedTemplate.copyFor(t)
}

// copyFor returns a history with the same log, in a store of its own.
func (h *history) copyFor(t *testing.T) *history {
	c := *h
	c.t = t
	c.rnd = rand.New(rand.NewPCG(1, 10))
	c.store = &storetest.Mem{}
	c.log = deltalog.Open(c.store, deltalog.Options{})
	c.live = slices.Clone(h.live)
	for e, err := range h.store.List(t.Context(), deltalog.Dir, "") {
		data, _, err := h.store.Get(t.Context(), must(e, err).Name, e.Size)
		must(0, c.store.Put(t.Context(), e.Name, must(data, err)))
	}
	return &c
}

func newKeyedHistory(t *testing.T) *history {
	h := newHistory(t, 1)
	var adds []action.Action
	for _, key := range h.rnd.Perm(keyedFiles) {
		a := h.add()
		a.Path = fmt.Sprint(key, "-")
		for range 10 {
			a.Path += fmt.Sprintf("%016x", h.rnd.Uint64())
		}
		a.Stats = fmt.Sprintf(keyStats, key)
		adds = append(adds, a)
	}
	h.commit(adds...)
	h.plainCheckpoint()
	return h
}

// plainCheckpoint writes a checkpoint with the default options, and returns its size.
func (h *history) plainCheckpoint() int64 {
	s := must(h.log.Snapshot(h.t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(h.t.Context()))
	return must(checkpoint.Write(h.t.Context(), h.store, state, checkpoint.WriteOptions{})).SizeInBytes
}

// A remoteOwner has an index of a keyedHistory in a bucket.
type remoteOwner struct {
	*owner
	downloaded atomic.Int64 // bytes of checkpoints
	warnings   []string
}

// newRemoteOwner puts a disk cache of some bytes in front of the bucket, unless they are 0. The index has too little
// memory for all adds.
func newRemoteOwner(t *testing.T, h *history, cacheBytes int64) *remoteOwner {
	o := &remoteOwner{owner: &owner{h: h, version: h.version}}
	line := bucket.Line{Trip: 50 * time.Millisecond, Timing: bucket.Even}
	line.Sent = func(_ bucket.Op, name string, bytes int64) {
		if strings.Contains(name, ".checkpoint.") {
			o.downloaded.Add(bytes)
		}
	}
	var store logstore.Store = bucket.Over(h.store).Connect(line)
	if cacheBytes > 0 {
		cache := must(diskcache.New(store, t.TempDir(), diskcache.Options{Bytes: cacheBytes}))
		t.Cleanup(func() { cache.Close() })
		store = cache
	}
	o.Index = New(t.Context(), deltalog.Open(store, deltalog.Options{}), Options{
		Memory: budget.New(0, 16<<20).Files,
		Head:   func() *deltalog.Head { return nil },
		Warn:   func(text string) { o.warnings = append(o.warnings, text) },
	})
	t.Cleanup(o.Close)
	return o
}

// programFor returns a function that compiles the search for a key.
func (h *history) programFor() func(key int) *vectorized.Program {
	s := must(h.log.Snapshot(h.t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	table := must(s.Table())
	return func(key int) *vectorized.Program {
		return must(vectorized.CompileSQL(table, []string{fmt.Sprint("c0 = ", key)}, vectorized.Options{}))
	}
}

// selectKey fails the test unless the index finds the file of a key.
func (o *owner) selectKey(key int, p *vectorized.Program) {
	found, err := o.Select(o.h.t.Context(), Version{Number: o.version, TableID: o.h.id}, p)
	if err != nil || len(found) != 1 || !strings.HasPrefix(found[0].Add.Path, fmt.Sprint(key, "-")) {
		o.h.t.Errorf("key %d has %d files: %v", key, len(found), err)
	}
}

// selectRandom selects n random keys one by one, and returns the bytes that were downloaded meanwhile.
func (o *remoteOwner) selectRandom(n int) int64 {
	program := o.h.programFor()
	before := o.downloaded.Load()
	for ; n > 0 && !o.h.t.Failed(); n-- {
		key := o.h.rnd.IntN(keyedFiles)
		o.selectKey(key, program(key))
	}
	o.Wait()
	return o.downloaded.Load() - before
}

// foreignCheckpoint changes enough files for a new generation, and lets another process write a checkpoint.
func (o *remoteOwner) foreignCheckpoint() (size int64) {
	var adds []action.Action
	for range keyedFiles/rebuildShare + 1 {
		a := o.h.add()
		a.Stats = fmt.Sprintf(keyStats, -1)
		adds = append(adds, a)
	}
	o.h.commit(adds...)
	o.follow()
	return o.h.plainCheckpoint()
}

func TestOnlyABusyIndexPrefetchesACheckpoint(t *testing.T) {
	lower(t, &minChangesToRebuild, 30)
	for _, tt := range []struct {
		name       string
		selections int
		cacheBytes int64
		prefetches bool
	}{
		{name: "busy", selections: 400, cacheBytes: 1 << 30, prefetches: true},
		{name: "quiet", selections: 10, cacheBytes: 1 << 30},
		{name: "without a cache", selections: 400},
		{name: "cache is too small", selections: 400, cacheBytes: 8 << 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newRemoteOwner(t, keyedHistory(t), tt.cacheBytes)
				o.selectRandom(tt.selections)
				size := o.foreignCheckpoint()
				during := o.selectRandom(1)
				if base := o.generation().base; base != o.h.version {
					t.Fatalf("the index has the checkpoint of version %d", base)
				}
				if prefetched := during > size/2; prefetched != tt.prefetches || during > size*5/4 {
					t.Errorf("the switch has downloaded %d of %d bytes", during, size)
				}
				if after := o.selectRandom(100); (after == 0) != tt.prefetches {
					t.Errorf("later selections have downloaded %d bytes", after)
				}
			})
		})
	}
}

func TestRepeatedDownloadsGetOneWarning(t *testing.T) {
	for _, tt := range []struct {
		name, advice string
		cacheBytes   int64
	}{
		{name: "without a cache", advice: "diskcache.New"},
		{name: "cache is too small", cacheBytes: 1 << 20, advice: "has a limit of 1 MiB"},
		{name: "cache has room", cacheBytes: 1 << 30},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newRemoteOwner(t, keyedHistory(t), tt.cacheBytes)
				downloaded := o.selectRandom(allcases.Share(600, 1500))
				size, _ := o.generation().stored.checkpoint.Traffic()
				if tt.advice == "" {
					if len(o.warnings) > 0 || downloaded > size*5/4 {
						t.Errorf("%d of %d bytes were downloaded: %q", downloaded, size, o.warnings)
					}
					return
				}
				needed := fmt.Sprintf(" %d MiB", size*5/2>>20+1)
				lacks := func(text string) bool { return !strings.Contains(o.warnings[0], text) }
				if len(o.warnings) != 1 || slices.ContainsFunc([]string{tt.advice, needed}, lacks) {
					t.Errorf("got %q, want one warning with %q and %q", o.warnings, tt.advice, needed)
				}
			})
		})
	}
}

// The first selections after a start, a new column or an eviction wait for one tree, and don't each test all files.
func TestACrowdSharesATree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 10 * crowd
		o := newRemoteOwner(t, keyedHistory(t), 0)
		program := o.h.programFor()
		for _, event := range []struct {
			name   string
			happen func()
		}{
			{"start", func() {}},
			{"new column", func() { o.generation().stored.facts.dropColumns() }},
			{"eviction", func() { o.evict(0) }},
		} {
			event.happen()
			tests := effort.Tests.Measure(func() {
				var all sync.WaitGroup
				for key := range callers {
					p := program(key)
					all.Go(func() { o.selectKey(key, p) })
				}
				all.Wait()
			})
			if scans := tests / keyedFiles; scans > 2*crowd {
				t.Errorf("%s: the selections have tested as many files as %d scans", event.name, scans)
			}
		}
	})
}

func TestACrowdFetchesInGroupsOnlyIfTheDiskHasRoom(t *testing.T) {
	for cacheBytes, inGroups := range map[int64]bool{0: false, 1 << 20: false, 1 << 30: true} {
		synctest.Test(t, func(t *testing.T) {
			o := newRemoteOwner(t, keyedHistory(t), cacheBytes)
			o.selectRandom(treeUses)
			program := o.h.programFor()
			var all sync.WaitGroup
			for key := range 2 * fetchGroup {
				p := program(key)
				all.Go(func() { o.selectKey(key, p) })
			}
			synctest.Wait()
			fetching := o.generation().stored.fetching
			hasRoom := fetching.TryAcquire(1)
			if hasRoom {
				fetching.Release(1)
			}
			if hasRoom == inGroups {
				t.Errorf("a cache of %d bytes: another selection may fetch: %t", cacheBytes, hasRoom)
			}
			all.Wait()
		})
	}
}
