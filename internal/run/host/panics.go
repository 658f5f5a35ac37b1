package host

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// A PanicError is a panic that was caught. Package conflict exports it, so its fields and methods are released.
// It never wraps the value: a panic is no statement about a file.
type PanicError struct {
	Value any
	Stack string // of the goroutine that panicked
}

func (e *PanicError) Error() string {
	if e.Stack == "" {
		return fmt.Sprintf("panic: %v", e.Value)
	}
	return fmt.Sprintf("panic: %v\n\n%s", e.Value, e.Stack)
}

// IsPanic reports whether an error is or wraps a [*PanicError].
func IsPanic(err error) bool {
	_, ok := errors.AsType[*PanicError](err)
	return ok
}

// Recovered returns a [*PanicError] for a result of recover, or nil if that is nil. Call it in the deferred function,
// which still has the stack.
func Recovered(v any) error {
	if v == nil {
		return nil
	}
	return &PanicError{Value: v, Stack: string(debug.Stack())}
}

// Recover turns a panic into the error that a function returns. Call it with defer.
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = Recovered(v)
	}
}

// Try calls f, and returns its panic as an error.
func Try(f func()) (panicked error) {
	defer Recover(&panicked)
	f()
	return nil
}
