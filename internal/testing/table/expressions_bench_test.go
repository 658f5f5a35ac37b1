package table

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// orderLines returns rows in batches. About half of them have a quantity below 50, and these are scattered.
func orderLines(rows int) (batches []arrow.RecordBatch) {
	const batchRows = 1 << 16
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
		{Name: "quantity", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
		{Name: "price", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
	}, nil))
	for id := range int64(rows) {
		b.Field(0).(*array.Int64Builder).Append(id)
		b.Field(1).(*array.Int64Builder).Append(id * 7919 % 1009 % 100)
		b.Field(2).(*array.Float64Builder).Append(float64(id%997) + 0.5)
		if (id+1)%batchRows == 0 || id+1 == int64(rows) {
			batches = append(batches, b.NewRecordBatch())
		}
	}
	return batches
}

// BenchmarkExpressionsOnRows measures the calls that evaluate an expression for each row, on a table in memory.
func BenchmarkExpressionsOnRows(b *testing.B) {
	rows := 3_000_000
	if testing.Short() {
		rows = 100_000
	}
	ctx := b.Context()
	batches := orderLines(rows)
	columns := batches[0].Schema()
	generated := arrow.Field{
		Name: "total", Type: arrow.PrimitiveTypes.Float64, Nullable: true,
		Metadata: arrow.MetadataFrom(map[string]string{"delta.generationExpression": "price * quantity"}),
	}
	appendAll := func(t *deltaskip.Table) (any, error) { return t.Append(ctx, batches...) }
	stream := func(yield func(arrow.RecordBatch, error) bool) {
		for _, batch := range batches {
			if !yield(batch, nil) {
				return
			}
		}
	}
	const half = "quantity * 2 < 100"
	const holds = "price * quantity >= quantity / 4"
	calls := []struct {
		name    string
		columns []arrow.Field // besides those of the rows
		prepare func(*deltaskip.Table) (any, error)
		run     func(*deltaskip.Table) (any, error)
	}{
		{name: "append", run: appendAll},
		{name: "append-checked", run: appendAll,
			prepare: func(t *deltaskip.Table) (any, error) { return t.AddConstraint(ctx, "c", holds) }},
		{name: "append-generated", run: appendAll, columns: []arrow.Field{generated}},
		{name: "delete", prepare: appendAll, run: func(t *deltaskip.Table) (any, error) { return t.Delete(ctx, half) }},
		{name: "update", prepare: appendAll, run: func(t *deltaskip.Table) (any, error) {
			return t.Update(ctx, half, func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
				old.Retain()
				return old, nil
			})
		}},
		{name: "overwrite", prepare: appendAll, run: func(t *deltaskip.Table) (any, error) {
			return t.Overwrite(ctx, deltaskip.OverwriteOptions{Where: holds}, stream)
		}},
		{name: "add-constraint", prepare: appendAll,
			run: func(t *deltaskip.Table) (any, error) { return t.AddConstraint(ctx, "c", holds) }},
		{name: "change-type", prepare: appendAll, run: func(t *deltaskip.Table) (any, error) {
			o := deltaskip.TypeOptions{Rewrite: true, Using: "quantity * 100"}
			return t.ChangeType(ctx, "quantity", arrow.PrimitiveTypes.Int32, o)
		}},
	}
	for _, c := range calls {
		b.Run(fmt.Sprint("call=", c.name), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				s := arrow.NewSchema(append(columns.Fields(), c.columns...), nil)
				o := deltaskip.Options{NoMaintenance: true}
				table, err := deltaskip.Create(ctx, memstore.New(), s, deltaskip.Definition{}, o)
				if err == nil && c.prepare != nil {
					_, err = c.prepare(table)
				}
				b.StartTimer()
				if err == nil {
					_, err = c.run(table)
				}
				if err != nil {
					b.Fatal(err)
				}
				table.Close()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(rows), "ns/row")
		})
	}
}
