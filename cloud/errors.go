package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/deltaskip/deltaskip/logstore"
)

// readError converts the error of a request that changes nothing to the errors of package logstore. status is the HTTP
// status of the response, or 0 if there was none.
func readError(status int, err error) error {
	if err != nil && status == http.StatusNotFound {
		return fmt.Errorf("%w: %w", logstore.ErrNotFound, err)
	}
	return listError(status, err)
}

// listError is like readError for listings. A listing only fails with 404 if the bucket is missing, so it never returns
// [logstore.ErrNotFound].
func listError(status int, err error) error {
	if err != nil && (status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= 500 || errors.Is(err, io.ErrUnexpectedEOF)) {
		return fmt.Errorf("%w: %w", errLater, err)
	}
	return err
}

// writeError interprets the error of a write that was sent once. The outcome is unknown unless the server rejected the
// write: a timeout, a lost connection and a 5xx status can all occur after the object was written.
func writeError(status int, ifAbsent bool, err error) error {
	switch {
	case err == nil:
		return nil
	case status == http.StatusPreconditionFailed && ifAbsent:
		return fmt.Errorf("%w: %w", logstore.ErrExists, err)
	case status == http.StatusConflict:
		return fmt.Errorf("%w: %w: %w", errBusy, logstore.ErrOutcomeUnknown, err) // the error makes callers check which write created the object
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
	case status >= 400 && status < 500:
		return err
	case status == 0 && notSent(err):
		return err
	}
	return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
}

// notSent reports whether a request failed before a connection was established.
func notSent(err error) bool {
	var op *net.OpError
	var dns *net.DNSError
	return !errors.Is(err, context.DeadlineExceeded) && (errors.As(err, &op) && op.Op == "dial" || errors.As(err, &dns))
}
