package maintenance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/store/volume"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// batchFiles is how many files are deleted after one poll of the newest commits.
	batchFiles = 2000
	// commitsAhead is how many commits are read at once.
	commitsAhead = 16
	// Tombstones have the times of their writers' clocks. So the commits are read for tombstoneSlack beyond the time
	// from which tombstones tell the rest, and then fewCommits more, which in a quiet table is all of them.
	tombstoneSlack = 10 * time.Minute
	fewCommits     = 100
	// loggedNames is how many files of a batch the logger is told by name.
	loggedNames = 10

	changeDataDir = "_change_data/"
)

// errOutdated ends a vacuum whose premises no longer hold.
var errOutdated = errors.New("the table has changed since the files were found: find them again")

// A garbage is the one rule by which data files, deletion vectors and change data are deleted. [FindUnused] takes its
// candidates from the table's folder, and [Tidy] from the commits that removed them. A candidate stays if
//
//   - it was written after the cutoff, or at an unknown time;
//   - a version names it that was the newest at the cutoff or later;
//   - a version names it that the caller is reading, or a later one;
//   - a commit names it that is under way, in this process or, by its notice, in another;
//   - the vacuum reads a commit that has added it, and none that has removed it since: see [unremoved].
//
// These rules ignore the case of names.
//
// A remove proves nothing by itself. The data file may have stayed with another deletion vector, a file of vectors
// serves many data files, and a restore adds old files again. By default, a vacuum also needs proof that the file is
// the table's own: see [garbage.isOwn].
type garbage struct {
	log    *deltalog.Log // uncached
	store  logstore.Store
	head   *deltalog.Head // the newest version whose files are in needed
	caller FilesOptions
	found  *Findings
	logger *slog.Logger // may be nil
	// yields makes the vacuum end if the caller begins to read an older version. Otherwise it spares those files.
	yields bool
	// daily means that the same search runs again and again, so it needn't try all files of a refused folder.
	daily bool

	now     time.Time
	cutoff  time.Time // now, minus the retention
	horizon time.Time // the newest version has tombstones for the files that were added after this time
	oldest  int64     // needed has the files of this version and of all later ones
	read    int64     // the commits after oldest were read up to this version

	needed  *fileNames
	removed *fileNames // the files that the log is known to have removed, whatever their age is
	folder  tableFolder

	waiting     *fileNames // data files that were removed after the cutoff
	lastRemoved time.Time  // of these
}

// filesKept returns for how long a table keeps its files.
func filesKept(m *action.Metadata) (time.Duration, error) {
	kept, err := property.FilesKept(m.Configuration)
	return max(kept, minAge), err
}

// newGarbage notes what a version needs at a time. nil means the newest version. The caller goes on with keepVersion or
// keepCommits.
func newGarbage(
	ctx context.Context, log *deltalog.Log, version *int64, now time.Time, o FilesOptions, found *Findings,
) (*garbage, error) {
	began := time.Now()
	newest, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: version, LowMemory: true})
	if err != nil {
		return nil, err
	}
	defer newest.Close() // only read: nothing is lost when closing fails
	head := newest.Head()
	ctx, end := labels.Begin(ctx, labels.Cleanup, "", head.Metadata)
	defer end()
	if err := checkCleanable(head.Protocol, head.Metadata); err != nil {
		return nil, err
	}
	// A checkpoint drops the tombstones that had expired when it was written, which may have been a moment ago.
	tombstonesKept, err := property.FilesKept(head.Metadata.Configuration)
	if err != nil {
		return nil, err
	}
	kept, err := filesKept(head.Metadata)
	if err != nil {
		return nil, err
	}
	opened := latest(clock(o.Now).Add(time.Since(began)), head.Entry.ModTime)
	g := &garbage{
		log: log, store: log.Guarded(), head: head, caller: o, found: found, oldest: head.Version,
		now: now, cutoff: now.Add(-kept), horizon: opened.Add(tombstoneSlack - tombstonesKept),
		needed: newFilesInUse(log.Guarded()), removed: newExactNames(), waiting: newFileNames(),
		folder: tableFolder{partitions: partitionPrefixes(newest)},
	}
	if err := g.keepSnapshot(ctx, newest); err != nil {
		return nil, err
	}
	return g, errors.Join(g.needed.addInUse(o.InUse), g.needed.addLog(ctx, g.store))
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// keepSnapshot keeps the files of a version, and those that it has removed since the cutoff.
func (g *garbage) keepSnapshot(ctx context.Context, s *deltalog.Snapshot) error {
	return s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		// Readers use even a wrong checkpoint, so its files stay. This pass also counts them for the comparison.
		if err := g.keepFiles(ctx, s); err != nil {
			return err
		}
		v, err := s.Compare(ctx)
		if err != nil {
			return err
		}
		g.found.note(v)
		return s.WithCorrection(ctx, v.Mismatch, func(right *deltalog.Snapshot) error {
			if right != s {
				if err := g.keepFiles(ctx, right); err != nil {
					return err
				}
			}
			return g.noteTombstones(ctx, right)
		})
	})
}

