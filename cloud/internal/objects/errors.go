package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/logstore"
)

// Backends wrap these errors to say whether a request may be repeated.
var (
	// ErrLater reports a failure that will probably pass.
	ErrLater error = unavailable{}
	// ErrBusy reports that the server rejected a write because it was processing another request for the same key.
	// Even a commit is repeated then.
	ErrBusy = errors.New("another write of the same name is in progress")
	// ErrExpired reports that the request may succeed with new credentials.
	ErrExpired = errors.New("the credentials have expired")
	// ErrSpent reports that an upload can't be finished by another request.
	ErrSpent = errors.New("the upload has ended")
)

// unavailable has the method by which maintenance tells an outage from a file that is refused for good.
type unavailable struct{}

func (unavailable) Error() string   { return "service unavailable" }
func (unavailable) Temporary() bool { return true }

// ReadError converts the error of a request that is safe to repeat. status is the HTTP status of the response, or 0 if
// there was none.
func ReadError(status int, err error) error {
	if err != nil && status == http.StatusNotFound {
		return fmt.Errorf("%w: %w", logstore.ErrNotFound, err)
	}
	return RequestError(status, err)
}

// RequestError is like ReadError for requests that need no existing object, such as listings. It never returns
// [logstore.ErrNotFound].
func RequestError(status int, err error) error {
	if err != nil && (passingStatus(status) || brokeOff(err)) {
		return fmt.Errorf("%w: %w", ErrLater, err)
	}
	return err
}

func passingStatus(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status >= 500 && status != http.StatusNotImplemented
}

// brokeOff reports whether a connection ended before the response did.
func brokeOff(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) || errors.As(err, &op) && op.Op != "dial"
}

// PartError converts the error of a request that is safe to repeat, and that the vendor's library has sent only once.
func PartError(status int, err error) error {
	if err != nil && status < 300 && !errors.Is(err, errNoCredential) { // no response, or half of one
		return fmt.Errorf("%w: %w", ErrLater, err)
	}
	return RequestError(status, err)
}

// WriteError interprets the error of a write that was sent once. The outcome is unknown unless the server rejected the
// write: a timeout, a lost connection and a 5xx status can all occur after the object was written.
func WriteError(status int, c Condition, err error) error {
	switch {
	case err == nil:
		return nil
	case status == http.StatusPreconditionFailed && c == IfAbsent:
		return fmt.Errorf("%w: %w", logstore.ErrExists, err)
	case status == http.StatusConflict: // callers have to check which write created the object
		return fmt.Errorf("%w: %w: %w", ErrBusy, logstore.ErrOutcomeUnknown, err)
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
	case status >= 300 && status < 500, status == http.StatusNotImplemented, errors.Is(err, errNoCredential):
		return err
	case status == 0 && notConnected(err):
		return fmt.Errorf("%w: %w", ErrLater, err)
	}
	return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
}

// NoCredential marks the error of a source of credentials, unless it is nil. A request that fails with it wasn't sent,
// and isn't repeated.
func NoCredential(err error) error {
	if err == nil || errors.Is(err, errNoCredential) {
		return err
	}
	return fmt.Errorf("%w: %w", errNoCredential, err)
}

var errNoCredential = errors.New("no credentials")

// notConnected reports whether a request failed before a connection was established.
func notConnected(err error) bool {
	var op *net.OpError
	var dns *net.DNSError
	return !errors.Is(err, context.DeadlineExceeded) && (errors.As(err, &op) && op.Op == "dial" || errors.As(err, &dns))
}

// NotWritten converts the error of a write that is known to have had no effect.
func NotWritten(err error) error {
	if errors.Is(err, ErrLater) && !errors.Is(err, logstore.ErrNotWritten) {
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, err)
	}
	return err
}

// Explain returns an error that says in plain words what is wrong, where, and what to do. It wraps causes, such as the
// error of the vendor's library, whose text is long and names neither the bucket nor the server.
func Explain(text string, causes ...error) error { return &explained{text, causes} }

type explained struct {
	text   string
	causes []error
}

func (e *explained) Error() string   { return e.text }
func (e *explained) Unwrap() []error { return e.causes }

// WithoutQuery removes the query from the URL in an error's text. It may give access: Azure has its signature there,
// and Google the id of an upload. The result matches the same errors as err.
func WithoutQuery(err error) error {
	var failed *url.Error
	if !errors.As(err, &failed) {
		return err
	}
	address, _, _ := strings.Cut(failed.URL, "?")
	text := strings.ReplaceAll(err.Error(), strconv.Quote(failed.URL), strconv.Quote(address))
	return Explain(text, &url.Error{Op: failed.Op, URL: address, Err: failed.Err}, err) // errors.As finds the first
}
