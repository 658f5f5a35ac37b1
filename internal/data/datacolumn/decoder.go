package datacolumn

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A Decoder turns the wanted rows of a file into batches, row group by row group and in the order of the file.
type Decoder struct {
	File      *File
	Columns   []*Column     // may have nils
	Constants []arrow.Array // of length 1, for the nils at the same positions; may be shorter, or have nils
	Allocator memory.Allocator
	Wanted    Mask
	Sieve     Sieve // leaves out further rows by their values; may be nil

	// Cursor fetches the pages. Without one, File has them, or they are read ahead in memory that the caller has
	// reserved.
	Cursor *Cursor
	// Wary makes the sieve compare the headers of all pages with the index, instead of jumping over them. So the sieve
	// is right about each row that it has passed, even if the index turns out wrong later. A Cursor overrules it.
	Wary bool

	// NoIndex is set once a page has differed from its index. Some writers' page indexes are wrong, and their pages
	// are right. So the decoder goes on without them. It also ignores the runs, which they may have chosen.
	NoIndex bool
	// Restart is for callers that can take back the batches of a row group, or remove them from Wanted; may be nil. The
	// decoder then calls it, and starts the row group again. That also finds the rows that the wrong index has left out
	// so far. visited is the end of the rows that were visited, counted in the row group.
	Restart func(g GroupRuns, visited int64)

	// Bytes counts the size in the file of the pages that were decoded.
	Bytes int64
}

// A Sieve chooses rows by their values. The columns of the result are then decoded only for these rows, and a leaf that
// both need is decoded once.
type Sieve interface {
	// Columns returns the columns of the [Group] that Sift gets. They may have nils.
	Columns() []*Column
	// Sift passes those of some rows that match to keep, in ascending parts that aren't empty. The rows follow those of
	// earlier calls for the same group. It returns false if no later row of the group can match.
	Sift(ctx context.Context, g *Group, rows []int64, keep func(rows []int64) error) (more bool, err error)
}

// A Batch has one or more decoded rows of a row group. It is valid until its visitor returns.
type Batch struct {
	Arrays []arrow.Array // parallel to the columns; a visitor that sets it to nil releases them itself
	Len    int

	first int64   // of the row group
	rows  []int64 // counted in the row group
}

// Position returns where row i is in the file.
func (b *Batch) Position(i int) int64 { return b.first + b.rows[i] }

// Positions returns where all rows are in the file.
func (b *Batch) Positions() []int64 {
	positions := make([]int64, b.Len)
	for i := range positions {
		positions[i] = b.Position(i)
	}
	return positions
}

// Decode calls visit for the batches of some row groups, until it returns an error. Damaged bytes cause an error here,
// and no panic. A panic of visit is passed on.
func (d *Decoder) Decode(ctx context.Context, groups []GroupRuns, visit func(*Batch) error) error {
	for _, g := range groups {
		p := &pass{Decoder: d, GroupRuns: g, ctx: ctx, visit: visit}
		if d.NoIndex {
			p.distrustIndex()
		}
		err := p.run()
		if errors.Is(err, leaf.ErrIndex) && !d.NoIndex && !p.stopped {
			p.distrustIndex()
			err = p.run()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
