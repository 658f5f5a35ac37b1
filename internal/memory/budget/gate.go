package budget

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"
)

// DefaultWrite is the limit on the buffers of a write whose caller sets none, in bytes.
const DefaultWrite = 256 << 20

// LeastFiles is how many files of any size a call may work on at once. One computes while the other does I/O.
const LeastFiles = 2

// A Gate lets as many workers of one call run as fit into some memory. It is safe for concurrent use. A nil Gate admits
// any number.
type Gate struct {
	memory             *semaphore.Weighted
	lightest, heaviest int64 // what one worker counts as, in bytes
}

// NewGate returns a gate for a positive number of workers.
func NewGate(workers int, bytes int64) *Gate {
	most := int64(min(workers, math.MaxInt32))
	lightest := max(bytes/most, LeastFiles)
	total := lightest * most
	return &Gate{memory: semaphore.NewWeighted(total), lightest: lightest, heaviest: max(total/LeastFiles, lightest)}
}

// Enter waits until a worker with the given memory fits. Unless it fails, the caller calls leave once.
func (g *Gate) Enter(ctx context.Context, bytes int64) (leave func(), _ error) {
	if g == nil {
		return func() {}, nil
	}
	bytes = min(max(bytes, g.lightest), g.heaviest)
	if err := g.memory.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { g.memory.Release(bytes) }, nil
}
