package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// remoteStore returns an empty store that is one round trip away, in simulated time.
func remoteStore() logstore.Store {
	return new(bucket.Bucket).Store(bucket.Line{Trip: storetest.Trip})
}

// start opens a service, and loads the ids below n.
func start(t *testing.T, store logstore.Store, n int64) (*service, *tally) {
	t.Helper()
	s, err := openService(t.Context(), store, arrowtest.Allocator(t))
	check(t, err)
	t.Cleanup(func() {
		s.close()
		time.Sleep(time.Second) // a canceled request still makes its trip to the simulated bucket
	})
	sent := &tally{visits: visits{}}
	check(t, sent.load(t.Context(), s, n))
	return s, sent
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// All callers change other rows of the same two files, and the bounds of their new files overlap.
func TestDistinctRowsShareVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), 2*idsPerFile)
		loadedVersion := s.committer.Head().Version
		errs := make(chan error)
		for i := range int64(callers) {
			go func() { errs <- sent.send(t.Context(), s, visits{i: 1, i + callers: 1, i + idsPerFile: 1}) }()
		}
		for range callers {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
		check(t, sent.verify(t.Context(), s))
		versions := s.committer.Head().Version - loadedVersion
		if versions > callers/4 || s.redos.Load() > 0 {
			t.Errorf("%d MERGEs took %d versions and %d redos", callers, versions, s.redos.Load())
		}
	})
}

// The callers need more rows than there are ids, so some update the same row, or insert the same id.
func TestCallsOfBusyKeysAreJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), callers/2)
		check(t, sent.visit(t.Context(), s, 2, callers))
		check(t, sent.verify(t.Context(), s))
		if redos := s.redos.Load(); redos > 0 {
			t.Errorf("%d MERGEs were redone", redos)
		}
	})
}

// The same load at two replicas, which learn of each other's keys only by conflicts.
func TestConflictsAreRedone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := remoteStore()
		s, sent := start(t, store, callers/2)
		second, _ := start(t, store, 1)
		var both errgroup.Group
		both.Go(func() error { return sent.visit(t.Context(), s, 2, callers) })
		both.Go(func() error { return sent.visit(t.Context(), second, 2, callers) })
		check(t, both.Wait())
		check(t, sent.verify(t.Context(), s))
		if s.redos.Load()+second.redos.Load() == 0 {
			t.Error("no MERGE was redone")
		}
	})
}

func TestUnknownOutcomeCountsOnce(t *testing.T) {
	errTimeout := errors.Join(errors.New("timeout"), logstore.ErrOutcomeUnknown)
	tests := []struct {
		name  string
		write storetest.Fault
		redos int64
	}{
		{name: "the response is lost", write: storetest.LoseAnswer(errTimeout), redos: 0},
		{name: "the request is lost", write: storetest.Fail(errTimeout), redos: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The store fails from the write of the MERGE until the committer has given up.
				var written, down atomic.Bool
				store := storetest.Faulty(remoteStore(), func(c storetest.Call) storetest.Fault {
					switch {
					case down.Load():
						return storetest.Fail(errTimeout)
					case c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(2) && !written.Swap(true):
						down.Store(true)
						return tt.write
					}
					return nil
				})
				s, sent := start(t, store, 10)
				var options conflict.GroupOptions
				options.Observer = onUnknown(func() { down.Store(false) })
				observed, err := conflict.OpenCommitter(t.Context(), store, options)
				check(t, err)
				defer observed.Close()
				s.joiner.Committer = observed

				check(t, sent.send(t.Context(), s, visits{3: 1}))
				check(t, sent.verify(t.Context(), s))
				if !written.Load() || s.redos.Load() != tt.redos {
					t.Errorf("write failed: %t; %d redos, want %d", written.Load(), s.redos.Load(), tt.redos)
				}
			})
		})
	}
}

func TestOneCommitDecidesALostWriteForAllMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, remoteStore(), 10)
		unknown := &conflict.OutcomeUnknownError{Version: s.committer.Head().Version + 1, TxnID: "lost"}
		var members sync.WaitGroup
		for range callers {
			members.Go(func() {
				if lost, err := s.resolve(t.Context(), unknown); !lost {
					t.Errorf("the write isn't lost: %v", err)
				}
			})
		}
		members.Wait()
		if newest := s.committer.Head().Version; newest != unknown.Version {
			t.Errorf("the log ends with version %d, want %d", newest, unknown.Version)
		}
	})
}

