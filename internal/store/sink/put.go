package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/logstore"
)

// Put writes a small file under a name that no other writer uses. If the store reports that the file exists, or that
// the outcome is unknown, the store may have written it. The returned error never matches an error of the store that
// says so, because it must not be mistaken for the outcome of a commit. It does match the end of a context.
func Put(ctx context.Context, store logstore.Store, name string, data []byte) error {
	err := store.PutIfAbsent(ctx, name, data)
	if !errors.Is(err, logstore.ErrExists) && !errors.Is(err, logstore.ErrOutcomeUnknown) {
		return err
	}
	if err := store.Put(ctx, name, data); err != nil {
		return opaque{err}
	}
	got, _, err := store.Get(ctx, name, int64(len(data)))
	if err != nil {
		return fmt.Errorf("reading it back: %w", opaque{err})
	}
	if !bytes.Equal(got, data) {
		return errors.New("it is not there as written")
	}
	return nil
}

// An opaque error has the message of its cause, but matches only the errors of a context that the cause matches.
type opaque struct{ cause error }

func (e opaque) Error() string { return e.cause.Error() }

func (e opaque) Is(target error) bool {
	return (target == context.Canceled || target == context.DeadlineExceeded) && errors.Is(e.cause, target)
}
