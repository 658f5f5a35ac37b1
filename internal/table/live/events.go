package live

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/records"
)

// Notify passes an event to the program's observer, if there is one.
func (s *State) Notify(ctx context.Context, e conflict.Event) { s.group.Notify(ctx, e) }

// Notify is [Versions].Notify.
func (t *Table) Notify(ctx context.Context, e conflict.Event) { t.versions.Notify(ctx, e) }

// failures are in order of precedence, because an error may match several. For example, an unknown outcome may wrap a
// cancellation, and a batch that the table already has is a conflict, too.
var failures = []struct {
	err   error
	class conflict.Failure
}{
	{conflict.ErrOutcomeUnknown, "unknown"},
	{context.Canceled, "canceled"},
	{context.DeadlineExceeded, "timeout"},
	{conflict.ErrClosed, "closed"},
	{conflict.ErrAlreadyCommitted, "alreadyCommitted"},
	{conflict.ErrConflict, "conflict"},
	{conflict.ErrRetriesExhausted, "exhausted"},
	{logstore.ErrNotFound, "notFound"},
	{logstore.ErrDenied, "denied"},
	{leaf.ErrCorrupt, "corrupt"},
	{deletionvector.ErrCorrupt, "corrupt"},
	{checkpoint.ErrCorrupt, "corrupt"},
	{action.ErrCorrupt, "corrupt"},
}

// FailureOf returns the class of an error, which may be nil.
func FailureOf(err error) conflict.Failure {
	if err == nil {
		return ""
	}
	for _, f := range failures {
		if errors.Is(err, f.err) {
			return f.class
		}
	}
	_, badRow := errors.AsType[*datafile.RowError](err)
	_, badKey := errors.AsType[*params.KeyError](err)
	_, badValue := errors.AsType[*records.ValueError](err)
	if badRow || badKey || badValue {
		return "rejected"
	}
	return "other"
}
