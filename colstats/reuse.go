package colstats

import (
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/schema"
)

// A parserState is what the reader of one batch of a checkpoint passes on to the next. A batch of long texts has too
// few rows to pay for learning their shapes again.
type parserState struct {
	table   *schema.Table
	demands []Demand // shapes refer to them by position
	shapes  shapes
	index   jsonindex.Index
}

var parserStates sync.Pool

// borrowState gives a new reader the state of an earlier one with the same layout, if there is any.
func (r *reader) borrowState(layout *Layout) *parserState {
	s, _ := parserStates.Get().(*parserState)
	if s == nil || s.table != layout.Table || !slices.Equal(s.demands, layout.Demands) {
		s = &parserState{table: layout.Table, demands: slices.Clone(layout.Demands)}
	}
	r.plainShapes = s.shapes
	r.index = s.index
	return s
}

// returnState ends the loan. The reader must parse no more texts.
func (r *reader) returnState(s *parserState) {
	s.shapes = r.plainShapes
	s.index = r.index
	parserStates.Put(s)
}
