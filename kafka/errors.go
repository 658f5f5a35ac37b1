package kafka

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

// These errors end [Sink.Run], or stop one table of a [Fleet], because they need a person's decision.
var (
	// ErrMisfit means that a message doesn't fit the table, and that there is no table for dead letters. The messages
	// before it are committed.
	ErrMisfit = errors.New("a message doesn't fit the table")
	// ErrLoss means that the next commit may make rows wrong. The error names the setting to change, and the name by
	// which [Config.AcceptLoss] accepts the loss.
	ErrLoss = errors.New("rows would be wrong")
	// ErrOffsetsLost means that the topic no longer has the messages that follow those in the table.
	ErrOffsetsLost = errors.New("the topic has lost messages")
	// ErrOtherTopic means that the offsets in the table belong to another topic, or to an earlier one of this name.
	ErrOtherTopic = errors.New("the table has the offsets of another topic")
)

// A fatal is an error that another attempt would get again. It stops the table.
type fatal struct{ error }

func (f fatal) Unwrap() error { return f.error }

func fatalf(format string, args ...any) error { return fatal{fmt.Errorf(format, args...)} }

func isFatal(err error) bool {
	return errors.As(err, new(fatal)) ||
		errors.Is(err, conflict.ErrSpark) ||
		errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.FencedInstanceID) ||
		errors.Is(err, kerr.InvalidSessionTimeout)
}

// isTooLarge reports whether the table has refused to write a commit for its size. A commit that is too large to be
// read counts as corrupt, and the next attempt opens the table after it.
func isTooLarge(err error) bool {
	limit, ok := errors.AsType[*action.LimitError](err)
	return ok && limit.Option == "MaxCommitBytes" && !errors.Is(err, deltalog.ErrCorrupt)
}

// A misfit says why one message doesn't fit the table. The message becomes a dead letter, and the attempt goes on.
type misfit struct{ reason error }

func (m misfit) Error() string { return m.reason.Error() }

// columnError says why a row is refused, without the row's position in a batch. The column may be empty.
func columnError(column, why string) error {
	if column == "" {
		return errors.New(why)
	}
	return fmt.Errorf("column %s: %s", column, why)
}

// The errors below end an attempt, but are no failures: the next attempt begins at once, and reads the messages again.

// errSchemaChanged means that the attempt has decoded messages for other columns than the table has now.
var errSchemaChanged = errors.New("the table has a new schema")

// newColumns are columns that the table lacks, or lacks fields of. The attempt adds them as its last act, so the
// columns of a batch never change.
type newColumns []arrow.Field

func (newColumns) Error() string { return "the table lacks columns" }

// refusals are messages whose rows broke a rule of the table, such as a constraint, with the reason for each. Only the
// commit finds them, and by then the batch no longer has the messages. The next attempt treats them as misfits,
// or stops at them if the reason is a [doubt].
type refusals map[position]error

func (r refusals) Error() string { return fmt.Sprintf("the table rejects %d rows", len(r)) }
