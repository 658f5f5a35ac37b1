package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A layoutKey identifies a decoded form of files. It includes the rules for reading statistics, because checkers that
// share a winner may use different ones.
type layoutKey struct {
	table         *schema.Table
	first         [2]colstats.Demand // most layouts have no more, and their keys need no allocation
	others        string             // the remaining demands, with the paths of their columns in the table
	zone          *time.Location
	maxStatsBytes int
}

func keyOf(layout *colstats.Layout, o colstats.Options) layoutKey {
	key := layoutKey{table: layout.Table, zone: o.Zone, maxStatsBytes: o.MaxStatsBytes}
	n := copy(key.first[:], layout.Demands)
	var others []byte
	for _, d := range layout.Demands[n:] {
		others = fmt.Appendf(others, "%q %t %t\n", d.Column.Path, d.Bounds, d.Nulls)
	}
	key.others = string(others)
	return key
}

// A fileSide says which of a winner's files are meant.
type fileSide bool

const (
	addedSide   fileSide = false
	removedSide fileSide = true
)

type decodedKey struct {
	layoutKey
	side fileSide
}

// decodedFiles are a winner's adds or removes as batches of one layout. Each batch is decoded when a check first
// reaches it, so a check that finds a conflict leaves the later statistics alone. Batches live as long as the winner.
type decodedFiles struct {
	w      *winner
	side   fileSide
	layout *colstats.Layout
	o      colstats.Options
	wider  *decodedFiles // if not nil, the batches are views of its batches

	parts   []decodedPart
	batches []*colstats.Batch // one for each part; nil until it is decoded
	missing atomic.Int64      // number of nil batches; at zero, they can be read without a lock
}

// A decodedPart is the range of files that go into one batch.
type decodedPart struct {
	from, to int
	mu       sync.Mutex // guards the batch, and is held while it is decoded
}

const (
	firstBatchFiles = 1 << 10 // most winners have fewer files, and are evaluated without starting a goroutine
	batchFiles      = 8 << 10
)

// maxLayouts limits the decoded forms that a [Winner] keeps. A caller that loads Engine.PartitionZone for each check
// asks for a new form each time.
const maxLayouts = 64

// decodedFor returns the winner's adds or removes in the form that a question needs.
func (w *winner) decodedFor(q *question, o colstats.Options, side fileSide) *decodedFiles {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := decodedKey{q.key, side}
	if d := w.decoded[key]; d != nil {
		return d
	}
	if w.collected && len(w.decoded) >= maxLayouts {
		w.widen(q.Layout(), o, side)
		clear(w.decoded) // without releasing them, because other checks may still use the batches
	}
	d := w.newDecoded(q.Layout(), o, side)
	if w.widest.follows(d.layout.Table, o, side) && covers(w.widest.layout, d.layout) {
		d.wider = w.widest
	}
	put(&w.decoded, key, d)
	return d
}

// widen makes w.widest a form with the columns of a layout, and of all present forms that follow the same rules. A few
// columns have many combinations, and this one form serves them all.
func (w *winner) widen(layout *colstats.Layout, o colstats.Options, side fileSide) {
	all := &colstats.Layout{Table: layout.Table, Demands: slices.Clone(layout.Demands)}
	for _, d := range append(slices.Collect(maps.Values(w.decoded)), w.widest) {
		if d.follows(all.Table, o, side) {
			all.Demands = withDemands(all.Demands, d.layout.Demands)
		}
	}
	if !w.widest.follows(all.Table, o, side) || !covers(w.widest.layout, all) {
		w.widest = w.newDecoded(all, o, side)
	}
}

// follows reports whether d, which may be nil, has the same files and reads their statistics by the same rules.
func (d *decodedFiles) follows(table *schema.Table, o colstats.Options, side fileSide) bool {
	return d != nil && d.layout != nil && d.layout.Table == table && d.side == side &&
		d.o.Zone == o.Zone && d.o.MaxStatsBytes == o.MaxStatsBytes
}

// withDemands adds more demands to a list, which it modifies. Each column stays in it once.
func withDemands(list, more []colstats.Demand) []colstats.Demand {
	for _, d := range more {
		i := slices.IndexFunc(list, func(known colstats.Demand) bool { return known.Column == d.Column })
		if i < 0 {
			list = append(list, d)
			continue
		}
		list[i].Bounds = list[i].Bounds || d.Bounds
		list[i].Nulls = list[i].Nulls || d.Nulls
	}
	return list
}

// covers reports whether a layout has all that another one demands.
func covers(wide, narrow *colstats.Layout) bool {
	return slices.Equal(wide.Demands, withDemands(slices.Clone(wide.Demands), narrow.Demands))
}

