// Package errtext keeps the messages of wrapped errors readable. Each public package begins its errors with its name,
// so plain wrapping yields chains such as "conflict: deltalog: logstore:". Only the first name helps a reader.
package errtext

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// packages are the names with which the library's errors begin. The names catalog and cloud are not listed, because
// they say which service has failed.
var packages = []string{
	"action", "change", "checkpoint", "colstats", "compaction", "conflict", "datafile", "definition", "deletionvector",
	"deltalog", "deltaskip", "logstore", "maintenance", "predicate", "records", "rows", "schema", "vectorized",
}

// Errorf is like [fmt.Errorf], but the message is that of [Message]. Use it to wrap the errors of other packages.
func Errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	text := Message(err)
	if text == err.Error() {
		return err
	}
	if cause := errors.Unwrap(err); cause != nil {
		err = cause
	}
	return &shortened{text, err}
}

type shortened struct {
	text  string
	cause error
}

func (e *shortened) Error() string { return e.text }
func (e *shortened) Unwrap() error { return e.cause }

// Message returns the message of err without the package names of its causes. If a cause begins with the file that its
// wrapper has just named, the file appears once.
func Message(err error) string { return shortenCauses(err.Error(), err) }

// Cause is like [Message], but also drops the first package name. It is for Error methods that quote their cause, which
// may be nil.
func Cause(err error) string {
	text, _ := cutPackage(shortenCauses(fmt.Sprint(err), err))
	return text
}

// shortenCauses shortens the messages of all causes of err within text. It follows the causes instead of searching for
// the names, because a value or a predicate in the text may contain the same words.
func shortenCauses(text string, err error) string {
	causes := []error{errors.Unwrap(err)}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		causes = joined.Unwrap()
	}
	for _, cause := range causes {
		if cause != nil {
			text = shortenCauses(shorten(text, fmt.Sprint(cause)), cause)
		}
	}
	return text
}

// shorten shortens the message of one cause within text.
func shorten(text, cause string) string {
	short, named := cutPackage(cause)
	if !named {
		return text
	}
	before, after, quoted := strings.Cut(text, ": "+cause)
	if !quoted {
		return text
	}
	lastWord := before[strings.LastIndexByte(before, ' ')+1:]
	if file, err := url.PathUnescape(lastWord); err == nil { // the log escapes paths, and stores don't
		short = strings.TrimPrefix(short, file+": ")
	}
	return before + ": " + short + after
}

// cutPackage returns text without the package name at its start, and whether it had one.
func cutPackage(text string) (string, bool) {
	if name, rest, ok := strings.Cut(text, ": "); ok && slices.Contains(packages, name) {
		return rest, true
	}
	return text, false
}
