package deltaskip_test

import (
	"context"
	"fmt"
	"log"
	"slices"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
)

// tableWith returns a table in memory that has some rows.
func tableWith[T any](ctx context.Context, d deltaskip.Definition, rows []T) *deltaskip.Table {
	columns, err := records.Schema[T]()
	if err != nil {
		log.Fatal(err)
	}
	table, err := deltaskip.InMemory(ctx, columns, d)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := deltaskip.AppendRows(ctx, table, rows); err != nil {
		log.Fatal(err)
	}
	return table
}

// printSorted prints the rows of a table.
func printSorted[T any](ctx context.Context, table *deltaskip.Table) {
	var lines []string
	for row, err := range deltaskip.ScanRows[T](ctx, table, deltaskip.Query{}) {
		if err != nil {
			log.Fatal(err)
		}
		lines = append(lines, fmt.Sprint(row))
	}
	slices.Sort(lines)
	for _, line := range lines {
		fmt.Println(line)
	}
}

// A feed of changes inserts, updates and deletes rows. Changes that come late are ignored.
func ExampleTable_MergeRows() {
	ctx := context.Background()
	type Account struct{ ID, Balance, Seq int64 }
	table := tableWith(ctx, deltaskip.Definition{}, []Account{{1, 100, 5}, {2, 200, 5}, {3, 300, 5}})
	defer table.Close()

	type Change struct {
		ID, Balance, Seq int64
		Op               string
	}
	changes := []Change{{1, 150, 6, "U"}, {2, 0, 6, "D"}, {3, 250, 4, "U"}, {4, 400, 6, "I"}}
	result, err := table.MergeRows(ctx, `
		MERGE INTO accounts t USING changes s ON t.id = s.id
		WHEN MATCHED AND s.seq > t.seq AND s.op = 'D' THEN DELETE
		WHEN MATCHED AND s.seq > t.seq THEN UPDATE SET *
		WHEN NOT MATCHED AND s.op <> 'D' THEN INSERT *`, changes)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.RowsInserted, "inserted,", result.RowsUpdated, "updated,", result.RowsDeleted, "deleted")
	printSorted[Account](ctx, table)
	// Output:
	// 1 inserted, 1 updated, 1 deleted
	// {1 150 6}
	// {3 300 5}
	// {4 400 6}
}

// One partition becomes a copy of the source. Rows that are the same aren't written.
func ExampleTable_MergeRows_partition() {
	ctx := context.Background()
	type Stock struct {
		Shop, Item string
		Count      int64
	}
	old := []Stock{{"Oslo", "cup", 5}, {"Oslo", "jug", 2}, {"Rome", "jug", 7}}
	table := tableWith(ctx, deltaskip.Definition{PartitionBy: []string{"shop"}}, old)
	defer table.Close()

	counted := []Stock{{"Oslo", "cup", 4}, {"Oslo", "pan", 1}}
	_, err := table.MergeRows(ctx, `
		MERGE INTO stock t USING counted s ON t.shop = s.shop AND t.item = s.item
		WHEN MATCHED AND NOT (t.count <=> s.count) THEN UPDATE SET *
		WHEN NOT MATCHED THEN INSERT *
		WHEN NOT MATCHED BY SOURCE AND t.shop = ? THEN DELETE`, counted, "Oslo")
	if err != nil {
		log.Fatal(err)
	}
	printSorted[Stock](ctx, table)
	// Output:
	// {Oslo cup 4}
	// {Oslo pan 1}
	// {Rome jug 7}
}

// A dimension keeps its history: a customer who moves gets a new row, and the old one is closed.
func ExampleTx_MergeRows() {
	ctx := context.Background()
	type Customer struct {
		ID    int64
		City  string
		Since int32
		Live  bool
	}
	table := tableWith(ctx, deltaskip.Definition{}, []Customer{{1, "Oslo", 2020, true}, {2, "Rome", 2020, true}})
	defer table.Close()

	type Address struct {
		ID   int64
		City string
	}
	addresses := []Address{{1, "Bern"}, {2, "Rome"}, {3, "Graz"}}
	const join = "MERGE INTO customers t USING addresses s ON t.id = s.id AND t.live "
	_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
		_, err := tx.MergeRows(ctx, join+`
			WHEN MATCHED AND NOT (t.city <=> s.city) THEN UPDATE SET live = false`, addresses)
		if err != nil {
			return err
		}
		_, err = tx.MergeRows(ctx, join+`
			WHEN NOT MATCHED THEN INSERT (id, city, since, live) VALUES (s.id, s.city, ?, true)`, addresses, 2027)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	printSorted[Customer](ctx, table)
	// Output:
	// {1 Bern 2027 true}
	// {1 Oslo 2020 false}
	// {2 Rome 2020 true}
	// {3 Graz 2027 true}
}
