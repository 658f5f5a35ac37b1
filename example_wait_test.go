package deltaskip_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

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
