package fileindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Version names a version of a table. A table that is recreated has the same numbers, but another id.
type Version struct {
	Number  int64
	TableID string
}

// Select returns the files of a version that a program keeps, in log order. The program must be compiled for the schema
// of that version. The caller may change the adds. The error matches [deltalog.ErrReplaced] if the log has another
// table.
func (x *Index) Select(ctx context.Context, at Version, p *vectorized.Program) ([]Match, error) {
	matches, err := x.selectInMemory(ctx, programQuery(at, p, math.MaxInt))
	if needed, ok := err.(scanNeeded); ok {
		err = x.scanLog(ctx, at, p, needed.cause, collectIn(&matches))
	}
	if err != nil {
		return nil, err
	}
	return matches, nil
}

// SelectParts is like Select for callers that need not hold all adds at once. If the files are too many for the cache
// of adds, it streams them from the log, and visits several parts.
func (x *Index) SelectParts(ctx context.Context, at Version, p *vectorized.Program, visit PartVisitor) error {
	matches, err := x.selectInMemory(ctx, programQuery(at, p, x.cacheableFiles()))
	if needed, ok := err.(scanNeeded); ok {
		return x.scanLog(ctx, at, p, needed.cause, visit)
	}
	if err != nil {
		return err
	}
	return visit(matches, true)
}

// cacheableFiles returns how many files a selection may have whose caller doesn't need all adds at once.
func (x *Index) cacheableFiles() int {
	cacheable := x.o.Memory.Limit() / cacheShare / smallAddBytes
	return int(min(max(cacheable, PartFiles), math.MaxInt32))
}

// A query asks a generation about a version.
type query struct {
	Version
	program *vectorized.Program // a new generation decodes its columns in advance
	finder  finder
}

// A finder answers one kind of query: [byProgram] and [named] return files, and a [following] tells a follower of them.
// With an error, only the field scanned of its answer is valid.
type finder interface {
	find(context.Context, pinnedQuery) (answer, error)
}

// programQuery asks for the files that a program keeps, if they are at most maxFiles.
func programQuery(at Version, p *vectorized.Program, maxFiles int) query {
	return query{Version: at, program: p, finder: byProgram{maxFiles: maxFiles, maxStored: maxFiles}}
}

var errManyFiles = errors.New("too many files are selected to hold their adds")

// scanNeeded is the error of a selection that the files in memory can't answer.
type scanNeeded struct{ cause error }

func (e scanNeeded) Error() string { return fmt.Sprint("the selection needs a scan: ", e.cause) }

// selectInMemory answers a query from the current generation, or from its successor.
func (x *Index) selectInMemory(ctx context.Context, q query) ([]Match, error) {
	if x.life.Err() != nil || x.o.Memory.Limit() == 0 || x.bypass.Add(-1) >= 0 {
		return nil, scanNeeded{x.whyAbsent()}
	}
	x.touch()
	x.reclaimRoom()
	x.selecting.Add(1)
	defer x.settle()
	defer x.touch() // the selection may take longer than budget.IdleTime
	defer x.selecting.Add(-1)
	old := x.acquire()
	defer old.release()
	a, err := x.find(ctx, old, q)
	var newest int64
	switch {
	case err == nil && !a.doubtful && !x.suspects(old):
		return a.matches, nil
	case err == nil: // another checkpoint may have the right files
		newest, err = x.replace(ctx, old, ifOther, old.layoutsInUse()...)
	case isRequestError(err):
		return nil, err
	case needsSuccessor(err) && ctx.Err() == nil:
		newest, err = x.replace(ctx, old, always, q.program.Layout())
	default:
		// The version is too old, the files are too many, or the program has failed. It may have failed for a file that
		// the version lacks.
		return nil, scanNeeded{err}
	}
	if errors.Is(err, errStale) || errors.Is(err, checkpoint.ErrCorrupt) { // a snapshot knows other ways
		return nil, scanNeeded{err}
	}
	if err != nil {
		return nil, err
	}
	return x.selectAgain(ctx, q, newest)
}

// suspects reports whether a selection should look for another checkpoint, because files seem to be missing. The head
// may be wrong instead, and for good: it counts a file twice that a commit has added again. So after the first
// selections, the number of selections between two searches doubles.
func (x *Index) suspects(g *generation) bool {
	lacks, known := g.lacksFiles(x.o.Head())
	if known && !lacks {
		x.lacking.Store(0)
		return false
	}
	if !known && x.lacking.Load() == 0 {
		return false
	}
	n := x.lacking.Add(1)
	return n <= retryAfter || bits.OnesCount64(uint64(n)) == 1
}

