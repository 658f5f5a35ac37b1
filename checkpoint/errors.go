package checkpoint

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

var (
	// ErrCorrupt matches every error about bytes that aren't a checkpoint, are damaged, or use a form that this version
	// can't read.
	ErrCorrupt = errors.New("corrupt checkpoint")
)

// An Error says where in a checkpoint reading failed. It matches [ErrCorrupt] if the bytes are invalid,
// [action.ErrLimit] if they exceed a limit, and neither if the store failed.
type Error struct {
	File     string // relative to the table's root
	RowGroup int    // counted from 0; -1 for the footer or the file as a whole
	Column   string // dotted path in the parquet schema; empty if the error isn't about a single column
	Err      error
}

func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.File)
	if e.RowGroup >= 0 {
		fmt.Fprintf(&b, ", row group %d", e.RowGroup)
	}
	if e.Column != "" {
		fmt.Fprintf(&b, ", column %s", e.Column)
	}
	b.WriteString(": ")
	fmt.Fprint(&b, e.Err)
	return b.String()
}

func (e *Error) Unwrap() []error {
	if errors.Is(e.Err, leaf.ErrCorrupt) || errors.Is(e.Err, leaf.ErrUnsupported) ||
		errors.Is(e.Err, action.ErrOutside) {
		return []error{ErrCorrupt, e.Err}
	}
	return []error{e.Err}
}

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

// recovered turns a panic into an error about the file. No bytes should cause a panic, but callers couldn't recover one
// in a worker's goroutine.
func recovered(file string, err *error) {
	if p := recover(); p != nil {
		*err = panicked(file, p)
	}
}

// recovered is like the function of that name, but also drops the file from a disk cache.
func (p *parquetFile) recovered(err *error) {
	if value := recover(); value != nil {
		*err = p.noted(panicked(p.name, value))
	}
}

func panicked(file string, value any) *Error {
	return &Error{File: file, RowGroup: -1, Err: corrupt("reading it panicked: %v\n\n%s", value, debug.Stack())}
}
