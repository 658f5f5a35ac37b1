package deletionvector

import (
	"errors"
	"fmt"
)

// ErrCorrupt matches every error about bytes or descriptors that violate the Delta protocol.
var ErrCorrupt = errors.New("corrupt deletion vector")

// A CorruptError locates the invalid bytes of a vector. It matches [ErrCorrupt].
type CorruptError struct {
	Path string // as returned by [Path]; empty for an inline vector or a bare blob
	// Offset is in bytes from the start of the vector's blob. It is negative in the frame before the blob, and 0 if the
	// descriptor itself is invalid.
	Offset int64
	Err    error // the cause; may wrap an I/O error
}

func (e *CorruptError) Error() string {
	if e.Path == "" {
		return fmt.Sprintf("byte %d: %v", e.Offset, e.Err)
	}
	return fmt.Sprintf("%s at byte %d: %v", e.Path, e.Offset, e.Err)
}

// Unwrap makes errors.Is match both [ErrCorrupt] and the cause.
func (e *CorruptError) Unwrap() []error { return []error{ErrCorrupt, e.Err} }

// corrupt returns a CorruptError about the byte at offset of a blob. The caller fills in the path.
func corrupt(offset int, format string, args ...any) *CorruptError {
	return &CorruptError{Offset: int64(offset), Err: fmt.Errorf(format, args...)}
}
