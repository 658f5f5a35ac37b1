package fileindex

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/vectorized"
)

// These errors say why a generation can't answer. They never leave the package.
var (
	errTooLarge = errors.New("the files of the table need more memory than allowed")
	errStale    = errors.New("the log no longer continues the files in memory")
	errVersion  = errors.New("the files of the version aren't in memory")
	errDoubtful = errors.New("a newer checkpoint may lack one of the files")
	errClosed   = errors.New("the index is closed")
	errPanicked = errors.New("the work in the background has panicked")
)

// A generation is one checkpoint, and the commits after it. It is safe for concurrent use.
type generation struct {
	log    *deltalog.Log
	scans  *scanQueue
	limit  int64   // bytes
	base   int64   // the version of the checkpoint; -1 if there is none
	newest int64   // like base, but includes checkpoints that couldn't be opened
	stored *stored // nil if there is no checkpoint
	recent *recent

	cancel context.CancelFunc // ends reads of the checkpoint
	refs   atomic.Int64       // the last one closes the checkpoint

	catchingUp *semaphore.Weighted // held while commits are read
	stale      bool                // a bridge has failed, so later callers need not try; protected by catchingUp
	gaps       atomic.Int64        // Index.gaps when the generation was last known to agree with the log

	applying   sync.Mutex                 // protects the two maps, which are by version
	early      map[int64]*deltalog.Commit // commits that have arrived before an earlier one
	untold     map[int64]commitID         // commits that were read from the log before the owner told of them
	earlyBytes atomic.Int64

	// The recent changes and their bytes when the generation was built, or last tried to find a successor.
	knownChanges, knownBytes atomic.Int64
}

// checkpointVersion returns the version of the checkpoint, or -1 if there is none.
func checkpointVersion(p *deltalog.Parts) int64 { return p.Version - int64(len(p.Commits)) }

// newGeneration returns the generation of a checkpoint, without the commits after it. The caller releases it.
func (x *Index) newGeneration(parts *deltalog.Parts, cancel context.CancelFunc) *generation {
	g := &generation{
		log:        x.log,
		scans:      x.scans,
		limit:      x.o.Memory.Limit(),
		base:       checkpointVersion(parts),
		newest:     parts.NewestCheckpoint,
		recent:     newRecent(x.log, parts, x.o.Stats),
		cancel:     cancel,
		catchingUp: semaphore.NewWeighted(1),
		early:      map[int64]*deltalog.Commit{},
		untold:     map[int64]commitID{},
	}
	g.refs.Store(1)
	if parts.Checkpoint != nil {
		g.stored = newStored(parts.Checkpoint, x.o.Stats, g.limit)
	}
	return g
}

// release drops a reference. g may be nil.
func (g *generation) release() {
	if g == nil || g.refs.Add(-1) > 0 {
		return
	}
	g.cancel()
	if g.stored != nil {
		g.stored.checkpoint.Close() // only read: nothing is lost when closing fails
	}
}

// storedRows returns about how many files the checkpoint has.
func (g *generation) storedRows() int64 {
	if g.stored == nil {
		return 0
	}
	return int64(g.stored.facts.mostFiles)
}

// count returns the number of files in a view, if a selection has read the checkpoint: see [Index.Count].
func (g *generation) count(v *view) (files int64, known bool) {
	if g.stored == nil {
		return v.net, true
	}
	sources := g.stored.sources.Load()
	if sources == nil {
		return 0, false
	}
	return int64(sources.files) + v.net, true
}

// lacksFiles reports whether the checkpoint has fewer files than the owner's head implies, whose size comes from a
// checksum file. known is false if the two can't be compared. head may be nil.
func (g *generation) lacksFiles(head *deltalog.Head) (lacks, known bool) {
	if g.stored == nil {
		return false, true
	}
	v := g.recent.view.Load()
	files, counted := g.count(v)
	if !counted || head == nil || head.Size == nil || head.Version != v.head.Version {
		return false, false
	}
	return files < head.Size.Files, true
}

// storedSurvivors returns the files of the checkpoint that a program keeps, including removed ones.
func (g *generation) storedSurvivors(ctx context.Context, at Version, p *vectorized.Program) ([]survivor, error) {
	columns, err := g.stored.columnsFor(ctx, p.Layout(), g.roomForColumns)
	if errors.Is(err, errTooLarge) {
		end, err := g.scans.begin(ctx, at, err)
		if err != nil {
			return nil, err
		}
		defer end()
		return g.stored.stream(ctx, p)
	}
	if err != nil {
		return nil, err
	}
	hits, err := columns.search(ctx, p)
	if err != nil {
		return nil, err
	}
	return g.stored.adds(ctx, hits)
}

// find returns the files of a version that a program keeps. If doubtful is set, a newer checkpoint may lack one of
// them: see [recent.removedWithoutVector].
func (g *generation) find(
	ctx context.Context, at Version, p *vectorized.Program,
) (matches []Match, doubtful bool, err error) {
	v := g.recent.view.Load()
	m := v.head.Metadata
	if at.Number < v.oldest || at.Number > v.head.Version || m == nil || m.ID != at.TableID {
		return nil, false, errVersion
	}
	var survivors []survivor
	if g.stored != nil {
		if survivors, err = g.storedSurvivors(ctx, at, p); err != nil {
			return nil, false, g.checkpointFailure(ctx, err)
		}
		survivors = g.recent.dropReplaced(survivors, at.Number)
	}
	added, err := survivorsOf(ctx, g.log, v.segments, at.Number, p)
	if err != nil {
		return nil, false, err
	}
	survivors = append(survivors, added...)
	matches, err = parse(survivors)
	for i, m := range matches {
		doubtful = doubtful || g.recent.removedWithoutVector(m.Add, survivors[i].added)
	}
	return matches, doubtful, err
}