// keepFiles keeps the files of a version. Those of the newest one are expected in the table's folder.
func (g *garbage) keepFiles(ctx context.Context, s *deltalog.Snapshot) error {
	// With the sizes, verifying the checkpoint needs no pass of its own.
	for files, err := range s.Columns(ctx, storedadds.Identity|storedadds.Size) {
		if err == nil {
			err = g.needed.addFiles(files)
		}
		if err != nil {
			return err
		}
		if s.Version != g.head.Version {
			continue
		}
		for _, path := range files.Paths {
			g.needed.expect(path)
		}
	}
	return nil
}

// noteTombstones keeps the files that a version has removed since the cutoff.
func (g *garbage) noteTombstones(ctx context.Context, s *deltalog.Snapshot) error {
	for r, err := range s.BriefRemoves(ctx) {
		if err != nil {
			return err
		}
		for _, name := range namedBy(r.Path, r.DeletionVector) {
			g.removed.put(name)
		}
		if r.DeletionTimestamp != nil && *r.DeletionTimestamp < g.cutoff.UnixMilli() {
			continue
		}
		// Otherwise only its deletion vector was replaced.
		if r.DeletionTimestamp != nil && (!g.needed.has(r.Path) || g.waiting.has(r.Path)) {
			g.waiting.addPath(r.Path)
			g.lastRemoved = latest(g.lastRemoved, time.UnixMilli(*r.DeletionTimestamp))
		}
		if err := g.needed.addAction(r); err != nil {
			return err
		}
	}
	return nil
}

// keepVersion keeps the files of a version and of all later ones. If the log doesn't reach back that far, it begins
// with the oldest version that the log has.
func (g *garbage) keepVersion(ctx context.Context, version int64) error {
	s, err := g.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if gone, ok := errors.AsType[*deltalog.VersionError](err); ok {
		s, err = g.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &gone.Oldest, LowMemory: true})
	}
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	if err := g.keepSnapshot(ctx, s); err != nil {
		return err
	}
	if err := g.keepCommits(ctx, s.Version); err != nil {
		return err
	}
	g.oldest = version
	// The changes of the version belong to it, and no snapshot names their files.
	if !s.Head().Entry.ModTime.After(g.cutoff) {
		return nil
	}
	c, err := g.log.Commit(ctx, s.Version)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return g.needed.addAdded(c)
}

