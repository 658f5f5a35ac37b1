package deltalog_test

import (
	"context"
	"errors"
	"fmt"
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
			if s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(),
				deltalog.SnapshotOptions{}); err == nil {
				opened = s.Close() == nil
			}
		}()
		if synctest.Wait(); !opened {
			t.Error("Snapshot failed, or waits for a checkpoint that it doesn't use")
		}
	})
}

// The context of a checkpoint must last as long as the checkpoint. If it lasted longer, its parent would keep it in
// memory.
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
			t.Errorf("%T: Close returned %v; the context's error was %v before and %v after",
				last, err, before, reading.Err())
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
	parts, err := log.PartsAfterHead(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	check(parts)
}

// TestCommitOfTheHintIsOpenedEarly counts the round trips of a snapshot, and the requests for the checkpoint's own
// commit.
func TestCommitOfTheHintIsOpenedEarly(t *testing.T) {
	for _, tt := range []struct {
		name            string
		adds            int
		later, fail     bool // a later commit exists; the first attempt to open the commit fails
		trips, requests int
	}{
		{name: "large commit", adds: 8000, trips: 3, requests: 2},
		{name: "large commit, early open fails", adds: 8000, fail: true, trips: 4, requests: 3},
		{name: "small commit", adds: 2000, trips: 3, requests: 2},
		{name: "later commit", adds: 2000, later: true, trips: 3, requests: 1},
		{name: "small table", adds: 100, trips: 3, requests: 1},
		{name: "small table, later commit", adds: 100, later: true, trips: 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const info = `{"commitInfo":{"operation":"WRITE"}}`
			lines := []string{info}
			for i := range tt.adds {
				lines = append(lines, addLine(fmt.Sprint(i)))
			}
			mem := newTable(t, nil, lines)
			checkpointOf(t, mem, snapshot(t, mem, deltalog.SnapshotOptions{}))
			if tt.later {
				put(t, mem, deltalog.CommitName(2), info)
			}
			synctest.Test(t, func(t *testing.T) {
				failOnce := storetest.OnCall(storetest.Open, 1, storetest.Fail(errors.New("down")))
				store := storetest.Distant(storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
					if tt.fail && c.Name == deltalog.CommitName(1) {
						return failOnce(c)
					}
					return nil
				}))
				trips, sent := store.Trips(func() {
					if snapshot(t, store, deltalog.SnapshotOptions{}).Info == nil {
						t.Error("no commitInfo")
					}
				})
				requests := 0
				for _, r := range sent {
					if r.Name == deltalog.CommitName(1) {
						requests++
					}
				}
				if trips != tt.trips || requests != tt.requests {
					t.Errorf("%d round trips and %d requests, want %d and %d", trips, requests, tt.trips, tt.requests)
				}
			})
		})
	}
}
