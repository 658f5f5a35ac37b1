package fileindex

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file tells a store that fails from a log that has changed. A scan or a new generation takes thousands of
// requests, so neither may be the response to a store that throttles (invariant 7).

// A requestError is a failure of the store that implies nothing about the log.
type requestError struct{ error }

func (e requestError) Unwrap() error { return e.error }

func isRequestError(err error) bool {
	_, ok := errors.AsType[requestError](err)
	return ok
}

// lastingErrors don't go away with a retry. ErrDenied is how S3 reports a deleted file to some callers. An early end
// of a file isn't among them, because a cut connection looks the same.
var lastingErrors = []error{
	logstore.ErrNotFound, logstore.ErrDenied, logstore.ErrGone, logstore.ErrTooLarge, logstore.ErrOutside,
	action.ErrCorrupt, action.ErrLimit, checkpoint.ErrCorrupt, deltalog.ErrCorrupt, deltalog.ErrReplaced,
	errStale,
}

func isLasting(err error) bool {
	_, lacksVersion := errors.AsType[*deltalog.VersionError](err)
	return lacksVersion || slices.ContainsFunc(lastingErrors, func(e error) bool { return errors.Is(err, e) })
}

// commitFailure classifies an error from reading or listing commits.
func commitFailure(err error) error {
	switch {
	case errors.Is(err, logstore.ErrNotFound): // cleaned up
		return fmt.Errorf("%w: %w", errStale, err)
	case isLasting(err):
		return err
	}
	return requestError{err}
}

// commitReader returns the function to read some number of commits with. If they are many, it repeats a failed request
// once. Otherwise a store that fails one request in a hundred would fail nearly every attempt to read them all.
func (g *generation) commitReader(commits int64) func(context.Context, int64) (*deltalog.Commit, error) {
	return func(ctx context.Context, version int64) (*deltalog.Commit, error) {
		c, err := g.log.Commit(ctx, version)
		if err != nil && commits > maxBehind && !isLasting(err) && ctx.Err() == nil {
			return g.log.Commit(ctx, version)
		}
		return c, err
	}
}

// maxFailedReads is after how many failed reads in a row an unchanged checkpoint is opened again. An open file may
// break for good, for example with its connection.
const maxFailedReads = 8

// noteRead counts the failed reads in a row.
func (s *stored) noteRead(err error) {
	if err == nil {
		s.failedReads.Store(0)
	} else {
		s.failedReads.Add(1)
	}
}

// checkpointFailure classifies an error of a search in the checkpoint. Stores report a file that was deleted or
// rewritten in many ways, so it takes a request to find out.
func (g *generation) checkpointFailure(ctx context.Context, failure error) error {
	e, ok := errors.AsType[*checkpoint.Error](failure)
	if !ok || isLasting(failure) {
		return failure
	}
	f, err := g.log.Guarded().Open(ctx, e.File)
	if isLasting(err) {
		return failure
	}
	if err != nil {
		return requestError{failure}
	}
	defer f.Close() // only read: nothing is lost when closing fails
	if !g.stored.checkpoint.Uses(f.Entry()) || g.stored.failedReads.Load() >= maxFailedReads {
		return failure
	}
	return requestError{failure}
}
