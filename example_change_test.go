package deltaskip_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
)

func ExampleTable_Update() {
	ctx := context.Background()
	orders := arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "status", Type: arrow.BinaryTypes.String},
	}, nil)
	table, err := deltaskip.InMemory(ctx, orders, deltaskip.Definition{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()
	b := array.NewRecordBuilder(memory.DefaultAllocator, orders)
	defer b.Release()
	b.Field(0).(*array.Int64Builder).AppendValues([]int64{1, 2, 3}, nil)
	b.Field(1).(*array.StringBuilder).AppendValues([]string{"new", "new", "sent"}, nil)
	batch := b.NewRecordBatch()
	defer batch.Release()
	if _, err := table.Append(ctx, batch); err != nil {
		log.Fatal(err)
	}

	result, err := table.Update(ctx, "status = 'new'", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		sent := array.NewStringBuilder(memory.DefaultAllocator)
		defer sent.Release()
		for range old.NumRows() {
			sent.Append("sent")
		}
		status := sent.NewArray()
		defer status.Release()
		return old.SetColumn(1, status)
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.RowsReplaced, "rows were updated in version", result.Version)
	// Output: 2 rows were updated in version 2
}

func ExampleTable_Upsert() {
	ctx := context.Background()
	customers := arrow.NewSchema([]arrow.Field{
		{Name: "customer_id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "status", Type: arrow.BinaryTypes.String, Nullable: true},
	}, nil)
	d := deltaskip.Definition{Keys: []string{"customer_id"}}
	table, err := deltaskip.InMemory(ctx, customers, d)
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()

	for _, rows := range []string{
		`[{"customer_id": 1, "status": "new"}, {"customer_id": 2, "status": "new"}, {"customer_id": 3, ` +
			`"status": "new"}]`,
		`[{"customer_id": 3, "status": "active"}, {"customer_id": 4, "status": "active"}]`,
	} {
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, customers, strings.NewReader(rows))
		if err != nil {
			log.Fatal(err)
		}
		defer batch.Release()
		result, err := table.Upsert(ctx, batch, "customer_id")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(result.RowsDeleted, "rows were replaced, and", result.RowsInserted, "written")
	}
	// Output:
	// 0 rows were replaced, and 3 written
	// 1 rows were replaced, and 2 written
}

// bookingTable returns a table in memory with three bookings.
func bookingTable(ctx context.Context) *deltaskip.Table {
	table, err := deltaskip.InMemory(ctx, arrow.NewSchema([]arrow.Field{
		{Name: "guest", Type: arrow.BinaryTypes.String},
		{Name: "day", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "seats", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
	}, nil), deltaskip.Definition{})
	if err == nil {
		_, err = table.AppendStream(ctx, deltaskip.AppendOptions{}, fromJSON(`
			{"guest": "a", "day": "Monday", "seats": 2}
			{"guest": "b", "day": "Monday", "seats": 4}
			{"guest": "c", "day": "Friday", "seats": 2}`))
	}
	if err != nil {
		log.Fatal(err)
	}
	return table
}

func fromJSON(lines string) iter.Seq2[arrow.RecordBatch, error] {
	return records.ReadJSON(strings.NewReader(lines), nil, records.JSONOptions{})
}

func ExampleTable_AppendStream() {
	ctx := context.Background()
	table := bookingTable(ctx)
	defer table.Close()
	input := strings.NewReader(`{"guest": "d", "day": "Friday", "note": "by the window"}`)

	batches := records.ReadJSON(input, nil, records.JSONOptions{})
	committed, err := table.AppendStream(ctx, deltaskip.AppendOptions{AddColumns: true}, batches)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("version", committed.Version)
	// Output: version 2
}

func ExampleTable_UpdateExpr() {
	ctx := context.Background()
	table := bookingTable(ctx)
	defer table.Close()

	set := deltaskip.Assign("seats = seats + ?, guest = upper(guest)", 1)
	result, err := table.UpdateExpr(ctx, "day = 'Monday'", set)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.RowsReplaced, "rows were updated")

	type booking struct {
		Guest string
		Seats int64
	}
	for b, err := range deltaskip.ScanRows[booking](ctx, table, deltaskip.Where("seats > 4")) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(b.Guest, b.Seats)
	}
	// Output:
	// 2 rows were updated
	// B 5
}