// needsSuccessor reports whether a new generation may do what has failed.
func needsSuccessor(err error) bool {
	_, inCheckpoint := errors.AsType[*checkpoint.Error](err)
	return inCheckpoint || errors.Is(err, errStale)
}

// selectAgain is selectInMemory after [Index.replace], which has returned newest.
func (x *Index) selectAgain(ctx context.Context, q query, newest int64) ([]Match, error) {
	g := x.acquire()
	defer g.release()
	if g == nil {
		return nil, scanNeeded{x.whyAbsent()}
	}
	a, err := x.find(ctx, g, q)
	if isRequestError(err) {
		return nil, err
	}
	if errors.Is(err, checkpoint.ErrCorrupt) { // the next generation would have the same checkpoint
		x.abandon(g, err, retryAfter)
	}
	if err != nil || a.doubtful && g.base < newest {
		return nil, scanNeeded{cmp.Or(err, errDoubtful)}
	}
	return a.matches, nil
}

// find is [Index.findOnce], with one retry after a failed request. Backing off is left to the store.
func (x *Index) find(ctx context.Context, g *generation, q query) (answer, error) {
	a, err := x.findOnce(ctx, g, q)
	if isRequestError(err) && ctx.Err() == nil {
		return x.findOnce(ctx, g, q)
	}
	return a, err
}

// findOnce is [generation.find], with all that has to happen before and after it. g may be nil.
func (x *Index) findOnce(ctx context.Context, g *generation, q query) (answer, error) {
	if g == nil || g.basis.Outdated() {
		return answer{}, errStale
	}
	if err := g.catchUp(ctx, q.Number, x.gaps.Load()); err != nil {
		return answer{}, err
	}
	began := time.Now()
	a, err := g.find(ctx, q)
	g.selectedAt.Store(g.recent.version())
	g.markSearched()
	g.shrink()
	x.warnOfDownloads(g)
	if a.scanned || err == nil && g.tooLarge() {
		x.scans.tell(ctx, q.Version, errTooLarge, began)
	}
	if !isRequestError(err) || g.overflows() { // invariant 7
		x.startUpkeep(g)
	}
	if err != nil {
		return a, err
	}
	return a, g.confirm(ctx, q.Version, a.matches)
}

// confirm returns errStale if a new snapshot of the version may not have the files as they were found (invariant 1).
func (g *generation) confirm(ctx context.Context, at Version, found []Match) error {
	if g.basis.Outdated() {
		return errStale
	}
	if !slices.ContainsFunc(found, func(m Match) bool { return ledger.MayBeRespelled(m.Add.Path) }) {
		return nil
	}
	respelling, err := g.log.Respelling(ctx, g.basis.Checkpoint)
	if err != nil {
		return commitFailure(err)
	}
	if respelling != ledger.NoCheckpoint && respelling.Version <= at.Number { // the committer compares a later one
		return errStale
	}
	return nil
}

// scanLog is SelectParts without the files in memory. cause says why they can't answer.
func (x *Index) scanLog(ctx context.Context, at Version, p *vectorized.Program, cause error, visit PartVisitor) error {
	scan := func(s *deltalog.Snapshot) error { return ScanParts(ctx, s, p, x.o.Stats, visit) }
	return x.withSnapshot(ctx, at, cause, scan)
}

// withSnapshot scans a new snapshot of a version, when it is its turn.
func (x *Index) withSnapshot(ctx context.Context, at Version, cause error, scan func(*deltalog.Snapshot) error) error {
	end, err := x.scans.begin(ctx, at, cause)
	if err != nil {
		return err
	}
	defer end()
	s, err := x.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &at.Number})
	if gone, ok := errors.AsType[*deltalog.VersionError](err); ok && gone.Newest < at.Number {
		return fmt.Errorf("%w: %w", err, deltalog.ErrReplaced)
	}
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	if s.Metadata.ID != at.TableID {
		return fmt.Errorf("version %d now belongs to table %s: %w", at.Number, s.Metadata.ID, deltalog.ErrReplaced)
	}
	return scan(s)
}
