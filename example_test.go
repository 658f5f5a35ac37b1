package deltaskip_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// This program adds a data file that it has written. Open the store of a real table with logstore.OpenLocal, or with
// cloud.Open.
func Example() {
	ctx, table := context.Background(), exampleTable() // keep it open for all commits
	defer table.Close()
	txn, err := table.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	txn.Actions = append(txn.Actions, &deltaskip.Add{
		Path: "part-2.parquet", Size: 4096, DataChange: true, PartitionValues: map[string]*string{},
		Stats: `{"numRecords":100,"minValues":{"id":200},"maxValues":{"id":299},"nullCount":{"id":0}}`,
	})
	committed, err := table.Commit(ctx, txn)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("committed as version", committed.Version)
	// Output: committed as version 2
}

// A DELETE has to look at these files. AllMatch rests on statistics, which other writers can get wrong. So check a
// file's rows before you remove it, or let [deltaskip.Table.Delete] do that.
func ExampleTable_BeginWhere() {
	ctx, table := context.Background(), exampleTable()
	defer table.Close()
	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id < 150"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("version", txn.ReadVersion)
	for _, f := range files {
		fmt.Println(f.Path, "matches whole, by its statistics:", f.AllMatch)
	}
	// Output:
	// version 1
	// part-0.parquet matches whole, by its statistics: true
	// part-1.parquet matches whole, by its statistics: false
}

// Another writer adds a row that the transaction should have seen.
func ExampleTable_Commit() {
	ctx, table := context.Background(), exampleTable()
	defer table.Close()
	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id < 100"})
	if err != nil {
		log.Fatal(err)
	}
	txn.Actions = append(txn.Actions, files[0].Remove()) // this program wrote the file, and knows its rows
	anotherWriter(ctx, table.Store())

	committed, err := table.Commit(ctx, txn)
	switch {
	case errors.Is(err, deltaskip.ErrConflict):
		fmt.Println("begin again, and repeat the work")
	case errors.Is(err, deltaskip.ErrOutcomeUnknown):
		fmt.Println("call table.Resolve before you do anything else")
	case err != nil:
		fmt.Println("nothing was written:", err)
	default:
		fmt.Println("committed as version", committed.Version)
	}
	// Output: begin again, and repeat the work
}

// A source delivers numbered batches. After a crash, it delivers the last one again, because it can't know whether that
// one was committed.
func ExampleTable_Commit_exactlyOnce() {
	ctx, table := context.Background(), exampleTable()
	defer table.Close()
	for _, batch := range []int64{1, 2, 2} {
		txn, err := table.Begin(ctx)
		if err != nil {
			log.Fatal(err)
		}
		add := file(100 * int(batch+1))
		txn.Actions = append(txn.Actions, add, &deltaskip.Txn{AppID: "my-source", Version: batch})
		_, err = table.Commit(ctx, txn)
		switch {
		case errors.Is(err, deltaskip.ErrAlreadyCommitted):
			fmt.Println("batch", batch, "is in the table already")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println("batch", batch, "committed")
		}
	}
	// Output:
	// batch 1 committed
	// batch 2 committed
	// batch 2 is in the table already
}

// exampleTable returns a table with two files. They have the ids 0 to 99 and 100 to 199.
func exampleTable() *deltaskip.Table {
	ids := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}}, nil)
	table, err := deltaskip.InMemory(context.Background(), ids, deltaskip.Definition{})
	if err != nil {
		log.Fatal(err)
	}
	commitActions(context.Background(), table, file(0), file(100))
	return table
}

func file(id int) *deltaskip.Add {
	return &deltaskip.Add{
		Path: fmt.Sprintf("part-%d.parquet", id/100), Size: 4096, DataChange: true,
		PartitionValues: map[string]*string{},
		Stats: fmt.Sprintf(`{"numRecords":100,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
			id, id+99),
	}
}

func commitActions(ctx context.Context, table *deltaskip.Table, actions ...deltaskip.Action) {
	txn, err := table.Begin(ctx)
	if err == nil {
		txn.Actions = actions
		_, err = table.Commit(ctx, txn)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func anotherWriter(ctx context.Context, store deltaskip.Store) {
	other, err := deltaskip.Open(ctx, store, deltaskip.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer other.Close()
	add := file(0)
	add.Path = "other.parquet"
	commitActions(ctx, other, add)
}

// A function in AWS Lambda or Cloud Run opens its table once. It is frozen whenever its handler has returned.
func ExampleTable_Wait() {
	type Order struct{ ID int64 }
	ctx := context.Background()
	store := &storetest.Mem{}
	table, err := deltaskip.CreateFor[Order](ctx, store, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()

	handle := func(ctx context.Context, orders []Order) error {
		if _, err := deltaskip.AppendRows(ctx, table, orders); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // well below the function's timeout
		defer cancel()
		if err := table.Wait(ctx); err != nil {
			log.Print(err) // the rows are committed, so the call must not fail and be retried
		}
		return nil
	}

	for id := range int64(10) {
		if err := handle(ctx, []Order{{id}}); err != nil {
			log.Fatal(err)
		}
	}
	_, _, err = store.Get(ctx, "_delta_log/_last_checkpoint", 1<<20)
	fmt.Println("has a checkpoint:", err == nil)
	// Output: has a checkpoint: true
}
