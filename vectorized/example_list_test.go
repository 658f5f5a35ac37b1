package vectorized_test

import (
	"context"
	"fmt"
	"log"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/vectorized"
)

// List the files of a table in which a row may match a predicate.
func ExampleProgram_Survivors() {
	ctx := context.Background()
	store, err := logstore.OpenLocal("../testdata/tables/events")
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()
	snapshot, err := deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer snapshot.Close()
	table, err := snapshot.Table()
	if err != nil {
		log.Fatal(err)
	}

	program, err := vectorized.CompileSQL(table, []string{"id = 7"}, vectorized.Options{})
	if err != nil {
		log.Fatal(err)
	}
	batches := snapshot.Batches(ctx, program.Layout(), deltalog.BatchOptions{Prune: program.Prune(), Paths: true})
	for file, err := range program.Survivors(ctx, batches) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(file.Path)
	}
	// Output: part-00000-95811909-3384-4690-97b1-fc045ba0c51e-c000.snappy.parquet
}
