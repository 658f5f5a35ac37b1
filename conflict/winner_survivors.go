package conflict

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A survivor is an added file that a question keeps.
type survivor struct {
	index int64 // position among the winner's added files
	path  string
	upTo  vectorized.Stats // counts of the files up to this one
}

// errEnough ends a scan whose caller needs no more files.
var errEnough = errors.New("conflict: no more files are needed")

// first returns the first of the winner's added files that a question keeps, if there is one, and the counts of the
// files up to it. It leaves out settled files.
func (w *winner) first(
	ctx context.Context, q *question, o colstats.Options, settled map[int64]bool,
) (kept []survivor, s vectorized.Stats, err error) {
	defer recoverTo(&err)
	if q.loose >= 0 || len(settled) > 0 {
		return w.firstSurvivors(ctx, q, o, settled, 1)
	}
	hit, s, err := w.decodedFor(q, o, addedSide).first(ctx, q)
	if hit != nil {
		kept = []survivor{{hit.Index, hit.Path, s}}
	}
	return kept, s, err
}

// first returns the first file that a question keeps, as [vectorized.Program.First] does.
func (d *decodedFiles) first(ctx context.Context, q *question) (*vectorized.Hit, vectorized.Stats, error) {
	if _, err := d.batch(ctx, 0); err != nil {
		return nil, vectorized.Stats{}, err
	}
	if d.missing.Load() == 0 {
		return q.FirstOf(ctx, d.batches)
	}
	return q.First(ctx, d.all(ctx))
}

// survivors returns all of the winner's added files that a question keeps, in log order, and the counts of all files.
// It leaves out settled files.
func (w *winner) survivors(
	ctx context.Context, q *question, o colstats.Options, settled map[int64]bool,
) ([]survivor, vectorized.Stats, error) {
	return w.firstSurvivors(ctx, q, o, settled, w.NumAdds())
}

// firstSurvivors is like survivors, but stops when it has found a number of files.
func (w *winner) firstSurvivors(
	ctx context.Context, q *question, o colstats.Options, settled map[int64]bool, most int,
) (kept []survivor, s vectorized.Stats, err error) {
	defer recoverTo(&err)
	if q.loose >= 0 {
		for i := 0; i < w.NumAdds() && len(kept) < most; i++ {
			if settled[int64(i)] {
				continue
			}
			a, err := w.Add(i)
			if err != nil {
				return nil, s, err
			}
			s.Considered++
			kept = append(kept, survivor{int64(i), a.Path, s})
		}
		return kept, s, nil
	}
	err = w.decodedFor(q, o, addedSide).scan(ctx, q, func(b *colstats.Batch, base int64, r vectorized.Result) error {
		for i := range b.Len() {
			if settled[base+int64(i)] {
				continue
			}
			s.Considered++
			switch {
			case colstats.IsSet(r.May, i):
				path, err := b.Path(i)
				if err != nil {
					return err
				}
				kept = append(kept, survivor{base + int64(i), path, s})
				if len(kept) == most {
					return errEnough
				}
			case colstats.IsSet(r.Partition, i):
				s.SkippedByStats++
			default:
				s.SkippedByPartition++
			}
		}
		return nil
	})
	return kept, s, err
}

// scan is [vectorized.Program.Scan] over the files. fn may end it with errEnough.
func (d *decodedFiles) scan(
	ctx context.Context, q *question, fn func(b *colstats.Batch, base int64, r vectorized.Result) error,
) (err error) {
	if len(d.parts) == 1 {
		err = d.scanOnly(ctx, q, fn)
	} else {
		_, err = q.Scan(ctx, d.all(ctx), fn)
	}
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// scratches are reused from winner to winner, because their size grows with the number of reads.
var scratches = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

// scanOnly is scan for a single batch, which isn't worth a goroutine.
func (d *decodedFiles) scanOnly(
	ctx context.Context, q *question, fn func(b *colstats.Batch, base int64, r vectorized.Result) error,
) error {
	b, err := d.batch(ctx, 0)
	if err != nil {
		return err
	}
	scratch := scratches.Get().(*vectorized.Scratch)
	defer scratches.Put(scratch)
	r, err := q.Eval(b, scratch)
	if err != nil {
		return err
	}
	return fn(b, 0, r)
}

// keptRemoves yields the removes whose files a question may keep, in log order. A nil question keeps all files, and
// after a failure all remaining ones are kept.
func (w *winner) keptRemoves(ctx context.Context, q *question, o colstats.Options) iter.Seq[*action.Remove] {
	if q == nil || q.loose >= 0 {
		return slices.Values(w.Removes)
	}
	return func(yield func(*action.Remove) bool) {
		decided := 0
		each := func(b *colstats.Batch, _ int64, r vectorized.Result) error {
			for i := range colstats.EachSet(r.May) {
				if !yield(w.Removes[decided+i]) {
					return errEnough
				}
			}
			decided += b.Len()
			return nil
		}
		if err := w.decodedFor(q, o, removedSide).scan(ctx, q, each); err != nil {
			slices.Values(w.Removes[decided:])(yield)
		}
	}
}

// why returns the first read that may match a file which the question keeps, and what is known about the read's
// columns.
func (q *question) why(ctx context.Context, w *winner, kept survivor, o colstats.Options) vectorized.Reason {
	if q.loose >= 0 {
		return vectorized.Reason{Read: q.loose}
	}
	d := w.decodedFor(q, o, addedSide)
	part := 0
	for d.parts[part].to <= int(kept.index) {
		part++
	}
	b, err := d.batch(ctx, part)
	if err != nil {
		return vectorized.Reason{}
	}
	r, _, _ := q.Why(b, int(kept.index)-d.parts[part].from) // on error, the first read
	return r
}
