package host

import (
	"fmt"
	"runtime/debug"
)

// PanicError makes the error for a panic. Package conflict, which lies above this one, replaces it in an init function,
// so that programs get its exported type. The error never wraps the value: a panic is no statement about a file.
var PanicError = func(value any, stack string) error { return fmt.Errorf("panic: %v\n\n%s", value, stack) }

// Recover turns a panic into the error that a function returns, with the stack. Call it with defer.
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = PanicError(v, string(debug.Stack()))
	}
}

// Try calls f, and returns its panic as an error.
func Try(f func()) (panicked error) {
	defer Recover(&panicked)
	f()
	return nil
}
