package hedge

import (
	"errors"
	"fmt"
	"io"

	"github.com/deltaskip/deltaskip/logstore"
)

// ErrSilent is the error of a request that has timed out. That of a write also matches [logstore.ErrOutcomeUnknown].
var ErrSilent = errors.New("request timed out")

// A Request describes what is sent.
type Request struct {
	Kind   Kind
	Name   string // of the file, for messages
	Bytes  int64  // sent or received; 0 if unknown
	Repeat Repeat

	uncounted bool // the call usually takes no request of its own
	syncs     bool // the file is visible before it is durable
}

// A Kind is a set of requests that take about the same time at the same size.
type Kind uint8

// The kinds. Those from Writing on change a file that others can see.
const (
	Calling Kind = iota // a service other than the store
	Listing
	Getting
	Opening
	Reading
	ReadingAhead // the store may read more than it was asked for, or answer from what it has read
	Uploading    // a step that leaves the file invisible
	Writing
	Committing
	Deleting
	kinds
)

var verbs = [kinds]string{
	Calling:      "calling",
	Listing:      "listing",
	Getting:      "reading",
	Opening:      "opening",
	Reading:      "reading",
	ReadingAhead: "reading",
	Uploading:    "uploading",
	Writing:      "writing",
	Committing:   "writing",
	Deleting:     "deleting",
}

// String returns a phrase such as "reading _delta_log/_last_checkpoint".
func (r Request) String() string { return verbs[r.Kind] + " " + r.Name }

func (r Request) writes() bool { return r.Kind >= Writing }

// unanswered returns the error of a request that has ended without a response. A write may have taken effect.
func (r Request) unanswered(cause error) error {
	if r.writes() {
		return fmt.Errorf("%s: %w: %w", r, cause, logstore.ErrOutcomeUnknown)
	}
	return fmt.Errorf("%s: %w", r, cause)
}

// reads reports whether the request is a GET or a HEAD.
func (r Request) reads() bool { return r.Kind >= Getting && r.Kind <= ReadingAhead && !r.uncounted }

// mayBeLarge reports whether the request's time may depend on the bandwidth. Some stores download a file to open it.
func (r Request) mayBeLarge() bool {
	return r.Bytes > smallBytes || r.Kind == Listing || r.Kind == Getting || r.Kind == Opening
}

// Repeat says when a request may be sent again while it has no response.
type Repeat uint8

// The choices, from the most careful one.
const (
	Never    Repeat = iota
	IfSilent        // retry it after seconds, when the alternative is to fail
	IfSlow          // also hedge it as soon as it is much slower than its kind
)

// isResponse reports whether an error is a statement about the file, and not a failure of the request.
func isResponse(err error) bool {
	if err == nil || err == io.EOF {
		return true
	}
	return errors.Is(err, logstore.ErrNotFound) || errors.Is(err, logstore.ErrExists) ||
		errors.Is(err, logstore.ErrTooLarge) || errors.Is(err, logstore.ErrDenied)
}
