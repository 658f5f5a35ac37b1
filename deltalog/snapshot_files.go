package deltalog

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/schema"
)

// BatchOptions control how the adds of a snapshot are read.
type BatchOptions struct {
	Stats colstats.Options
	// Prune lets the scan skip the statistics of files that can't match. Pass the result of vectorized's Program.Prune.
	// [checkpoint.Scan] has the details of this field and the next three.
	Prune func(rowGroups *colstats.Batch) []uint64
	// Left is optional. It receives the adds that Prune has excluded.
	Left *checkpoint.Left
	// Report is optional. The costs of the scan are added to it.
	Report *checkpoint.Report
	// Paths announces that you need the path of every add that Prune keeps. The scan then reads them ahead.
	Paths bool
}

// Batches yields the adds of the snapshot in log order, with the statistics that the layout demands. A batch is valid
// only until the next iteration; call Retain to keep it. Iteration stops at the first error.
//
// At a damaged page of the checkpoint, Batches goes on with the remaining files from an older checkpoint. It can't do
// so for paths and whole adds that are read on demand: use [Snapshot.WithFallback] for these. Without it, damaged
// paths may be an error, also with the option Paths.
func (s *Snapshot) Batches(
	ctx context.Context, layout *colstats.Layout, o BatchOptions,
) iter.Seq2[*colstats.Batch, error] {
	return s.BatchesWith(ctx, layout, o, storedadds.Request{})
}

// BatchesWith is [Snapshot.Batches] for a caller that needs some fields of every add that Prune keeps.
func (s *Snapshot) BatchesWith(
	ctx context.Context, layout *colstats.Layout, o BatchOptions, request storedadds.Request,
) iter.Seq2[*colstats.Batch, error] {
	return func(yield func(*colstats.Batch, error) bool) {
		s := s.current()
		for s.checkpoint != nil {
			scan := checkpoint.Scan{
				Layout: layout, Stats: o.Stats, Seen: s.seen(), Prune: o.Prune, Paths: o.Paths, Left: o.Left,
				Report: o.Report,
			}
			eachDelivered := s.checkpoint.Checkpoint.Track(&scan, request)
			_, err := forward(s.checkpoint.Batches(ctx, scan), yield)
			if err == nil {
				break
			}
			if err == errStopped {
				return
			}
			s, err = s.resume(ctx, err, func(note noteFile) error {
				return eachDelivered(ctx, note)
			})
			if err != nil {
				yield(nil, err)
				return
			}
		}
		read := func(ctx context.Context, c *chunk) (*colstats.Batch, error) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			defer c.release()
			b, err := s.batch(layout, o.Stats, c)
			if err != nil || request.Fields == 0 {
				return b, err
			}
			if err := s.setColumns(b, c, o, request.Fields); err != nil {
				b.Release()
				return nil, err
			}
			return b, nil
		}
		for b, err := range ordered.Map(ctx, s.log.o.Workers, s.live(s.replay.adds), read, (*colstats.Batch).Release) {
			if err != nil {
				yield(nil, err)
				return
			}
			more := yield(b, nil)
			b.Release()
			if !more {
				return
			}
		}
	}
}

// forward yields values up to the first error. It returns their number, and that error or errStopped.
func forward[T any](values iter.Seq2[T, error], yield func(T, error) bool) (n int64, _ error) {
	for v, err := range values {
		if err != nil {
			return n, err
		}
		n++
		if !yield(v, nil) {
			return n, errStopped
		}
	}
	return n, nil
}

// live returns the commits' lines that are in the given sets, as chunks.
func (s *Snapshot) live(lines []lineSet) func(context.Context) iter.Seq2[*chunk, error] {
	return s.log.chunks(selection{
		commits: s.segment.commits, lines: lines, skip: s.skip, cache: &s.replay.cache, prints: s.replay.prints,
	})
}

// batch decodes a chunk of adds.
func (s *Snapshot) batch(layout *colstats.Layout, o colstats.Options, c *chunk) (*colstats.Batch, error) {
	o.OwnTrust = colstats.FullTrust
	b := colstats.NewBuilder(layout, o)
	defer b.Close()
	var line logline.Line
	for at, text := range c.lines() {
		b.SetTrust(s.replay.trust[at.commit])
		if err := b.AppendLine(text, &line); err != nil {
			b.Flush().Release()
			return nil, damaged(s.log.cached(), s.segment.commits[at.commit].Entry, int(at.line), err)
		}
	}
	return b.Flush(), nil
}

// setColumns gives the batch of a chunk some fields of the adds that Prune keeps.
func (s *Snapshot) setColumns(b *colstats.Batch, c *chunk, o BatchOptions, fields storedadds.Fields) error {
	lines := make([][]byte, 0, len(c.ranges))
	for _, text := range c.lines() {
		lines = append(lines, text)
	}
	var kept []uint64
	if o.Prune != nil {
		kept = o.Prune(b)
	}
	columns, invalid, err := storedadds.FromLines(lines, kept, fields)
	if err != nil {
		at := c.ranges[invalid]
		return damaged(s.log.cached(), s.segment.commits[at.commit].Entry, int(at.line), err)
	}
	b.Columns = columns
	return nil
}

