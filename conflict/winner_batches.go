package conflict

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/schema"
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
		clear(w.decoded) // without releasing them, because other checks may still use the batches
	}
	d := &decodedFiles{w: w, side: side, layout: q.Layout(), o: o}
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
	put(&w.decoded, key, d)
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
	defer recoverTo(&err)
	part := &d.parts[i]
	part.mu.Lock()
	defer part.mu.Unlock()
	if d.batches[i] != nil {
		return d.batches[i], nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	batch, err := d.decode(part.from, part.to)
	if err != nil {
		return nil, fmt.Errorf("conflict: version %d: %w", d.w.Version, err)
	}
	d.batches[i] = batch
	d.missing.Add(-1)
	d.w.grow(batch.Bytes())
	return batch, nil
}

func (d *decodedFiles) decode(from, to int) (_ *colstats.Batch, err error) {
	b := colstats.NewBuilder(d.layout, d.o)
	defer b.Close()
	var line colstats.Line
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
