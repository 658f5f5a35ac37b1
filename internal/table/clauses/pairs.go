package clauses

import (
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/table/assign"
)

// Pairs are rows of the target beside rows of the source, as columns. Rows without a match lack one side, whose Batch
// is then nil. Pairs are not safe for concurrent use.
type Pairs struct {
	Target, Source assign.Selection
	sourceName     string // of the struct that stands for the source in expressions

	// Locate stands in for Target in an upsert, whose conditions are no SQL. It returns where the target row of a pair
	// has a column or a field, given by positions in the stored form. Such a row may be in no batch yet, because it
	// inherits values from others.
	Locate func(pair int, path []int) (values arrow.Array, row int)
}

// Len returns the number of pairs.
func (p *Pairs) Len() int {
	if p.Target.Batch == nil {
		return p.Source.Len()
	}
	return p.Target.Len()
}

// Values implements [assign.Rows] for the table that joins both sides.
func (p *Pairs) Values(path []string) (arrow.Array, error) {
	if path[0] == p.sourceName {
		return p.Source.Values(path[1:])
	}
	return p.Target.Values(path)
}

// Release releases the columns that were gathered.
func (p *Pairs) Release() {
	p.Target.Release()
	p.Source.Release()
}

// InSource lets an error about one of the pairs name its row of the source, or no row if it has none.
func (p *Pairs) InSource(err error) error {
	bad, ok := errors.AsType[*datafile.RowError](err)
	switch {
	case !ok || bad.Row < 0:
	case p.Source.Batch == nil:
		bad.Row = -1
	default:
		bad.Row = int64(p.Source.Row(int(bad.Row)))
	}
	return err
}
