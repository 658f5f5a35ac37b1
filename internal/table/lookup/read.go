package lookup

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/engine/keys"
	"github.com/deltaskip/deltaskip/rows"
)

// A Reader reads rows of data files from pages that all callers share.
type Reader struct {
	Table   *datafile.Table
	Source  rows.Source // see [filecache.Cache.Pages]
	Options datafile.ReadOptions
}

// Placed is a batch of rows together with their places in a data file.
type Placed struct {
	arrow.RecordBatch
	Path    string
	Matches []keys.Match // one for each row
}

var errCount = errors.New("lookup: the file has other rows than were found in it")

// Read returns the rows that a search has found in a file, in their order. It reads them all before it returns, because
// the pages count against the memory of all callers, and a program may take its time with a batch. The caller releases
// the batches.
func (r *Reader) Read(ctx context.Context, add *action.Add, matches []keys.Match) ([]Placed, error) {
	o := r.Options
	o.Among = keys.Positions(matches)
	whole := *add
	whole.DeletionVector = nil // the search has left out deleted rows
	var found []Placed
	for some, err := range r.Table.Read(ctx, r.Source, &whole, o) {
		if err == nil && some.NumRows() > int64(len(matches)) {
			err = errCount
		}
		if err != nil {
			Release(found)
			return nil, err
		}
		some.RecordBatch.Retain()
		n := some.NumRows() // the rows and the matches are both in the order of the file
		found = append(found, Placed{some.RecordBatch, add.Path, matches[:n]})
		matches = matches[n:]
	}
	if len(matches) > 0 {
		Release(found)
		return nil, errCount
	}
	return found, nil
}

// Release releases batches.
func Release(batches []Placed) {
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
