package vectorized

import (
	"context"
	"fmt"
	"iter"
	"math/bits"
	"runtime"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// A Hit is a file that may match.
type Hit struct {
	Index int64  // position in log order, counted over all batches
	Path  string // as the log spells it
	Read  int    // index of the first read that may match the file
}

// Stats counts files. After First, it includes only the files up to and including the hit, so it doesn't depend on
// scheduling.
type Stats struct {
	Considered         int64
	SkippedByPartition int64 // the partition predicate of every read excludes the file
	SkippedByStats     int64 // some partition predicate may match, but never together with its data predicate
}

// Add adds the counts of t.
func (s *Stats) Add(t Stats) {
	s.Considered += t.Considered
	s.SkippedByPartition += t.SkippedByPartition
	s.SkippedByStats += t.SkippedByStats
}

// count returns the counts for n files. partition has the files that passed the partition predicates, and may has those
// that passed all predicates.
func count(n int, partition, may []uint64) Stats {
	passed, kept := int64(bitset.Count(partition)), int64(bitset.Count(may))
	return Stats{Considered: int64(n), SkippedByPartition: int64(n) - passed, SkippedByStats: passed - kept}
}

// First returns the first file in log order that may match, or nil. It evaluates a limited number of batches in
// parallel. All goroutines have ended when First returns. Errors of src are returned only if they occur before the hit.
// src may be called from another goroutine, but never concurrently.
func (p *Program) First(ctx context.Context, src iter.Seq2[*colstats.Batch, error]) (*Hit, Stats, error) {
	var stats Stats
	first := func(b *colstats.Batch) (firstOf, error) { return p.first(b, everyZone) }
	for f, err := range each(ctx, p.workers(), src, first, nil) {
		if err != nil {
			return nil, stats, err
		}
		if f.hit != nil {
			f.hit.Index += stats.Considered
		}
		stats.Add(f.stats)
		if f.hit != nil {
			return f.hit, stats, nil
		}
	}
	return nil, stats, nil
}

// FirstOf is like [Program.First], for batches in memory. It evaluates a single batch without starting a goroutine.
func (p *Program) FirstOf(ctx context.Context, batches []*colstats.Batch) (*Hit, Stats, error) {
	if len(batches) == 1 && ctx.Err() == nil {
		f, err := p.first(batches[0], everyZone)
		return f.hit, f.stats, err
	}
	return p.First(ctx, ordered.Items(batches)(ctx))
}

// firstOf is the result of First for one batch.
type firstOf struct {
	hit   *Hit
	stats Stats
}

// first finds the first file of a batch that may match. Files outside the given zones must not match.
func (p *Program) first(b *colstats.Batch, zones uint64) (f firstOf, err error) {
	defer recoverTo(&err)
	s := scratches.Get().(*Scratch)
	defer s.put()
	r := &s.run
	if err := r.start(p, b); err != nil {
		return firstOf{}, err
	}
	var partition, may [chunkWords]uint64
	size := 64 // start small, so that a hit among the first files doesn't wait for a whole chunk
	if zones != everyZone {
		size = chunkFiles
	}
	for files, ok := r.next(size); ok; files, ok = r.next(size) {
		size = chunkFiles
		if err := r.partitions(partition[:len(files)], files); err != nil {
			return f, err
		}
		if zones>>(r.lo/colstats.ZoneLen)&1 == 0 {
			clear(may[:])
		} else {
			r.survivors(may[:len(files)], partition[:len(files)])
		}
		for w, word := range may[:len(files)] {
			if word == 0 {
				continue
			}
			i := bits.TrailingZeros64(word)
			file := r.lo + w*64 + i
			partition[w] &= bitset.Low(i + 1)
			may[w] &= bitset.Low(i + 1)
			f.stats.Add(count(w*64+i+1, partition[:w+1], may[:w+1]))
			path, err := b.Path(file)
			if err != nil {
				return f, fmt.Errorf("the path of file %d of a batch: %w", file, err)
			}
			f.hit = &Hit{Index: int64(file), Path: path}
			f.hit.Read, _ = r.firstRead(file)
			return f, nil
		}
		f.stats.Add(count(r.hi-r.lo, partition[:len(files)], may[:len(files)]))
	}
	return f, nil
}

// firstRead returns the first read that may match a file, and the part of the program that has it. It returns -1 if
// there is none.
func (r *execution) firstRead(file int) (first int, in *read) {
	first = -1
	for i := range r.p.reads {
		read := &r.p.reads[i]
		if first >= 0 && read.first > first {
			break
		}
		if !r.reference(read.partition, file) || !r.reference(read.data, file) {
			continue
		}
		r.eachMember(read, file, func(member int) {
			if first < 0 || member < first {
				first, in = member, read
			}
		})
	}
	return first, in
}

// Scan evaluates all batches in parallel and calls fn for each of them in log order, on the caller's goroutine. base is
// the position of the batch's first file. The batch and the result are valid only until fn returns. If fn returns an
// error, the scan stops. src may be called from another goroutine, but never concurrently.
func (p *Program) Scan(
	ctx context.Context, src iter.Seq2[*colstats.Batch, error], fn func(b *colstats.Batch, base int64, r Result) error,
) (Stats, error) {
	type evaluated struct {
		batch  *colstats.Batch
		result Result
		s      *Scratch
	}
	evaluate := func(b *colstats.Batch) (evaluated, error) {
		s := scratches.Get().(*Scratch)
		result, err := p.Eval(b, s)
		if err != nil {
			s.put()
			return evaluated{}, err
		}
		b.Retain()
		return evaluated{b, result, s}, nil
	}
	done := func(e evaluated) {
		e.batch.Release()
		e.s.put()
	}
	var stats Stats
	for e, err := range each(ctx, p.workers(), src, evaluate, done) {
		if err != nil {
			return stats, err
		}
		err := fn(e.batch, stats.Considered, e.result)
		stats.Add(count(e.batch.Len(), e.result.Partition, e.result.May))
		done(e)
		if err != nil {
			return stats, err
		}
	}
	return stats, nil
}

// scratches is the pool for evaluations without a Scratch from the caller.
var scratches = sync.Pool{New: func() any { return new(Scratch) }}

// put returns s to the pool and drops its references to the batch.
func (s *Scratch) put() {
	s.run.cheapOnly = false
	clear(s.run.columns)
	clear(s.run.encoded)
	clear(s.run.computed)
	s.run.lanes.Forget()
	scratches.Put(s)
}

func (p *Program) workers() int {
	if p.options.Workers > 0 {
		return p.options.Workers
	}
	return runtime.GOMAXPROCS(0)
}

// each applies f to the batches of src, with at most the given number of workers, and yields the results in order.
// Results that are not yielded are passed to drop. Iteration stops at the first error. A canceled ctx is an error.
func each[T any](
	ctx context.Context, workers int, src iter.Seq2[*colstats.Batch, error],
	f func(*colstats.Batch) (T, error), drop func(T),
) iter.Seq2[T, error] {
	retained := func(yield func(*colstats.Batch, error) bool) {
		var failure error
		more := true
		defer func() {
			if failure != nil && more {
				yield(nil, failure)
			}
		}()
		defer recoverTo(&failure)
		for b, err := range src {
			if err == nil && b == nil {
				err = errNilBatch
			}
			failure = err
			if err != nil {
				return
			}
			b.Retain() // until work has run
			if more = yield(b, nil); !more {
				return
			}
		}
	}
	work := func(ctx context.Context, b *colstats.Batch) (none T, _ error) {
		defer b.Release()
		if err := ctx.Err(); err != nil {
			return none, err
		}
		return f(b)
	}
	return ordered.FirstAlone(ctx, workers,
		func(context.Context) iter.Seq2[*colstats.Batch, error] { return retained }, work, drop)
}

// Prune returns the callback for [checkpoint.Scan], which lets a reader skip what can't match. The callback receives a
// batch of adds, or of row groups or pages that are each represented like a single add. Some of its columns may not
// have been read yet. It returns a bit for each that may have a matching row, or nil if evaluation fails: then all may.
//
// [checkpoint.Scan]: https://pkg.go.dev/github.com/deltaskip/deltaskip/checkpoint#Scan
func (p *Program) Prune() func(b *colstats.Batch) []uint64 {
	pruner := *p
	pruner.options.Verdicts = false // a file that is kept here may still be excluded by its next column
	return func(b *colstats.Batch) []uint64 {
		if p.checkLayout(b) != nil {
			return nil
		}
		s := scratches.Get().(*Scratch)
		defer s.put()
		// Reading another column costs far less than the scalar evaluator, and may make that needless.
		for i := range b.Layout().Demands {
			s.run.cheapOnly = s.run.cheapOnly || b.Encoded(i).Pending
		}
		r, err := pruner.Eval(b, s)
		if err != nil {
			return nil
		}
		return slices.Clone(r.May)
	}
}
