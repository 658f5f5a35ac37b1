package table

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var idAndValue = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "v", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
}, nil)

// rowsFrom returns n rows with consecutive ids and one value.
func rowsFrom(id, n, value int64) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, idAndValue)
	defer b.Release()
	for i := range n {
		b.Field(0).(*array.Int64Builder).Append(id + i)
		b.Field(1).(*array.Int64Builder).Append(value)
	}
	return b.NewRecordBatch()
}

// Simulated time stands still while a goroutine waits for a mutex. So this test hangs if any call holds a mutex that
// another one needs across a request.
func TestEverythingAtOnceInSimulatedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, mem := t.Context(), &storetest.Mem{}
		slow := storetest.Faulty(mem, func(storetest.Call) storetest.Fault {
			return func(_ context.Context, do func() error) error {
				time.Sleep(50 * time.Millisecond)
				return do()
			}
		})
		check := func(_ any, err error) {
			if err != nil {
				t.Error(err)
			}
		}
		properties := map[string]string{"delta.enableDeletionVectors": "true", "delta.checkpointInterval": "3"}
		o := deltaskip.Options{OnError: func(err error) { t.Error(err) }}
		first, err := deltaskip.Create(ctx, slow, idAndValue, definition.Options{Properties: properties}, o)
		if err != nil {
			t.Fatal(err)
		}
		for i := range int64(3) {
			check(first.Append(ctx, rowsFrom(i*10, 10, 0)))
		}
		first.Close()
		table, err := deltaskip.Open(ctx, slow, o) // its files are in a checkpoint
		if err != nil {
			t.Fatal(err)
		}
		var calls sync.WaitGroup
		for i := range int64(4) {
			calls.Go(func() { check(table.Append(ctx, rowsFrom(100+i, 1, 1))) })
			calls.Go(func() { check(table.Upsert(ctx, rowsFrom(i, 1, 2), "id")) })
			calls.Go(func() { check(table.Delete(ctx, fmt.Sprintf("id = %d AND v = 0", 10+i))) })
			calls.Go(func() { check(nil, table.Refresh(ctx)) })
		}
		calls.Go(func() { check(table.Compact(ctx, deltaskip.CompactOptions{})) })
		calls.Wait()
		for where, want := range map[string]int64{"v = 0": 22, "v = 1": 4, "v = 2": 4} {
			if got, err := table.Delete(ctx, where); err != nil || got.RowsDeleted != want {
				t.Errorf("%s: %d rows, want %d: %v", where, got.RowsDeleted, want, err)
			}
		}
		table.Close()
	})
}
