// Package storedadds has the internal forms of the adds in a batch: [Columns] with some of their fields, and the places
// from which whole adds are read. Package checkpoint has the only implementation of the latter, so these interfaces
// stay out of the public API.
package storedadds

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
)

// Lines reads whole adds, as a colstats.LateLines does.
type Lines interface {
	Lines(rows []int) ([][]byte, error)
}

// Adds are the whole adds of a batch. A colstats.AddSource converts to this type.
type Adds struct {
	lines Lines
	n     int
}

// NewAdds returns n adds. lines is nil if they can't be read.
func NewAdds(lines Lines, n int) Adds { return Adds{lines: lines, n: n} }

// Lines returns what was passed to [NewAdds].
func (a Adds) Lines() (lines Lines, n int) { return a.lines, a.n }

// A Source knows where the adds of a batch are stored. It is immutable, and valid until its checkpoint is closed.
type Source interface {
	// Bytes returns how much memory the source keeps.
	Bytes() int64
	// Context returns the context for a read whose caller passes none: that of the scan, until the scan has ended.
	Context() context.Context
	// Select returns the places of the adds in some rows of the batch. The rows ascend.
	Select(rows []int) Selection
}

// A Selection has the places of some adds.
type Selection interface {
	// ReadAll returns the adds of all selections in order, as lines of JSON. The receiver only provides the method.
	ReadAll(ctx context.Context, all []Selection) ([][]byte, error)
	// DecodeAll is like ReadAll, but returns what [Parse] would make of the lines. If an add is selected twice,
	// both places get the same pointer.
	DecodeAll(ctx context.Context, all []Selection) ([]*action.Add, error)
}

// Parse returns the add in a line of JSON.
func Parse(line []byte) (*action.Add, error) {
	a, err := action.Parse(line)
	if err != nil {
		return nil, err
	}
	add, ok := a.(*action.Add)
	if !ok {
		return nil, fmt.Errorf("a %s where an add should be", a.Name())
	}
	return add, nil
}
