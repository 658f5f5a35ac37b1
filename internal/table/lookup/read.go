package lookup

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/rows"
)

// A Reader reads rows of data files from pages that all callers share.
type Reader struct {
	Table   *datafile.Table
	Source  rows.Source // see [filecache.Cache.Pages]
	Options datafile.ReadOptions
}

// Read returns some live rows of a file, in their order. It reads them all before it returns, because the pages count
// against the memory of all callers, and a program may take its time with a batch. The caller releases the batches.
func (r *Reader) Read(ctx context.Context, add *action.Add, among *deletionvector.Vector) ([]arrow.RecordBatch, error) {
	o := r.Options
	o.Among = among
	whole := *add
	whole.DeletionVector = nil // the search has left out deleted rows
	var batches []arrow.RecordBatch
	for some, err := range r.Table.Read(ctx, r.Source, &whole, o) {
		if err != nil {
			Release(batches)
			return nil, err
		}
		some.RecordBatch.Retain()
		batches = append(batches, some.RecordBatch)
	}
	return batches, nil
}

// Release releases batches.
func Release(batches []arrow.RecordBatch) {
	for _, batch := range batches {
		batch.Release()
	}
}

// BytesOf estimates the bytes that some of a file's rows take in it. If the log doesn't tell, they take all.
func BytesOf(add *action.Add, rows int64) int64 {
	records, _ := colstats.Statistics(add.Stats).NumRecords()
	if records <= 0 {
		return add.Size
	}
	return add.Size / records * rows
}
