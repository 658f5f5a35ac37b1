package checkpoint

import (
	"context"
	"iter"
	"sync"

	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file sums up the adds. Each complete pass that reads their sizes leaves its sums to the checkpoint, so that
// verifying it afterwards costs no request.

// Totals returns the number of adds, and the total size of their files. It reads at most the column add.size.
func (c *Checkpoint) Totals(ctx context.Context) (storedadds.Totals, error) {
	if t, known := c.knownTotals(); known && !c.closed.Load() {
		return t, nil
	}
	return storedadds.Sum(c.Columns(ctx, nil, storedadds.Size))
}

// knownTotals returns the totals if earlier passes have counted all row groups.
func (c *Checkpoint) knownTotals() (t storedadds.Totals, known bool) {
	for g := range c.rowGroups() {
		switch counted := g.file.totals[g.group].Load(); {
		case counted != nil:
			t.Files += counted.Files
			t.Bytes += counted.Bytes
		case g.mostAdds() > 0:
			return t, false
		}
	}
	if c.text == nil {
		return t, true
	}
	for _, a := range c.text.actions {
		if a.kind == logline.Add {
			t.Files++
			t.Bytes += max(storedadds.SizeIn(a.text), 0)
		}
	}
	return t, true
}

// rowGroups yields the row groups of the files that may have adds.
func (c *Checkpoint) rowGroups() iter.Seq[rowGroup] {
	return func(yield func(rowGroup) bool) {
		for _, p := range c.files {
			for group := range p.RowGroups() {
				if !yield(rowGroup{c: c, file: p, group: group}) {
					return
				}
			}
		}
	}
}

// Columns yields some fields of the adds that seen doesn't report. seen may be nil.
func (c *Checkpoint) Columns(ctx context.Context, seen Seen, fields storedadds.Fields) storedadds.Stream {
	return func(yield func(*storedadds.Columns, error) bool) {
		scan := Scan{Seen: seen, request: storedadds.Request{Fields: fields, ToEnd: true}}
		for b, err := range c.Batches(ctx, scan) {
			if err != nil {
				yield(nil, err)
				return
			}
			if !yield(b.Columns, nil) {
				return
			}
		}
	}
}

// A tally sums up the adds of a scan by row group. It includes adds that a later commit replaces. A nil tally does
// nothing.
type tally struct {
	mu      sync.Mutex
	groups  map[rowGroup]storedadds.Totals
	spoiled bool // some adds weren't counted
}

// newTally returns nil unless the scan reads the sizes of all adds.
func (s *Scan) newTally() *tally {
	if s.Prune != nil || !s.request.Fields.Has(storedadds.Size) {
		return nil
	}
	return &tally{groups: map[rowGroup]storedadds.Totals{}}
}

// add counts some adds of a row group, of which the scan has read the given number.
func (t *tally) add(g rowGroup, counted storedadds.Totals, adds int) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	sum := t.groups[g]
	sum.Files += counted.Files
	sum.Bytes += counted.Bytes
	t.groups[g] = sum
	t.spoiled = t.spoiled || counted.Files != int64(adds)
}

// keep is called when a scan has reached its end.
func (t *tally) keep(c *Checkpoint) {
	if t == nil || t.spoiled {
		return
	}
	for g := range c.rowGroups() {
		g.file.totals[g.group].Store(new(t.groups[g]))
	}
}

// countAdd counts the action of the current row, if the reader reads the sizes of adds.
func (r *rowReader) countAdd() error {
	if r.size == nil {
		return nil
	}
	there, err := r.size.there()
	if err != nil {
		return err
	}
	r.counted.Files++
	if physical := r.size.node.Physical; there && (physical == leaf.Int32 || physical == leaf.Int64) {
		r.counted.Bytes += max(r.size.bits(), 0)
	}
	return nil
}

// keepTotals records what was counted in a row group that has been read to its end.
func (g *actionGroup) keepTotals() {
	for _, r := range g.readers {
		if r.size != nil {
			g.file.totals[g.group].Store(new(r.counted))
		}
	}
}