// newDecoded returns a form of which nothing is decoded yet.
func (w *winner) newDecoded(layout *colstats.Layout, o colstats.Options, side fileSide) *decodedFiles {
	d := &decodedFiles{w: w, side: side, layout: layout, o: o}
	d.o.OwnTrust = w.trust()
	files := w.NumAdds()
	if side == removedSide {
		files = len(w.Removes)
	}
	for from, size := 0, firstBatchFiles; from < files; from, size = from+size, batchFiles {
		d.parts = append(d.parts, decodedPart{from: from, to: min(from+size, files)})
	}
	d.batches = make([]*colstats.Batch, len(d.parts))
	d.missing.Store(int64(len(d.parts)))
	return d
}

// adopt takes over a batch with all adds of a winner that isn't shared yet.
func (w *winner) adopt(q *question, batch *colstats.Batch) {
	d := &decodedFiles{w: w, parts: []decodedPart{{to: batch.Len()}}, batches: []*colstats.Batch{batch}}
	put(&w.decoded, decodedKey{q.key, addedSide}, d)
	w.grow(batch.Bytes())
}

// prefetch decodes the adds with which the check of a question begins.
func (w *winner) prefetch(ctx context.Context, q *question, o colstats.Options) {
	_, _ = w.decodedFor(q, o, addedSide).batch(ctx, 0) // a failure occurs again, and is handled, in the check
}

// hasDecoded reports whether decoding the adds for a question has begun.
func (w *winner) hasDecoded(q *question) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.decoded[decodedKey{q.key, addedSide}] != nil
}

// all yields the batches in order. It decodes those after the first on all processors, a few ahead of their turn.
func (d *decodedFiles) all(ctx context.Context) iter.Seq2[*colstats.Batch, error] {
	if d.missing.Load() == 0 {
		return ordered.Items(d.batches)(ctx)
	}
	parts := make([]int, len(d.parts))
	for i := range parts {
		parts[i] = i
	}
	return ordered.FirstAlone(ctx, runtime.GOMAXPROCS(0), ordered.Items(parts), d.batch, nil)
}

// batch returns the batch of a part. Failures are not remembered, because the cause may be a canceled context.
func (d *decodedFiles) batch(ctx context.Context, i int) (_ *colstats.Batch, err error) {
	defer host.Recover(&err)
	part := &d.parts[i]
	part.mu.Lock()
	defer part.mu.Unlock()
	if d.batches[i] != nil {
		return d.batches[i], nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if d.batches[i], err = d.newBatch(ctx, i); err != nil {
		return nil, err
	}
	d.missing.Add(-1)
	return d.batches[i], nil
}

func (d *decodedFiles) newBatch(ctx context.Context, part int) (*colstats.Batch, error) {
	if d.wider != nil {
		if wide, err := d.wider.batch(ctx, part); err == nil { // an error may be about another column
			return wide.Select(d.layout), nil
		}
	}
	batch, err := d.decode(d.parts[part].from, d.parts[part].to)
	if err != nil {
		return nil, fmt.Errorf("version %d: %w", d.w.Version, err)
	}
	d.w.grow(batch.Bytes())
	return batch, nil
}

func (d *decodedFiles) decode(from, to int) (_ *colstats.Batch, err error) {
	b := colstats.NewBuilder(d.layout, d.o)
	defer b.Close()
	var line logline.Line
	for i := from; i < to; i++ {
		if d.side == addedSide {
			err = b.AppendLine(d.w.AddLine(i), &line)
		} else {
			r := d.w.Removes[i]
			err = b.Append(&colstats.File{Path: r.Path, PartitionValues: r.PartitionValues, Stats: r.Stats})
		}
		if err != nil {
			return nil, err
		}
	}
	return b.Flush(), nil
}

func (d *decodedFiles) release() {
	for _, b := range d.batches {
		if b != nil {
			b.Release()
		}
	}
}

// A survivor is an added file that a question keeps.
type survivor struct {
	index int64 // position among the winner's added files
	path  string
	upTo  vectorized.Stats // counts of the files up to this one
}

// errEnough ends a scan whose caller needs no more files.
var errEnough = errors.New("no more files are needed")

// first returns the first of the winner's added files that a question keeps, if there is one, and the counts of the
// files up to it. It leaves out settled files.
func (w *winner) first(
	ctx context.Context, q *question, o colstats.Options, settled map[int64]bool,
) (kept []survivor, s vectorized.Stats, err error) {
	defer host.Recover(&err)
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
	defer host.Recover(&err)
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
