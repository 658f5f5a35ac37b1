package checkpoint_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A shortTailStore opens files with only their last 8 bytes. Footers and columns then take requests, as they do in
// large files.
type shortTailStore struct{ logstore.Store }

func (s shortTailStore) OpenTail(ctx context.Context, name string, _ int64) (logstore.File, []byte, error) {
	return logstore.OpenTail(ctx, s.Store, name, 8)
}

// iterationError returns the error that ends an iteration, or nil.
func iterationError[T any](seq iter.Seq2[T, error]) error {
	for _, err := range seq {
		if err != nil {
			return err
		}
	}
	return nil
}

// TestNetworkFailureIsNotCorruption matters because callers skip a corrupt checkpoint, but retry after a network
// failure.
func TestNetworkFailureIsNotCorruption(t *testing.T) {
	checkpoint.SmallPages(true) // only chunks of several pages are streamed
	defer checkpoint.SmallPages(false)
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 3000)
	_, table, mem := written(t, arrowtest.Allocator(t), adds, checkpoint.WriteOptions{RowGroupRows: 1000})
	names, layout := topLevels(t, mem), compile(t, table, "id > 0").Layout()
	for _, down := range []error{errors.New("connection reset"), io.ErrUnexpectedEOF} {
		var readsLeft atomic.Int64
		store := shortTailStore{storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.ReadAt && readsLeft.Add(-1) < 0 {
				return storetest.Fail(down)
			}
			return nil
		})}
		open := func(reads int64) (*checkpoint.Checkpoint, error) {
			readsLeft.Store(reads)
			return checkpoint.Open(t.Context(), store, names, checkpoint.Options{Allocator: arrowtest.Allocator(t)})
		}
		check := func(what string, err error) {
			if t.Helper(); !errors.Is(err, down) || errors.Is(err, checkpoint.ErrCorrupt) {
				t.Errorf("%v while reading %s: got %v", down, what, err)
			}
		}
		_, err := open(0)
		check("the end of the file", err)
		_, err = open(1)
		check("the footer", err)
		for how, held := range map[string]int64{"planned": 1 << 30, "streamed": 1 << 10} {
			defer checkpoint.ReadInSmallPieces(held)()
			c, err := open(1 << 30)
			if err != nil {
				t.Fatal(err)
			}
			c.SetAheadBytes(held)
			readsLeft.Store(0)
			check(how+" adds", iterationError(c.Adds(t.Context(), nil)))
			check(how+" statistics", iterationError(c.Batches(t.Context(), checkpoint.Scan{Layout: layout})))
			c.Close()
		}
	}
}
