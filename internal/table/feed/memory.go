package feed

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
)

// A part reserves before its footer is known, so its memory is estimated from the size of its file.
const (
	expansion   = 8       // of a small file, for its pages and its decoded rows
	columnBytes = 2 << 20 // of a large file: a page of a usual writer, before and after decompression
)

// reserve yields each part when there is memory for it. The caller opens and closes all that it gets.
func (t Table) reserve(
	ctx context.Context, series *budget.Series, parts iter.Seq2[part, error],
) iter.Seq2[*openPart, error] {
	return func(yield func(*openPart, error) bool) {
		for p, err := range parts {
			reserved := &openPart{part: p}
			if err == nil && p.file != nil {
				reserved.need = t.memoryFor(p)
				reserved.lease, err = series.Next(ctx, reserved.need)
			}
			if !yield(reserved, err) {
				return
			}
		}
	}
}

// memoryFor estimates the bytes that reading a part takes.
func (t Table) memoryFor(p part) budget.Need {
	window := datacolumn.MaxReadAhead(t.work)
	size := min(p.file.Size, window)
	if size <= 0 { // a remove need not have it
		size = window
	}
	decoding := min(expansion*size, columnBytes*int64(p.shape.data.ArrowSchema().NumFields()))
	if logstore.IsLocal(t.Source.Table) {
		return budget.Need{Kind: budget.File, Bytes: decoding}
	}
	// Only the pages of a few deleted rows are read, and a version often has such rows in many large files.
	if p.among != nil {
		rows := p.among.Cardinality
		if before := p.file.DeletionVector; before != nil {
			rows -= before.Cardinality
		}
		size = min(size, min(max(rows-1, 0), size)*decoding/2)
	}
	return budget.Need{Kind: budget.File, Bytes: decoding, Ahead: size}
}
