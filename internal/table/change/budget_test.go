package change_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// callsWithCallbacks run a function of the program while they hold the memory of a file.
var callsWithCallbacks = map[string]func(context.Context, *deltaskip.Table, func()) error{
	"Update": func(ctx context.Context, table *deltaskip.Table, callback func()) error {
		_, err := table.UpdateWith(ctx, "n < 2", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			callback()
			return old, nil
		}, deltaskip.ChangeOptions{Workers: 1})
		return err
	},
	"Progress": func(ctx context.Context, table *deltaskip.Table, callback func()) error {
		o := deltaskip.ChangeOptions{Workers: 1, Progress: func(p deltaskip.ChangeProgress) {
			if p.FilesDone > 0 {
				callback()
			}
		}}
		_, err := table.DeleteWith(ctx, "n < 2", o)
		return err
	},
	"Changes": func(ctx context.Context, table *deltaskip.Table, callback func()) error {
		for _, err := range table.Changes(ctx, deltaskip.ChangeQuery{}) {
			if err != nil {
				return err
			}
			callback()
		}
		return nil
	},
	"Compact": func(ctx context.Context, table *deltaskip.Table, callback func()) error {
		_, err := table.Compact(ctx, deltaskip.CompactOptions{Progress: func(deltaskip.CompactProgress) { callback() }})
		return err
	},
}

// tightTable returns a table with two files, whose budget has room for one at a time.
func tightTable(t *testing.T) *deltaskip.Table {
	defer func(old int64) { budget.LeastWork = old }(budget.LeastWork)
	budget.LeastWork = 0
	type row struct{ N int64 }
	o := deltaskip.Options{MaxCacheBytes: 1000, NoMaintenance: true}
	table, err := deltaskip.CreateFor[row](t.Context(), memstore.New(), deltaskip.Definition{}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	for range 2 {
		if _, err := deltaskip.AppendRows(t.Context(), table, []row{{1}, {2}}); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

func TestNoCallWaitsForTheCallbackOfAnother(t *testing.T) {
	for name, call := range callsWithCallbacks {
		synctest.Test(t, func(t *testing.T) {
			table := tightTable(t)
			// once runs one callback, and ends the call before it commits.
			once := func(callback func()) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				err := call(ctx, table, sync.OnceFunc(func() {
					callback()
					cancel()
				}))
				if !errors.Is(err, context.Canceled) {
					t.Errorf("%s: %v", name, err)
				}
			}
			began := time.Now()
			var calls sync.WaitGroup
			for range 20 {
				calls.Go(func() { once(func() { time.Sleep(time.Minute) }) })
			}
			calls.Wait()

			var nested bool
			once(func() { once(func() { nested = true }) })
			if !nested {
				t.Errorf("%s: the call from a callback got no memory", name)
			}
			if took := time.Since(began); took >= time.Minute+time.Second {
				t.Errorf("%s: the calls took %s", name, took)
			}
		})
	}
}
