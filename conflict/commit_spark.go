package conflict

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A SparkPolicy says what a committer does if open-source Delta on Spark writes to the same table in a store where it
// may overwrite commits. By default, it does so on S3 and in local directories: it looks whether a version exists, and
// then writes that version, whatever came in between. It never does on Azure, Google Cloud Storage and HDFS, nor on
// tables of a catalog.
//
// The policy also applies to Databricks, which guarantees safe commits on S3 only among the writers of one workspace.
type SparkPolicy uint8

const (
	// RefuseSpark refuses to commit to a table to which Spark has committed in the last eight days, by an error that
	// matches [ErrSpark]. The table property deltaskip.trustSpark = true lifts that for all writers. It is the default.
	RefuseSpark SparkPolicy = iota
	// WarnOfSpark commits all the same, at the risk of losing acknowledged commits. Both policies report Spark once, by
	// the event [SparkSeen], and commits that were overwritten as [OverwrittenError]. A committer without an observer
	// logs these to [slog.Default].
	WarnOfSpark
	// TrustSpark is for tables where every Spark creates commits on condition, by another log store. There is then
	// nothing to report. Other committers with the same [deltalog.Log] then trust its commits and batches, too.
	TrustSpark
)

// ErrSpark matches the error of a transaction that was rejected because of [RefuseSpark]. Nothing was written,
// unless the error also matches [ErrOutcomeUnknown]: the transaction had been offered for a shared version by then.
var ErrSpark = errors.New("this store lets Delta on Spark overwrite the commits of other writers")

// SparkSeen reports that open-source Delta on Spark has committed to the table lately, in a store where it may
// overwrite the commits of this program. Each committer reports it once.
type SparkSeen struct {
	Winner WinnerInfo // a commit by Spark
}

func (SparkSeen) event() {}

// String says what to do.
func (e SparkSeen) String() string {
	return fmt.Sprintf("%s has committed to this table (version %d), and can overwrite the commits of other writers "+
		"in this store. %s", e.Winner.Engine, e.Winner.Version, sparkRemedy(e.Winner))
}

// sparkRemedy says how to go on beside the writer of a commit.
func sparkRemedy(seen WinnerInfo) string {
	const trust = "Set the table property " + property.TrustSpark + "=true (deltaskip alter --set) if "
	if hazards.IsDatabricks(seen.Engine) {
		return "Let Unity Catalog manage the table's commits (see docs/stores.md). " +
			trust + "Databricks never writes at the same time as other programs"
	}
	return trust + "Spark never writes at the same time as other programs, " +
		"or if the table is on S3 and every Spark has a log store with conditional writes (see docs/stores.md)"
}

const (
	// sparkStays is for how long Spark counts as a writer of the table after a commit. Many jobs run once a day, some
	// once a week.
	sparkStays = 8 * 24 * time.Hour
	// lookBack is how many commits before its first one a committer examines. One that refuses to write beside Spark
	// looks further.
	lookBack, lookBackToRefuse = 4, 64
	// These are how many of the commits that it has skipped a committer examines: for each comparison, or before each
	// write. Without a limit, a rare writer would read the whole log of a busy table.
	skippedToWarn, skippedToRefuse = 64, 256
)

// A sparkDetector notices Delta on Spark among the commits of a table.
type sparkDetector struct {
	c *Committer

	searching *semaphore.Weighted // held while unread commits are examined
	examined  int64               // the version up to which they have been
	searched  *history            // that this version belongs to; nil before the first search

	mu       sync.Mutex
	seen     *WinnerInfo // the latest commit by Spark that was noticed
	seenIn   string      // the id of its table
	reported bool
}

// see examines a commit.
func (s *sparkDetector) see(c *deltalog.Commit) {
	if c == nil || !hazards.MayOverwrite(c.Info) {
		return
	}
	info := InfoOf(c)
	if s.isOver(info) {
		return
	}
	trusted := s.isTrusted()
	table := s.table()
	s.mu.Lock()
	if s.seen == nil || s.seenIn != table || info.Timestamp.After(s.seen.Timestamp) {
		s.seen = &info
		s.seenIn = table
	}
	reports := !s.reported && !trusted
	s.reported = s.reported || reports
	s.mu.Unlock()
	if reports {
		s.report(SparkSeen{info})
	}
}

// table returns the id of the newest table that is known, or "". Another table may take its place.
func (s *sparkDetector) table() string {
	if head := s.c.Head(); head != nil {
		return head.Metadata.ID
	}
	return ""
}

// isOver reports whether a commit by Spark is too old to count.
func (s *sparkDetector) isOver(seen WinnerInfo) bool {
	return s.c.o.Clock.Now().Sub(seen.Timestamp) > sparkStays
}

// isTrusted is trustsSpark for the newest version that is known.
func (s *sparkDetector) isTrusted() bool {
	head := s.c.Head()
	return head != nil && trustsSpark(head.Metadata)
}