// keepCommits keeps the files of the versions after one whose own files are kept already. A file that was added since
// is in the newest version, or has been removed again. Reading every commit for the latter would take a request for
// each, in each round. So this reads the commits up to the horizon, and leaves the later ones to the tombstones.
func (g *garbage) keepCommits(ctx context.Context, version int64) error {
	g.oldest, g.read = version, version
	last, beyond := version, 0
	for e, f := range (&logCleaner{store: g.store, from: version + 1}).logFiles(ctx) {
		if f.err != nil {
			return f.err
		}
		if f.kind != commitFile || f.hidden {
			continue
		}
		if e.ModTime.After(g.horizon) {
			beyond++
		}
		if beyond > fewCommits {
			break
		}
		last = f.version
	}
	return g.readUpTo(ctx, min(last, g.head.Version))
}

// keepChangeData keeps the change data of all versions that are kept. It has no tombstones, and a slow writer commits
// it long after it was written. So this reads every commit.
func (g *garbage) keepChangeData(ctx context.Context) error { return g.readUpTo(ctx, g.head.Version) }

func (g *garbage) readUpTo(ctx context.Context, version int64) error {
	for c, err := range readCommits(ctx, g.log, g.read, version) {
		if err == nil {
			err = g.needed.addAdded(c)
		}
		if err != nil {
			return err
		}
		g.read = c.Version
	}
	return nil
}

// readCommits yields the commits after one version, up to another.
func readCommits(ctx context.Context, log *deltalog.Log, after, last int64) iter.Seq2[*deltalog.Commit, error] {
	return logtail.Read(ctx, after+1, last, commitsAhead, log.Commit)
}

// has reports whether a file is garbage, as far as the log has been read.
func (g *garbage) has(e logstore.Entry) bool {
	if e.ModTime.IsZero() || g.needed.has(e.Name) {
		return false
	}
	return e.ModTime.Before(g.cutoff) && !g.folder.isHidden(e.Name)
}

// These match the names that Delta's writers give to files of deletion vectors and of change data.
var (
	prefixedFile = lazy.Regexp(
		`^(?:([0-9A-Za-z]+)/)?(deletion_vector_[0-9a-f-]{36}\.bin|cdc-\d+-[0-9a-f-]{36}[^/]*\.parquet)$`)
	changeDataFile = lazy.Regexp(`^` + changeDataDir + `(.+/)?(cdc|part)-\d+-[0-9a-f-]{36}[^/]*\.parquet$`)
)

// isPrefixedFile reports whether a name is that of deletion vectors or change data, in the table's directory or under a
// random prefix. A copy in another directory is somebody's backup.
func isPrefixedFile(m *action.Metadata, name string) bool {
	match := prefixedFile().FindStringSubmatch(name)
	return match != nil && (match[1] == "" || isRandomPrefix(m, match[1]))
}

// isOwn reports whether a file provably belongs to the table: its log has removed the file, or the file was written for
// it. Anybody may name a Parquet file as Delta's writers do, so a data file needs the proof in its name. The other
// kinds are of use to no one but the table in whose folder they were written.
func (g *garbage) isOwn(e logstore.Entry) bool {
	m := g.head.Metadata
	if g.removed.has(e.Name) || filename.IsOf(m.ID, strings.TrimPrefix(e.Name, changeDataDir)) {
		return true
	}
	ofDelta := changeDataFile().MatchString(e.Name) || isPrefixedFile(m, e.Name) ||
		incomplete().MatchString(path.Base(e.Name))
	return ofDelta && m.CreatedTime != nil && e.ModTime.UnixMilli() >= *m.CreatedTime
}

// delete deletes the files that nothing has come to need since they were found. It returns how many it has deleted, and
// their size.
func (g *garbage) delete(ctx context.Context, files []logstore.Entry, refused *refusals) (n, bytes int64, err error) {
	for batch := range slices.Chunk(files, batchFiles) {
		gone, err := g.deleteBatch(ctx, slices.Clone(batch), refused)
		g.report(gone)
		n += int64(len(gone))
		bytes += sizeOf(gone)
		if err != nil {
			return n, bytes, err
		}
	}
	return n, bytes, nil
}

