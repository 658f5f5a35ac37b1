package datacolumn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/deletionvector"
)

// A Patch gives some rows of a data file new values in some columns.
type Patch struct {
	Positions *deletionvector.Vector // of the rows in the file
	Columns   []string               // the columns in which a row may change
	Rows      []arrow.RecordBatch    // in the table's types: a row for each position, in ascending order
}
