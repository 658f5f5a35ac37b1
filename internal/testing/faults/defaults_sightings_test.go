package faults

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// withHeaders is a bucket like S3 that shows the conditional writes of Delta in downloads, and not in listings.
type withHeaders struct {
	likeS3
	conditional *sync.Map // by the names of commits
}

func (s withHeaders) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	data, entry, err := s.likeS3.Get(ctx, name, limit)
	_, entry.Conditional = s.conditional.Load(name)
	return data, entry, err
}

// A sightings is a table with many kinds of writers, and a model of what a search must find in it.
type sightings struct {
	*world
	conditional sync.Map

	newest     int64     // the version of the last commit that may overwrite; 0 if there is none
	at         time.Time // of that commit
	unexamined int       // how many later commits were written without this release
}

func (s *sightings) connect() logstore.Store {
	return withHeaders{s.world.connect().(likeS3), &s.conditional}
}

// step lets one writer commit.
func (s *sightings) step(t *rapid.T) {
	commits := rapid.SampledFrom([]int{1, 1, 2, 5, 20, 64, 70}).Draw(t, "commits")
	switch rapid.SampledFrom([]string{"unsafe", "conditional", "safe", "ours", "ours", "time"}).Draw(t, "writer") {
	case "unsafe":
		s.commitAs(rapid.SampledFrom(overwriting).Draw(t, "engine"))
		s.newest = s.version()
		s.at = time.Now()
		s.unexamined = 0
	case "conditional":
		for range min(commits, 5) {
			s.conditional.Store(deltalog.CommitName(s.version()+1), true)
			s.commitAs("Apache-Spark/4.3.0 Delta-Lake/4.5.0")
			s.unexamined++
		}
	case "safe":
		engine := rapid.SampledFrom([]string{"deltaskip/an earlier release", "delta-rs:py-1.8.0"}).Draw(t, "engine")
		for range min(commits, 20) {
			s.commitAs(engine)
			s.unexamined++
		}
	case "ours":
		s.commitOwn(t, commits)
	case "time":
		time.Sleep(rapid.SampledFrom([]time.Duration{time.Hour, 3 * day}).Draw(t, "pause"))
	}
}

// commitOwn commits by a process that doesn't refuse to. It may use Spark's name, and end with a restore.
func (s *sightings) commitOwn(t *rapid.T, commits int) {
	o := quiet
	policies := []conflict.SparkPolicy{conflict.WarnOfSpark, conflict.TrustSpark}
	o.Commit.Spark = rapid.SampledFrom(policies).Draw(t, "policy")
	o.Commit.Engine = rapid.SampledFrom([]string{"", spark}).Draw(t, "name")
	o.NoChecksums = rapid.Bool().Draw(t, "no checksum files")
	table := must(deltaskip.Open(ctx, s.connect(), o))
	defer table.Close()
	for range commits {
		must(table.Append(ctx, rowOf(1)))
	}
	if rapid.Bool().Draw(t, "restore") {
		must(table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
	}
}

// A writer refuses exactly if the log has a recent unsafe commit, whatever was committed after it. The exception is an
// unsafe commit that is 64 or more versions back, and is followed by a commit without a stated run.
func TestNoCommitHidesASighting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			s := &sightings{world: &world{files: &storetest.Mem{}, overwritten: true}}
			s.properties = map[string]string{"delta.checkpointInterval": "10"}
			s.create(1)
			route := routes[drawRoute(t)]
			var writer writer
			opensFirst := rapid.Bool().Draw(t, "the writer is open before")
			if opensFirst {
				writer = route(s.connect())
			}
			for range rapid.IntRange(1, 5).Draw(t, "steps") {
				s.step(t)
			}
			time.Sleep(time.Hour)
			if !opensFirst {
				writer = route(s.connect())
			}
			defer writer.close()

			counts := s.newest > 0 && time.Since(s.at) < 8*day
			mayBeMissed := s.version()-s.newest >= 64 && s.unexamined > 0
			err := writer.write(2, noWork)
			refused := errors.Is(err, conflict.ErrSpark)
			if err != nil && !refused || refused && !counts || !refused && counts && !mayBeMissed {
				t.Fatalf("version %d may overwrite, and the log ends with %d: got %v", s.newest, s.version(), err)
			}
		})
	})
}

