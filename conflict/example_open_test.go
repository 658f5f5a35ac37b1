package conflict_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// Twenty goroutines each rewrite the file of one of five ids. Only those with the same id conflict, and start over.
func ExampleOpenCommitter() {
	ctx := context.Background()
	store := tableOfIDs(ctx, 5) // for a real table: logstore.OpenLocal(dir)
	committer, err := conflict.OpenCommitter(ctx, store, conflict.GroupOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer committer.Close() // after the last call, and before you close the store

	var checkpoints maintenance.Schedule
	var work sync.WaitGroup
	for i := range 20 {
		work.Go(func() {
			version, err := updateID(ctx, committer, i%5)
			for errors.Is(err, conflict.ErrConflict) && !errors.Is(err, conflict.ErrAlreadyCommitted) {
				version, err = updateID(ctx, committer, i%5)
			}
			if err != nil {
				log.Fatal(err) // if it is an OutcomeUnknownError, a service calls Resolve
			}
			work.Go(func() { // no caller has to wait for a checkpoint
				if _, err := checkpoints.After(ctx, committer.Log(), committer.Head().Metadata, version); err != nil {
					log.Print(err) // a later version gets one instead
				}
			})
		})
	}
	work.Wait()

	txn, err := committer.Index().Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	files, err := committer.Index().SelectFiles(ctx, txn, conflict.Read{SQL: "id >= 0"})
	fmt.Println(len(files), "files", err)
	// Output: 5 files <nil>
}

// updateID is one attempt. It replaces each file that may have the id.
func updateID(ctx context.Context, committer *conflict.GroupCommitter, id int) (version int64, err error) {
	txn, err := committer.Index().Begin(ctx)
	if err != nil {
		return 0, err
	}
	files, err := committer.Index().SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprint("id = ", id)})
	if err != nil {
		return 0, err
	}
	const dataChange = true
	now := time.Now().UnixMilli()
	for _, file := range files {
		// Here each file has one row. A real program copies all live rows, also those with other ids, and computes
		// the statistics from the rows that it has written.
		txn.Actions = append(txn.Actions, file.Removal(&now, dataChange), describeFile(id))
	}
	txn.Describe("UPDATE", "loader/1.2")
	// Canceling a commit that is being written would leave its outcome unknown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	committed, err := committer.Commit(ctx, txn)
	return committed.Version, err
}

// describeFile describes a new data file with one row. Its bounds count only together with numRecords and nullCount.
// In a partitioned table, it would also need PartitionValues.
func describeFile(id int) *action.Add {
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`
	return &action.Add{
		Path:             uuid.New().String() + ".parquet", // each attempt needs new names
		Size:             512,
		ModificationTime: time.Now().UnixMilli(),
		DataChange:       true,
		Stats:            fmt.Sprintf(stats, id, id),
	}
}

// tableOfIDs creates a table in memory, with a file for each id below n.
func tableOfIDs(ctx context.Context, n int) *storetest.Mem {
	const schema = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`
	create := &conflict.Transaction{ReadVersion: -1, Actions: []action.Action{
		&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
		&action.Metadata{ID: uuid.New().String(), Format: action.Format{Provider: "parquet"}, SchemaString: schema},
	}}
	for id := range n {
		create.Actions = append(create.Actions, describeFile(id))
	}
	result, err := conflict.Check(ctx, create)
	if err != nil {
		log.Fatal(err)
	}
	store := &storetest.Mem{}
	if err := store.PutIfAbsent(ctx, deltalog.CommitName(result.Version), result.Commit()); err != nil {
		log.Fatal(err)
	}
	return store
}
