package deltaskip_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"os"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/logstore"
)

// This program creates a table, appends rows to it, and reads some of them.
func ExampleCreateFor() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "events-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	type Event struct {
		ID   int64
		At   time.Time `delta:",truncate"` // to microseconds
		Kind string
	}
	table, err := deltaskip.CreateFor[Event](ctx, store, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()

	events := []Event{{1, time.Now(), "login"}, {2, time.Now(), "logout"}}
	if _, err := deltaskip.AppendRows(ctx, table, events); err != nil {
		log.Fatal(err)
	}
	for event, err := range deltaskip.ScanRows[Event](ctx, table, deltaskip.Where("kind = ?", "login")) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(event.ID, event.Kind)
	}
	// Output: 1 login
}

// A source numbers its batches. After a crash it sends the last one again, and the table has it only once.
func ExampleTable_AppendWith() {
	ctx := context.Background()
	table := exampleTable()
	defer table.Close()
	rows := batchOf(`[{"id": 200}, {"id": 201}]`)
	defer rows.Release()
	for range 2 {
		batch := &deltaskip.Txn{AppID: "my-source", Version: 7}
		committed, err := table.AppendWith(ctx, deltaskip.AppendOptions{Actions: []deltaskip.Action{batch}}, rows)
		if errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			fmt.Println("the table has this batch")
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("committed as version", committed.Version)
	}
	// Output:
	// committed as version 2
	// the table has this batch
}

// A large input is written batch by batch, and committed as a whole.
func ExampleTable_Begin() {
	ctx, table := context.Background(), exampleTable()
	store := table.Store()
	defer table.Close()
	committed, err := load(ctx, table, store, func(yield func(arrow.RecordBatch) bool) {
		for _, text := range []string{`[{"id": 200}]`, `[{"id": 201}]`, `[{"id": 202}]`} {
			batch := batchOf(text)
			more := yield(batch)
			batch.Release()
			if !more {
				return
			}
		}
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("committed as version", committed.Version)
	// Output: committed as version 2
}

func load(
	ctx context.Context, table *deltaskip.Table, store deltaskip.Store, batches iter.Seq[arrow.RecordBatch],
) (committed deltaskip.Committed, err error) {
	txn, err := table.Begin(ctx)
	if err != nil {
		return committed, err
	}
	rows, err := datafile.NewTable(txn.Protocol, txn.Metadata)
	if err != nil {
		return committed, err
	}
	w := rows.NewWriter(ctx, store, deltaskip.FileOptions{})
	defer w.Abort() // deletes the files unless Close has returned them
	for batch := range batches {
		if err := w.Write(batch); err != nil {
			return committed, err
		}
	}
	adds, err := w.Close()
	if err != nil {
		return committed, err
	}
	for _, add := range adds {
		txn.Actions = append(txn.Actions, add)
	}
	committed, err = table.Commit(ctx, txn)
	if err != nil && !errors.Is(err, deltaskip.ErrOutcomeUnknown) {
		err = errors.Join(err, datafile.Delete(ctx, store, adds...))
	}
	return committed, err
}

func batchOf(text string) arrow.RecordBatch {
	columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}}, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, columns, strings.NewReader(text))
	if err != nil {
		log.Fatal(err)
	}
	return batch
}
