package scan

import (
	"sync"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/rows"
)

// candidates are the rows of a row group that a scan has yet to look at: the file's wanted rows within some runs.
//
// Their bitmap takes 125 KB for a million rows, which a thousand waiting scans can't afford. So only a row group with a
// lease has one. The runs bridge short gaps, so a new bitmap may have rows again that don't match the predicate.
type candidates struct {
	*datacolumn.Selection // Rows is nil unless they are expanded
	runs                  datacolumn.Runs
	count                 int64 // of the rows in the last bitmap
}

// freeBitmaps saves a row group that doesn't have to wait a second allocation, which a lookup would notice.
var freeBitmaps = sync.Pool{New: func() any { return new([]uint64) }}

// shrink replaces the bitmap by the runs that cover it.
func (c *candidates) shrink() {
	c.runs = datacolumn.RowSet(c.Rows).Runs()
	c.count = c.Count()
	freeBitmaps.Put(new(c.Rows))
	c.Rows = nil
}

// expand makes the bitmap.
func (c *candidates) expand(file *rows.File) {
	wanted := datacolumn.Mask{Among: file.Among, Deleted: file.Deleted}
	set := wanted.In(datacolumn.Run{From: c.First, To: c.First + c.Len}, *freeBitmaps.Get().(*[]uint64))
	set.Keep(c.runs)
	c.Rows = set
}

func (c *candidates) bitmapBytes() int64 { return c.Len / 8 }
