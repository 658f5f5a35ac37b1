package checkpoint

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
)

// SmallPages makes Write begin a new page every few rows, or restores the default.
func SmallPages(small bool) {
	pageOptions = encoder.Options{}
	if small {
		pageOptions = encoder.Options{
			PageBytes: 64, StepRows: 8, Column: encoder.Column{Dictionary: encoder.NoDictionary},
		}
	}
}

// ReadInSmallPieces makes readers treat small files like large ones until restore is called.
func ReadInSmallPieces(held int64) (restore func()) {
	whole, piece, most := wholeChunk, pieceBytes, heldBytes
	wholeChunk, pieceBytes, heldBytes = 0, 1<<10, held
	return func() {
		wholeChunk, pieceBytes, heldBytes = whole, piece, most
	}
}

// SetAheadBytes changes Options.AheadBytes.
func (c *Checkpoint) SetAheadBytes(n int64) { c.o.AheadBytes = n }

// ReadUnplanned makes a read for which nothing was fetched ahead.
func ReadUnplanned(ctx context.Context, c *Checkpoint) error {
	_, err := c.files[0].during(beginCall(ctx)).PageReader().ReadAt(make([]byte, 1), 0)
	return err
}

// CheckedActions is the judge of CheckedLiveActions: it decodes the actions of all kinds.
func (c *Checkpoint) CheckedActions(ctx context.Context) iter.Seq2[[]byte, error] {
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[[]byte, error] {
		return c.checkedLines(ctx, slices.Sorted(maps.Keys(keyLeaves)))
	})
}
