// Package advice checks that an error gives one piece of advice.
package advice

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
)

// Check returns an error if the answer to a call is an unknown outcome, and also allows a retry.
func Check(answer error) error {
	_, exhausted := errors.AsType[*conflict.RetriesExhaustedError](answer)
	_, lost := errors.AsType[*conflict.Conflict](answer)
	allowsRetry := exhausted || lost
	for _, definite := range []error{
		conflict.ErrRetriesExhausted, conflict.ErrCleanedUp, conflict.ErrConflict, conflict.ErrFilesGone,
		logstore.ErrNotWritten,
	} {
		allowsRetry = allowsRetry || errors.Is(answer, definite)
	}
	if allowsRetry && errors.Is(answer, conflict.ErrOutcomeUnknown) {
		return fmt.Errorf("an unknown outcome also says that nothing was written: %v", answer)
	}
	return nil
}
