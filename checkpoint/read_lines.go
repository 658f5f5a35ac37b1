package checkpoint

import (
	"context"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// A rowGroup identifies a row group of a checkpoint.
type rowGroup struct {
	c     *Checkpoint
	file  *parquetFile
	group int
}

// lateLines knows where the whole adds of a batch are. An index keeps it for every batch of a table, so it takes at
// most a bit for each row.
type lateLines struct {
	rowGroup
	call *call
	at   places
}

var _ storedadds.Source = (*lateLines)(nil)

// Lines implements [colstats.LateLines].
func (l *lateLines) Lines(adds []int) ([][]byte, error) {
	s := l.Select(adds)
	return s.ReadAll(l.Context(), []storedadds.Selection{s})
}

// Release implements [colstats.LateLines].
func (l *lateLines) Release() {}

// Bytes implements [storedadds.Source].
func (l *lateLines) Bytes() int64 { return int64(unsafe.Sizeof(*l)) + 8*int64(len(l.at.marked)) }

// Context implements [storedadds.Source].
func (l *lateLines) Context() context.Context { return l.call.context() }

// Select implements [storedadds.Source].
func (l *lateLines) Select(adds []int) storedadds.Selection {
	return &storedRows{rowGroup: l.rowGroup, rows: l.at.rows(nil, adds)}
}
