package datacolumn

import "github.com/apache/arrow-go/v18/arrow"

// A Summary describes the values of a column in a file, as far as statistics need them.
type Summary struct {
	Nulls int64
	// Extremes includes the least and the greatest value. It is nil if package datafile has no bounds for the type.
	Extremes arrow.Array
	// Lower and Upper are bounds for such a type, as JSON. Each may be nil.
	Lower, Upper []byte
}
