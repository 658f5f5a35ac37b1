package overlay

import (
	"errors"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// ErrNeedsFiles says that a read or a write can't be done in memory: it has too many rows, or is unusual. It never
// reaches a program.
var ErrNeedsFiles = errors.New("the rows can't be kept in memory")

// A Room limits what is kept in memory. It is safe for concurrent use.
type Room struct {
	MaxRows, MaxBytes int64
	Within            *Room         // is charged with the same bytes; may be nil
	Lease             *budget.Lease // has the bytes; may be nil

	mu          sync.Mutex // also guards Within
	rows, bytes int64
}

// Take returns ErrNeedsFiles unless there is room.
func (r *Room) Take(rows, bytes int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rows+rows > r.MaxRows || r.bytes+bytes > r.MaxBytes {
		return ErrNeedsFiles
	}
	if r.Within != nil {
		if err := r.Within.Take(0, bytes); err != nil {
			return err
		}
	}
	r.rows += rows
	r.bytes += bytes
	r.Lease.Resize(r.bytes)
	return nil
}

// TakeFor is like Take for the rows of a batch.
func (r *Room) TakeFor(batch arrow.RecordBatch) error {
	return r.Take(batch.NumRows(), (&datafile.Rows{RecordBatch: batch}).Bytes())
}

// Taken returns what the room has.
func (r *Room) Taken() (rows, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rows, r.bytes
}

// Free gives back what was charged to the outer room. Later calls of Take don't charge it.
func (r *Room) Free() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.Within.Take(0, -r.bytes) // less always fits
	r.Within = nil
}

// Keep copies rows in the stored form, if there is room for them.
func (r *Room) Keep(batch arrow.RecordBatch) ([]*Row, error) {
	if err := r.TakeFor(batch); err != nil {
		return nil, err
	}
	return Copy(batch)
}
