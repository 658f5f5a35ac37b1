package records

import (
	"fmt"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// A ValueError says why a value can't be converted exactly.
type ValueError struct {
	Row    int64  // position in the slice or stream, from 0; -1 if the error is about the column's type
	Column string // path with dots
	Reason string
}

func (e *ValueError) Error() string {
	if e.Row < 0 {
		return fmt.Sprintf("column %s: %s", e.Column, e.Reason)
	}
	return fmt.Sprintf("row %d, column %s: %s", e.Row, e.Column, e.Reason)
}

// errorAt returns a fault as an error about a row, or nil for a nil fault.
func errorAt(f *rowbuild.Fault, row int64) error {
	if f == nil {
		return nil
	}
	return &ValueError{Row: row, Column: f.Column, Reason: f.Reason}
}
