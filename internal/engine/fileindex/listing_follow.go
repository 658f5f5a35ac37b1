package fileindex

import (
	"context"
	"sort"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/logtail"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file tells a follower of outlines: those of the checkpoint once, and then those of each commit.

func (l *listing) Follow(ctx context.Context, cursor *Cursor, to Follower) error {
	x := l.index
	f := &following{cursor: cursor, to: to, program: l.program, stats: x.o.Stats}
	f.stats.Lines = true
	_, err := x.selectInMemory(ctx, query{Version: l.at, program: l.program, following: f})
	if needed, ok := err.(scanNeeded); ok {
		err = x.withSnapshot(ctx, l.at, needed.cause, func(s *deltalog.Snapshot) error {
			return s.WithFallback(ctx, func(s *deltalog.Snapshot) error { return f.tellSnapshot(ctx, s) })
		})
	}
	return listingFailure(err)
}

// A following is one call of Follow.
type following struct {
	cursor  *Cursor
	to      Follower
	program *vectorized.Program
	stats   colstats.Options
}

func (f *following) reset() {
	*f.cursor = Cursor{}
	f.to.Reset()
}

func (f *following) tellSnapshot(ctx context.Context, s *deltalog.Snapshot) error {
	f.reset()
	all := func(ctx context.Context) batches {
		return s.Batches(ctx, f.program.Layout(), deltalog.BatchOptions{Stats: f.stats, Prune: f.program.Prune()})
	}
	if err := f.tell(ctx, all, func(add *action.Add, _ int) (Ref, bool) { return RefOf(add), true }); err != nil {
		return err
	}
	f.cursor.version = s.Version
	return nil
}

// advance moves the follower on to a version that a view of a generation has.
func (f *following) advance(ctx context.Context, g *generation, v *view, version int64) error {
	told := f.cursor.version
	if f.cursor.generation != g.id || told > version || told < v.removedSince {
		f.reset()
		told = g.base
		if err := f.tellCheckpoint(ctx, g, version); err != nil {
			return g.checkpointFailure(ctx, err)
		}
	} else {
		for _, r := range v.removesAfter(told, version) {
			f.to.Remove(r.file)
		}
	}
	if err := f.tellAdded(ctx, g.log, addedAfter(v.segments, told, version)); err != nil {
		return err
	}
	*f.cursor = Cursor{generation: g.id, base: g.base, version: max(told, min(version, v.held()))}
	return f.tellOverflow(ctx, g, version)
}

func (f *following) tellCheckpoint(ctx context.Context, g *generation, version int64) error {
	if g.stored == nil {
		return nil
	}
	all := func(ctx context.Context) batches { return g.stored.batches(ctx, f.program.Layout()) }
	return f.tell(ctx, all, func(add *action.Add, position int) (Ref, bool) {
		k := keyOf(add)
		return refAt(add, k, int64(position)), !g.recent.hasReplaced(k, version)
	})
}

// tellAdded tells of some files that commits have added.
func (f *following) tellAdded(ctx context.Context, log *deltalog.Log, files []*file) error {
	if len(files) == 0 {
		return nil
	}
	for _, file := range files { // the program may have kept only its earlier add
		f.to.Remove(file.key.Lo)
	}
	all := func(ctx context.Context) batches {
		return newSegment(log, files, f.stats).batches(ctx, f.program.Layout())
	}
	return f.tell(ctx, all, func(add *action.Add, position int) (Ref, bool) {
		return refAt(add, files[position].key, ^files[position].added), true
	})
}

// tellOverflow reads the commits from the cursor up to a version, which the generation had no room for.
func (f *following) tellOverflow(ctx context.Context, g *generation, version int64) error {
	told := f.cursor.version
	if told == version {
		return nil
	}
	for c, err := range logtail.Read(ctx, told+1, version, g.overflowAhead(), g.commitReader(version-told)) {
		if err != nil {
			return commitFailure(err)
		}
		w := g.newWindow(c.Version - 1)
		w.apply(c)
		v := w.view.Load()
		for _, r := range c.Removes {
			f.to.Remove(keyOfRemove(r).Lo)
		}
		if err := f.tellAdded(ctx, g.log, addedAfter(v.segments, w.after, c.Version)); err != nil {
			return err
		}
		f.cursor.version = c.Version
	}
	return nil
}

// addedAfter returns the files of a version that the commits after an earlier one have added, in log order.
func addedAfter(segments []*segment, earlier, version int64) (files []*file) {
	for _, s := range segments {
		first := sort.Search(len(s.files), func(i int) bool { return s.files[i].added > earlier })
		for _, f := range s.files[first:] {
			if f.at(version) {
				files = append(files, f)
			}
		}
	}
	return files
}