// trustsSpark reports whether a table declares that Spark overwrites none of its commits. m may be nil.
func trustsSpark(m *action.Metadata) bool { return m != nil && m.Enabled(property.TrustSpark) }

// report reports an event that belongs to no call.
func (s *sparkDetector) report(e Event) {
	s.c.checker.alert(s.c.opened, e)
}

// search examines the unread commits before a version, newest first. After an error, the next call examines the rest.
func (s *sparkDetector) search(ctx context.Context, version int64) error {
	if err := s.searching.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.searching.Release(1)
	if s.isTrusted() || s.sighting() != nil {
		return nil
	}
	history := s.c.tail.history()
	if s.searched != nil && *s.searched != history { // the same versions may have other commits
		s.examined = 0
	}
	if err := s.examine(ctx, s.firstToExamine(version), version-1); err != nil {
		return err
	}
	s.searched = &history
	s.examined = max(s.examined, version)
	return nil
}

// searchAhead begins the search that the next write would wait for. It is called while that write's files are written.
func (s *sparkDetector) searchAhead(ctx context.Context, version int64) {
	if s.c.o.Spark == RefuseSpark {
		_ = s.search(ctx, version) // after an error, the write searches again
	}
}

// firstToExamine returns how far a search from a version goes back. The caller holds searching.
func (s *sparkDetector) firstToExamine(version int64) int64 {
	refuses := s.c.o.Spark == RefuseSpark
	switch {
	case s.searched == nil && refuses:
		return version - lookBackToRefuse
	case s.searched == nil:
		return version - lookBack
	case refuses:
		return max(s.examined, version-skippedToRefuse)
	}
	return max(s.examined, version-skippedToWarn)
}

// examine reads the unread commits of some versions, until it finds one by Spark, or those that are cleaned up.
func (s *sparkDetector) examine(ctx context.Context, first, last int64) error {
	for c, err := range ordered.Map(ctx, lookBackToRefuse, s.c.hazards.Unseen(first, last), s.read, nil) {
		if errors.Is(err, logstore.ErrNotFound) {
			break
		}
		if err != nil {
			return err
		}
		if c != nil {
			s.see(c)
			s.c.hazards.See(fileindex.ForHazards(c))
		}
		if s.sighting() != nil {
			break
		}
	}
	return nil
}

// read returns the commit of a version, or nil if it is damaged or large. It examines a large one itself.
func (s *sparkDetector) read(ctx context.Context, version int64) (*deltalog.Commit, error) {
	data, entry, err := s.c.log.Guarded().Get(ctx, deltalog.CommitName(version), wholeCommit)
	if errors.Is(err, logstore.ErrTooLarge) {
		return nil, s.seeLarge(ctx, version)
	}
	if err != nil {
		return nil, err
	}
	c, err := deltalog.ParseCommit(version, entry, data)
	if err != nil {
		return nil, nil
	}
	return c, nil
}

// seeLarge examines a commit by its commitInfo alone, which Spark writes first.
func (s *sparkDetector) seeLarge(ctx context.Context, version int64) error {
	info, entry, err := s.c.log.LargeInfo(ctx, version)
	s.see(&deltalog.Commit{Version: version, Entry: entry, Info: info})
	return err
}

// sighting returns the latest commit by Spark that still counts, or nil. It includes those that only an index has read.
func (s *sparkDetector) sighting() *WinnerInfo {
	if c := s.c.hazards.BySpark(); c != nil {
		s.see(&deltalog.Commit{Version: c.Version, Entry: c.Entry, Info: c.Info})
	}
	table := s.table()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil || s.seenIn != table || s.isOver(*s.seen) {
		return nil
	}
	return s.seen
}

// refuse returns an error if a transaction must not be written as a version because of Spark. The transaction that sets
// the property is never refused.
func (s *sparkDetector) refuse(ctx context.Context, t *candidate, version int64) error {
	if trustsSpark(t.metadata) || trustsSpark(t.txn.Metadata) {
		return nil
	}
	if s.c.o.Spark != RefuseSpark {
		s.sighting() // reports it
		return nil
	}
	if err := s.search(ctx, version); err != nil {
		if !temporary(err) { // ErrNotWritten would cause a retry
			return fmt.Errorf("looking for commits by Spark: %w", err)
		}
		return fmt.Errorf("looking for commits by Spark: %w: %w", logstore.ErrNotWritten, err)
	}
	seen := s.sighting()
	if seen == nil {
		return nil
	}
	// Somebody may have set the property since the transaction's version. The write then loses, and is checked.
	if err := s.c.Refresh(ctx); err == nil && s.isTrusted() {
		return nil
	}
	if s.sighting() == nil && s.table() != t.txn.tableID() { // Spark has only written to the table before this one
		return notCommitted(errReplaced)
	}
	return fmt.Errorf("not committed: %w, and Spark has written to this table (%s). %s",
		ErrSpark, seen, sparkRemedy(*seen))
}

// wholeCommit is the size up to which a commit is read to see who wrote it.
const wholeCommit = 1 << 20
