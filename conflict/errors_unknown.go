package conflict

import (
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// retryable has the errors that say that nothing was written, and that the caller may try again. An unknown outcome
// matches none of them, whatever has caused it: a caller that believed them would commit twice.
var retryable = []error{ErrRetriesExhausted, ErrCleanedUp, ErrConflict, ErrFilesGone, logstore.ErrNotWritten}

// withoutAdvice returns the cause of an unknown outcome, as errors.Is and errors.As may see it.
func withoutAdvice(cause error) error {
	if slices.ContainsFunc(retryable, func(advice error) bool { return errors.Is(cause, advice) }) {
		return &maskedCause{cause}
	}
	return cause
}

// A maskedCause matches all that its error matches, except the retryable errors. So it must not have Unwrap.
type maskedCause struct{ error }

func (m *maskedCause) Is(target error) bool {
	if target == deltalog.ErrCorrupt && errors.Is(m.error, ErrCleanedUp) {
		return false // without ErrCleanedUp beside it, the gap of a clean-up would look like damage
	}
	_, isConflict := target.(Kind)
	return !isConflict && !slices.Contains(retryable, target) && errors.Is(m.error, target)
}

func (m *maskedCause) As(target any) bool {
	switch target.(type) {
	case **RetriesExhaustedError, **Conflict:
		return false
	}
	return errors.As(m.error, target)
}
