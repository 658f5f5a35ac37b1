// Command ingest is a service in which many goroutines append to a table, while another program deletes old rows. It
// runs once with conflicts decided as by Delta on Spark, and once with conflicts decided by column statistics. It
// prints the results of both runs.
//
//	go run ./examples/ingest -for 2s
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

func main() {
	duration := flag.Duration("for", 2*time.Second, "how long each mode runs")
	writers := flag.Int("writers", 16, "goroutines that append")
	flag.Parse()
	for _, likeDelta := range []bool{true, false} {
		r, err := run(context.Background(), deltaskip.Options{LikeDelta: likeDelta}, *writers, *duration)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("like Delta: %-5t  %6.0f appends/s   deletes: %d committed, %d aborted\n",
			likeDelta, float64(r.appends.Load())/duration.Seconds(), r.deletes.Load(), r.aborts.Load())
	}
}

// results counts what happened in a run.
type results struct{ appends, deletes, aborts atomic.Int64 }

// The deletes select ids below oldest. New rows have larger ids, as with timestamps and sequences.
const oldest = 1_000_000

// run creates a table, and lets writers append to it and one goroutine delete for the given time. Each of them
// finishes at least one call.
func run(ctx context.Context, o deltaskip.Options, writers int, duration time.Duration) (*results, error) {
	dir, err := os.MkdirTemp("", "ingest-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	properties := map[string]string{"delta.isolationLevel": "Serializable"} // so that appends can conflict with deletes
	service, err := deltaskip.CreateFor[struct{ ID int64 }](ctx, store, deltaskip.Definition{Properties: properties}, o)
	if err != nil {
		return nil, err
	}
	defer service.Close()
	job, err := deltaskip.Open(ctx, store, o) // as in another program
	if err != nil {
		return nil, err
	}
	defer job.Close()

	deadline := time.Now().Add(duration)
	var tasks errgroup.Group
	repeat := func(step func() error) {
		tasks.Go(func() error {
			for {
				if err := step(); err != nil || !time.Now().Before(deadline) {
					return err
				}
			}
		})
	}
	r := &results{}
	var ids atomic.Int64
	ids.Store(oldest)
	for range writers {
		repeat(func() error {
			err := appendFile(ctx, service, ids.Add(1000)-1000)
			if err == nil {
				r.appends.Add(1)
			}
			return err
		})
	}
	repeat(func() error {
		switch err := deleteOld(ctx, job); {
		case err == nil:
			r.deletes.Add(1)
		case errors.Is(err, deltaskip.ErrConflict):
			r.aborts.Add(1)
		default:
			return err
		}
		return nil
	})
	return r, tasks.Wait()
}

// appendFile adds a file with a thousand ids. It writes no data file: a real service does that first, with package
// datafile.
func appendFile(ctx context.Context, table *deltaskip.Table, id int64) error {
	txn, err := table.Begin(ctx)
	if err != nil {
		return err
	}
	txn.Actions = append(txn.Actions, &deltaskip.Add{
		Path: fmt.Sprintf("part-%s.parquet", uuid.New()), PartitionValues: map[string]*string{}, Size: 4096,
		ModificationTime: time.Now().UnixMilli(), DataChange: true,
		Stats: fmt.Sprintf(`{"numRecords":1000,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
			id, id+999),
	})
	_, err = table.Commit(ctx, txn)
	return err
}

// deleteOld adds a file of old rows, and deletes all old rows after the time that a typical job takes. If conflicts are
// decided by partitions, every append in the meantime conflicts with the delete, although none of the new rows match
// its predicate.
func deleteOld(ctx context.Context, table *deltaskip.Table) error {
	if err := appendFile(ctx, table, 0); err != nil {
		return err
	}
	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: fmt.Sprintf("id < %d", oldest)})
	if err != nil {
		return err
	}
	time.Sleep(20 * time.Millisecond)
	// This program wrote all files, and never mixes old and new ids. Among other writers, use Table.Delete: it lets each
	// file confirm that its rows match.
	for _, f := range files {
		txn.Actions = append(txn.Actions, f.Remove())
	}
	_, err = table.Commit(ctx, txn)
	return err
}