// deleteBatch is the vacuum's side of package notice. It returns the deleted files.
func (g *garbage) deleteBatch(
	ctx context.Context, files []logstore.Entry, refused *refusals,
) ([]logstore.Entry, error) {
	ctx, cancel := alarm.WithTimeout(ctx, notice.Valid)
	defer cancel()
	posted, err := notice.Post(ctx, g.store, notice.Delete, namesOf(files))
	if volume.IsFull(err) {
		return nil, fmt.Errorf("%w: a vacuum needs a little space before it can delete anything: "+
			"free a megabyte outside the table, and run it again", err)
	}
	if err != nil {
		return nil, refused.tolerate(err)
	}
	if refusal.Is(asRefusal(posted.Undeleted)) {
		g.found.warnRefused("expired notices stay in "+notice.Dir, posted.Undeleted)
	}
	if err := g.catchUp(ctx); err != nil {
		posted.Withdraw(ctx)
		return nil, err
	}
	if g.needed.incomplete != nil {
		posted.Withdraw(ctx)
		return nil, refused.tolerate(g.needed.incomplete)
	}
	files = slices.DeleteFunc(files, func(e logstore.Entry) bool {
		return posted.Contested[e.Name] || g.needed.has(e.Name)
	})
	d := newDeletion(g.store, refused, files)
	if g.daily {
		err = d.trySparingly(ctx)
	} else {
		err = d.tryAll(ctx)
	}
	posted.Narrow(ctx, namesOf(d.with(inDoubt)))
	gone := d.with(deleted)
	directoriesOf(gone).removeEmpty(ctx, g.store)
	return gone, err
}

// catchUp keeps the files that the caller and the newest commits have come to need.
func (g *garbage) catchUp(ctx context.Context) error {
	if err := g.needed.addInUse(g.caller.InUse); err != nil { // first, because a transaction ends after its commit
		return err
	}
	if version, ok := g.caller.reading(); ok && version < g.oldest {
		if g.yields {
			return errOutdated
		}
		if err := g.keepVersion(ctx, version); err != nil {
			return err
		}
	}
	if err := g.log.CheckNotReplaced(ctx, g.head); err != nil {
		return err
	}
	newer, err := g.log.TrustedSince(ctx, g.head.Version)
	if err != nil {
		return err
	}
	listed := fileindex.AsListed(ctx, newer)
	for c, err := range readCommits(listed, g.log, g.head.Version, g.head.Version+int64(len(newer))) {
		if err == nil {
			err = g.follow(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// follow moves on by a commit. It fails if the table's owner may now want to keep more.
func (g *garbage) follow(c *deltalog.Commit) error {
	next, err := g.head.After(c)
	if err != nil {
		return err
	}
	changed := func(key string) bool { return next.Metadata.Configuration[key] != g.head.Metadata.Configuration[key] }
	keys := []string{property.FileRetention, property.LogRetention, property.LogCleanup, property.AutoVacuum}
	if slices.ContainsFunc(keys, changed) {
		return errOutdated
	}
	if err := checkCleanable(next.Protocol, next.Metadata); err != nil {
		return fmt.Errorf("%w: %w", errOutdated, err)
	}
	if err := g.needed.addAdded(c); err != nil {
		return err
	}
	g.head = next
	return nil
}

func (g *garbage) report(deleted []logstore.Entry) {
	if g.logger == nil || len(deleted) == 0 {
		return
	}
	g.logger.Info("deltaskip: deleted files that no version needs any more ("+property.AutoVacuum+")",
		"files", len(deleted), "bytes", sizeOf(deleted),
		"first", namesOf(deleted[:min(len(deleted), loggedNames)]))
}

func namesOf(files []logstore.Entry) []string {
	names := make([]string, len(files))
	for i, e := range files {
		names[i] = e.Name
	}
	return names
}

func sizeOf(files []logstore.Entry) (bytes int64) {
	for _, e := range files {
		bytes += e.Size
	}
	return bytes
}
