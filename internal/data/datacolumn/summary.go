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

// A FooterSummary is what the footer of a data file says about a column.
type FooterSummary struct {
	Nulls []int64 // the number of rows that are NULL, for each row group; -1 if unknown
	// Lower and Upper have a bound for each row group, which is null if the footer has none or if it can't be relied
	// on. Both are nil for columns without a single value per row, and for types without bounds. The bounds of floats
	// ignore NaN.
	Lower, Upper arrow.Array
}

// Release releases the bounds.
func (s *FooterSummary) Release() {
	if s.Lower != nil {
		s.Lower.Release()
	}
	if s.Upper != nil {
		s.Upper.Release()
	}
}
