package fileindex

import (
	"context"
	"errors"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/run/gather"
)

// stored is the checkpoint with most files of a table. Some of them may have been removed since.
type stored struct {
	checkpoint *checkpoint.Checkpoint
	stats      colstats.Options
	facts      *facts
	sources    atomic.Pointer[sources] // set by the first complete pass over the files
	cache      addCache

	loading   gather.Relay // lets one selection find out for all that a column doesn't fit
	streams   *passes
	streaming atomic.Int64 // for how many more passes no column is decoded, because one didn't fit

	failedReads atomic.Int64 // since the last one that succeeded
	searching   atomic.Int64 // selections that wait for columns, or search them
	loads       atomic.Int64 // passes that have decoded columns. With statistics as text, each reads most bytes
	touched     touched
	scanning    *semaphore.Weighted // limits the selections that search a column before it has its tree

	// Selections that wait together fetch their adds together, so that a page is read and decoded once for all of
	// them. Those that need many adds keep to themselves, because they would delay the others.
	fewAdds, manyAdds gather.Reads[[]int, map[int]storedAdd]
	fetching          *semaphore.Weighted // limits how many selections do that: see [Index.mostFetching]
}

// sources say where the whole adds are.
type sources struct {
	batches []source
	files   int
	bytes   int64
}

// A source has the adds of the files from position first to just before end.
type source struct {
	first, end int
	adds       colstats.AddSource
}

func (x *Index) newStored(c *checkpoint.Checkpoint, limit int64) *stored {
	s := &stored{checkpoint: c, stats: x.o.Stats}
	s.streams = newPasses(x.life, s.stream)
	s.stats.Lines = true
	s.facts = newFacts(int(min(c.MostAdds(), math.MaxInt32)), s.batches)
	s.touched.init(s.facts.mostFiles)
	s.cache.limit = limit / cacheShare
	s.fewAdds.Read = s.fetch
	s.fewAdds.Opened = x.life
	s.manyAdds.Read = s.fetch
	s.manyAdds.Opened = x.life
	s.scanning = semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0)))
	s.fetching = semaphore.NewWeighted(x.mostFetching(c))
	return s
}

// batches decodes all files, and notes where their adds are.
func (s *stored) batches(ctx context.Context, layout *colstats.Layout) batches {
	return s.scan(ctx, checkpoint.Scan{Layout: layout, Stats: s.stats})
}

// scan is like batches, for any scan that yields all files.
func (s *stored) scan(ctx context.Context, scan checkpoint.Scan) batches {
	return func(yield func(*colstats.Batch, error) bool) {
		began := time.Now()
		s.loads.Add(1)
		var all sources
		for b, err := range s.checkpoint.Batches(ctx, scan) {
			if err != nil { // the batches before a broken file don't count as a success
				s.noteRead(err)
			}
			if !yield(b, err) || err != nil {
				return
			}
			adds := b.Adds()
			all.batches = append(all.batches, source{first: all.files, end: all.files + b.Len(), adds: adds})
			all.files += b.Len()
			all.bytes += adds.Bytes()
		}
		s.noteRead(nil)
		s.sources.CompareAndSwap(nil, &all)
		s.expectFetches(began)
	}
}

// expectFetches is called at the end of work for which other selections may have waited. Their fetches follow at once.
func (s *stored) expectFetches(began time.Time) {
	took := time.Since(began)
	s.fewAdds.Expect(took)
	s.manyAdds.Expect(took)
}

// columnsFor is like [facts.load], but doesn't try again for a while after columns didn't fit. room returns the bytes
// for more columns.
func (s *stored) columnsFor(ctx context.Context, layout *colstats.Layout, room func() int64) (*decoded, error) {
	if columns := s.facts.decoded.Load().lookUp(layout); columns != nil {
		return columns, nil
	}
	if err := s.loading.Acquire(ctx); err != nil {
		return nil, err
	}
	defer s.loading.Release()
	if s.streaming.Load() > 0 {
		return nil, errTooLarge
	}
	columns, err := s.facts.load(ctx, layout, room())
	if errors.Is(err, errTooLarge) {
		s.streaming.Store(retryAfter)
	}
	return columns, err
}

// adds returns the adds of some files. It reads all that aren't cached together.
func (s *stored) adds(ctx context.Context, hits []bounds.Hit) ([]survivor, error) {
	survivors, missing := s.cache.get(hits)
	if len(missing) == 0 {
		return survivors, nil
	}
	fetches := &s.fewAdds
	if len(missing) > neighbors {
		fetches = &s.manyAdds
	}
	if err := s.fetching.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.fetching.Release(1)
	read, err := fetches.Do(ctx, s.withNeighbors(missing))
	if err != nil {
		return nil, err
	}
	for i, hit := range hits {
		if survivors[i].line == nil { // any other add that was read may belong to another selection
			survivors[i] = read[hit.File].survivor(hit)
		}
	}
	return survivors, nil
}

// fetch returns the adds that some selections lack, by position. The fetch before it may have cached some of them.
func (s *stored) fetch(ctx context.Context, wanted [][]int) (map[int]storedAdd, error) {
	files := slices.Concat(wanted...)
	slices.Sort(files)
	cached, missing := s.cache.split(slices.Compact(slices.Clone(files)))
	if len(missing) == 0 {
		return cached, nil
	}
	adds, err := s.read(ctx, missing)
	if err != nil {
		return nil, err
	}
	share(adds, files) // first, so that the cache takes the same lines
	s.cache.put(adds)
	maps.Copy(adds, cached)
	return adds, nil
}

// neighbors is how many adds of a small table are read at once. They mostly share their pages.
const neighbors = 512

// withNeighbors adds the files around the given ones, if the cache can hold the whole checkpoint. Such a table soon
// needs no more requests. In a larger one, neighbors would mostly be evicted before their first use.
func (s *stored) withNeighbors(files []int) []int {
	total := s.sources.Load().files
	if !s.cache.canHold(total) {
		return files
	}
	length := max(1, neighbors/len(files))
	var all []int
	next := 0
	for _, file := range files {
		first := file - file%length
		for next = max(next, first); next < min(first+length, total); next++ {
			all = append(all, next)
		}
	}
	return all
}

// read reads the adds at some positions, which must ascend.
func (s *stored) read(ctx context.Context, files []int) (map[int]storedAdd, error) {
	s.touched.note(files)
	var selections []colstats.Selection
	rest := files
	for _, batch := range s.sources.Load().batches {
		var rows []int
		for ; len(rest) > 0 && rest[0] < batch.end; rest = rest[1:] {
			rows = append(rows, rest[0]-batch.first)
		}
		if rows != nil {
			selections = append(selections, batch.adds.Select(rows))
		}
	}
	adds, err := decodeAdds(ctx, selections, files)
	s.noteRead(err)
	return adds, err
}
