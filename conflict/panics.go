package conflict

import (
	"fmt"
	"runtime/debug"
)

// A PanicError is a panic that was caught: in a function of the caller, or by a bug in this library. Its text has the
// stack. A panic while files are skipped makes skipping fail, and nothing else.
type PanicError struct {
	Value any
	Stack string // of the goroutine that panicked
}

func (e *PanicError) Error() string {
	if e.Stack == "" {
		return fmt.Sprintf("conflict: panic: %v", e.Value)
	}
	return fmt.Sprintf("conflict: panic: %v\n\n%s", e.Value, e.Stack)
}

// Recovered returns a [*PanicError] for a result of recover, or nil if that is nil. Call it in the deferred function,
// which still has the stack.
func Recovered(v any) error {
	if v == nil {
		return nil
	}
	return &PanicError{Value: v, Stack: string(debug.Stack())}
}

// recoverTo turns a panic into the error that a function returns. Call it with defer.
func recoverTo(err *error) {
	if v := Recovered(recover()); v != nil {
		*err = v
	}
}
