package fileindex

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/gather"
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
	id     int64
	log    *deltalog.Log
	limit  int64   // bytes
	base   int64   // the version of the checkpoint; -1 if there is none
	newest int64   // like base, but includes checkpoints that couldn't be opened
	stored *stored // nil if there is no checkpoint
	recent *recent
	basis  ledger.Basis

	// inBackground starts work that makes no request. Its context ends when the index is closed.
	inBackground func(work func(context.Context))

	overflow   *passes
	selections atomic.Int64               // how many have begun
	successor  atomic.Pointer[generation] // while it is being built
	selectedAt atomic.Int64               // the newest version when a selection last ended

	searchedLineBytes atomic.Int64 // view.appliedLineBytes when the generation was built, or a selection last ended

	detach func() bool  // keeps the end of the index from closing the checkpoint
	refs   atomic.Int64 // the last one closes the checkpoint

	catchingUp gather.Relay // held while commits are read
	stale      bool         // a leap has failed, so later callers need not try; protected by catchingUp
	gaps       atomic.Int64 // Index.gaps when the generation was last known to agree with the log

	applying   sync.Mutex                   // protects movedAt, and the two maps, which are by version
	movedAt    time.Time                    // when the generation was created, or last got a commit
	early      map[int64]*deltalog.Commit   // commits that have arrived before an earlier one
	untold     map[int64]ledger.Fingerprint // commits that were read from the log before the owner told of them
	earlyBytes atomic.Int64

	// The recent changes and their weight when the generation was built, or last tried to find a successor.
	knownChanges, knownWeight atomic.Int64
	// Before this time, an overflow is no reason to try again. It is nil before the first attempt.
	backoffEnds atomic.Pointer[time.Time]
}

// checkpointVersion returns the version of the checkpoint, or -1 if there is none.
func checkpointVersion(p *deltalog.Parts) int64 { return p.Version - int64(len(p.Commits)) }

// newGeneration returns the generation of a checkpoint, without the commits after it. The caller releases it.
func (x *Index) newGeneration(parts *deltalog.Parts, detach func() bool) *generation {
	g := &generation{
		id:     generations.Add(1),
		log:    x.log,
		limit:  x.room(),
		base:   checkpointVersion(parts),
		newest: parts.NewestCheckpoint,
		recent: newRecent(x.log, parts, x.o.Stats),
		basis:  ledger.BasisOf(parts),
		detach: detach,
		early:  map[int64]*deltalog.Commit{},
		untold: map[int64]ledger.Fingerprint{},
	}
	g.movedAt = time.Now()
	g.refs.Store(1)
	g.inBackground = func(work func(context.Context)) { x.inBackground(g, work) }
	g.overflow = newPasses(x.life, g.readOverflow)
	g.selectedAt.Store(parts.Version)
	if parts.Checkpoint != nil {
		g.stored = x.newStored(parts.Checkpoint, g.limit)
	}
	return g
}

// release drops a reference. g may be nil.
func (g *generation) release() {
	if g == nil || g.refs.Add(-1) > 0 {
		return
	}
	g.detach()
	if g.stored != nil {
		g.stored.checkpoint.Close() // only read: nothing is lost when closing fails
	}
}

// storedRows returns an upper limit of the checkpoint's files, which may include its tombstones.
func (g *generation) storedRows() int64 {
	if g.stored == nil {
		return 0
	}
	return int64(g.stored.facts.mostFiles)
}

// storedFiles returns the number of the checkpoint's files, or storedRows until they are counted.
func (g *generation) storedFiles() int64 {
	if g.stored != nil {
		if sources := g.stored.sources.Load(); sources != nil {
			return int64(sources.files)
		}
	}
	return g.storedRows()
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
	if head == nil || head.Size == nil || head.Version != v.head.Version {
		return false, false
	}
	_, counted := g.count(v)
	lacks = g.storedFiles()+v.net < head.Size.Files // without a count, even the upper limit may be too low
	return lacks, lacks || counted
}
