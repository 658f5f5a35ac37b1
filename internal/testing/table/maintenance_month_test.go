package table

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

// An aging is a table in a bucket without delays, in simulated time.
type aging struct {
	*deltaskip.Table
	t      *testing.T
	bucket *bucket.Bucket
	store  logstore.Store
}

func newAging(t *testing.T, properties map[string]string) *aging {
	a := &aging{t: t, bucket: &bucket.Bucket{}}
	a.store = a.bucket.Store(bucket.Line{})
	a.Table = must(deltaskip.Create(t.Context(), a.store, idAndValue, deltaskip.Definition{Properties: properties},
		deltaskip.Options{OnError: func(err error) { t.Error(err) }}))
	t.Cleanup(a.Close)
	return a
}

// appendEvery makes n commits, each after a pause.
func (a *aging) appendEvery(pause time.Duration, n int) {
	for i := range n {
		time.Sleep(pause)
		must(a.Append(a.t.Context(), rowsFrom(int64(i), 1, 0)))
		synctest.Wait()
	}
}

// versionsWith returns the versions from one on that have a file of the log with a suffix.
func (a *aging) versionsWith(suffix string, from int64) (versions []int64) {
	for e, err := range a.store.List(a.t.Context(), deltalog.Dir, "") {
		if err != nil {
			a.t.Fatal(err)
		}
		var version int64
		if _, err := fmt.Sscanf(e.Name, deltalog.Dir+"/%d", &version); err == nil && version >= from &&
			strings.HasSuffix(e.Name, suffix) {
			versions = append(versions, version)
		}
	}
	return versions
}

func TestBusyTablesGetFewerCheckpointsAndChecksums(t *testing.T) {
	for _, tt := range []struct {
		name        string
		interval    string
		pause       time.Duration
		checkpoints []int64
		checksums   int
	}{
		{"busy", "", time.Second, []int64{100}, 4},
		{"quiet", "", time.Minute, []int64{100, 110, 120}, 26},
		{"as the owner says", "12", time.Second, []int64{108, 120}, 5}, // each checkpoint has a checksum file
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				properties := map[string]string{}
				if tt.interval != "" {
					properties["delta.checkpointInterval"] = tt.interval
				}
				a := newAging(t, properties)
				a.appendEvery(tt.pause, 125)
				a.Close()
				if got := a.versionsWith(".checkpoint.parquet", 100); !slices.Equal(got, tt.checkpoints) {
					t.Errorf("checkpoints of %v", got)
				}
				if got := a.versionsWith(".crc", 100); len(got) != tt.checksums || got[len(got)-1] != 125 {
					t.Errorf("checksum files of %v", got)
				}
			})
		})
	}
}

// The hint says that the last checkpoint had 10 GB, and the store takes an hour for the next one.
func TestCloseDropsACheckpointThatCannotBeFinished(t *testing.T) {
	for name, tt := range map[string]struct {
		bytes int64
		wait  time.Duration
	}{"at once if that is known": {10e9, 0}, "after a minute otherwise": {1000, time.Minute}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newAging(t, map[string]string{"delta.checkpointInterval": "1"})
				a.Close()
				hint := fmt.Appendf(nil, `{"version":0,"size":1000,"sizeInBytes":%d}`, tt.bytes)
				if err := a.store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", hint); err != nil {
					t.Fatal(err)
				}
				var reported []error
				a.Table = must(deltaskip.Open(t.Context(), stallingCheckpoints{a.store},
					deltaskip.Options{OnError: func(err error) { reported = append(reported, err) }}))
				a.appendEvery(0, 1)
				began := time.Now()
				a.Close()
				if waited := time.Since(began); waited > tt.wait {
					t.Errorf("Close took %v", waited)
				}
				const remedy = "`deltaskip checkpoint`, and set delta.checkpointPolicy=v2"
				if len(reported) != 1 || !errors.Is(reported[0], deltaskip.ErrUnfinished) ||
					!strings.Contains(reported[0].Error(), remedy) {
					t.Errorf("%v", reported)
				}
			})
		})
	}
}

type stallingCheckpoints struct{ logstore.Store }

