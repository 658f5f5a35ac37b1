package vectorized

import (
	"context"
	"errors"
	"iter"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// A chunk has the size of a zone, so that each zone is evaluated or skipped as a whole.
var (
	_ [chunkFiles - colstats.ZoneLen]struct{}
	_ [colstats.ZoneLen - chunkFiles]struct{}
	_ [64 - colstats.MaxBatchLen/colstats.ZoneLen]struct{} // the zones of a batch fit a word
)

// everyZone has the bits of all zones in a batch.
const everyZone = ^uint64(0)

// FirstIn is like [Program.FirstOf], for batches with a zone map. It evaluates only the zones that may have a matching
// file. The result is the same.
func (p *Program) FirstIn(ctx context.Context, z *colstats.Zones) (*Hit, Stats, error) {
	var stats Stats
	for f, err := range eachCandidate(ctx, p, z, func(c candidate) (firstOf, error) {
		return p.first(c.batch, c.zones)
	}, nil) {
		if err != nil {
			return nil, stats, err
		}
		stats.Add(f.before)
		if f.out.hit != nil {
			f.out.hit.Index += stats.Considered
		}
		stats.Add(f.out.stats)
		if f.out.hit != nil {
			return f.out.hit, stats, nil
		}
	}
	return nil, stats, nil
}

// ScanIn is like [Program.Scan], for batches with a zone map. It evaluates only the zones that may have a matching
// file, and calls fn only for batches with such zones. The counts are the same.
func (p *Program) ScanIn(
	ctx context.Context, z *colstats.Zones, fn func(b *colstats.Batch, base int64, r Result) error,
) (Stats, error) {
	type evaluated struct {
		result Result
		s      *Scratch
	}
	evaluate := func(c candidate) (evaluated, error) {
		s := scratches.Get().(*Scratch)
		result, err := p.eval(c.batch, s, c.zones)
		if err != nil {
			s.put()
			return evaluated{}, err
		}
		return evaluated{result, s}, nil
	}
	done := func(e evaluated) { e.s.put() }
	var stats Stats
	for e, err := range eachCandidate(ctx, p, z, evaluate, done) {
		if err != nil {
			return stats, err
		}
		stats.Add(e.before)
		if e.batch == nil {
			continue
		}
		base := stats.Considered
		stats.Add(count(e.batch.Len(), e.out.result.Partition, e.out.result.May))
		if e.zones != 0 {
			err = fn(e.batch, base, e.out.result)
		}
		done(e.out)
		if err != nil {
			return stats, err
		}
	}
	return stats, nil
}

// A candidate is a batch in which some zones may have a matching file, with the counts of the files skipped before it.
type candidate struct {
	before Stats
	batch  *colstats.Batch // nil for the last candidate
	zones  uint64          // one bit per zone
}

// candidates returns the batches that must be evaluated. These are the batches with zones that may have a matching
// file. If there are partition predicates, they are all batches, for two reasons: Spark evaluates these predicates on
// every file (see [run.partitions]), and the counts distinguish files skipped by partition from files skipped by
// statistics.
func (p *Program) candidates(z *colstats.Zones) []candidate {
	may, at := p.zonesOf(z), 0
	var out []candidate
	var before Stats
	for _, b := range z.Batches() {
		n := (b.Len() + colstats.ZoneLen - 1) / colstats.ZoneLen
		zones := may[at/64] >> (at % 64)
		if at%64+n > 64 {
			zones |= may[at/64+1] << (64 - at%64)
		}
		zones &= 1<<n - 1
		at += n
		if zones == 0 && p.partition == always {
			before.Add(Stats{Considered: int64(b.Len()), SkippedByStats: int64(b.Len())})
			continue
		}
		out = append(out, candidate{before, b, zones})
		before = Stats{}
	}
	return append(out, candidate{before: before})
}

// zonesOf returns a bitmap of the zones that may have a matching file, for all zone maps one after the other, followed
// by an extra word. If evaluation fails, all zones may.
func (p *Program) zonesOf(z *colstats.Zones) (may []uint64) {
	s := scratches.Get().(*Scratch)
	defer s.put()
	for _, m := range z.Maps() { // all maps except the last are full, and have whole words
		if r, err := p.Eval(m, s); err == nil {
			may = append(may, r.May...)
			continue
		}
		for range (m.Len() + 63) / 64 {
			may = append(may, everyZone)
		}
	}
	return append(may, 0)
}

var errNilZones = errors.New("the zone map is nil: make it from batches with Program.Layout")

// candidateOut is the result for a candidate.
type candidateOut[T any] struct {
	candidate
	out T
}

// eachCandidate applies f to the candidates of z that have a batch, with a limited number of workers, and yields the
// results in order. The first candidate is evaluated on this goroutine, because it is often the only one. Results that
// are not yielded are passed to drop.
func eachCandidate[T any](
	ctx context.Context, p *Program, z *colstats.Zones, f func(candidate) (T, error), drop func(T),
) iter.Seq2[candidateOut[T], error] {
	return func(yield func(candidateOut[T], error) bool) {
		if z == nil { // as after Zones.Select for a layout that the batches don't cover
			yield(candidateOut[T]{}, errNilZones)
			return
		}
		work := func(ctx context.Context, c candidate) (out candidateOut[T], err error) {
			out.candidate = c
			if err := ctx.Err(); err != nil || c.batch == nil {
				return out, err
			}
			out.out, err = f(c)
			return out, err
		}
		candidates := p.candidates(z)
		if out, err := work(ctx, candidates[0]); !yield(out, err) || err != nil || len(candidates) == 1 {
			return
		}
		candidates = candidates[1:]
		if len(candidates) == 1 {
			yield(work(ctx, candidates[0]))
			return
		}
		unwanted := func(o candidateOut[T]) {
			if drop != nil && o.batch != nil {
				drop(o.out)
			}
		}
		for out, err := range ordered.Map(ctx, p.workers(), ordered.Items(candidates), work, unwanted) {
			if !yield(out, err) {
				return
			}
		}
	}
}
