package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// A Call is one call of a user. It knows which version the work began on, and whether that version is current: the
// newest at some moment during the call.
type Call struct {
	table *Table

	version       int64            // that the work began on
	metadata      *action.Metadata // of that version; nil if the work hasn't begun
	polled        bool             // the call has polled the log, so every version that it begins on now is current
	current       bool
	passedOn      bool
	expectsCommit bool // the table is confirmed beside the work

	reading *Reading  // keeps this process from deleting what the call needs; nil if the caller sees to that
	began   time.Time // no file of the call is older; zero before the work has begun

	confirmation int64 // of the table, which runs beside the work; 0 if there is none
}

// Do runs the work of a call, and makes sure that its answer is about the table as it is.
//
// The work begins on the newest version that the table knows. If it commits, the commit is the proof: it was checked
// against every later version. Any other answer proves nothing by itself, whether it is a result, an empty result or a
// refusal. For example, another process deposits 100, and tells this one to withdraw 30. The known balance is still 0,
// so the work refuses. Do then polls the log, and if there is a newer version, it runs the work again on that one.
//
// So work runs at most twice, and only after it has committed nothing. A call that commits costs no extra request.
func (t *Table) Do(ctx context.Context, work func(*Call) error) error {
	t.NoteCall()
	c := &Call{table: t, expectsCommit: true, reading: t.readers.BeginCall(NoVersion)}
	defer c.reading.End()
	err := work(c)
	if c.metadata == nil || c.current || c.passedOn || isNoAnswer(ctx, err) {
		return err
	}
	switch current, failed := c.Confirm(ctx); {
	case failed != nil && err == nil:
		return failed
	case failed != nil: // callers must not take the refusal for final, so it is only quoted
		return fmt.Errorf("%w, and version %d, which may be old, gave this result: %s",
			failed, c.version, err)
	case current:
		return err
	}
	return work(c)
}

// isNoAnswer reports whether an error is about the call's own fate, and says nothing about the table's content.
func isNoAnswer(ctx context.Context, err error) bool {
	if lost, ok := errors.AsType[*conflict.Conflict](err); ok && lost.Kind != conflict.ConcurrentTransaction {
		return true // a lost race. Numbered batches, in contrast, are refused by the numbers that the version has
	}
	return errors.Is(err, conflict.ErrOutcomeUnknown) || errors.Is(err, conflict.ErrRetriesExhausted) ||
		errors.Is(err, conflict.ErrFilesGone) || errors.Is(err, conflict.ErrClosed) ||
		errors.As(err, new(*VersionError)) || ctx.Err() != nil && errors.Is(err, ctx.Err())
}

// WithCause returns the error of a group for one of its callers. If the outcome is unknown because callers have left,
// the error names the end of this caller's own context.
func WithCause(ctx context.Context, err error) error {
	unknown, ok := err.(*conflict.OutcomeUnknownError)
	if !ok || !errors.Is(unknown.Err, context.Canceled) {
		return err
	}
	own := *unknown
	own.Err = cmp.Or(ctx.Err(), conflict.ErrClosed)
	return &own
}

// Begin is [Versions].Begin.
func (c *Call) Begin(ctx context.Context) (*conflict.Transaction, error) {
	txn, err := c.table.versions.Begin(ctx)
	if err != nil {
		return nil, err
	}
	c.BeginAt(txn.ReadVersion, txn.Metadata)
	return txn, nil
}

// BeginAt records that the work is about a version that the table has just named as its newest.
func (c *Call) BeginAt(version int64, m *action.Metadata) {
	c.BeginWriting()
	if c.metadata == nil && c.reading != nil {
		c.reading.Advance(version)
	}
	c.version = version
	c.metadata = m
	c.current = c.polled
}

// BeginWriting records that the work may write files from here on. Work calls it if it writes some before it begins on
// a version.
func (c *Call) BeginWriting() {
	if c.began.IsZero() {
		c.began = time.Now()
	}
	if c.expectsCommit {
		c.ExpectCommit()
	}
}

// ExpectNoCommit declares that the work seldom commits, so the table isn't confirmed before [Call.ExpectCommit].
func (c *Call) ExpectNoCommit() { c.expectsCommit = false }

// ExpectCommit starts the read that confirms the table, so that the next commit doesn't wait for it.
func (c *Call) ExpectCommit() {
	if c.confirmation == 0 && c.table.expect != nil {
		c.confirmation = c.table.expect(c.polled)
	}
}

// Poll asks the log for new commits. Work that can't be run twice calls it before it begins.
func (c *Call) Poll(ctx context.Context) error {
	if err := c.table.versions.Refresh(ctx); err != nil {
		return err
	}
	c.polled = true
	return nil
}

// Polled reports whether the call has polled the log.
func (c *Call) Polled() bool { return c.polled }

// Confirm polls for new commits, and reports whether the work began on the newest version. It may run beside the work,
// which saves a round trip, as long as the work doesn't use c meanwhile.
func (c *Call) Confirm(ctx context.Context) (current bool, err error) {
	if err := c.Poll(ctx); err != nil {
		return false, err
	}
	newest, err := c.table.versions.Begin(ctx)
	if err != nil {
		return false, err
	}
	// A table that has taken the place of this one may have as many versions, but not the same Metadata.
	c.current = newest.ReadVersion == c.version && newest.Metadata == c.metadata
	return c.current, nil
}

// Doubt declares that the version of the work may be wrong even if the call has polled. The work may then run again.
func (c *Call) Doubt() {
	c.current = false
	c.passedOn = false
}

// PassOn declares that the result of the work is no answer to a user. It is input for other work, which has a Call or a
// commit of its own.
func (c *Call) PassOn() { c.passedOn = true }

// Commit commits a transaction that began in this call. Its ReadFiles must come from selections of its read version.
//
// Two rules of Delta would let a commit pass over versions that were acknowledged before the call. WriteSerializable
// ignores blind appends, and a transaction without actions ignores all added files. Neither applies to an old version.
// A third rule would let rows lose their ids right after row tracking is turned on. It applies to no call.
func (c *Call) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	txn.KeepsRowIDs = true
	txn.ConfirmPaths()
	if len(txn.Reads) > 0 && txn.Isolation == nil {
		level := conflict.TableIsolation(txn.Metadata)
		if !c.current && level.Level != conflict.Serializable {
			txn.Isolation = &conflict.Isolation{Level: conflict.Serializable, Source: "the version read may be old"}
		} else if len(txn.Actions) == 0 {
			txn.Isolation = &level
		}
	}
	if txn.WrittenSince.IsZero() || c.began.Before(txn.WrittenSince) {
		txn.WrittenSince = c.began // an attempt may use files of the attempts before it
	}
	if c.confirmation != 0 {
		txn.ExpectConfirmation(c.confirmation)
		c.confirmation = 0 // a later attempt or commit of this call starts its own
	}
	committed, err := c.table.commitCounting(ctx, txn)
	if err == nil {
		c.current = true
		c.table.own.add(committed.Version)
	}
	return committed, err
}