func (s stallingCheckpoints) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if strings.Contains(name, ".checkpoint.") {
		<-ctx.Done()
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

var shortLived = map[string]string{
	"deltaskip.autoVacuum": "true", "delta.deletedFileRetentionDuration": "1 hour",
	"delta.logRetentionDuration": "1 day", "delta.checkpointInterval": "1",
}

func TestFilesStayWhileTheProcessReadsThem(t *testing.T) {
	for name, read := range map[string]func(a *aging, meanwhile func()){
		"a scan": func(a *aging, meanwhile func()) {
			r := must(a.Reader(a.t.Context(), deltaskip.Query{Version: new(int64(1))}))
			defer r.Release()
			meanwhile()
		},
		"changes": func(a *aging, meanwhile func()) {
			for range a.Changes(a.t.Context(), deltaskip.ChangeQuery{From: 1}) {
				meanwhile()
				return
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newAging(t, shortLived)
				a.appendEvery(0, 1)
				_, files, err := a.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
				if err != nil {
					t.Fatal(err)
				}
				exists := func() bool {
					_, _, err := a.store.Get(t.Context(), files[0].Path, 1<<20)
					return err == nil
				}
				must(a.Delete(t.Context(), "id = 0"))
				read(a, func() { a.appendEvery(time.Hour, 3) })
				if !exists() {
					t.Error("the file was deleted under its reader")
				}
				if a.appendEvery(time.Hour, 1); exists() {
					t.Error("the file is still there")
				}
			})
		})
	}
}

func TestRestoreRefusesFilesThatAreAboutToBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, shortLived)
		a.appendEvery(0, 1)
		must(a.Delete(t.Context(), "id = 0"))
		o := deltaskip.RestoreOptions{Version: new(int64(1)), DryRun: true}
		time.Sleep(45 * time.Minute)
		must(a.Restore(t.Context(), o))
		time.Sleep(10 * time.Minute)
		if _, err := a.Restore(t.Context(), o); !errors.Is(err, deltaskip.ErrFilesGone) {
			t.Error(err)
		}
		must(a.SetProperties(t.Context(), map[string]string{"deltaskip.autoVacuum": "false"}))
		must(a.Restore(t.Context(), o))
	})
}

func TestATableOnItsWayToAMillionFilesSaysSoOnce(t *testing.T) {
	for retention, warnings := range map[string]int{"30 days": 1, "1 day": 0} {
		synctest.Test(t, func(t *testing.T) {
			var logged bytes.Buffer
			defer slog.SetDefault(slog.Default())
			slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
			a := newAging(t, map[string]string{
				"delta.logRetentionDuration": retention, "delta.deletedFileRetentionDuration": "1 day",
				"delta.autoOptimize.autoCompact": "true",
			})
			a.appendEvery(2*time.Second, 200)
			a.appendEvery(3*time.Hour, 10)
			a.Close()
			if text := logged.String(); strings.Count(text, "set delta.logRetentionDuration=") != warnings {
				t.Errorf("%s: logged %q", retention, text)
			}
		})
	}
}

func TestLargeClassicCheckpointsAreMentionedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
		a := newAging(t, map[string]string{"delta.checkpointInterval": "1"})
		for _, tt := range []struct{ bytes, mentions int }{{1e6, 0}, {1e9, 1}, {1e9, 1}} {
			hint := fmt.Appendf(nil, `{"version":0,"size":1000,"sizeInBytes":%d}`, tt.bytes)
			if err := a.store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", hint); err != nil {
				t.Fatal(err)
			}
			a.appendEvery(0, 1)
			if text := logged.String(); strings.Count(text, upkeep.AdviceV2) != tt.mentions {
				t.Errorf("after a checkpoint of %d bytes: logged %q", tt.bytes, text)
			}
		}
	})
}

func TestAnIdleFollowerIsCheap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, nil)
		a.appendEvery(0, 1)
		var seen atomic.Int64
		ended := make(chan error)
		go func() {
			q := deltaskip.ChangeQuery{From: 2, Follow: true, AfterVersion: func(version int64) error {
				seen.Store(version)
				return nil
			}}
			var err error
			for _, err = range a.Changes(t.Context(), q) {
			}
			ended <- err
		}()
		time.Sleep(time.Minute)
		writes, reads := a.bucket.Requests()
		time.Sleep(time.Hour)
		laterWrites, laterReads := a.bucket.Requests()
		hour := float64(laterWrites-writes)*upkeep.WritePrice + float64(laterReads-reads)*upkeep.ReadPrice
		t.Logf("$%.2f a month", hour*upkeep.Month.Hours())
		if month := hour * upkeep.Month.Hours(); month > 2 {
			t.Errorf("$%.2f a month", month)
		}

		a.appendEvery(0, 1)
		time.Sleep(2 * time.Second)
		if seen.Load() != 2 {
			t.Error("the follower missed a commit")
		}
		time.Sleep(10 * time.Second)
		a.bucket.Drop(func(logstore.Entry) bool { return true })
		began := time.Now()
		if err := <-ended; !errors.Is(err, deltalog.ErrReplaced) || time.Since(began) > 5*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
