package conflict_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A busyService has an index, a group committer and a schedule, on a distant store in simulated time. Each caller
// keeps replacing a file of its own.
type busyService struct {
	indexedTable
	committer *conflict.GroupCommitter
	events    conflict.Counters
	warnings  bytes.Buffer

	checkpointsFail atomic.Bool
	checkpointTime  time.Duration
	commitReads     atomic.Int64
}

const (
	busyCallers = 10
	busyLimit   = 192 << 10 // holds fewer than 1,000 MERGEs
)

var errOutage = errors.New("checkpoints are failing")

func (s *busyService) fault(c storetest.Call) storetest.Fault {
	if c.Op == storetest.Get && strings.HasSuffix(c.Name, ".json") {
		s.commitReads.Add(1)
	}
	if c.Op != storetest.PutIfAbsent || !strings.Contains(c.Name, ".checkpoint.") {
		return nil
	}
	if s.checkpointsFail.Load() {
		return storetest.Fail(errOutage)
	}
	return func(_ context.Context, do func() error) error {
		time.Sleep(s.checkpointTime)
		return do()
	}
}

// start starts the callers, which begin their MERGEs at multiples of a period. It returns a function that stops them.
func (s *busyService) start(t *testing.T, period time.Duration) (stop func()) {
	least := backlog.LeastRoom
	backlog.LeastRoom = 1
	t.Cleanup(func() { backlog.LeastRoom = least })
	s.indexedTable = indexedTable{T: t, store: &storetest.Mem{}}
	s.create("busy", busyCallers)
	log := deltalog.Open(storetest.Distant(storetest.Faulty(s.store, s.fault)), deltalog.Options{})
	var err error
	s.index, err = conflict.OpenIndex(t.Context(), log, conflict.IndexOptions{MaxBytes: busyLimit, Observer: &s.events})
	s.ok(err)

	var running sync.WaitGroup
	schedule := maintenance.Schedule{Logger: slog.New(slog.NewTextHandler(&s.warnings, nil))}
	maintain := func(version int64) {
		_, err := schedule.After(t.Context(), log, s.index.Head().Metadata, version)
		if err != nil && !errors.Is(err, errOutage) {
			t.Error(err)
		}
	}
	o := conflict.GroupOptions{
		ShareVersions: true,
		MaxDelay:      time.Millisecond,
		Mode:          conflict.Stats,
		Observer:      &s.events,
		Moved: func(c *deltalog.Commit) {
			if c != nil {
				running.Go(func() { maintain(c.Version) })
			}
		},
	}
	s.committer, err = conflict.NewGroupCommitter(t.Context(), log, o)
	s.ok(err)

	var stopped atomic.Bool
	for id := range busyCallers {
		running.Go(func() {
			for !stopped.Load() {
				if err := s.merge(id); err != nil {
					t.Error(err)
					return
				}
				time.Sleep(time.Until(time.Now().Truncate(period).Add(period)))
			}
		})
	}
	return func() {
		stopped.Store(true)
		running.Wait()
		s.committer.Close()
		s.index.Close()
		files, err := s.snapshot().Size(t.Context())
		if err != nil || files.Files != busyCallers {
			t.Errorf("the table has %d files; error: %v", files.Files, err)
		}
	}
}

func (s *busyService) merge(id int) error {
	txn, err := s.index.Begin(s.Context())
	if err != nil {
		return err
	}
	files, err := s.index.SelectFiles(s.Context(), txn, conflict.Read{SQL: fmt.Sprint("id = ", id)})
	if err != nil || len(files) != 1 {
		return fmt.Errorf("%d files have the id %d; error: %w", len(files), id, err)
	}
	const dataChange = true
	txn.Actions = append(txn.Actions, files[0].Removal(new(int64(1)), dataChange), fileOfID(id))
	txn.Describe("MERGE", "test")
	_, err = s.committer.Commit(s.Context(), txn)
	return err
}

// A busyPeriod counts what a service has done in some time.
type busyPeriod struct{ merges, scans, commitReads int64 }

func (s *busyService) watch(d time.Duration) busyPeriod {
	time.Sleep(d)
	synctest.Wait()
	if used := s.index.Bytes(); used > busyLimit {
		s.Errorf("the index takes %d bytes", used)
	}
	return busyPeriod{s.events.Commits.Swap(0), s.events.Scans.Swap(0), s.commitReads.Swap(0)}
}

func TestRateReturnsAfterCheckpointsHaveFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s busyService
		defer s.start(t, 4*time.Second)()
		s.watch(2 * time.Second) // later periods end between two rounds
		before := s.watch(time.Minute)
		s.checkpointsFail.Store(true)
		var last busyPeriod
		for minute := range 10 {
			if last = s.watch(time.Minute); last.merges < before.merges/2 {
				t.Errorf("minute %d of the outage: %+v; before it: %+v", minute, last, before)
			}
		}
		if last.scans == 0 {
			t.Error("the index has not overflowed")
		}
		// A scan for each caller would read nearly all commits, and twice.
		if each := last.commitReads / last.merges; each > s.index.Head().Version/5 {
			t.Errorf("each MERGE has read %d of %d commits", each, s.index.Head().Version)
		}
		if s.events.ThrottleNanos.Load() > 0 {
			t.Error("writers have waited for checkpoints that fail")
		}
		s.checkpointsFail.Store(false)
		s.watch(time.Minute)
		if after := s.watch(time.Minute); after.merges < before.merges || after.scans > 0 {
			t.Errorf("after the outage: %+v; before it: %+v", after, before)
		}
	})
}

func TestWritersSlowDownEvenlyForSlowCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := busyService{checkpointTime: 20 * time.Second}
		stop := s.start(t, 250*time.Millisecond)
		s.watch(2 * s.checkpointTime) // nobody knows yet how long a checkpoint takes
		first := s.watch(s.checkpointTime)
		for range 4 {
			if p := s.watch(s.checkpointTime); p.scans > 0 || p.merges < first.merges/2 || p.merges > 2*first.merges {
				t.Errorf("%+v after %+v", p, first)
			}
		}
		stop()
		if s.events.ThrottleNanos.Load() == 0 || !strings.Contains(s.warnings.String(), "writers are slowed down") {
			t.Errorf("waits of %d ns, and the warnings %q", s.events.ThrottleNanos.Load(), &s.warnings)
		}
	})
}
