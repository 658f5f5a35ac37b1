package base

import (
	"errors"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

// ErrConflict ends a command that has printed a conflict: between transactions, or between statistics and rows.
var ErrConflict = errors.New("conflict")

// A UsageError reports a wrong command line.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }

func (e UsageError) Unwrap() error { return e.Err }

// Usagef returns a [UsageError] with a formatted text.
func Usagef(format string, args ...any) error { return UsageError{Err: fmt.Errorf(format, args...)} }

// An InputError reports a value on the command line that can't be read. Unlike a usageError, it explains everything
// itself.
type InputError struct{ Err error }

func (e InputError) Error() string { return e.Err.Error() }

func (e InputError) Unwrap() error { return e.Err }

// A PartialError ends a command that has printed its whole answer, in which some parts are errors.
type PartialError struct{ Text string }

func (e PartialError) Error() string { return e.Text }

// Unchanged is how a command that stops early says that the table is as it was.
const Unchanged = "nothing was changed"

// OneLine joins the lines of an error, such as a predicate and its syntax error, for scripts that read stderr line by
// line. It drops the line with the caret, which only makes sense below the predicate. The error text contains the
// column. It also drops the secrets of URLs, which any argument may have.
func OneLine(err error) string {
	var parts []string
	for line := range strings.Lines(err.Error()) {
		line = strings.TrimSpace(OnOneLine(line))
		if strings.HasPrefix(line, "^") { // advice may follow the mark
			line = strings.TrimLeft(line, "^: ")
		}
		if line != "" {
			parts = append(parts, line)
		}
	}
	return urlsecret.Hide(strings.Join(parts, ": "))
}
