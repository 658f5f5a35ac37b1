// Package merging runs whole transactions for benchmarks, by the calls that a committer makes. It reads and writes no
// data file.
package merging

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Committer commits to a copy of a table's log.
type Committer struct {
	Index *conflict.Index

	store *logstore.Local
	byKey *conflict.PreparedRead
}

// Open links the log of a table into an empty directory, and opens it there with the default options. condition has a
// parameter for each column of the key. The caller closes the result.
func Open(ctx context.Context, table, dir, condition string) (_ *Committer, err error) {
	if err := LinkLog(table, dir); err != nil {
		return nil, err
	}
	c := &Committer{}
	if c.store, err = logstore.OpenLocal(dir); err != nil {
		return nil, err
	}
	log := deltalog.Open(c.store, deltalog.Options{})
	if c.Index, err = conflict.OpenIndex(ctx, log, conflict.IndexOptions{}); err != nil {
		return nil, errors.Join(err, c.store.Close())
	}
	if c.byKey, err = conflict.Prepare(c.Index.Head().Metadata, condition); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// LinkLog copies the log of a table into an empty directory, by hard links. It leaves out sidecars.
func LinkLog(table, dir string) error {
	from := filepath.Join(table, deltalog.Dir)
	to := filepath.Join(dir, deltalog.Dir)
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	err = os.Mkdir(to, 0o777)
	for _, e := range entries {
		if e.Type().IsRegular() {
			err = errors.Join(err, os.Link(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())))
		}
	}
	return err
}

// Close closes the index and the store.
func (c *Committer) Close() error {
	c.Index.Close()
	return c.store.Close()
}

// Merge looks for new commits, selects the files of some keys, replaces them, checks and commits. It takes the values
// of each column of the key, and returns the number of files.
func (c *Committer) Merge(ctx context.Context, columns ...[]int64) (int, error) {
	txn, err := c.Index.Begin(ctx)
	if err != nil {
		return 0, err
	}
	keys := batchOf(columns)
	defer keys.Release()
	files, err := c.Index.SelectFiles(ctx, txn, c.byKey.WithBatch(keys))
	if err != nil {
		return 0, err
	}
	const dataChange = true
	for _, file := range files {
		successor := *file
		successor.Path = rand.Text() + ".parquet"
		successor.DataChange = dataChange
		successor.DeletionVector = nil
		txn.Actions = append(txn.Actions, file.Removal(new(time.Now().UnixMilli()), dataChange), &successor)
	}
	txn.Describe("MERGE", "benchmark")
	result, err := conflict.Check(ctx, txn)
	if err != nil {
		return 0, err
	}
	return len(files), c.store.PutIfAbsent(ctx, deltalog.CommitName(result.Version), result.Commit())
}

func batchOf(columns [][]int64) arrow.RecordBatch {
	var fields []arrow.Field
	for i := range columns {
		fields = append(fields, arrow.Field{Name: fmt.Sprint(i), Type: arrow.PrimitiveTypes.Int64})
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	for i, values := range columns {
		b.Field(i).(*array.Int64Builder).AppendValues(values, nil)
	}
	return b.NewRecordBatch()
}
