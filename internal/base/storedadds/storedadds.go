// Package storedadds lets package colstats read the adds of many batches of a checkpoint together. Package checkpoint
// has the only implementation, so these interfaces stay out of the public API.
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

// Stored returns where a checkpoint has the adds, or nil if they come from elsewhere.
func (a Adds) Stored() Source {
	stored, _ := a.lines.(Source)
	return stored
}

// A Source knows where the adds of a batch are stored. It is immutable, and valid until its checkpoint is closed.
type Source interface {
	// Bytes returns how much memory the source keeps.
	Bytes() int64
	// Context returns the context for a read whose caller passes none: that of the scan, until the scan has ended.
	Context() context.Context
	// Select returns the places of the adds in some rows of the batch. The rows ascend.
	Select(rows []int) Selection
	// Decoded returns the add in a row if the scan has decoded [AllFields], and otherwise nil.
	Decoded(row int) *action.Add
	// Files returns a file for each row if the scan has decoded the [ReaderFields], and otherwise nil.
	Files() []File
}

// A File has the [ReaderFields] of an add, in a third of its memory. Files may share their partition values.
type File struct {
	Path                    string
	Size                    int64
	PartitionValues         map[string]*string
	DeletionVector          *action.DeletionVector
	BaseRowID               *int64
	DefaultRowCommitVersion *int64
}

// FileOf returns the [ReaderFields] of an add.
func FileOf(add *action.Add) File {
	return File{
		Path:                    add.Path,
		Size:                    add.Size,
		PartitionValues:         add.PartitionValues,
		DeletionVector:          add.DeletionVector,
		BaseRowID:               add.BaseRowID,
		DefaultRowCommitVersion: add.DefaultRowCommitVersion,
	}
}

// A Selection has the places of some adds.
type Selection interface {
	// ReadAll returns the adds of all selections in order, as lines of JSON. The receiver only provides the method.
	ReadAll(ctx context.Context, all []Selection) ([][]byte, error)
	// DecodeAll is like ReadAll, but returns what [Parse] would make of the lines. If an add is selected twice,
	// both places get the same pointer.
	DecodeAll(ctx context.Context, all []Selection) ([]*action.Add, error)
	// OutlineAll is like DecodeAll, but reads no statistics apart from stats_parsed.numRecords. Without that, Stats is
	// empty. The adds may share their maps.
	OutlineAll(ctx context.Context, all []Selection) ([]*action.Add, error)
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

// Fields say what a scan decodes of the adds that survive. It does so in its last step, while it has the pages of
// the earlier steps. With any fields, its Prune must be safe for concurrent use, and return a new bitmap each time.
type Fields int

// The sets of fields.
const (
	NoFields     Fields = iota
	ReaderFields        // path, size, partition values, deletion vector and row ids
	AllFields
)