// onUnknown is an observer that is called when a commit ends with an unknown outcome.
type onUnknown func()

func (f onUnknown) Observe(_ context.Context, e conflict.Event) {
	if finished, ok := e.(conflict.Finished); ok && errors.Is(finished.Err, conflict.ErrOutcomeUnknown) {
		f()
	}
}

// A caller that leaves during the write can't resolve the outcome, so it must get the means to do that later.
func TestCallerLeavesDuringTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		store := storetest.Faulty(remoteStore(), func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(2) {
				leave()
			}
			return nil
		})
		s, sent := start(t, store, 10)
		more := visits{3: 1}
		err := s.count(ctx, more)
		unknown, ok := errors.AsType[*conflict.OutcomeUnknownError](err)
		if !ok {
			t.Fatalf("the error is %v, want an unknown outcome", err)
		}
		lost, err := s.resolve(t.Context(), unknown)
		check(t, err)
		if !lost {
			sent.visits.add(more)
		}
		check(t, sent.verify(t.Context(), s))
	})
}

func TestExpiredFilesAreDeleted(t *testing.T) {
	const (
		versionsADay  = 40
		pastRetention = 40 * 24 * time.Hour
	)
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), 10)
		check(t, sent.send(t.Context(), s, visits{idsPerFile: 1}))
		replaced := liveFiles(t, s)[1].Path
		check(t, sent.send(t.Context(), s, visits{idsPerFile: 1}))
		workForADay := func() {
			for range versionsADay {
				check(t, sent.send(t.Context(), s, visits{3: 1}))
			}
			s.maintainer.background.Wait()
		}
		workForADay()
		checkLog(t, s.files.Table)
		time.Sleep(pastRetention)
		workForADay()
		commits := checkLog(t, s.files.Table)
		if commits[0] == deltalog.CommitName(0) || len(commits) >= 2*versionsADay {
			t.Errorf("the log still has %d commits, from %s on", len(commits), commits[0])
		}
		_, _, err := s.committer.Log().Store().Get(t.Context(), replaced, 1<<20)
		if !errors.Is(err, logstore.ErrNotFound) {
			t.Errorf("an expired data file is still there: %v", err)
		}
		check(t, sent.verify(t.Context(), s))
	})
}

// liveFiles returns the files of the table, the oldest first.
func liveFiles(t *testing.T, s *service) []*action.Add {
	t.Helper()
	txn, err := s.index.Begin(t.Context())
	check(t, err)
	files, err := s.index.SelectFiles(t.Context(), txn, conflict.Read{SQL: "true"})
	check(t, err)
	return files
}

func TestFilesAreCompactedWithoutBeingReadBack(t *testing.T) {
	// A schedule looks at every eighth version, so the files of the last nine rounds of MERGEs may be left. Those files
	// must be well under half of all.
	const merges = 24
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(&storetest.Mem{})
		_, err := definition.Create(t.Context(), deltalog.Open(store, deltalog.Options{}), schema, definition.Options{
			Properties: map[string]string{"delta.enableDeletionVectors": "true"}, // the service adds its layout
		})
		check(t, err)
		s, sent := start(t, store, loadedIDs)
		_, requests := store.Trips(func() {
			check(t, sent.visit(t.Context(), s, merges, visitedIDs))
			s.maintainer.background.Wait()
		})
		reads := slices.DeleteFunc(requests, func(r storetest.Request) bool {
			return strings.HasPrefix(r.Name, deltalog.Dir) ||
				slices.Contains([]storetest.Op{storetest.Put, storetest.PutIfAbsent, storetest.Delete}, r.Op)
		})
		// Each MERGE adds two files. It reads one from the store only if a compaction has just removed it.
		if files := len(liveFiles(t, s)); files > callers*merges || len(reads) > callers*merges/4 {
			t.Errorf("%d MERGEs took %d reads, and left %d files", callers*merges, len(reads), files)
		}
		check(t, sent.verify(t.Context(), s))
	})
}

