package budget

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// A process may have only 256 descriptors, on any number of cores.
const (
	ownDescriptors    = 8  // of each call
	sharedDescriptors = 64 // of all calls together, beyond their own
)

// spareDescriptors belongs to the process, as the system's limit does. No call waits for it.
var spareDescriptors = semaphore.NewWeighted(sharedDescriptors)

// Descriptors limits the local files that one call has open for reading. A nil Descriptors has no limit.
type Descriptors struct{ own *semaphore.Weighted }

// NewDescriptors returns the limit for a call that has no open files yet.
func NewDescriptors() *Descriptors { return &Descriptors{semaphore.NewWeighted(ownDescriptors)} }

// Take returns when the call may open another file. It waits only for the call's own files, so a stalled call stops no
// other. Unless Take fails, the caller calls release once.
func (d *Descriptors) Take(ctx context.Context) (release func(), _ error) {
	if d == nil {
		return func() {}, nil
	}
	if !d.own.TryAcquire(1) {
		if spareDescriptors.TryAcquire(1) {
			return func() { spareDescriptors.Release(1) }, nil
		}
		if err := d.own.Acquire(ctx, 1); err != nil {
			return nil, err
		}
	}
	return func() { d.own.Release(1) }, nil
}
