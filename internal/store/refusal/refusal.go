// Package refusal recognizes the requests that a store will go on refusing until a person acts, and words their report.
package refusal

import (
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"syscall"
	"time"
)

// errExplained is what the results of [Explain] match.
var errExplained = errors.New("refused")

// These are the ways to say that a file is forbidden, read-only or locked.
var (
	causes        = []error{errExplained, fs.ErrPermission, syscall.EROFS, syscall.EBUSY, syscall.ETXTBSY}
	windowsCauses = []error{
		syscall.Errno(19), // ERROR_WRITE_PROTECT
		syscall.Errno(32), // ERROR_SHARING_VIOLATION
		syscall.Errno(33), // ERROR_LOCK_VIOLATION
	}
)

// Is reports whether an error is known to be a refusal.
func Is(err error) bool {
	matches := func(cause error) bool { return errors.Is(err, cause) }
	return slices.ContainsFunc(causes, matches) ||
		runtime.GOOS == "windows" && slices.ContainsFunc(windowsCauses, matches)
}

// Explain marks an error as a refusal, and adds the usual remedy unless it has one already.
func Explain(err error) error {
	return Advise(err, "check the permissions and the owner, and lift any lock or hold")
}

// Advise is like [Explain], for callers that know a better remedy.
func Advise(err error, remedy string) error {
	if err == nil || errors.Is(err, errExplained) {
		return err
	}
	return explained{err, remedy}
}

// WithRemedy explains a refusal, and returns other errors as they are.
func WithRemedy(err error) error {
	if Is(err) {
		return Explain(err)
	}
	return err
}

type explained struct {
	error
	remedy string
}

func (e explained) Error() string        { return e.error.Error() + ": " + e.remedy }
func (e explained) Unwrap() error        { return e.error }
func (e explained) Is(target error) bool { return target == errExplained }

// A Reminder keeps a frequent job from reporting a refusal each time. The zero value works.
type Reminder struct{ next time.Time }

// Filter returns an error with its remedy, or nil if it is a refusal and another one has passed recently.
func (r *Reminder) Filter(err error, now time.Time) error {
	const pause = 6 * time.Hour
	if !Is(err) {
		return err
	}
	if now.Before(r.next) {
		return nil
	}
	r.next = now.Add(pause)
	return Explain(err)
}
