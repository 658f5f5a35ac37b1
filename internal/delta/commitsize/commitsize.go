// Package commitsize refuses commits beyond deltalog.Options.MaxCommitBytes. Such a commit would stop every other open
// table with the same limit: none could follow the log past it, or check a transaction against it.
//
// The committer decides, by the bytes that it is about to write. Other callers only refuse early, by a lower bound.
package commitsize

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
)

// Check returns an error that matches [action.ErrLimit] if a commit has more bytes than the limit.
func Check(bytes, limit int64) error {
	if bytes <= limit {
		return nil
	}
	return refusal{&action.LimitError{
		What: "a commit", Size: bytes, Unit: "bytes", Max: limit, Option: "MaxCommitBytes",
	}}
}

// Exceeded reports whether an error comes from [Check], so that a smaller commit may succeed. Errors about reading a
// table match [action.ErrLimit], too.
func Exceeded(err error) bool { return errors.As(err, new(refusal)) }

type refusal struct{ limit *action.LimitError }

func (r refusal) Error() string {
	return fmt.Sprintf("%v: change fewer files at a time, or raise the limit for every program that uses the table",
		r.limit)
}

func (r refusal) Unwrap() error { return r.limit }
