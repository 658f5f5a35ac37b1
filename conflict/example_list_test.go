package conflict_test

import (
	"context"
	"fmt"
	"log"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

// Go from a predicate to the rows of the files that it may match. The table has three files of 1,000 ids each.
func ExampleListFiles() {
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

	table, err := datafile.NewStored(snapshot.Protocol, snapshot.Metadata)
	if err != nil {
		log.Fatal(err)
	}
	source := rows.Source{Table: store}
	for file, err := range conflict.ListFiles(ctx, snapshot, predicate.Env{}, conflict.Read{SQL: "id < 1200"}) {
		if err != nil {
			log.Fatal(err)
		}
		for batch, err := range table.ReadListed(ctx, source, file, datafile.ReadOptions{Columns: []string{"id"}}) {
			if err != nil {
				log.Fatal(err)
			}
			fmt.Println(file.Verdict, "of", batch.NumRows(), "rows, from id", batch.Column(0).ValueStr(0))
		}
	}
	// Output:
	// All of 1000 rows, from id 0
	// Some of 1000 rows, from id 1000
}
