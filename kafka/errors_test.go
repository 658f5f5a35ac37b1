package kafka

import (
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

func TestOnlyItsOwnLargeCommitStopsASink(t *testing.T) {
	tooLarge := &action.LimitError{Option: "MaxCommitBytes"}
	for cause, stops := range map[error]bool{
		tooLarge:                                   true,
		&deltalog.CorruptError{Err: tooLarge}:      false,
		&action.LimitError{Option: "MaxPageBytes"}: false,
		errors.New("the store is down"):            false,
	} {
		err := new(attempt).afterFailedWrite(t.Context(), &batch{}, cause)
		if isFatal(err) != stops || !errors.Is(err, cause) {
			t.Errorf("%v: got %v; fatal: %t", cause, err, isFatal(err))
		}
	}
}
