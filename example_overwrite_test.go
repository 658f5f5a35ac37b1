package deltaskip_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
)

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
