package checkpoint_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A DELETE of the id 7 goes through five packages, from a checkpoint to a merged deletion vector. It has read version
// 1, and another writer has deleted the ids 0 to 2 in version 2. The page docs/packages.md explains the steps.
func Example_fivePackages() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "vectors")
	must(err)
	defer os.RemoveAll(dir)
	must(os.CopyFS(dir, os.DirFS("../testdata/tables/vectors")))
	store, err := logstore.OpenLocal(dir)
	must(err)
	defer store.Close()
	version1 := deltalog.SnapshotOptions{Version: new(int64(1))}
	snapshot, err := deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, version1)
	must(err)
	defer snapshot.Close()
	state, err := snapshot.State(ctx)
	must(err)
	_, err = checkpoint.Write(ctx, store, state, checkpoint.WriteOptions{})
	must(err)

	// 1. Open the checkpoint, and read its adds.
	names := []string{"_delta_log/00000000000000000001.checkpoint.parquet"}
	cp, err := checkpoint.Open(ctx, store, names, checkpoint.Options{})
	must(err)
	defer cp.Close()
	for line, err := range cp.Adds(ctx, nil) {
		must(err)
		parsed, err := action.Parse(line)
		must(err)
		fmt.Println(parsed.(*action.Add).Stats)
	}

	// 2. Read their statistics as Arrow columns.
	table, err := snapshot.Table()
	must(err)
	id, err := table.Lookup("id")
	must(err)
	layout := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: id, Bounds: true, Nulls: true}}}
	for batch, err := range cp.Batches(ctx, checkpoint.Scan{Layout: layout}) {
		must(err)
		record := batch.Record()
		for i, column := range record.Columns() {
			fmt.Println(record.ColumnName(i), column)
		}
	}

	// 3. Evaluate a predicate on them.
	for _, sql := range []string{"id = 7", "id > 100"} {
		program, err := vectorized.CompileSQL(table, []string{sql}, vectorized.Options{})
		must(err)
		batches := cp.Batches(ctx, checkpoint.Scan{Layout: program.Layout(), Prune: program.Prune(), Paths: true})
		for file, err := range program.Survivors(ctx, batches) {
			must(err)
			fmt.Println(sql, "may match", file.Path)
		}
	}

	// 4. Check the DELETE against the commit that got in first.
	txn := &conflict.Transaction{}
	must(txn.ReadFrom(snapshot))
	files, err := txn.SelectFiles(ctx, snapshot, conflict.Read{SQL: "id = 7"})
	must(err)
	engine := conflict.Engine{Open: conflict.OpenFrom(store)}
	ours := deletionvector.Of(7) // the row's position in the file
	actions, vectorFiles, err := engine.MarkRows(ctx, txn, files[0], ours)
	must(err)
	for _, file := range vectorFiles {
		must(store.PutIfAbsent(ctx, file.Path, file.Data))
	}
	txn.Actions = actions
	txn.Describe("DELETE", "loader/1.2")

	commit, _, err := store.Get(ctx, deltalog.CommitName(2), 1<<20)
	must(err)
	winner, err := conflict.ParseWinner(2, commit)
	must(err)
	result, err := engine.Check(ctx, txn, winner)
	must(err)
	fmt.Println(result.Outcome, result.Version)

	// 5. Commit, and read the merged vector.
	if result.Outcome != conflict.Clear {
		log.Fatal(result.Outcome)
	}
	for _, file := range result.Files {
		must(store.PutIfAbsent(ctx, file.Path, file.Data))
	}
	must(store.PutIfAbsent(ctx, deltalog.CommitName(result.Version), result.Commit()))

	const numRecords = 10
	for _, a := range result.Actions {
		if add, ok := a.(*action.Add); ok {
			merged, err := rows.Source{Table: store}.Vector(ctx, add.DeletionVector, numRecords)
			must(err)
			fmt.Println("committed:", merged)
		}
	}

	theirs := deletionvector.Of(0, 1, 2)
	merged, overlap, err := deletionvector.Merge(theirs, ours, nil) // nil: no row was deleted in version 1
	must(err)
	fmt.Println("by hand:", merged, "with", overlap.Count, "rows in common")

	// Output:
	// {"numRecords":10,"minValues":{"id":0},"maxValues":{"id":9},"nullCount":{"id":0},"tightBounds":true}
	// 0.lower [0]
	// 0.upper [9]
	// 0.noNull [true]
	// 0.allNull [false]
	// id = 7 may match part-00000-678d5bd5-2c93-4b7d-be90-45a45232d889.parquet
	// clear 3
	// committed: {0 1 2 7}
	// by hand: {0 1 2 7} with 0 rows in common
}

// must ends the example at an error.
func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