// The commit that Spark has replaced was in the runs of our later commits and checksum files.
func TestAnOverwrittenCommitIsPassedOn(t *testing.T) {
	someRoutes(t, 4, func(t *testing.T, w *world, route string) {
		w.overwritten = true
		o := quiet
		o.Commit.Spark = conflict.WarnOfSpark
		victim := must(deltaskip.Open(ctx, w.connect(), o))
		defer victim.Close()
		lost := must(victim.Append(ctx, rowOf(1))).Version
		must(victim.Append(ctx, rowOf(2)))
		time.Sleep(time.Second)
		if err := w.files.Put(ctx, deltalog.CommitName(lost), commitBy(spark)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute) // until the victim has compared its commits
		for range 70 {
			must(victim.Append(ctx, rowOf(3)))
		}
		writer := routes[route](w.connect())
		defer writer.close()
		if err := writer.write(4, noWork); !errors.Is(err, conflict.ErrSpark) {
			t.Errorf("got %v", err)
		}
	})
}

// The victim has ended before the overwrite, so only the times in the listing show it.
func TestAnOverwrittenCommitCountsAfterItsWriterHasEnded(t *testing.T) {
	for _, earlier := range []int{0, 110} { // only a young table has a checksum file for each version
		synctest.Test(t, func(t *testing.T) {
			w := &world{files: &storetest.Mem{}, overwritten: true}
			w.create(idsFrom(1, earlier)...)
			victim := must(deltaskip.Open(ctx, w.connect(), quiet))
			must(victim.Append(ctx, rowOf(1)))
			lost := must(victim.Append(ctx, rowOf(2))).Version
			must(victim.Append(ctx, rowOf(3)))
			victim.Close()
			time.Sleep(2 * time.Second)
			if err := w.files.Put(ctx, deltalog.CommitName(lost), commitBy(spark)); err != nil {
				t.Fatal(err)
			}
			writer := routes["Append"](w.connect())
			defer writer.close()
			if err := writer.write(4, noWork); !errors.Is(err, conflict.ErrSpark) {
				t.Errorf("after %d commits: %v", earlier, err)
			}
		})
	}
}

// A transaction of the dropped table has a longer run of safe versions than the new table has versions.
func TestAnOldTransactionHidesNoSightingInANewTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}, overwritten: true}
		w.create(idsFrom(1, 9)...)
		c := must(conflict.NewCommitter(ctx, deltalog.Open(w.connect(), deltalog.Options{}), conflict.CommitOptions{}))
		defer c.Close()
		old := must(c.Begin(ctx))
		time.Sleep(time.Hour)
		w.drop(0)
		w.create()
		w.commitAs(spark)
		w.append(1, 2)
		if err := c.Refresh(ctx); err != nil {
			t.Fatal(err)
		}
		_ = c.Validate(ctx, old) // it may or may not notice the drop
		if err := c.Validate(ctx, must(c.Begin(ctx))); !errors.Is(err, conflict.ErrSpark) {
			t.Errorf("got %v", err)
		}
	})
}

func TestValidateShowsTheRefusalAndItsRemedy(t *testing.T) {
	for engine, remedy := range map[string]string{
		spark:      "conditional writes",
		kernel:     "io.delta.kernel.logStore.s3a.impl=io.delta.storage.S3LogStore",
		standalone: "never writes at the same time",
		databricks: "Unity Catalog",
	} {
		w := &world{files: &storetest.Mem{}, overwritten: true}
		w.create(1)
		w.commitAs(engine)
		c := must(conflict.NewCommitter(ctx, deltalog.Open(w.connect(), deltalog.Options{}), conflict.CommitOptions{}))
		defer c.Close()
		err := c.Validate(ctx, must(c.Begin(ctx)))
		if !errors.Is(err, conflict.ErrSpark) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("beside %s: %v", engine, err)
		}
	}
}
