package scan_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// A peak remembers how much was in use at once.
type peak struct {
	mu        sync.Mutex
	now, most int
}

func (p *peak) add(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now += n
	p.most = max(p.most, p.now)
}

func (p *peak) Allocate(n int) []byte {
	p.add(n)
	return memory.DefaultAllocator.Allocate(n)
}

func (p *peak) Reallocate(n int, b []byte) []byte {
	p.add(n - len(b))
	return memory.DefaultAllocator.Reallocate(n, b)
}

func (p *peak) Free(b []byte) { p.add(-len(b)) }

// Invariant 3.
func TestManyScansShareTheBudget(t *testing.T) {
	stored := jobTable(t, "id")
	synctest.Test(t, func(t *testing.T) {
		const share = 1 << 20
		table := openWithShare(t, &farStore{Store: stored, trip: time.Second}, share)
		mem := &peak{}
		var rows atomic.Int64
		var scans sync.WaitGroup
		n := allcases.Share[int64](300, 1000)
		for range n {
			scans.Go(func() {
				q := deltaskip.Query{Columns: []string{"id"}, Allocator: mem}
				for batch, err := range table.Scan(t.Context(), q) {
					if err != nil {
						t.Error(err)
						return
					}
					rows.Add(batch.NumRows())
					time.Sleep(time.Millisecond)
				}
			})
		}
		scans.Wait()
		if rows.Load() != n*jobs || mem.most > 12*share || mem.now != 0 {
			t.Errorf("%d rows with a peak of %d bytes, and %d are left", rows.Load(), mem.most, mem.now)
		}
	})
}

// Each row group is larger than the budget, so no call may wait for the paused scan. Invariant 3.
func TestALoopMayUseTheTableWhileItsScanHasAllMemory(t *testing.T) {
	stored := jobTable(t, "id")
	synctest.Test(t, func(t *testing.T) {
		table := openWithShare(t, storetest.Distant(stored), 1000)
		q := deltaskip.Query{Where: "id % 7 < 7", Ordered: true}
		var next, deleted int64
		for row, err := range deltaskip.ScanRows[job](t.Context(), table, q) {
			if err != nil || row.ID != next {
				t.Fatalf("row %d in place of %d: %v", row.ID, next, err)
			}
			next++
			if row.ID%7000 != 0 {
				continue
			}
			_, err = table.Update(t.Context(), "id = 1", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
				n, err := table.Count(t.Context(), q)
				if n != jobs-deleted {
					t.Errorf("%d rows after %d deletes", n, deleted)
				}
				return old, err
			})
			must(t, err)
			remove(t, table, deltaskip.Where("id = ?", row.ID))
			deleted++
		}
		if next != jobs {
			t.Errorf("the scan has ended after %d rows", next)
		}
	})
}

// Invariant 1. Invariant 3.
func TestReadersThatArePulledInTurnGetEachRowOnce(t *testing.T) {
	stored := sharedTable(t)
	synctest.Test(t, func(t *testing.T) {
		table := openWithShare(t, &farStore{Store: stored, trip: time.Millisecond}, 100_000)
		var readers []*deltaskip.Reader
		for i := range 12 {
			q := deltaskip.Query{Where: "id % 2 = 0", Columns: []string{"id"}, Ordered: i%2 == 0}
			r, err := table.Reader(t.Context(), q)
			must(t, err)
			defer r.Release()
			readers = append(readers, r)
			time.Sleep(time.Second) // it reads ahead as far as it can
		}
		found := make([][]int64, len(readers))
		for more := true; more; {
			more = false
			for i, r := range readers {
				if r.Next() {
					more = true
					found[i] = append(found[i], r.RecordBatch().Column(0).(*array.Int64).Values()...)
				}
			}
		}
		for i, r := range readers {
			const want = 3 * fileRows / 2
			distinct := len(slices.Compact(slices.Sorted(slices.Values(found[i]))))
			if len(found[i]) != want || distinct != want || r.Stats().Rows.Kept != want {
				t.Errorf("reader %d has %d rows, of which %d differ: %v", i, len(found[i]), distinct, r.Err())
			}
			for file := range slices.Chunk(found[i], fileRows/2) {
				if i%2 == 0 && !slices.IsSorted(file) {
					t.Errorf("reader %d has lost the order of a file", i)
				}
			}
		}
	})
}

func TestWaitingForMemoryHeedsTheContext(t *testing.T) {
	stored := jobTable(t, "id")
	synctest.Test(t, func(t *testing.T) {
		table := openWithShare(t, &farStore{Store: stored, trip: time.Second}, 1000)
		reading, err := table.Reader(t.Context(), deltaskip.Query{})
		must(t, err)
		defer reading.Release()
		time.Sleep(1500 * time.Millisecond) // it has opened its file, and waits for pages
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		began := time.Now()
		_, err = table.Count(ctx, deltaskip.Where("id % 2 = 0"))
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Millisecond {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

// The rows take 40 MB, and almost nothing in the file. Invariant 3.
func TestAKeyWithManyLongRowsIsStreamed(t *testing.T) {
	table, err := deltaskip.CreateFor[job](t.Context(), &storetest.Mem{}, deltaskip.Definition{}, deltaskip.Options{})
	must(t, err)
	defer table.Close()
	long := slices.Repeat([]job{{Queue: 3, Payload: strings.Repeat("x", 8000)}}, 5000)
	_, err = deltaskip.AppendRows(t.Context(), table, append(long, make([]job, 50_000)...))
	must(t, err)
	key, err := records.Batch([]struct{ Queue int64 }{{3}})
	must(t, err)
	mem := &peak{}
	var rows int
	for batch, err := range table.Scan(t.Context(), deltaskip.Query{Keys: key, Allocator: mem, Workers: 1}) {
		must(t, err)
		rows += int(batch.NumRows())
	}
	if rows != len(long) || mem.most > 16<<20 {
		t.Errorf("%d rows with a peak of %d bytes", rows, mem.most)
	}
}