func ExampleTable_Overwrite() {
	ctx := context.Background()
	table := bookingTable(ctx)
	defer table.Close()
	batches := fromJSON(`{"guest": "d", "day": "Monday", "seats": 12}`)

	result, err := table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "day = ?", Args: []any{"Monday"}}, batches)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.RowsInserted, "row took the place of", result.RowsDeleted)
	// Output: 1 row took the place of 2
}

func ExampleTable_Transact() {
	ctx := context.Background()
	table := bookingTable(ctx)
	defer table.Close()
	errFull := errors.New("all tables are booked")

	for booking, err := range fromJSON(`{"guest": "d", "day": "Friday", "seats": 3}`) {
		if err != nil {
			log.Fatal(err)
		}
		result, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
			booked, err := tx.Count(ctx, deltaskip.Where("day = ?", "Friday"))
			if err != nil {
				return err
			}
			if booked >= 2 {
				return errFull
			}
			return tx.Append(ctx, booking)
		})
		fmt.Println(result.RowsInserted, err)
	}
	// Output: 1 <nil>
}

func ExampleTable_SetProperties() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	_, err := table.SetProperties(ctx, map[string]string{
		"delta.enableDeletionVectors": "true",
		"delta.columnMapping.mode":    "name",
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(table.Head().Protocol.ReaderFeatures)
	// Output: [columnMapping deletionVectors]
}

func ExampleTable_RenameColumn() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	if _, err := table.SetProperties(ctx, map[string]string{"delta.columnMapping.mode": "name"}); err != nil {
		log.Fatal(err)
	}
	if _, err := table.RenameColumn(ctx, "cents", "net"); err != nil {
		log.Fatal(err)
	}
	if _, err := table.AddColumns(ctx, arrow.Field{Name: "tax", Type: arrow.PrimitiveTypes.Int64}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(table.Count(ctx, deltaskip.Where("net = 250 AND tax IS NULL")))
	// Output: 1 <nil>
}

func ExampleTable_AddConstraint() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	_, err := table.AddConstraint(ctx, "positive", "cents > 0")
	if errors.Is(err, deltaskip.ErrConstraintViolated) {
		fmt.Println("some rows have no positive price")
	}
	// Output: some rows have no positive price
}

func ExampleTable_Restore() {
	ctx, table := context.Background(), priceList()
	defer table.Close()
	version := table.Head().Version
	if _, err := table.Delete(ctx, "true"); err != nil {
		log.Fatal(err)
	}

	plan, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: &version, DryRun: true})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("from", plan.RowsBefore, "rows to", plan.RowsAfter)
	result, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: &version, IfNewest: &plan.Replaced})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("version", result.Version, "is like version", result.Restored)
	// Output:
	// from 0 rows to 2
	// version 3 is like version 1
}

// This merges the files that many small appends have left.
func ExampleTable_Compact() {
	ctx := context.Background()
	table, err := deltaskip.InMemory(ctx, exampleRows().Schema(), deltaskip.Definition{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()
	for range 5 {
		if _, err := table.Append(ctx, exampleRows()); err != nil {
			log.Fatal(err)
		}
	}
	result, err := table.Compact(ctx, deltaskip.CompactOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d files became %d, with %d rows\n", result.FilesRemoved, result.FilesAdded, result.Rows)
	// Output: 5 files became 1, with 10 rows
}

func exampleRows() arrow.RecordBatch {
	idField := arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{idField}, nil))
	defer b.Release()
	b.Field(0).(*array.Int64Builder).AppendValues([]int64{1, 2}, nil)
	return b.NewRecordBatch()
}
