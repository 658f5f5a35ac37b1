package deltaskip_test

import (
	"context"
	"fmt"
	"log"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
)

// ordersTable returns a table with three orders in version 1, and two more in version 2.
func ordersTable(ctx context.Context) *deltaskip.Table {
	type order struct {
		ID     int64
		Status string
	}
	s, err := records.Schema[order]()
	if err != nil {
		log.Fatal(err)
	}
	table, err := deltaskip.InMemory(ctx, s, deltaskip.Definition{})
	if err != nil {
		log.Fatal(err)
	}
	for _, orders := range [][]order{{{1, "sent"}, {2, "paid"}, {3, "new"}}, {{4, "sent"}, {5, "sent"}}} {
		if _, err := deltaskip.AppendRows(ctx, table, orders); err != nil {
			log.Fatal(err)
		}
	}
	return table
}

func ExampleTable_Scan() {
	ctx := context.Background()
	table := ordersTable(ctx)
	defer table.Close()

	query := deltaskip.Where("id < ? AND status IN (?)", 500, []string{"new", "paid"})
	query.Columns = []string{"id"}
	for batch, err := range table.Scan(ctx, query) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(batch.Column(0).(*array.Int64).Values())
	}
	// Output: [2 3]
}

func ExampleTable_Scan_keys() {
	ctx := context.Background()
	table := ordersTable(ctx)
	defer table.Close()

	type key struct{ ID int64 }
	keys, err := records.Batch([]key{{2}, {7}})
	if err != nil {
		log.Fatal(err)
	}
	defer keys.Release()
	for batch, err := range table.Scan(ctx, deltaskip.Query{Keys: keys}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(batch.Columns())
	}
	// Output: [[2] ["paid"]]
}

func ExampleTable_Reader() {
	ctx := context.Background()
	table := ordersTable(ctx)
	defer table.Close()

	reader, err := table.Reader(ctx, deltaskip.Where("id = ?", 4))
	if err != nil {
		log.Fatal(err)
	}
	defer reader.Release()
	for reader.Next() {
		fmt.Println(reader.RecordBatch().Columns())
	}
	if err := reader.Err(); err != nil {
		log.Fatal(err)
	}
	fmt.Println(reader.Stats())
	// Output:
	// [[4] ["sent"]]
	// kept 1 of 2 files, 1 of 1 row groups, 1 of 1 pages, 1 of 2 rows
}

func ExampleTable_Count() {
	ctx := context.Background()
	table := ordersTable(ctx)
	defer table.Close()

	now, err := table.Count(ctx, deltaskip.Query{})
	if err != nil {
		log.Fatal(err)
	}
	before, err := table.Count(ctx, deltaskip.Query{Version: new(int64(1))})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(now, before)
	// Output: 5 3
}
