package checkpoint_test

import (
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestDistantFilesGiveTheSameAnswers reads checkpoints of every form as near files, and as distant ones whose ranges
// are planned or streamed.
func TestDistantFilesGiveTheSameAnswers(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(5, 6)), allcases.Share(1200, 3000))
	for name, o := range map[string]checkpoint.WriteOptions{
		"struct":        {Stats: checkpoint.StatsAsStruct, RowGroupRows: 700},
		"json":          {Stats: checkpoint.StatsAsJSON},
		"both":          {},
		"both in parts": {Parts: 3, RowGroupRows: 500},
		"sidecars":      {V2: true, SidecarRows: 1000},
		"small pages":   {RowGroupRows: 1 << 16},

		// Only chunks of several pages are streamed.
		"small pages of structs in sidecars": {Stats: checkpoint.StatsAsStruct, V2: true, SidecarRows: 1000},
	} {
		if !allcases.Wanted() && name != "sidecars" && name != "small pages" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			checkpoint.SmallPages(strings.HasPrefix(name, "small pages"))
			defer checkpoint.SmallPages(false)
			c, table, store := written(t, arrowtest.Allocator(t), adds, o)
			questions := []string{
				"id < 500", "s >= '02500'", "d > 200 AND p < 90", "ts IS NULL",
				"q < TIMESTAMP'2024-01-05 00:00:00'", "id = 12345",
			}
			if !allcases.Wanted() {
				questions = questions[2:3] // it has a partition column and another one
			}
			want := map[string][]string{}
			for _, sql := range questions {
				want[sql] = survivors(t, c, compile(t, table, sql), checkpoint.Scan{})
			}
			lines := actionLines(t, c)
			const little, streamed = 10 << 10, 1 << 10
			for _, held := range []int64{1 << 30, little, streamed} {
				defer checkpoint.ReadInSmallPieces(held)()
				distant := storetest.Faulty(store, func(storetest.Call) storetest.Fault { return nil })
				for _, store := range []logstore.Store{store, distant} {
					c, err := checkpoint.Open(t.Context(), store, topLevels(t, store),
						checkpoint.Options{Allocator: arrowtest.Allocator(t), Workers: 3, AheadBytes: 2 * held})
					if err != nil {
						t.Fatal(err)
					}
					defer c.Close()
					for _, sql := range questions {
						p := compile(t, table, sql)
						for _, prune := range []func(*colstats.Batch) []uint64{nil, p.Prune()} {
							seen := func(path, _ []byte) bool { return path[len("part-0000")] == '7' }
							if got := survivors(t, c, p, checkpoint.Scan{Prune: prune}); !slices.Equal(got, want[sql]) {
								t.Errorf("%s: %d files, %d when read whole", sql, len(got), len(want[sql]))
							}
							if got := survivors(t, c, p,
								checkpoint.Scan{Prune: prune, Paths: true}); !slices.Equal(got, want[sql]) {
								t.Errorf("%s: %d files with their paths read ahead, %d when read whole",
									sql, len(got), len(want[sql]))
							}
							rest := slices.DeleteFunc(slices.Clone(want[sql]), func(path string) bool {
								return seen([]byte(path), nil)
							})
							if got := survivors(t, c, p,
								checkpoint.Scan{Prune: prune, Seen: seen}); !slices.Equal(got, rest) {
								t.Errorf("%s: %d files that weren't seen, %d when read whole", sql, len(got), len(rest))
							}
						}
					}
					for range c.Batches(t.Context(), checkpoint.Scan{}) {
						break // while the rest is being read ahead
					}
					p := compile(t, table, "id > 0")
					for range c.Batches(t.Context(),
						checkpoint.Scan{Layout: p.Layout(), Prune: p.Prune(), Paths: true}) {
						break
					}
					for range c.Batches(t.Context(), checkpoint.Scan{
						Layout: p.Layout(), Prune: p.Prune(), Seen: func(_, _ []byte) bool { return false },
					}) {
						break
					}
					if got := actionLines(t, c); !slices.Equal(got, lines) {
						t.Errorf("%d actions, %d when read whole", len(got), len(lines))
					}
				}
			}
		})
	}
}

// actionLines returns all actions of a checkpoint.
func actionLines(t *testing.T, c *checkpoint.Checkpoint) (lines []string) {
	t.Helper()
	for _, kind := range []iter.Seq2[[]byte, error]{
		c.Actions(t.Context()), c.Adds(t.Context(), nil), c.Removes(t.Context(), nil),
	} {
		for line, err := range kind {
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, string(line))
		}
	}
	return lines
}

