package fileindex

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
)

// A segment has facts about files that commits added.
type segment struct {
	files []*file
	batch *colstats.Batch
}

// release frees a segment.
func (x *Index) release(s *segment) {
	x.used.Add(-s.batch.Bytes())
	s.batch.Release()
}

// prepare makes sure that there are facts about all files for a layout of the given version.
func (x *Index) prepare(ctx context.Context, version int64, layout *colstats.Layout) error {
	if err := x.building.Acquire(ctx, 1); err != nil {
		return err
	}
	defer x.building.Release(1)
	x.mu.RLock()
	have := x.layout
	st := x.stored
	err := x.err
	if x.table != layout.Table && err == nil {
		err = ErrVersion
	}
	if st != nil {
		st.refs.Add(1) // under mu, because the index may be closed at any time
		defer st.release()
	}
	x.mu.RUnlock()
	if err != nil {
		return err
	}
	if have == nil || !covers(have, layout) {
		if err := x.addColumns(ctx, st, union(have, layout)); err != nil {
			return err
		}
	}
	return x.mergePending(version - keptVersions)
}

// covers reports whether one layout has everything that another demands.
func covers(have, want *colstats.Layout) bool {
	return !slices.ContainsFunc(want.Demands, func(d colstats.Demand) bool {
		return !slices.ContainsFunc(have.Demands, func(h colstats.Demand) bool {
			return h.Column == d.Column && (h.Bounds || !d.Bounds) && (h.Nulls || !d.Nulls)
		})
	})
}

// union returns a layout that covers both. a may be nil.
func union(a, b *colstats.Layout) *colstats.Layout {
	u := &colstats.Layout{Table: b.Table}
	if a != nil {
		u.Demands = slices.Clone(a.Demands)
	}
	for _, d := range b.Demands {
		i := slices.IndexFunc(u.Demands, func(have colstats.Demand) bool { return have.Column == d.Column })
		if i < 0 {
			u.Demands = append(u.Demands, d)
			continue
		}
		u.Demands[i].Bounds = u.Demands[i].Bounds || d.Bounds
		u.Demands[i].Nulls = u.Demands[i].Nulls || d.Nulls
	}
	return u
}

// addColumns makes all facts again, for a layout with more columns. The caller holds building.
func (x *Index) addColumns(ctx context.Context, st *stored, layout *colstats.Layout) error {
	var zones *colstats.Zones
	if st != nil {
		var err error
		if zones, err = st.scan(ctx, layout); err != nil {
			if ctx.Err() == nil { // too large, or the checkpoint can't be read any more
				x.mu.Lock()
				defer x.mu.Unlock()
				x.fail(err)
				return x.err // an earlier failure has cut the read short
			}
			return err
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.err != nil || x.table != layout.Table {
		if zones != nil {
			zones.Release()
		}
		return x.errOr(ErrVersion)
	}
	x.drop()
	x.layout, x.zones = layout, zones
	if zones != nil {
		x.used.Add(zones.Bytes())
	}
	return x.limit()
}

func (x *Index) errOr(err error) error {
	if x.err != nil {
		return x.err
	}
	return err
}

// keptVersions is how many versions before the one that is asked for stay answerable. Transactions go on reading their
// version while others commit, and finding its files in the log would take several round trips.
const keptVersions = 16

// mergePending puts the pending files into segments, without those that were removed up to the given version.
// It merges segments of similar size, so that there are few, and each file takes part in few merges. The caller holds
// building.
func (x *Index) mergePending(version int64) error {
	x.mu.RLock()
	layout := x.layout
	pending := x.pending
	segments := x.segments
	err := x.err
	x.mu.RUnlock()
	if err != nil || len(pending) == 0 {
		return err
	}
	files, dropped := pending, false
	merged := len(segments)
	for merged > 0 && len(segments[merged-1].files) <= len(files) &&
		len(segments[merged-1].files)+len(files) <= colstats.MaxBatchLen {
		merged--
		files = append(slices.Clone(segments[merged].files), files...)
	}
	live := make([]*file, 0, len(files))
	for _, f := range files {
		if f.removed.Load() > version {
			live = append(live, f)
		} else {
			dropped = true
		}
	}
	var made []*segment
	for part := range slices.Chunk(live, colstats.MaxBatchLen) {
		s, err := x.segment(layout, part)
		if err != nil {
			for _, s := range made {
				x.release(s)
			}
			return err
		}
		made = append(made, s)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.err != nil || x.layout != layout {
		for _, s := range made {
			x.release(s)
		}
		return x.errOr(ErrVersion)
	}
	for _, s := range x.segments[merged:] {
		x.release(s)
	}
	x.segments = append(slices.Clone(x.segments[:merged]), made...)
	x.pending = slices.Clone(x.pending[len(pending):])
	if dropped {
		x.oldest = max(x.oldest, version)
		x.forget(files, version)
	}
	return x.limit()
}

// forget frees what is known about files that were removed up to the given version.
func (x *Index) forget(files []*file, version int64) {
	for _, f := range files {
		if f.removed.Load() > version {
			continue
		}
		x.used.Add(-int64(len(f.line) + bytesPerFile/2))
		if a := x.histories[f.key]; a.file == nil || a.file == f {
			if x.stored == nil {
				delete(x.histories, f.key)
				x.used.Add(-bytesPerFile / 2)
			} else { // the checkpoint may have the file, too
				a.file = nil
				x.histories[f.key] = a
			}
		}
	}
}

// segment makes the facts about some files.
func (x *Index) segment(layout *colstats.Layout, files []*file) (*segment, error) {
	b := colstats.NewBuilder(layout, colstats.Options{
		Allocator: x.o.Allocator, Zone: x.o.Zone, OwnTrust: colstats.FullTrust,
	})
	defer b.Close()
	var line colstats.Line
	for _, f := range files {
		b.SetTrust(f.trust)
		if err := b.AppendLine(f.line, &line); err != nil {
			b.Flush().Release()
			return nil, fmt.Errorf("version %d: %w", f.added, err)
		}
	}
	s := &segment{files, b.Flush()}
	x.used.Add(s.batch.Bytes())
	return s, nil
}
