package checkpoint_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The store falls silent at each request of a call in turn. The call ends with its context, and the next one works.
func TestEachCallEndsWithItsOwnContext(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(1 << 20)()
	checkpoint.SmallPages(true)
	defer checkpoint.SmallPages(false)
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 60)
	_, table, near := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{V2: true})
	names := topLevels(t, near)
	layout := compile(t, table, "id < 500").Layout()
	scan := func(ctx context.Context, c *checkpoint.Checkpoint, s checkpoint.Scan) error {
		s.Layout = layout
		s.Stats.Lines = true
		for b, err := range c.Batches(ctx, s) {
			if err == nil {
				_, err = b.Path(0)
			}
			if err == nil {
				_, err = b.Lines([]int{0})
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	keepAll := func(*colstats.Batch) []uint64 { return nil }
	for name, call := range map[string]func(context.Context, *checkpoint.Checkpoint) error{
		"open": nil,
		"adds": func(ctx context.Context, c *checkpoint.Checkpoint) error { return iterationError(c.Adds(ctx, nil)) },
		"scan": func(ctx context.Context, c *checkpoint.Checkpoint) error { return scan(ctx, c, checkpoint.Scan{}) },
		"pruned scan": func(ctx context.Context, c *checkpoint.Checkpoint) error {
			return scan(ctx, c, checkpoint.Scan{Prune: keepAll})
		},
		"unplanned read": checkpoint.ReadUnplanned,
	} {
		for answered, finished := int64(0), false; !finished && !t.Failed(); answered++ {
			synctest.Test(t, func(t *testing.T) {
				const plenty, timeout = 1 << 30, time.Second
				var left atomic.Int64
				left.Store(plenty)
				store := newRemoteStore(storetest.Faulty(near, func(storetest.Call) storetest.Fault {
					if left.Add(-1) < 0 {
						return storetest.Delay(nil)
					}
					return nil
				}))
				opening, cancel := context.WithCancel(t.Context())
				c, err := checkpoint.Open(opening, store, names, checkpoint.Options{})
				cancel()
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()

				left.Store(answered)
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				began := time.Now()
				if call != nil {
					err = call(ctx, c)
				} else if c, err = checkpoint.Open(ctx, store, names, checkpoint.Options{}); err == nil {
					c.Close()
				}
				finished = err == nil
				took := time.Since(began)
				if !finished && !errors.Is(err, context.DeadlineExceeded) || took > 3*timeout {
					t.Errorf("%s, %d responses: after %v: %v", name, answered, took, err)
				}
				left.Store(plenty)
				if call != nil {
					if err := call(t.Context(), c); err != nil {
						t.Errorf("%s, %d responses: the next call: %v", name, answered, err)
					}
				}
			})
		}
	}
}

func TestARetainedBatchOutlivesTheContextOfItsLoop(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 10)
	_, _, near := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	var kept *colstats.Batch
	for b, err := range opened(t, newRemoteStore(near)).Batches(ctx, checkpoint.Scan{}) {
		if err != nil {
			t.Fatal(err)
		}
		b.Retain()
		kept = b
		break
	}
	defer kept.Release()
	cancel()
	if path, err := kept.Path(0); err != nil || path != adds[0].Path {
		t.Errorf("got %q, %v", path, err)
	}
}

// A request's context often reaches what the request has opened.
func TestADroppedCheckpointIsCollected(t *testing.T) {
	type stateKey struct{}
	_, _, near := written(t, memory.DefaultAllocator, nil, checkpoint.WriteOptions{})
	drop := func() weak.Pointer[checkpoint.Checkpoint] {
		state := new(*checkpoint.Checkpoint)
		ctx := context.WithValue(t.Context(), stateKey{}, state)
		c, err := checkpoint.Open(ctx, newRemoteStore(near), topLevels(t, near), checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		*state = c
		return weak.Make(c)
	}
	dropped := drop()
	for collections := 0; dropped.Value() != nil; collections++ {
		if collections == 1000 {
			t.Fatal("the checkpoint is still alive")
		}
		runtime.GC()
		time.Sleep(time.Millisecond)
	}
}

// A store may download a whole file to open it. A caller allows for that by a deadline.
func TestASlowRequestHasUntilTheDeadlineOfItsCall(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 10)
	_, _, near := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{})
	names := topLevels(t, near)
	synctest.Test(t, func(t *testing.T) {
		store := newRemoteStore(storetest.Faulty(near, func(storetest.Call) storetest.Fault {
			return func(ctx context.Context, do func() error) error {
				select {
				case <-time.After(2 * time.Hour):
					return do()
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}))
		ctx, cancel := context.WithTimeout(t.Context(), 1000*time.Hour)
		defer cancel()
		c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := iterationError(c.Adds(ctx, nil)); err != nil {
			t.Error(err)
		}
		if err := iterationError(c.Adds(t.Context(), nil)); !errors.Is(err, hedge.ErrSilent) {
			t.Errorf("a call without a deadline: %v", err)
		}
	})
}
