package conflict

import (
	"context"
	"errors"
	"io/fs"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestUnknownOutcomeKeepsCausesAndHidesAdvice(t *testing.T) {
	ofStore := &fs.PathError{Op: "read", Err: logstore.ErrDenied}
	causes := []error{context.Canceled, logstore.ErrNotDurable, &PanicError{}, ofStore}
	cause := errors.Join(causes...)
	for advice, reason := range map[error]error{
		ErrRetriesExhausted:    &RetriesExhaustedError{Err: cause},
		ErrConflict:            &Conflict{Kind: ConcurrentAppend, Cause: cause},
		ErrCleanedUp:           errors.Join(ErrCleanedUp, cause),
		MetadataChanged:        &Conflict{Kind: MetadataChanged, Cause: cause},
		deltalog.ErrCorrupt:    errors.Join(ErrCleanedUp, deltalog.ErrCorrupt, cause),
		ErrFilesGone:           errors.Join(cause, ErrFilesGone),
		logstore.ErrNotWritten: &RetriesExhaustedError{Err: errors.Join(logstore.ErrNotWritten, cause)},
	} {
		for _, err := range []error{&OutcomeUnknownError{Err: reason}, unknownOutcome(reason)} {
			_, exhausted := errors.AsType[*RetriesExhaustedError](err)
			if errors.Is(err, advice) || exhausted || errors.As(err, new(*Conflict)) {
				t.Errorf("%T allows a retry: %v", err, advice)
			}
			for _, want := range append(causes, ErrOutcomeUnknown, fs.ErrPermission) {
				if !errors.Is(err, want) {
					t.Errorf("beside %q, %T doesn't match %q", advice, err, want)
				}
			}
			if found, _ := errors.AsType[*fs.PathError](err); found != ofStore {
				t.Errorf("beside %q, %T hides the store's error", advice, err)
			}
		}
	}
}
