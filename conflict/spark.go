package conflict

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A SparkPolicy says what a committer does if open-source Delta on Spark writes to the same table in a store where it
// may overwrite commits. By default, it does so on S3 and in local folders: it looks whether a version exists, and then
// writes that version, whatever came in between. It never does on Azure, Google Cloud Storage and HDFS, nor on tables
// of a catalog.
//
// The policy also applies to Databricks, which guarantees safe commits on S3 only among the writers of one workspace.
type SparkPolicy uint8

const (
	// WarnOfSpark reports Spark once, by the event [SparkSeen]. Commits that were overwritten are reported as
	// [OverwrittenError].
	WarnOfSpark SparkPolicy = iota
	// RefuseSpark also refuses to commit to such a table, by an error that matches [ErrSpark].
	RefuseSpark
	// TrustSpark is for tables where every Spark creates commits on condition, by another log store. There is then
	// nothing to report.
	TrustSpark
)

// ErrSpark matches the error of a transaction that was refused because of [RefuseSpark]. Nothing was written.
var ErrSpark = errors.New("this store lets Delta on Spark overwrite the commits of other writers")

// SparkSeen reports that open-source Delta on Spark has committed to the table lately, in a store where it may
// overwrite the commits of this program. Each committer reports it once.
type SparkSeen struct {
	Winner WinnerInfo // a commit by Spark
}

func (SparkSeen) event() {}

// String says what to do.
func (e SparkSeen) String() string {
	if isDatabricks(e.Winner.Engine) {
		return fmt.Sprintf(
			"%s has committed to this table (version %d). On S3, Databricks guarantees safe commits only "+
				"within one workspace. Overwritten commits will be reported. To prevent them, %s",
			e.Winner.Engine, e.Winner.Version, databricksRemedy)
	}
	return fmt.Sprintf(
		"%s has committed to this table (version %d). With its default log store it can overwrite commits of other "+
			"writers here. "+
			"Overwritten commits will be reported. To prevent them on S3, %s", e.Winner.Engine,
		e.Winner.Version, sparkRemedy)
}

const sparkRemedy = "give Spark a log store that creates commits on condition (see docs/stores.md), and then " +
	"set CommitOptions.Spark to TrustSpark"

const databricksRemedy = "let Unity Catalog manage the table's commits (see docs/stores.md)"

func isDatabricks(engine string) bool { return strings.HasPrefix(engine, "Databricks-Runtime/") }

// mayOverwrite reports whether a commit's engineInfo names a writer that may overwrite the commits of others.
func mayOverwrite(engine string) bool {
	return strings.HasPrefix(engine, "Apache-Spark/") || isDatabricks(engine)
}

const (
	// sparkStays is for how long Spark counts as a writer of the table after a commit. Many jobs run once a day, some
	// once a week.
	sparkStays = 8 * 24 * time.Hour
	// lookBack is how many commits before its first one a committer examines. One that refuses to write beside Spark
	// looks further.
	lookBack, lookBackToRefuse = 4, 64
)

// A sparkDetector notices Delta on Spark among the commits of a table.
type sparkDetector struct {
	c *Committer

	looking *semaphore.Weighted // held while earlier commits are examined
	looked  bool                // they have been

	mu   sync.Mutex
	seen *WinnerInfo // the first commit by Spark that was noticed
}

// see examines a commit.
func (s *sparkDetector) see(c *deltalog.Commit) {
	if c == nil || c.Info == nil || !mayOverwrite(c.Info.EngineInfo()) {
		return
	}
	info := InfoOf(c)
	if s.c.o.Clock.Now().Sub(info.Timestamp) > sparkStays {
		return
	}
	s.mu.Lock()
	first := s.seen == nil
	if first {
		s.seen = &info
	}
	s.mu.Unlock()
	if first {
		s.c.checker.observe(context.Background(), SparkSeen{info})
	}
}

// look examines the n commits before a version, unless that was done before. It leaves out large commits, and those
// that are deleted or damaged. After an error, the next call examines them again.
func (s *sparkDetector) look(ctx context.Context, version, n int64) error {
	if err := s.looking.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.looking.Release(1)
	if s.looked {
		return nil
	}
	var reading errgroup.Group
	for v := max(version-n, 0); v < version; v++ {
		reading.Go(func() error {
			data, entry, err := s.c.log.Guarded().Get(ctx, deltalog.CommitName(v), wholeCommit)
			if errors.Is(err, logstore.ErrNotFound) || errors.Is(err, logstore.ErrTooLarge) {
				return nil
			}
			if err != nil {
				return err
			}
			if c, err := deltalog.ParseCommit(v, entry, data); err == nil {
				s.see(c)
			}
			return nil
		})
	}
	err := reading.Wait()
	s.looked = err == nil
	return err
}

// refuse returns an error if a version must not be written because of Spark.
func (s *sparkDetector) refuse(ctx context.Context, version int64) error {
	if s.c.o.Spark != RefuseSpark {
		return nil
	}
	if err := s.look(ctx, version, lookBackToRefuse); err != nil {
		if !temporary(err) { // ErrNotWritten would cause a retry
			return fmt.Errorf("conflict: looking for commits by Spark: %w", err)
		}
		return fmt.Errorf("conflict: looking for commits by Spark: %w: %w", logstore.ErrNotWritten, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil {
		return nil
	}
	remedy := sparkRemedy
	if isDatabricks(s.seen.Engine) {
		remedy = databricksRemedy
	}
	return fmt.Errorf("conflict: not committed: %w, and has written to this table (%s): on S3, %s",
		ErrSpark, s.seen, remedy)
}

// wholeCommit is the size up to which a commit is read to see who wrote it.
const wholeCommit = 1 << 20
