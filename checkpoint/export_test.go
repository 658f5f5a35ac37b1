package checkpoint

import (
	"math"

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

// ReadInSmallPieces makes readers treat small files like large ones until restore is called. Readers of all actions
// stream row groups of more than held bytes.
func ReadInSmallPieces(held int64) (restore func()) {
	whole, piece, most, window := wholeChunk, pieceBytes, heldBytes, aheadBytes
	wholeChunk, pieceBytes, heldBytes, aheadBytes = 0, 1<<10, held, 2*held
	return func() {
		wholeChunk, pieceBytes, heldBytes, aheadBytes = whole, piece, most, window
	}
}

// ReadAsStreams makes readers of all actions stream each remote row group, however small, until restore is called.
func ReadAsStreams() (restore func()) {
	most := heldBytes
	heldBytes = math.MinInt64
	return func() { heldBytes = most }
}

// SetAheadBytes changes Options.AheadBytes.
func (c *Checkpoint) SetAheadBytes(n int64) { c.o.AheadBytes = n }
