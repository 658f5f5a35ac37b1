package deltalog_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCheckpointOfStaleHintIsCanceled(t *testing.T) {
	mem := tripsTable(t)
	put(t, mem, hintName, `{"version":20}`)
	synctest.Test(t, func(t *testing.T) {
		never := make(chan struct{})
		defer close(never)
		store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
			if strings.Contains(c.Name, "20.checkpoint") {
				return storetest.Delay(never)
			}
			return nil
		})
		opened := false
		go func() {
			if s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}); err == nil {
				opened = s.Close() == nil
			}
		}()
		if synctest.Wait(); !opened {
			t.Error("Snapshot failed, or waits for a checkpoint that it doesn't use")
		}
	})
}

// The context of a checkpoint must last as long as the checkpoint. If it lasted longer, its parent would keep it in memory.
func TestContextEndsWithTheCheckpoint(t *testing.T) {
	var mu sync.Mutex
	var reading context.Context
	log := deltalog.Open(storetest.Faulty(tripsTable(t), func(c storetest.Call) storetest.Fault {
		return func(ctx context.Context, do func() error) error {
			mu.Lock()
			defer mu.Unlock()
			if c.Op == storetest.Open {
				reading = ctx
			}
			return do()
		}
	}), deltalog.Options{})
	check := func(last interface{ Close() error }) {
		before := reading.Err()
		if err := last.Close(); err != nil || before != nil || reading.Err() == nil {
			t.Errorf("%T: Close returned %v; the context's error was %v before and %v after", last, err, before, reading.Err())
		}
	}
	s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	next, err := s.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
	check(next)
	parts, err := log.Parts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	check(parts)
}
