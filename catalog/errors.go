package catalog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"strings"

	"github.com/deltaskip/deltaskip/internal/run/sentinel"
	"github.com/deltaskip/deltaskip/logstore"
)

// Errors that callers can handle. Errors about access match [logstore.ErrDenied].
var (
	// ErrNotFound means that the catalog has no table of that name: it doesn't exist, or was dropped or renamed. It
	// matches [logstore.ErrGone] and [fs.ErrNotExist].
	ErrNotFound = fmt.Errorf("%w: %w", sentinel.New("the catalog has no such table", fs.ErrNotExist), logstore.ErrGone)
	// ErrTaken means that a new table can't have its name, because another one has it. It matches [fs.ErrExist].
	ErrTaken = sentinel.New("table already exists", fs.ErrExist)
	// ErrReplaced means that the name now belongs to another table than the one that was opened. It matches
	// [logstore.ErrGone].
	ErrReplaced = fmt.Errorf("another table has taken the name in the catalog: %w", logstore.ErrGone)
	// ErrNoStorage means that this package alone can't open the table's folder. Module cloud has a function for object
	// stores.
	ErrNoStorage = errors.New("package catalog opens only tables in local folders (file://) by itself")
	// ErrTooOld means that the server doesn't have version 1 of the Delta API.
	ErrTooOld = errors.New("the server doesn't have Unity Catalog's Delta API, version 1")
	// ErrDamaged means that the catalog and the table's folder together lack a commit of the table.
	ErrDamaged = errors.New("a commit of the table is neither in the catalog nor in the folder")
)

// An Error is an error that the catalog's server returned.
type Error struct {
	Status  int    // HTTP status
	Type    string // such as CommitVersionConflictException; empty if the server gave none
	Message string
}

func (e *Error) Error() string {
	text := fmt.Sprintf("the catalog returned HTTP %d", e.Status)
	if e.Type != "" {
		text += " " + e.Type
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	return text
}

// Is reports whether the error is [ErrNotFound], [ErrTaken] or [logstore.ErrDenied], or one that these match.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrNotFound, logstore.ErrGone, fs.ErrNotExist:
		return e.Status == http.StatusNotFound
	case ErrTaken, fs.ErrExist:
		return e.is("AlreadyExists")
	case logstore.ErrDenied, fs.ErrPermission:
		return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	}
	return false
}

// is reports whether the error has a type. Servers spell the types with and without "Exception" at the end.
func (e *Error) is(kind string) bool {
	return e != nil && strings.TrimSuffix(e.Type, "Exception") == kind
}

// These types of errors tell apart answers with the same status.
const (
	versionConflict     = "CommitVersionConflict"
	requirementConflict = "UpdateRequirementConflict"
	exhausted           = "ResourceExhausted"
)

// answerTo returns the server's error in err, or nil.
func answerTo(err error) *Error {
	e, _ := errors.AsType[*Error](err)
	return e
}

// refused reports whether an error proves that the server did nothing, and never will.
func refused(err error) bool {
	if e := answerTo(err); e != nil {
		switch e.Status {
		case http.StatusRequestTimeout:
			return false
		case http.StatusConflict:
			return e.is(versionConflict) || e.is(requirementConflict) || e.is("AlreadyExists")
		}
		return e.Status >= 300 && e.Status < 500
	}
	return notSent(err)
}

// errNotSent marks errors of requests that were not sent.
var errNotSent = errors.New("the request was not sent")

// notSent reports whether a request failed before there was a connection to the server.
func notSent(err error) bool {
	var op *net.OpError
	var dns *net.DNSError
	return errors.Is(err, errNotSent) ||
		!errors.Is(err, context.DeadlineExceeded) && (errors.As(err, &op) && op.Op == "dial" || errors.As(err, &dns))
}

// passing reports whether the same request may succeed later.
func passing(err error) bool {
	if e := answerTo(err); e != nil {
		return e.Status == http.StatusRequestTimeout || e.Status == http.StatusTooManyRequests ||
			e.Status >= 500 && e.Status != http.StatusNotImplemented
	}
	return !errors.Is(err, errLasting)
}

// errLasting marks errors without an answer that would come back each time.
var errLasting = errors.New("invalid response")
