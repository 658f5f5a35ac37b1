package datacolumn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A Patch gives some rows of a data file new values in some columns.
type Patch struct {
	Positions *deletionvector.Vector // of the rows in the file
	Columns   []string               // the columns in which a row may change
	Rows      []arrow.RecordBatch    // in the table's types: a row for each position, in ascending order
}

// LargeGroupBytes is the size from which a rewrite keeps a row group as one of its own.
const LargeGroupBytes = 2 << 20

// MayPatch reports whether a file may accept a [Patch], as far as its add action tells.
func MayPatch(add *action.Add) bool { return add.DeletionVector == nil && add.Size >= LargeGroupBytes }
