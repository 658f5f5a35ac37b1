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
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/logstore"
)

// A SparkPolicy says what a committer does if the table has a writer that may overwrite commits. Such a writer looks
// whether a version exists, and then writes that version, whatever came in between. Here, "Spark" stands for all of
// them: Delta on Spark, Delta Kernel for Java and Delta Standalone, and so the sinks of Flink. It also stands for
// Databricks, which guarantees safe commits on S3 only among the writers of one workspace.
//
// They overwrite only on S3 and in local directories, and never in tables of a catalog. On S3, a commit doesn't count
// if it was created by a conditional write, as Delta 4.5 does by default: see [logstore.Entry].
type SparkPolicy uint8

const (
	// RefuseSpark refuses to commit to a table to which Spark has committed in the last eight days, by an error that
	// matches [ErrSpark]. The table property deltaskip.trustSpark = true lifts that for all writers. It is the default.
	RefuseSpark SparkPolicy = iota
	// WarnOfSpark commits all the same, at the risk of losing acknowledged commits. Both policies report Spark once, by
	// the event [SparkSeen], and commits that were overwritten as [OverwrittenError]. A committer without an observer
	// logs these to [slog.Default].
	WarnOfSpark
	// TrustSpark is for tables where no Spark can overwrite a commit. There is then nothing to report. Other committers
	// with the same [deltalog.Log] then trust its commits and batches, too.
	TrustSpark
)

// ErrSpark matches the error of a transaction that was rejected because of [RefuseSpark]. Nothing was written,
// unless the error also matches [ErrOutcomeUnknown]: the transaction had been offered for a shared version by then.
var ErrSpark = errors.New("this store lets Spark and some other engines overwrite the commits of other writers")

// SparkSeen reports that a writer which may overwrite the commits of this program has committed to the table lately:
// see [SparkPolicy]. Each committer reports it once.
type SparkSeen struct {
	Winner WinnerInfo // a commit by that writer

	isLocal bool // the table is in a local directory
}

func (SparkSeen) event() {}

// String says what to do.
func (e SparkSeen) String() string {
	return fmt.Sprintf("%s has committed to this table (version %d), and can overwrite the commits of other writers "+
		"in this store. %s", e.Winner.Engine, e.Winner.Version, e.remedy())
}

// remedy says how to go on beside the writer.
func (e SparkSeen) remedy() string {
	const trust = "the table property " + property.TrustSpark + "=true (deltaskip alter --set)"
	const takesTurns = "Set " + trust + " if that engine never writes at the same time as other programs"
	const afterward = " (see docs/other-engines.md). Its earlier commits count for eight days, " +
		"unless you then set " + trust
	engine := hazards.EngineOf(e.Winner.Engine)
	switch {
	case engine == hazards.Databricks:
		return "Let Unity Catalog manage the table's commits (see docs/stores.md). " + takesTurns
	case engine == hazards.Spark && !e.isLocal:
		return "Let every Spark commit by conditional writes, as Delta 4.5 does with hadoop-aws 3.4.2" + afterward
	case engine == hazards.Kernel && !e.isLocal:
		return "Give Delta Kernel the setting io.delta.kernel.logStore.s3a.impl=io.delta.storage.S3LogStore" + afterward
	}
	return takesTurns + " (see docs/other-engines.md)"
}

// sparkStays is for how long Spark counts as a writer of the table after a commit. Many jobs run once a day, some once
// a week.
const sparkStays = 8 * 24 * time.Hour

// A sparkDetector notices the writers that may overwrite commits. commit_spark_search.go has its search.
type sparkDetector struct {
	c *Committer

	searching *semaphore.Weighted // held during a search
	verified  *hazards.Commit     // the last suspect that was read again; protected by searching

	mu       sync.Mutex
	searched safeRange   // the result of the last search; changing it needs searching, too
	seen     *WinnerInfo // the latest commit by Spark that was noticed
	seenIn   string      // the id of its table
	reported bool
}

// see examines a commit whose entry is from the store itself.
func (s *sparkDetector) see(c *deltalog.Commit) {
	if !hazards.MayOverwrite(c.Version, c.Info, c.Entry) {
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
		s.report(s.eventOf(info))
	}
}

func (s *sparkDetector) eventOf(seen WinnerInfo) SparkSeen {
	return SparkSeen{Winner: seen, isLocal: logstore.IsLocal(s.c.log.Guarded())}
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

// sighting returns the latest commit by Spark that still counts, or nil.
func (s *sparkDetector) sighting() *WinnerInfo {
	table := s.table()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil || s.seenIn != table || s.isOver(*s.seen) {
		return nil
	}
	return s.seen
}

// checkSpark returns an error if a transaction must not be written because of Spark.
func (c *Committer) checkSpark(ctx context.Context, t *candidate) error {
	if c.watch == nil {
		return nil
	}
	return c.watch.refuse(ctx, t, c.safeBefore(t))
}

// refuse is [Committer.checkSpark] for the version after a range. It never refuses the change that sets the property.
func (s *sparkDetector) refuse(ctx context.Context, t *candidate, safe safeRange) error {
	if trustsSpark(t.metadata) || trustsSpark(t.txn.Metadata) {
		return nil
	}
	err := s.search(ctx, safe)
	switch {
	case s.c.o.Spark != RefuseSpark: // the search has reported Spark, or the next one will
		return nil
	case err != nil && temporary(err):
		return fmt.Errorf("looking for commits by Spark: %w: %w", logstore.ErrNotWritten, err)
	case err != nil: // ErrNotWritten would cause a retry
		return fmt.Errorf("looking for commits by Spark: %w", err)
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
	return fmt.Errorf("not committed: %w, and one of them has written to this table (%s). %s",
		ErrSpark, seen, s.eventOf(*seen).remedy())
}
