package fileindex

import (
	"context"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// This file selects files by their paths instead of a program.

func (l *listing) Adds(ctx context.Context, cursor Cursor, files []Ref) (adds []*action.Add, _ error) {
	x := l.index
	wanted := newNamed(cursor, files)
	matches, err := x.selectInMemory(ctx, query{Version: l.at, program: l.program, finder: wanted})
	for _, m := range matches {
		adds = append(adds, m.Add)
	}
	if needed, ok := err.(scanNeeded); ok {
		err = x.withSnapshot(ctx, l.at, needed.cause, func(s *deltalog.Snapshot) (err error) {
			adds, err = ScanNamed(ctx, s, x.o.Stats, wanted.hasPath)
			return err
		})
	}
	if err == nil && l.confirm != nil {
		err = l.confirm(ctx)
	}
	if err != nil {
		return nil, listingFailure(err)
	}
	return adds, nil
}

// named are the files that a caller asks for. A version has each of them as it was at the cursor, or has a later add
// with the same path, or has neither.
type named struct {
	cursor       Cursor
	paths, files map[uint64]bool
	stored       []bounds.Hit // their positions in the checkpoint of the cursor's generation, ascending
	oldest       int64        // no earlier commit has added one of them
}

func newNamed(cursor Cursor, files []Ref) *named {
	n := &named{cursor: cursor, paths: map[uint64]bool{}, files: map[uint64]bool{}, oldest: math.MaxInt64}
	for _, f := range files {
		n.paths[f.Path] = true
		n.files[f.File] = true
		if f.place >= 0 {
			n.stored = append(n.stored, bounds.Hit{File: int(f.place)})
		} else {
			n.oldest = min(n.oldest, ^f.place)
		}
	}
	slices.SortFunc(n.stored, func(a, b bounds.Hit) int { return a.File - b.File })
	return n
}

func (n *named) hasPath(path string) bool { return n.paths[PathHash(path)] }

// find implements [finder].
func (n *named) find(ctx context.Context, p pinnedQuery) (_ answer, err error) {
	s := &selection{version: p.version, inSegments: n.inSegments}
	if p.g.stored != nil {
		if s.files, err = n.inCheckpoint(ctx, p.g); err != nil {
			return answer{}, p.g.checkpointFailure(ctx, err)
		}
	}
	const scanned = false
	return p.finish(ctx, s, scanned)
}

// inCheckpoint returns the files that a generation's checkpoint has, including removed ones.
func (n *named) inCheckpoint(ctx context.Context, g *generation) ([]survivor, error) {
	if g.id == n.cursor.generation {
		return g.stored.adds(ctx, n.stored)
	}
	scan := checkpoint.Scan{Layout: noColumns, Stats: g.stored.stats, Paths: true}
	adds, err := readNamed(ctx, g.stored.checkpoint.Batches(ctx, scan), n.hasPath)
	g.stored.noteRead(err)
	files := make([]survivor, len(adds))
	for i, add := range adds {
		files[i] = survivor{add: add, key: keyOf(add)}
	}
	return files, err
}

// inSegments returns the files that some segments have for a selection. It reads a file's line only if the caller has
// named the file, or if the file is newer than the cursor.
func (n *named) inSegments(ctx context.Context, r *recent, segments []*segment, s *selection) ([]survivor, error) {
	after := min(n.oldest-1, n.cursor.version)
	if r.base < n.cursor.base { // the files of the cursor's checkpoint may be those of commits here
		after = r.base
	}
	candidates := slices.DeleteFunc(addedAfter(segments, after, s.version), func(f *file) bool {
		return f.added <= n.cursor.version && !n.files[f.key.Lo]
	})
	var found []survivor
	for files := range slices.Chunk(candidates, decodeFiles) {
		lines, err := linesOf(ctx, r.log, files)
		if err != nil {
			return nil, err
		}
		for i, f := range files {
			add, err := storedadds.Parse(lines[i])
			if err != nil {
				return nil, err
			}
			if n.hasPath(add.Path) {
				found = append(found, survivor{add: add, key: f.key, added: f.added})
			}
		}
	}
	return found, nil
}
