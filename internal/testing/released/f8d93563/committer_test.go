package released

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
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

func check(t *testing.T, err error) {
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
func TestConflictsAreRedone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), callers/2)
		check(t, sent.visit(t.Context(), s, 1, callers))
		check(t, sent.verify(t.Context(), s))
		if s.redos.Load() == 0 {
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
				s.committer.Close()
				var options conflict.GroupOptions
				options.Observer = onUnknown(func() { down.Store(false) })
				var err error
				s.committer, err = conflict.NewGroupCommitter(t.Context(), s.log, options)
				check(t, err)

				check(t, sent.send(t.Context(), s, visits{3: 1}))
				check(t, sent.verify(t.Context(), s))
				if !written.Load() || s.redos.Load() != tt.redos {
					t.Errorf("write failed: %t; %d redos, want %d", written.Load(), s.redos.Load(), tt.redos)
				}
			})
		})
	}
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

func TestLogIsMaintained(t *testing.T) {
	const (
		versionsADay  = 40
		pastRetention = 40 * 24 * time.Hour
	)
	synctest.Test(t, func(t *testing.T) {
		s, sent := start(t, remoteStore(), 10)
		workForADay := func() {
			for range versionsADay {
				check(t, sent.send(t.Context(), s, visits{3: 1}))
			}
			s.maintainer.wait()
		}
		workForADay()
		checkLog(t, s.store)
		time.Sleep(pastRetention)
		workForADay()
		commits := checkLog(t, s.store)
		if commits[0] == deltalog.CommitName(0) || len(commits) >= 2*versionsADay {
			t.Errorf("the log still has %d commits, from %s on", len(commits), commits[0])
		}
		check(t, sent.verify(t.Context(), s))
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
