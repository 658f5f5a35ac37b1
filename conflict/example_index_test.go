package conflict_test

import (
	"context"
	"fmt"
	"log"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

func ExampleIndex() {
	ctx := context.Background()
	store, err := logstore.OpenLocal("../testdata/tables/events")
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	index, err := conflict.OpenIndex(ctx, deltalog.Open(store, deltalog.Options{}), conflict.IndexOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer index.Close()

	txn, err := index.Begin(ctx) // reads the newest version
	if err != nil {
		log.Fatal(err)
	}
	files, err := index.SelectFiles(ctx, txn, conflict.Read{SQL: "id = 7"}) // whole adds, with their statistics
	fmt.Println(txn.ReadVersion, len(files), len(txn.ReadFiles), err)
	// Output: 4 1 1 <nil>
}