func TestOnlyASmallTableWithoutALayoutGetsOne(t *testing.T) {
	with := func(property, value string) definition.Options {
		return definition.Options{Properties: map[string]string{property: value}}
	}
	for name, tt := range map[string]struct {
		options definition.Options
		bytes   int64
		wantKey string
		shares  bool
	}{
		"small":           {bytes: maxAdoptedBytes, wantKey: "id", shares: true},
		"unshared":        {options: with(conflict.SharedVersionsProperty, "false")},
		"short retention": {options: with("delta.deletedFileRetentionDuration", "interval 5 minutes"), wantKey: "id"},
		"large":           {bytes: maxAdoptedBytes + 1},
		"own size":        {options: with("delta.targetFileSize", "1gb")},
		"clustered":       {options: definition.Options{ClusterBy: []string{"visits"}}},
	} {
		log := deltalog.Open(&storetest.Mem{}, deltalog.Options{})
		_, err := definition.Create(t.Context(), log, schema, tt.options)
		check(t, err)
		const add = `{"add":{"path":"a","partitionValues":{},"size":%d,"modificationTime":1,"dataChange":true}}`
		check(t, log.Store().PutIfAbsent(t.Context(), deltalog.CommitName(1), fmt.Appendf(nil, add, tt.bytes)))
		s, err := openService(t.Context(), log.Store(), arrowtest.Allocator(t))
		check(t, err)
		if key := s.index.Head().Metadata.Configuration["deltaskip.keys"]; key != tt.wantKey {
			t.Errorf("%s: the key is %q, want %q", name, key, tt.wantKey)
		}
		if shares := s.index.Head().Metadata.Enabled(conflict.SharedVersionsProperty); shares != tt.shares {
			t.Errorf("%s: shared versions are %t", name, shares)
		}
		s.close()
	}
}

func TestFewLargeMergesAreCompacted(t *testing.T) {
	const merges = 9 // a schedule looks at every eighth version
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), 1)
		for merge := range int64(merges) {
			scattered := visits{}
			for file := range int64(filesPerCompaction) {
				scattered[file*idsPerFile+merge] = 1
			}
			check(t, sent.send(t.Context(), s, scattered))
		}
		s.maintainer.background.Wait()
		if files := len(liveFiles(t, s)); files > merges*filesPerCompaction/2 {
			t.Errorf("%d files are left", files)
		}
		check(t, sent.verify(t.Context(), s))
	})
}

// A collector writes the versions of other replicas, and may have no calls of its own.
func TestTheFilesOfOtherReplicasAreCompacted(t *testing.T) {
	const versions = 9 // a schedule looks at every eighth version
	synctest.Test(t, func(t *testing.T) {
		store := remoteStore()
		collector, sent := start(t, store, 1)
		other, err := openService(t.Context(), store, arrowtest.Allocator(t))
		check(t, err)
		defer other.close()
		other.maintainer.close()
		for version := range int64(versions) {
			scattered := visits{}
			for file := range int64(filesPerCompaction) {
				scattered[file*idsPerFile+version] = 1
			}
			check(t, sent.send(t.Context(), other, scattered))
			written := conflict.Attempted{Version: other.committer.Head().Version, Members: filesPerCompaction}
			collector.maintainer.Observe(t.Context(), written)
			collector.maintainer.background.Wait()
		}
		if files := len(liveFiles(t, collector)); files > versions*filesPerCompaction/2 {
			t.Errorf("%d files are left", files)
		}
		check(t, sent.verify(t.Context(), collector))
	})
}

func TestCloseCancelsSlowMaintenance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, remoteStore(), 1)
		m := &s.maintainer
		life := m.life
		m.background.Go(func() { <-life.Done() })
		began := time.Now()
		m.close()
		if waited := time.Since(began); waited != gracePeriod {
			t.Errorf("close took %v", waited)
		}
	})
}

// checkLog requires checkpoints, and a checksum file for each. It returns the names of the commits.
func checkLog(t *testing.T, store logstore.Store) (commits []string) {
	t.Helper()
	var checkpoints, checksums []string
	for entry, err := range store.List(t.Context(), "_delta_log", "") {
		check(t, err)
		version, kind, _ := strings.Cut(path.Base(entry.Name), ".")
		switch kind {
		case "json":
			commits = append(commits, entry.Name)
		case "checkpoint.parquet":
			checkpoints = append(checkpoints, version)
		case "crc":
			checksums = append(checksums, version)
		}
	}
	if len(checkpoints) == 0 || !slices.Equal(checkpoints, checksums) {
		t.Errorf("the log has the checkpoints %v, and the checksum files %v", checkpoints, checksums)
	}
	return commits
}
