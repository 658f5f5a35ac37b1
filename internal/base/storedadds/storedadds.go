// Package storedadds lets package colstats read the adds of many batches of a checkpoint together. Package checkpoint
// has the only implementation, so these interfaces stay out of the public API.
package storedadds

import "context"

// A Source knows where the adds of a batch are stored. It is immutable, and valid until its checkpoint is closed.
type Source interface {
	// Bytes returns how much memory the source keeps.
	Bytes() int64
	// Select returns the places of the adds in some rows of the batch. The rows ascend.
	Select(rows []int) Selection
}

// A Selection has the places of some adds.
type Selection interface {
	// ReadAll returns the adds of all selections in order, as lines of JSON. The receiver only provides the method.
	ReadAll(ctx context.Context, all []Selection) ([][]byte, error)
}
