package colstats

import (
	"bytes"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// FromFooter reports whether Delta on Spark took a file's statistics from the file's footer. It does so when it writes
// a deletion vector for a file whose statistics have no numRecords.
//
// Such bounds leave out NaN, and row groups without bounds in the footer. They read unsigned numbers as signed ones,
// write the year 12345 as 2345, and move dates that the old calendar lacks. The order of their members identifies them:
// no other writer begins with tightBounds. The quotes in stats may still be escaped.
func FromFooter(stats []byte) bool {
	i := jsonscan.Space(stats, 0)
	return fromFooter(stats, i, jsonscan.Plain) || fromFooter(stats, i, jsonscan.Escaped)
}

// fromFooter does what FromFooter does, for statistics that start at i.
func fromFooter(s []byte, i int, quote byte) bool {
	if jsonscan.At(s, i) != '{' {
		return false
	}
	s = s[jsonscan.SkipSpace(s, i+1, quote):]
	if quote == jsonscan.Escaped {
		return bytes.HasPrefix(s, []byte(`\"tightBounds\"`))
	}
	return bytes.HasPrefix(s, []byte(`"tightBounds"`))
}

// dropFooter keeps only what a footer proves about the current row: numRecords, and null counts except those of lists
// and maps.
func (r *reader) dropFooter() {
	for i := range r.columns {
		c := &r.columns[i]
		if c.exact {
			continue
		}
		c.drop(r.row, minimum)
		c.drop(r.row, maximum)
		if c.sharedNulls {
			c.drop(r.row, nullCount)
		}
	}
}
