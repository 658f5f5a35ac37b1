package fileindex

import (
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
	files    []survivor
	maxFiles int // as in [byProgram]

	// inSegments returns the files to keep of some commits: [survivorsOf], unless the files are [named].
	inSegments func(context.Context, *recent, []*segment, *selection) ([]survivor, error)

	abandoned atomic.Bool // its caller has returned an error, so a pass may skip it
}

// advance applies some commits to the selection, and parses the adds of its files. v is a view of r.
func (s *selection) advance(ctx context.Context, r *recent, v *view) error {
	added, err := s.inSegments(ctx, r, v.segments, s)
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

// A pinnedQuery is a query on one view of a generation. Later commits don't change the view (invariant 5).
type pinnedQuery struct {
	g       *generation
	view    *view
	number  int64 // among the selections of the generation
	version int64
	program *vectorized.Program
}

// find answers a query from the current view, if that has the version. With an error, only a.scanned is valid.
func (g *generation) find(ctx context.Context, q query) (a answer, err error) {
	v := g.recent.view.Load()
	m := v.head.Metadata
	if q.Number < v.oldest || q.Number > v.head.Version || m == nil || m.ID != q.TableID {
		return answer{}, errVersion
	}
	pinned := pinnedQuery{g: g, view: v, number: g.selections.Add(1), version: q.Number, program: q.program}
	return q.finder.find(ctx, pinned)
}

// overflows reports whether the view has no room for some commits up to the version.
func (p pinnedQuery) overflows() bool { return p.version > p.view.held() }

// finish takes a selection that has the files of the checkpoint through the commits. scanned says whether finding these
// files took a pass.
func (p pinnedQuery) finish(ctx context.Context, s *selection, scanned bool) (answer, error) {
	a := answer{scanned: scanned}
	if err := s.advance(ctx, p.g.recent, p.view); err != nil {
		return a, err
	}
	if p.overflows() {
		a.scanned = true
		if err := p.g.overflow.join(ctx, s); err != nil {
			return a, err
		}
	}
	a.doubtful = slices.ContainsFunc(s.files, func(f survivor) bool { return f.doubtful })
	a.matches = matchesOf(s.files)
	return a, nil
}

// byProgram finds the files that the program of a query keeps.
type byProgram struct {
	maxFiles  int // with more, the selection fails with errManyFiles before it reads their adds
	maxStored int // like maxFiles, for the files of the checkpoint
}

func (b byProgram) find(ctx context.Context, p pinnedQuery) (_ answer, err error) {
	s := &selection{number: p.number, version: p.version, program: p.program, inSegments: survivorsOf}
	streamed := false
	if p.g.stored != nil {
		s.maxFiles = b.maxStored
		if s.files, streamed, err = p.g.storedSurvivors(ctx, s); err != nil {
			return answer{scanned: streamed}, p.g.checkpointFailure(ctx, err)
		}
	}
	s.maxFiles = b.maxFiles
	return p.finish(ctx, s, streamed)
}

// storedSurvivors returns the files of the checkpoint that a selection's program keeps, including removed ones.
func (g *generation) storedSurvivors(ctx context.Context, s *selection) (files []survivor, streamed bool, err error) {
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
