package maintenance_test

import (
	"context"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		if err != nil {
			return err
		}
	}
	return nil
}

// A table was idle for longer than both retentions. Another process cleans up before each request of its next call in
// turn. These calls are about the newest version, so none has a reason to fail.
func TestCallsBesideACleanUp(t *testing.T) {
	for name, call := range map[string]func(context.Context, shop) error{
		"open": func(ctx context.Context, s shop) error {
			table, err := deltaskip.Open(ctx, s.Store(), deltaskip.Options{})
			if err == nil {
				table.Close()
			}
			return err
		},
		"scan": func(ctx context.Context, s shop) error { return firstError(s.Scan(ctx, deltaskip.Query{})) },
		"lookup": func(ctx context.Context, s shop) error {
			return firstError(s.Scan(ctx, deltaskip.Where("id = 2")))
		},
		"history":      func(ctx context.Context, s shop) error { return firstError(s.History(ctx)) },
		"last batches": func(ctx context.Context, s shop) error { return errorOf(s.LastBatches(ctx)) },
		"unused files": func(ctx context.Context, s shop) error {
			unused, err := s.UnusedFiles(ctx)
			if err == nil {
				_, _, err = unused.Delete(ctx)
			}
			return err
		},
		"append":      writers["append"].write,
		"upsert":      writers["upsert"].write,
		"transaction": writers["transaction"].write,
		"compaction":  writers["compaction"].write,
	} {
		t.Run(name, func(t *testing.T) {
			for n, reached := int64(1), true; reached; n += allcases.Share[int64](8, 1) {
				synctest.Test(t, func(t *testing.T) { reached = cleanUpBefore(t, n, call) })
			}
		})
	}
}

// cleanUpBefore cleans up before request n of a call, and reports whether the call has made that many.
func cleanUpBefore(t *testing.T, n int64, call func(context.Context, shop) error) bool {
	writer := newShop(t, autoVacuum, "true", "delta.checkpointInterval", "2", "delta.logRetentionDuration", "1 hour")
	var requests atomic.Int64
	var begun atomic.Bool
	cleaned := make(chan struct{})
	o := deltaskip.Options{NoMaintenance: true}
	idle := writer.process(o, func(storetest.Call) storetest.Fault {
		if !begun.Load() {
			return nil
		}
		switch i := requests.Add(1); {
		case i == n:
			writer.add(8)
			writer.add(9)
			time.Sleep(time.Second)
			close(cleaned)
		case i > n:
			<-cleaned
		}
		return nil
	})
	must(idle.Count(t.Context(), deltaskip.Where("id = 1")))
	for id := range int64(4) {
		writer.add(10 + id)
		synctest.Wait()
	}
	time.Sleep(3 * time.Hour)
	begun.Store(true)
	if err := call(t.Context(), idle); err != nil {
		t.Errorf("before request %d: %v", n, err)
	}
	begun.Store(false)
	return requests.Load() >= n
}
