package checkpoint

import "github.com/apache/arrow-go/v18/parquet"

// SmallPages makes Write begin a new page every few rows, or restores the default.
func SmallPages(small bool) {
	pageProperties = nil
	if small {
		pageProperties = []parquet.WriterProperty{parquet.WithDataPageSize(64), parquet.WithBatchSize(8), parquet.WithDictionaryDefault(false)}
	}
}

// ReadInSmallPieces makes readers treat small files like large ones until restore is called. Ranges of more than held bytes in
// total are read as streams.
func ReadInSmallPieces(held int64) (restore func()) {
	whole, piece, most, window := wholeChunk, pieceBytes, heldBytes, aheadBytes
	wholeChunk, pieceBytes, heldBytes, aheadBytes = 0, 1<<10, held, 2*held
	rows, gap := siftRows, siftGap
	siftRows, siftGap = 0, 200
	return func() {
		wholeChunk, pieceBytes, heldBytes, aheadBytes = whole, piece, most, window
		siftRows, siftGap = rows, gap
	}
}