// Columns yields some fields of all adds. Like [Snapshot.Batches], it goes on after a damaged page.
func (s *Snapshot) Columns(ctx context.Context, fields storedadds.Fields) storedadds.Stream {
	return func(yield func(*storedadds.Columns, error) bool) {
		noFacts := &colstats.Layout{Table: &schema.Table{}}
		request := storedadds.Request{Fields: fields, ToEnd: true}
		for b, err := range s.BatchesWith(ctx, noFacts, BatchOptions{}, request) {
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

// Adds parses and yields the adds of the snapshot in log order. The caller may change them.
func (s *Snapshot) Adds(ctx context.Context) iter.Seq2[*action.Add, error] {
	return actions(ctx, s, addKind)
}

// State returns the content for a checkpoint of this snapshot. The snapshot must stay open until the checkpoint is
// written.
func (s *Snapshot) State(ctx context.Context) (*checkpoint.State, error) {
	table, err := s.Table()
	if err != nil {
		return nil, err
	}
	state := &checkpoint.State{
		Version: s.Version, Protocol: s.Protocol, Metadata: s.Metadata, Table: table, Adds: s.Adds(ctx),
		Removes: s.Removes(ctx),
	}
	for _, id := range slices.Sorted(maps.Keys(s.Txns)) {
		state.Others = append(state.Others, s.Txns[id])
	}
	for _, domain := range slices.Sorted(maps.Keys(s.Domains)) {
		state.Others = append(state.Others, s.Domains[domain])
	}
	return state, nil
}

// Removes parses and yields the tombstones of the snapshot in log order. The caller may change them.
func (s *Snapshot) Removes(ctx context.Context) iter.Seq2[*action.Remove, error] {
	return actions(ctx, s, removeKind)
}

// BriefRemoves is like Removes, for callers that need only the paths, the times, and the locations of the deletion
// vectors. The other fields may be unset. It reads fewer columns.
func (s *Snapshot) BriefRemoves(ctx context.Context) iter.Seq2[*action.Remove, error] {
	kind := removeKind
	kind.stored = (*Snapshot).storedBriefRemoves
	return actions(ctx, s, kind)
}

// A fileKind says where a snapshot has its adds, or its removes.
type fileKind[A action.Action] struct {
	stored func(*Snapshot, context.Context) iter.Seq2[A, error]
	lines  func(*replay) []lineSet
}

var (
	addKind    = fileKind[*action.Add]{(*Snapshot).storedAdds, func(r *replay) []lineSet { return r.adds }}
	removeKind = fileKind[*action.Remove]{(*Snapshot).storedRemoves, func(r *replay) []lineSet { return r.removes }}
)

func (s *Snapshot) storedAdds(ctx context.Context) iter.Seq2[*action.Add, error] {
	return storedActions[*action.Add](s, s.checkpoint.Adds(ctx, s.seen()))
}

func (s *Snapshot) storedRemoves(ctx context.Context) iter.Seq2[*action.Remove, error] {
	return withOwnErrors(s.checkpoint.Checkpoint.ParsedRemoves(ctx, s.seen()))
}

func (s *Snapshot) storedBriefRemoves(ctx context.Context) iter.Seq2[*action.Remove, error] {
	return withOwnErrors(s.checkpoint.Checkpoint.BriefRemoves(ctx, s.seen()))
}

// withOwnErrors makes the errors of a checkpoint name this package.
func withOwnErrors(removes iter.Seq2[*action.Remove, error]) iter.Seq2[*action.Remove, error] {
	return func(yield func(*action.Remove, error) bool) {
		_, err := forward(removes, yield)
		if err != nil && err != errStopped {
			yield(nil, err)
		}
	}
}

// actions yields the file actions of one kind: first those of the checkpoint that no commit overrides, then those of
// the commits.
func actions[A action.Action](ctx context.Context, s *Snapshot, kind fileKind[A]) iter.Seq2[A, error] {
	return func(yield func(A, error) bool) {
		s := s.current()
		for s.checkpoint != nil {
			stored := kind.stored(s, ctx)
			delivered, err := forward(stored, yield)
			if err == nil {
				break
			}
			if err == errStopped {
				return
			}
			s, err = s.resume(ctx, err, func(note noteFile) error { return noteFirst(stored, delivered, note) })
			if err != nil {
				var none A
				yield(none, err)
				return
			}
		}
		committedActions[A](ctx, s, kind.lines(s.replay))(yield)
	}
}

// storedActions parses the lines of a snapshot's checkpoint.
func storedActions[A action.Action](s *Snapshot, lines iter.Seq2[[]byte, error]) iter.Seq2[A, error] {
	return func(yield func(A, error) bool) {
		var none A
		for text, err := range lines {
			if err != nil {
				yield(none, err)
				return
			}
			a, err := parse[A](text)
			if err != nil {
				s.checkpoint.Checkpoint.Forget()
				yield(none, corrupt(s.segment.checkpoint.names[0], 0, err))
				return
			}
			if !yield(a, nil) {
				return
			}
		}
	}
}

// committedActions parses the given lines of the commits.
func committedActions[A action.Action](ctx context.Context, s *Snapshot, lines []lineSet) iter.Seq2[A, error] {
	return func(yield func(A, error) bool) {
		var none A
		read := func(_ context.Context, c *chunk) ([]A, error) {
			defer c.release()
			list := make([]A, 0, len(c.ranges))
			for at, text := range c.lines() {
				a, err := parse[A](text)
				if err != nil {
					return nil, damaged(s.log.cached(), s.segment.commits[at.commit].Entry, int(at.line), err)
				}
				list = append(list, a)
			}
			return list, nil
		}
		workers := s.log.o.Workers
		if s.lowMemory {
			workers = 1
		}
		for list, err := range ordered.Map(ctx, workers, s.live(lines), read, nil) {
			if err != nil {
				yield(none, err)
				return
			}
			for _, a := range list {
				if !yield(a, nil) {
					return
				}
			}
		}
	}
}

// parse parses an action that must have type A.
func parse[A action.Action](text []byte) (A, error) {
	a, err := action.Parse(text)
	if err != nil {
		var none A
		return none, err
	}
	typed, ok := a.(A)
	if !ok {
		return typed, fmt.Errorf("an action of another kind: %s", a.Name())
	}
	return typed, nil
}
