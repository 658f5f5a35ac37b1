package deltaskip_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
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

type listPrice struct {
	Item  string `delta:"item"`
	Cents int64  `delta:"cents"`
}

// priceList returns a table with change data, whose version 1 has two prices.
func priceList() *deltaskip.Table {
	ctx := context.Background()
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableChangeDataFeed": "true"}}
	table, err := deltaskip.CreateFor[listPrice](ctx, &storetest.Mem{}, d, deltaskip.Options{})
	if err == nil {
		_, err = deltaskip.AppendRows(ctx, table, []listPrice{{"tea", 250}, {"water", 0}})
	}
	if err != nil {
		log.Fatal(err)
	}
	return table
}

func ExampleTable_Changes() {
	ctx, table := context.Background(), priceList()
	defer table.Close()
	saved := table.Head().Version
	if _, err := deltaskip.UpsertRows(ctx, table, []listPrice{{"tea", 280}}, "item"); err != nil {
		log.Fatal(err)
	}
	if _, err := table.Delete(ctx, "item = 'water'"); err != nil {
		log.Fatal(err)
	}

	type change struct {
		Item    string `delta:"item"`
		Cents   int64  `delta:"cents"`
		Type    string `delta:"_change_type"`
		Version int64  `delta:"_commit_version"`
	}
	query := deltaskip.ChangeQuery{
		From:   saved + 1,
		Follow: true,
		AfterVersion: func(version int64) error {
			saved = version // a real program stores it together with the effect of the version's rows
			return nil
		},
	}
	for c, err := range records.Structs[change](table.Changes(ctx, query)) {
		if err != nil {
			log.Fatal(err)
		}
		if fmt.Println(c.Version, c.Type, c.Item, c.Cents); c.Type == "delete" {
			break
		}
	}
	// Unordered output:
	// 2 update_preimage tea 250
	// 2 update_postimage tea 280
	// 3 delete water 0
}

func ExampleTable_History() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	for commit, err := range table.History(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(commit.Version, commit.Operation)
	}
	// Output:
	// 1 WRITE
	// 0 CREATE TABLE
}

// A test of your program needs no folder. A second handle on the same store plays another process.
func ExampleInMemory() {
	ctx := context.Background()
	orders := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	table, err := deltaskip.InMemory(ctx, orders, deltaskip.Definition{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()
	other, err := deltaskip.Open(ctx, table.Store(), deltaskip.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer other.Close()

	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, orders, strings.NewReader(`[{"id": 1}, {"id": 2}]`))
	if err != nil {
		log.Fatal(err)
	}
	defer batch.Release()
	if _, err := table.Append(ctx, batch); err != nil {
		log.Fatal(err)
	}
	result, err := other.Delete(ctx, "id = 2")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("version", result.Version, "deleted", result.RowsDeleted, "row")
	// Output: version 2 deleted 1 row
}
