package fileindex

import (
	"context"
	"sort"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file tells a follower of files: those of the checkpoint once, and then those of each commit.

func (l *listing) Follow(ctx context.Context, cursor *Cursor, to Follower) error {
	x := l.index
	f := &following{cursor: cursor, to: to, program: l.program, stats: x.o.Stats}
	f.stats.Lines = true
	_, err := x.selectInMemory(ctx, query{Version: l.at, program: l.program, finder: f})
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

func (f *following) request() storedadds.Request {
	return storedadds.Request{Fields: ListedFields, Choose: f.to.Choose, ToEnd: true}
}

func (f *following) tellSnapshot(ctx context.Context, s *deltalog.Snapshot) error {
	f.reset()
	all := prunedBatches(ctx, s, f.program, deltalog.BatchOptions{Stats: f.stats}, f.request())
	add := func(b *Batch, i, _ int) { f.to.Add(b.Columns, i, refAt(b.Columns, i, b.Key(i), unknownPlace)) }
	if err := f.tell(ctx, all, add); err != nil {
		return err
	}
	f.cursor.version = s.Version
	return nil
}

// find implements [finder]. Its answer has no files, because the follower has got them.
func (f *following) find(ctx context.Context, p pinnedQuery) (answer, error) {
	err := f.advance(ctx, p.g, p.view, p.version)
	return answer{scanned: p.overflows()}, err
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
	request := f.request()
	request.AllRows = true
	scan := checkpoint.Scan{Layout: f.program.Layout(), Stats: f.stats, Prune: f.program.Prune()}
	g.stored.checkpoint.Track(&scan, request)
	return f.tell(ctx, g.stored.scan(ctx, scan), func(b *Batch, i, position int) {
		if k := b.Key(i); !g.recent.hasReplaced(k, version) {
			f.to.Add(b.Columns, i, refAt(b.Columns, i, k, int64(position)))
		}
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
	all := newSegment(log, files, f.stats).batches(ctx, f.program.Layout())
	return f.tell(ctx, all, func(b *Batch, i, position int) {
		f.to.Add(b.Columns, i, refAt(b.Columns, i, files[position].key, ^files[position].added))
	})
}

// tell calls add for the files that the program keeps of a stream. position counts all files of the stream.
func (f *following) tell(ctx context.Context, all batches, add func(b *Batch, i, position int)) error {
	first := 0
	return visitBatches(ctx, f.program, all, func(b *Batch) error {
		if err := b.completeColumns(ctx, ListedFields); err != nil {
			return err
		}
		for from := 0; from < b.Len; from += decodeFiles { // which bounds the whole adds in memory
			to := min(from+decodeFiles, b.Len)
			if err := f.completeRecords(ctx, b, from, to); err != nil {
				return err
			}
			for i := from; i < to; i++ {
				add(b, i, first+b.Row(i))
			}
		}
		first += b.Facts.Len()
		b.Recycle()
		return nil
	})
}

// completeRecords reads the numbers of rows that the follower misses for some files. A checkpoint may have statistics
// only as text, or an empty struct.
func (f *following) completeRecords(ctx context.Context, b *Batch, from, to int) error {
	var lacking []int
	for i := from; i < to; i++ {
		if b.Records[i] == storedadds.Unknown && f.to.NeedsRecords(b.Columns, i) {
			lacking = append(lacking, i)
		}
	}
	adds, err := b.readAdds(ctx, lacking)
	for i, add := range adds {
		b.Set(lacking[i], add, storedadds.Records)
	}
	return err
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
