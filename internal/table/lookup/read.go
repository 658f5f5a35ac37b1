package lookup

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/rows"
)

// A Reader says how the rows of a call are read.
type Reader struct {
	Table   *datafile.Table
	Source  rows.Source
	Options datafile.ReadOptions
}

// Placed is a batch of rows together with their places in a data file.
type Placed struct {
	arrow.RecordBatch
	Path     string
	FileRows int64        // in the footer of that file
	Matches  []keys.Match // one for each row
}

var errCount = errors.New("the file has other rows than were found in it")

// read returns the rows that a search has found in a file, in their order.
func (g *group) read(ctx context.Context, add *action.Add, fileRows int64, matches []keys.Match) ([]Placed, error) {
	r := &g.calls[0].Reader
	o := r.Options
	o.Among = keys.Positions(matches)
	whole := *add
	whole.DeletionVector = nil                                // the search has left out deleted rows
	most := g.calls[0].Search.Cache.Work().Share() / minLanes // decoded bytes
	var found []Placed
	for some, err := range r.Table.Read(ctx, r.Source, &whole, o) {
		if err == nil && some.NumRows() > int64(len(matches)) {
			err = errCount
		}
		if err == nil && g.bytes.Add(some.Bytes()) > most {
			err = errTooMany
		}
		if err != nil {
			return nil, err
		}
		some.RecordBatch.Retain()
		n := some.NumRows() // the rows and the matches are both in the order of the file
		found = append(found, Placed{some.RecordBatch, add.Path, fileRows, matches[:n]})
		matches = matches[n:]
	}
	if len(matches) > 0 {
		return nil, errCount
	}
	return found, nil
}