// TestRoundTrips counts how often a reader waits for a distant store.
func TestRoundTrips(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(3, 4)), 20_000) // more than is read with the footer
	for _, form := range []struct {
		name                string
		adds                int
		o                   checkpoint.WriteOptions
		open, actions, scan int
	}{
		{"struct", 20_000, checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct, RowGroupRows: 1000}, 1, 1, 1},
		{"json", 20_000, checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON, RowGroupRows: 1 << 16}, 1, 1, 1},
		{"parts", 1000, checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct, RowGroupRows: 10, Parts: 100}, 1, 1,
			1},
		{"sidecars", 1000, checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct, V2: true, SidecarRows: 100}, 2, 0,
			1},
	} {
		t.Run(form.name, func(t *testing.T) {
			_, table, near := written(t, memory.DefaultAllocator, adds[:form.adds], form.o)
			p := compile(t, table, "id < 1000000 AND s LIKE '0%'")
			names := topLevels(t, near)
			synctest.Test(t, func(t *testing.T) {
				store := storetest.Distant(near)
				var c *checkpoint.Checkpoint
				check := func(what string, most int, f func()) {
					trips, sent := store.Trips(f)
					bytes := int64(0)
					for _, r := range sent {
						bytes += r.Bytes
					}
					t.Logf("%s: %d round trips, %d requests, %d KiB", what, trips, len(sent), bytes>>10)
					if trips > most {
						t.Errorf("%s: %d round trips, more than %d: %v", what, trips, most, sent)
					}
				}
				check("open", form.open, func() {
					var err error
					if c, err = checkpoint.Open(t.Context(), store, names, checkpoint.Options{Workers: 2}); err != nil {
						t.Fatal(err)
					}
				})
				defer c.Close()
				check("actions", form.actions, func() {
					for _, err := range c.Actions(t.Context()) {
						if err != nil {
							t.Fatal(err)
						}
					}
				})
				check("scan", form.scan, func() {
					for _, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: p.Layout(), Prune: p.Prune()}) {
						if err != nil {
							t.Fatal(err)
						}
					}
				})
				check("all live adds", form.scan, func() {
					scan := checkpoint.Scan{Layout: p.Layout(), Seen: endsInSeven}
					if err := iterationError(c.Batches(t.Context(), scan)); err != nil {
						t.Fatal(err)
					}
				})
				check("paths of a batch", form.scan+2, func() {
					for b, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: p.Layout()}) {
						if err != nil {
							t.Fatal(err)
						}
						for i := range b.Len() {
							if _, err := b.Path(i); err != nil {
								t.Fatal(err)
							}
						}
						break
					}
				})
			})
		})
	}
}

// A piece of one large page must not request the pages of the next pieces.
func TestLargePagesAreRequestedOnce(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	defer checkpoint.ReadInSmallPieces(1 << 10)()
	adds := testAdds(rand.New(rand.NewPCG(3, 4)), 60_000)
	_, table, near := written(t, memory.DefaultAllocator, adds,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON, RowGroupRows: len(adds)})
	p := compile(t, table, "id > 0")
	name := topLevel(t, near)
	_, file, err := near.Get(t.Context(), name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(near)
		c, err := checkpoint.Open(t.Context(), store, []string{name}, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, sent := store.Trips(func() { counts(t, c, p, checkpoint.Scan{}) })
		var requested int64
		for _, r := range sent {
			requested += r.Bytes
		}
		if requested == 0 || requested > file.Size {
			t.Errorf("%d bytes were requested of a file of %d", requested, file.Size)
		}
	})
}

func TestColumnsShareOneRoundTrip(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(3, 4)), 40_000) // more than is read with the footer
	local, table, near := written(t, memory.DefaultAllocator, adds,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct, RowGroupRows: 10_000})
	p := compile(t, table, "id > 500 AND s >= '02500' AND d > 200")
	want := survivors(t, local, p, checkpoint.Scan{})
	names := topLevels(t, near)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(near)
		c, err := checkpoint.Open(t.Context(), store, names, checkpoint.Options{Workers: 16}) // one for each piece
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if trips, _ := store.Trips(func() { counts(t, c, p, checkpoint.Scan{}) }); trips != 1 {
			t.Errorf("%d round trips", trips)
		}
		if got := survivors(t, c, p, checkpoint.Scan{}); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("got %d files, want %d", len(got), len(want))
		}
	})
}

// While one goroutine reads paths, the other waits for it. If it waited for a mutex, time would stand still here.
func TestPathsOfADistantFileFromTwoGoroutines(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(3, 4)), 20_000) // more than is read with the footer
	_, _, near := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{})
	names := topLevels(t, near)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(near)
		c, err := checkpoint.Open(t.Context(), store, names, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for b, err := range c.Batches(t.Context(), checkpoint.Scan{}) {
			if err != nil {
				t.Fatal(err)
			}
			trips, _ := store.Trips(func() {
				var readers sync.WaitGroup
				for i := range 2 {
					readers.Go(func() {
						if path, err := b.Path(i); err != nil || path != adds[i].Path {
							t.Errorf("path %d is %q, %v, want %q", i, path, err, adds[i].Path)
						}
					})
				}
				readers.Wait()
			})
			if trips == 0 {
				t.Error("the paths were in memory, so nobody had to wait")
			}
			break
		}
	})
}

// TestAScanStaysWithinAheadBytes lets the store be faster than the caller, which stops at the first batch for an hour.
// Then it panics, which must end a scan that waits for memory.
func TestAScanStaysWithinAheadBytes(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(3, 4)), 40_000)
	_, table, near := written(t, memory.DefaultAllocator, adds,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON, RowGroupRows: 500})
	p, names := compile(t, table, "id > 0"), topLevels(t, near)
	requested := func(aheadBytes int64) (bytes int64) {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(near)
			c, err := checkpoint.Open(t.Context(), store, names,
				checkpoint.Options{Allocator: arrowtest.Allocator(t), Workers: 1, AheadBytes: aheadBytes})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, sent := store.Trips(func() {
				defer func() {
					if got := recover(); got != "enough" {
						t.Errorf("the caller's panic became %v", got)
					}
				}()
				for range c.Batches(t.Context(), checkpoint.Scan{Layout: p.Layout()}) {
					time.Sleep(time.Hour)
					panic("enough")
				}
			})
			for _, r := range sent {
				bytes += r.Bytes
			}
		})
		return bytes
	}
	// Eight times as much is requested, and the row groups that the worker has decoded come on top.
	const limit = 32 << 10
	if limited, all := requested(limit), requested(0); limited > 14*limit || all < 24*limit {
		t.Errorf("%d bytes were requested with a limit of %d, and %d without", limited, limit, all)
	}
}
