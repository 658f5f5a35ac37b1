package limit

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// crowd calls five tables of which only a few fit into their limit, and returns the call of the last one.
func crowd(t *testing.T, s shape, last deltaskip.Options) func() {
	others := deltaskip.Options{NoMaintenance: true, Logger: slog.New(slog.DiscardHandler)}
	others.Commit.Observer = new(scanCounter)
	others.Commit.SharedLimit = conflict.NewSharedLimit(5*s.bytes()/2, 0)
	last.Commit.SharedLimit = others.Commit.SharedLimit
	original := s.create(t)
	var calls []func()
	for _, o := range []deltaskip.Options{others, others, others, others, last} {
		calls = append(calls, s.open(t, storetest.Distant(copyOf(t, original)), o))
	}
	for range 4 {
		for _, call := range calls {
			call()
		}
	}
	return calls[len(calls)-1]
}

func TestIndexWithoutRoomIsReportedUntilOthersAreIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var scans scanCounter
		var o deltaskip.Options
		o.Commit.Observer = &scans
		call := crowd(t, shape{files: 12_000}, o)
		if scans.Load() == 0 {
			t.Error("no scan was reported")
		}

		time.Sleep(budget.IdleTime)
		call()
		scans.Store(0)
		call()
		call()
		if scans.Load() > 0 {
			t.Error("the only busy table still scans")
		}
	})
}

func TestTableWithoutRoomWarnsOnce(t *testing.T) {
	for warning, s := range map[string]shape{
		"the index lacks memory":          {files: 12_000, rows: 4000},
		"the keys of the table don't fit": {files: 1, rows: 24_000},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			crowd(t, s, deltaskip.Options{NoMaintenance: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			if strings.Count(log.String(), warning) != 1 || !strings.Contains(log.String(), "SharedLimit") {
				t.Errorf("want %q once, with the remedy, in:\n%s", warning, &log)
			}
		})
	}
}

func TestLongCompactCallsLeaveAPlace(t *testing.T) {
	for _, places := range []int{1, 2, 4} {
		play := func(t *testing.T) {
			limit := conflict.NewSharedLimit(0, places)
			ctx, cancel := context.WithCancel(t.Context())
			var compacting sync.WaitGroup
			defer compacting.Wait()
			defer cancel()
			o := deltaskip.Options{NoMaintenance: true}
			o.Commit.SharedLimit = limit
			endless := deltaskip.CompactOptions{Progress: func(deltaskip.CompactProgress) { <-ctx.Done() }}
			for range places + 1 {
				table := must(deltaskip.Open(ctx, neglected(t), o))
				t.Cleanup(table.Close)
				compacting.Go(func() { _, _ = table.Compact(ctx, endless) }) // it is canceled
			}
			synctest.Wait()

			busy := committerWithin(t, neglected(t), limit)
			began := time.Now()
			must(0, scheduleCheckpoint(ctx, busy))
			must(0, scheduleCompaction(ctx, busy))
			if waited := time.Since(began); waited > 10*time.Second {
				t.Errorf("the scheduled jobs have waited for %v", waited)
			}
		}
		t.Run(fmt.Sprint("places=", places), func(t *testing.T) { synctest.Test(t, play) })
	}
}
