package filecache

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func nameOf(n int) string { return fmt.Sprintf("part-00000000-0000-4000-8000-%012d.parquet", n) }

func TestSmallFilesAreReadOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, memory := &storetest.Mem{}, budget.New(0, 0).Rows
		var requests atomic.Int64
		cache := New(memory)
		store := cache.Store(storetest.Faulty(inner, func(storetest.Call) storetest.Fault {
			requests.Add(1)
			time.Sleep(time.Millisecond)
			return nil
		}))
		// reads returns how many requests it takes to read a file from ten goroutines.
		reads := func(name string, want []byte) int64 {
			requests.Store(0)
			var readers sync.WaitGroup
			for range 10 {
				readers.Go(func() {
					f, err := store.Open(t.Context(), name)
					if err != nil {
						t.Error(err)
						return
					}
					defer f.Close()
					if got, err := io.ReadAll(logstore.NewReader(f)); err != nil || !bytes.Equal(got, want) {
						t.Errorf("%s: %d bytes, %v", name, len(got), err)
					}
				})
			}
			readers.Wait()
			return requests.Load()
		}
		small, large := []byte("small"), make([]byte, maxDataFile+1)
		for name, data := range map[string][]byte{nameOf(1): small, nameOf(2): large, "f0.parquet": small} {
			if err := inner.Put(t.Context(), name, data); err != nil {
				t.Fatal(err)
			}
		}
		if first, second := reads(nameOf(1), small), reads(nameOf(1), small); first > 2 || second != 0 {
			t.Errorf("a small file took %d requests, then %d", first, second)
		}
		if reads(nameOf(2), large) < 10 || reads("f0.parquet", small) < 10 {
			t.Error("a large file was kept, or one whose name may be used again")
		}
		if err := sink.Put(t.Context(), store, nameOf(3), small); err != nil || reads(nameOf(3), small) != 0 {
			t.Errorf("a file that was written is read from the store: %v", err)
		}
		if err := store.Delete(t.Context(), nameOf(3)); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Open(t.Context(), nameOf(3)); !errors.Is(err, logstore.ErrNotFound) {
			t.Errorf("a deleted file: %v", err)
		}
		if cache.Clear(); memory.Used() != 0 {
			t.Errorf("%d bytes are left", memory.Used())
		}
	})
}

func TestIndexesStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := budget.New(4<<20, -1).Rows // 3 MiB
		cache := New(memory)
		builds := func(file int) bool {
			built := cache.BuildIndex(t.Context(), nameOf(file), "id", 1<<20, 0, func() any { return file }) != nil
			if memory.Over() {
				t.Errorf("%d bytes are in use", memory.Used())
			}
			return built
		}
		if !builds(1) || !builds(2) || builds(3) {
			t.Error("two indexes fit, and a third must not push out one that is in use")
		}
		for i := range 100 {
			cache.put(nameOf(100+i), contentsKey, []byte{}, 100<<10)
		}
		time.Sleep(idleTime)
		if cache.Index(nameOf(1), "id") != 1 || cache.Index(nameOf(1), "name") != nil {
			t.Error("contents pushed out an index, or variants are mixed up")
		}
		if !builds(3) || cache.Index(nameOf(2), "id") != nil {
			t.Error("the idle index did not make room")
		}
		if cache.Forget(nameOf(1)); !builds(4) {
			t.Error("a forgotten index did not make room")
		}
	})
}

func TestIndexesDoNotPushEachOtherOutWhileCallsNeedMemory(t *testing.T) {
	cache := New(budget.New(4<<20, -1).Rows) // 3 MiB
	cache.Outgrown = func() { t.Error("two indexes fit") }
	builds := func(file int) bool {
		return cache.BuildIndex(t.Context(), nameOf(file), "id", 1<<20, 0, func() any { return file }) != nil
	}
	calls := cache.Work().Charge(1 << 20)
	if !builds(1) || builds(2) || cache.Index(nameOf(1), "id") != 1 {
		t.Error("one index fits beside the calls, and must stay")
	}
	calls.Release()
	if !builds(2) {
		t.Error("the calls did not make room")
	}
}

func TestLargeIndexIsBuiltWhenWantedAgain(t *testing.T) {
	cache := New(budget.New(0, 0).Rows)
	for i, want := range []any{nil, "index"} {
		got := cache.BuildIndex(t.Context(), "f", "id", largeIndex+1, 0, func() any { return "index" })
		if got != want {
			t.Errorf("call %d: %v", i+1, got)
		}
	}
}

func TestAnIndexIsBuiltAfterTheGivenNumberOfCalls(t *testing.T) {
	cache := New(budget.New(0, 0).Rows)
	for i, want := range []any{nil, nil, nil, "index"} {
		if got := cache.BuildIndex(t.Context(), "f", "id", 100, 3, func() any { return "index" }); got != want {
			t.Errorf("call %d: got %v, want %v", i, got, want)
		}
	}
}

func TestReplacedVectorsKeepOnlyASmallShare(t *testing.T) {
	memory := budget.New(0, 0).Rows
	cache := New(memory)
	const vectorBytes = 256 << 10
	name := func(n int) string { return nameOf(n) + ".bin" }
	for n := range 60 {
		const fileBytes = headerBytes + 2*(frameBytes+vectorBytes)
		cache.put(name(n), contentsKey, make([]byte, fileBytes), fileBytes)
		cache.Replaced(name(n), vectorBytes)
		if n > 0 { // the first file keeps a vector that is needed
			cache.Replaced(name(n), vectorBytes)
		}
	}
	if most := memory.Limit()/replacedShare + 3*vectorBytes; memory.Used() > most {
		t.Errorf("the cache has %d bytes, want at most %d", memory.Used(), most)
	}
	for n, want := range map[int]bool{0: true, 1: false, 59: true} {
		if kept := cache.get(name(n), contentsKey) != nil; kept != want {
			t.Errorf("file %d is kept: %v", n, kept)
		}
	}
}

func TestConcurrentCallersBuildOneIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := New(budget.New(0, 0).Rows)
		var builds atomic.Int64
		build := func() any {
			time.Sleep(time.Second)
			return builds.Add(1)
		}
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				if got := cache.BuildIndex(t.Context(), "f", "id", 100, 0, build); got != int64(1) {
					t.Errorf("got index %v, want the first", got)
				}
			})
		}
		callers.Wait()
	})
}

func TestAWriteDropsWhatWasKeptOfItsName(t *testing.T) {
	cache := New(budget.New(0, 0).Rows)
	cache.BuildIndex(t.Context(), nameOf(1), "id", 100, 0, func() any { return "old" })
	if err := cache.Store(&storetest.Mem{}).Put(t.Context(), nameOf(1), []byte("new")); err != nil {
		t.Fatal(err)
	}
	if index := cache.Index(nameOf(1), "id"); index != nil {
		t.Errorf("the new file has the index %v", index)
	}
}
