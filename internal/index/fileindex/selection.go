package fileindex

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A selection collects the files of a version that a program keeps. It follows the log: first the checkpoint, then the
// commits in memory, and then those that have overflowed.
type selection struct {
	number   int64 // among the selections of the generation
	version  int64
	program  *vectorized.Program
	named    *named // as in a query
	files    []survivor
	maxFiles int // as in a query

	abandoned atomic.Bool // its caller has returned an error, so a pass may skip it
}

// advance applies some commits to the selection, and parses the adds of its files. v is a view of r.
func (s *selection) advance(ctx context.Context, r *recent, v *view) error {
	added, err := s.inSegments(ctx, r, v.segments)
	if err != nil {
		return err
	}
	s.files = append(r.dropReplaced(s.files, s.version), added...)
	for i := range s.files {
		f := &s.files[i]
		if err := f.parse(); err != nil {
			return err
		}
		f.doubtful = f.doubtful || r.mayBeDropped(f.add, f.added)
	}
	return nil
}

func (s *selection) inSegments(ctx context.Context, r *recent, segments []*segment) ([]survivor, error) {
	if s.named != nil {
		return s.named.inSegments(ctx, r, segments, s.version)
	}
	return survivorsOf(ctx, r.log, segments, s)
}

// parse sets the add, unless it is set. It drops the line, so that many adds aren't in memory twice.
func (s *survivor) parse() error {
	if s.add != nil {
		return nil
	}
	add, err := storedadds.Parse(s.line)
	if err != nil {
		return err
	}
	s.add = add
	s.line = nil
	return nil
}

// An answer is the result of a selection.
type answer struct {
	matches  []Match
	doubtful bool // a newer checkpoint may lack one of the files: see [recent.mayBeDropped]
	scanned  bool // it took a pass over the checkpoint or the overflow
}

// find returns the files of a version that a program keeps. With an error, only a.scanned is valid.
func (g *generation) find(ctx context.Context, q query) (a answer, err error) {
	v := g.recent.view.Load()
	m := v.head.Metadata
	if q.Number < v.oldest || q.Number > v.head.Version || m == nil || m.ID != q.TableID {
		return answer{}, errVersion
	}
	s := &selection{number: g.selections.Add(1), version: q.Number, program: q.program, maxFiles: q.maxFiles}
	s.named = q.named
	if q.following != nil {
		return answer{scanned: q.Number > v.held()}, q.following.advance(ctx, g, v, q.Number)
	}
	if g.stored != nil {
		s.maxFiles = cmp.Or(q.maxStored, q.maxFiles)
		if s.files, a.scanned, err = g.storedSurvivors(ctx, s); err != nil {
			return a, g.checkpointFailure(ctx, err)
		}
		s.maxFiles = q.maxFiles
	}
	if err := s.advance(ctx, g.recent, v); err != nil {
		return a, err
	}
	if q.Number > v.held() {
		a.scanned = true
		if err := g.overflow.join(ctx, s); err != nil {
			return a, err
		}
	}
	a.doubtful = slices.ContainsFunc(s.files, func(f survivor) bool { return f.doubtful })
	a.matches = matchesOf(s.files)
	return a, nil
}

// storedSurvivors returns the files of the checkpoint that a selection keeps, including removed ones.
func (g *generation) storedSurvivors(ctx context.Context, s *selection) (files []survivor, streamed bool, err error) {
	if s.named != nil {
		files, err = s.named.inCheckpoint(ctx, g)
		return files, false, err
	}
	if g.stored.facts.mostFiles > s.maxFiles && keepsAll(ctx, s.program) {
		return nil, false, errManyFiles
	}
	hits, err := g.searchStored(ctx, s)
	if errors.Is(err, errTooLarge) {
		inPass := &selection{program: s.program, maxFiles: s.maxFiles}
		if err := g.stored.streams.join(ctx, inPass); err != nil {
			return nil, true, err
		}
		return inPass.files, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	if len(hits) > s.maxFiles {
		return nil, false, errManyFiles
	}
	files, err = g.stored.adds(ctx, hits)
	return files, false, err
}

// keepsAll reports whether a program needs no column to keep a file.
func keepsAll(ctx context.Context, p *vectorized.Program) bool {
	if len(p.Layout().Demands) > 0 {
		return false
	}
	const files = 1 // it can't tell them apart
	hits, err := bounds.Search(ctx, p, nil, files, files)
	return err == nil && len(hits) == files
}

// searchStored searches the columns of the checkpoint. It returns errTooLarge if they don't fit.
func (g *generation) searchStored(ctx context.Context, s *selection) ([]bounds.Hit, error) {
	g.stored.searching.Add(1)
	defer g.stored.searching.Add(-1)
	columns, err := g.stored.columnsFor(ctx, s.program.Layout(), g.roomForColumns)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(columns.columns, g.needsTree) {
		return columns.search(ctx, s, s.maxFiles)
	}
	// Scans take turns, so that only the first few have begun when a crowd forms behind them.
	if err := g.stored.scanning.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if g.stored.searching.Load() < crowd {
		defer g.stored.scanning.Release(1)
		return columns.search(ctx, s, s.maxFiles)
	}
	g.stored.scanning.Release(1)
	if err := g.awaitTrees(ctx, columns.columns...); err != nil {
		return nil, err
	}
	return columns.search(ctx, s, s.maxFiles)
}
