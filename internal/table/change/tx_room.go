package change

import (
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// A room limits what is kept in memory. It is safe for concurrent use.
type room struct {
	maxRows, maxBytes int64
	within            *room // is charged with the same bytes; may be nil

	mu          sync.Mutex
	rows, bytes int64
	lease       *budget.Lease // has the bytes; may be nil
}

// tableRoom returns a room that is a share of the table's budget. Transactions never wait for it, because their
// functions may wait for each other: those that find no room move to files.
func tableRoom(work *budget.Work) room { return room{maxBytes: work.Share(), lease: work.Charge(0)} }

// groupRoom returns the room for the rows that a bundle reads for its members.
func groupRoom() *room { return &room{maxRows: maxGroupRows, maxBytes: maxGroupBytes} }

// take returns errNeedsFiles unless there is room.
func (r *room) take(rows, bytes int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rows+rows > r.maxRows || r.bytes+bytes > r.maxBytes {
		return errNeedsFiles
	}
	if r.within != nil {
		if err := r.within.take(0, bytes); err != nil {
			return err
		}
	}
	r.rows += rows
	r.bytes += bytes
	r.lease.Resize(r.bytes)
	return nil
}

// takeFor is like take for the rows of a batch.
func (r *room) takeFor(batch arrow.RecordBatch) error {
	return r.take(batch.NumRows(), (&datafile.Rows{RecordBatch: batch}).Bytes())
}

func (r *room) taken() (rows, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rows, r.bytes
}

// free gives back what was charged to the outer room. Later calls of take don't charge it.
func (r *room) free() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.within.take(0, -r.bytes) // less always fits
	r.within = nil
}
