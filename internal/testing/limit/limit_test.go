package limit

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const neglectedVersion = 20

// neglected returns a table that is due for a checkpoint and for a compaction.
func neglected(t *testing.T) logstore.Store {
	store := memstore.New()
	d := deltaskip.Definition{Properties: map[string]string{"delta.checkpointInterval": "1"}}
	table := must(deltaskip.CreateFor[sharerRow](t.Context(), store, d, deltaskip.Options{NoMaintenance: true}))
	defer table.Close()
	for id := range int64(neglectedVersion) {
		must(deltaskip.AppendRows(t.Context(), table, []sharerRow{{ID: id}}))
	}
	return store
}

func committerWithin(t *testing.T, store logstore.Store, limit *conflict.SharedLimit) *conflict.GroupCommitter {
	g := must(conflict.OpenCommitter(t.Context(), store, conflict.GroupOptions{SharedLimit: limit}))
	t.Cleanup(g.Close)
	return g
}

func scheduleCheckpoint(ctx context.Context, g *conflict.GroupCommitter) error {
	_, err := new(maintenance.Schedule).After(ctx, g.Log(), g.Head().Metadata, neglectedVersion)
	return err
}

func scheduleCompaction(ctx context.Context, g *conflict.GroupCommitter) error {
	s := compaction.Schedule{Index: g.Index(), Committer: g}
	return s.After(ctx, neglectedVersion)
}

func TestScheduleKeepsItsCommitsWithinTheLimit(t *testing.T) {
	ctx := t.Context()
	log := deltalog.Open(neglected(t), deltalog.Options{MaxCommitBytes: 5 << 10}) // too few for all files at once
	g := must(conflict.NewGroupCommitter(ctx, log, conflict.GroupOptions{}))
	defer g.Close()
	index := must(conflict.OpenIndex(ctx, log, conflict.IndexOptions{}))
	defer index.Close()

	s := compaction.Schedule{Index: index, Committer: g}
	must(0, s.After(ctx, neglectedVersion))
	snapshot := must(log.Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer snapshot.Close()
	if size := must(snapshot.Size(ctx)); size.Files >= neglectedVersion {
		t.Errorf("%d files are left of %d", size.Files, neglectedVersion)
	}
}

func TestStalledJobLendsItsPlace(t *testing.T) {
	for _, c := range []struct {
		name   string
		job    func(context.Context, *conflict.GroupCommitter) error
		paused bool
	}{
		{name: "checkpoint hangs", job: scheduleCheckpoint},
		{name: "compaction hangs", job: scheduleCompaction},
		{name: "compaction is paused", job: scheduleCompaction, paused: true},
	} {
		play := func(t *testing.T) {
			limit := conflict.NewSharedLimit(0, 1)
			resume := make(chan struct{})
			store := storetest.Faulty(neglected(t), func(call storetest.Call) storetest.Fault {
				if !c.paused && strings.HasSuffix(call.Name, ".parquet") {
					return storetest.Delay(resume)
				}
				return nil
			})
			stalled := committerWithin(t, store, limit)
			healthy := committerWithin(t, neglected(t), limit)
			var background sync.WaitGroup
			if c.paused {
				work := func(context.Context) error {
					<-resume
					return nil
				}
				background.Go(func() { must(0, stalled.Pause(t.Context(), work)) })
				time.Sleep(time.Minute)
			}
			background.Go(func() { must(0, c.job(t.Context(), stalled)) })
			synctest.Wait()

			began := time.Now()
			must(0, c.job(t.Context(), healthy))
			if waited := time.Since(began); waited < time.Second || waited > 10*time.Second {
				t.Errorf("the healthy table has waited for %v, want a few seconds", waited)
			}
			close(resume)
			background.Wait()
		}
		t.Run(c.name, func(t *testing.T) { synctest.Test(t, play) })
	}
}

func TestQueuedCheckpointHoldsNeitherWritersNorClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := budget.NewShared(0, 1)
		other := budget.Job{Silence: func() time.Duration { return 0 }}
		defer must(limit.AwaitPlace(t.Context(), other)).Release()
		var reported atomic.Bool
		o := deltaskip.Options{OnError: func(err error) { reported.Store(errors.Is(err, deltaskip.ErrUnfinished)) }}
		o.Commit.SharedLimit = (*conflict.SharedLimit)(limit)
		table := must(deltaskip.Open(t.Context(), neglected(t), o))

		began := time.Now()
		for id := range int64(5) {
			must(deltaskip.UpsertRows(t.Context(), table, []sharerRow{{ID: id}}, "id"))
		}
		table.Close()
		if took := time.Since(began); took > time.Minute+time.Second || !reported.Load() {
			t.Errorf("the calls took %v; the dropped checkpoint was reported: %t", took, reported.Load())
		}
	})
}

func TestQueuedCompactEndsWithItsContextOrItsTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := budget.NewShared(0, 1)
		other := budget.Job{Silence: func() time.Duration { return 0 }}
		defer must(limit.AwaitPlace(t.Context(), other)).Release()
		var o deltaskip.Options
		o.Commit.SharedLimit = (*conflict.SharedLimit)(limit)
		table := must(deltaskip.Open(t.Context(), neglected(t), o))
		time.AfterFunc(90*time.Second, table.Close) // during the second call

		for _, want := range []error{context.DeadlineExceeded, conflict.ErrClosed, conflict.ErrClosed} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			result, err := table.Compact(ctx, deltaskip.CompactOptions{})
			cancel()
			if !errors.Is(err, want) || result.Version != -1 {
				t.Errorf("got version %d and %v, want %v", result.Version, err, want)
			}
		}
	})
}

// The limit covers the commits and the indexes of committers, also if they have a cache of the caller.
func TestCommittersStayWithinSharedLimit(t *testing.T) {
	const tables, commits, files, bytes = 12, 3, 1000, 4 << 20
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		o := conflict.GroupOptions{
			SharedLimit: conflict.NewSharedLimit(bytes, 0),
			Cache:       conflict.NewWinnerCache(bytes),
		}
		var stores []logstore.Store
		var committers []*conflict.GroupCommitter
		for range tables {
			store := memstore.New()
			must(deltaskip.CreateFor[sharerRow](ctx, store, deltaskip.Definition{}, deltaskip.Options{})).Close()
			stores = append(stores, store)
			committers = append(committers, must(conflict.OpenCommitter(ctx, store, o)))
		}
		for commit := range commits {
			for _, g := range committers {
				txn := must(g.Index().Begin(ctx))
				found := must(g.Index().SelectFiles(ctx, txn, conflict.Read{SQL: "id > 0"}))
				if len(found) != commit*files {
					t.Errorf("found %d files after %d commits", len(found), commit)
				}
				for file := range files {
					path := fmt.Sprintf("%d-%0100d.parquet", commit, file)
					txn.Actions = append(txn.Actions, &deltaskip.Add{Path: path, Size: 1, DataChange: true})
				}
				must(g.Commit(ctx, txn))
			}
		}
		time.Sleep(time.Hour)

		open := heap.Live()
		for _, g := range committers {
			g.Close()
		}
		clear(committers)
		o.Cache.Close()
		held := open - heap.Live()
		runtime.KeepAlive(stores)
		t.Logf("the committers hold %d KiB", held>>10)
		if most := int64(bytes + tables*openTableBytes); held > most {
			t.Errorf("want at most %d KiB", most>>10)
		}
	})
}
