package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// These limit for how long transactions that have lost hold up a batch.
const (
	turnsTime   = 250 * time.Millisecond // after this time, no further turn begins
	turnTimeout = time.Second            // the batch goes on without a function that takes longer
	// A function that computes or waits for longer than slowThinking gets no turn before it has lost slowLosses times.
	// Then it gets one that is long enough, or it would starve.
	slowThinking = 100 * time.Millisecond
	slowLosses   = 2
)

// A candidate is a transaction that waits for a batch. From Join until the answer, only batches use it.
type candidate struct {
	tx      *Tx                   // its last run, which has ended
	checked *conflict.Transaction // a version in which the reads have the rows that the run saw; nil if none is known
	losses  int                   // how often its caller has run it again
	turns   chan *turn            // has room for one

	preparing time.Duration // from the look at the log until it entered the queue

	stale     bool // the run can't be committed, so the candidate needs a turn
	dismissed bool // it gets no turn, so its caller must run it again
	conflicts []*conflict.Conflict

	// These are set if it is dismissed because its batch kept losing to other writers.
	firstLoss time.Time // of that batch
	goesAlone bool      // its caller must commit it without the queue
}

// needsLongTurn reports whether the candidate is due for a turn of more than turnTimeout. It gets a batch of its own
// for that: other members would wait for it, and the end of their contexts would cut it short.
func (c *candidate) needsLongTurn() bool {
	return c.stale && c.losses >= slowLosses && c.tx.took > turnTimeout
}

func (c *candidate) lose(reason *conflict.Conflict) {
	c.stale = true
	c.conflicts = append(c.conflicts, reason)
}

// A batch is the transactions that become one version. The package comment says why the result is serializable.
//
//	check     which candidates would read the same rows in the newest version?     (batch_check.go)
//	admit     in order of arrival, those whose rows no earlier member has touched
//	turns     the others run again, one after the other, on the writes of the members so far
//	write     the net effect of all members, and commit it with all their reads    (tx_effect.go)
//
// If the commit loses, all steps are repeated. If it keeps losing, the batch goes on without the cause (batch_lost.go).
type batch struct {
	*Transactor
	calls []*call
	x     *execution

	// These are of the current attempt.
	snapshot *snapshot
	members  []*call // in the order in which they take effect
	writes   *overlay.Overlay
	reads    overlay.Selection
}

// transactAll commits transactions as one version. A candidate that has yet to get its turn has the answer errWaits.
// The error is that of the commit as a whole, which is also in the other answers.
func transactAll(ctx context.Context, t Target, calls []*call) (answers []answer, err error) {
	b := &batch{Transactor: calls[0].tx.t.Transactor, calls: calls}
	t.group.answersAfter = func(err error) []answer { return b.answers(Result{}, err) }
	defer func() {
		if v := recover(); v != nil { // it may have come from a callback of the commit
			err = fmt.Errorf("change: %w: %w", conflict.ErrOutcomeUnknown, conflict.Recovered(v))
			answers = slices.Repeat([]answer{{err: err}}, len(calls))
		}
	}()
	var firstLoss time.Time
	for again := false; ; again = true {
		b.x = newExecution(t, calls[0].options)
		b.x.small = true
		b.x.firstLoss = firstLoss
		result, err := b.x.run(ctx, b.attempt)
		if ctx.Err() != nil || !b.endedByLosing(err) {
			return b.answers(result, err), err
		}
		left, err := b.dismissCauses(ctx, again)
		if err != nil {
			return b.answers(result, err), err
		}
		if left == 0 { // each caller goes on with its own transaction
			return b.answers(Result{}, errRunAgain), nil
		}
		firstLoss = b.x.firstLoss
	}
}

// errWaits says that a call stays in the queue. It never reaches a caller.
var errWaits = errors.New("change: the call waits for the next group")

func (b *batch) attempt(ctx context.Context) error {
	x := b.x
	x.call.PassOn() // each member has looked at the log during its call
	x.discardAll()
	x.result = Result{Attempts: x.result.Attempts + 1, Conflicts: x.result.Conflicts}
	b.members, b.writes, b.reads = nil, &overlay.Overlay{}, nil
	txn, _, err := x.beginReading(ctx)
	if err == nil && x.needsNewest(txn) {
		txn, err = x.beginNewest(ctx)
	}
	if err == nil {
		x.view, err = newView(x.Target, txn)
	}
	if err != nil {
		return err
	}
	b.snapshot = &snapshot{View: x.view, state: b.state, ofBatch: true}
	if err := b.check(ctx); err != nil {
		return err
	}
	if err := b.giveTurns(ctx, b.admit()); err != nil {
		return err
	}
	x.longTurn = len(b.calls) == 1 && b.calls[0].tx.took > turnTimeout
	return b.write(ctx)
}

// check brings the candidates up to the batch's version, or finds them stale.
func (b *batch) check(ctx context.Context) error {
	byVersion := map[versionID][]*candidate{}
	for _, c := range b.calls {
		switch {
		case c.stale:
		case c.checked == nil: // it ran on the writes of a batch that wasn't committed
			c.lose(rowConflict(conflict.ConcurrentWrite, b.snapshot.Txn.ReadVersion))
		default:
			id := versionID{c.checked.ReadVersion, live.DefinitionOf(c.checked)}
			byVersion[id] = append(byVersion[id], c.candidate)
		}
	}
	var checks []func(context.Context) error
	for _, same := range byVersion {
		checks = append(checks, func(ctx context.Context) error { return b.checkSame(ctx, same) })
	}
	return guard.Together(ctx, checks...)
}

type versionID struct {
	number     int64
	definition retry.Definition
}

// checkSame is like check for candidates that have been checked up to the same version.
func (b *batch) checkSame(ctx context.Context, same []*candidate) error {
	reasons := b.changedFor(ctx, same[0].checked, b.snapshot.View, same...)
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("change: not committed: %w", err)
	}
	for i, c := range same {
		if reasons[i] != nil {
			c.lose(reasons[i])
		}
		c.checked = b.snapshot.Txn
	}
	return nil
}

// admit makes members of the candidates whose runs still hold, and returns those that are to get a turn.
func (b *batch) admit() (stale []*call) {
	for _, c := range b.calls {
		if !c.stale && b.writes.Touches(c.tx.reads...) {
			c.lose(rowConflict(conflict.ConcurrentWrite, b.snapshot.Txn.ReadVersion+1))
		}
		switch {
		case !c.stale:
			b.add(c)
		case c.dismissed:
		case c.tx.thinking() > slowThinking && c.losses < slowLosses, !b.snapshot.holdsRows():
			c.dismissed = true
		case c.needsLongTurn() && len(b.calls) > 1: // it waits for the next batch
		default:
			stale = append(stale, c)
		}
	}
	return stale
}

// add makes a candidate the next member. A function that has returned an error has read, too: the error is only right
// if these reads hold.
func (b *batch) add(c *call) {
	b.members = append(b.members, c)
	b.reads.Add(c.tx.reads...)
	if c.tx.refusal == nil {
		b.writes.Apply(c.tx.own.Edits...)
	}
}

// giveTurns runs stale candidates again, the oldest first. If time runs out, the rest wait for another batch.
func (b *batch) giveTurns(ctx context.Context, stale []*call) error {
	slices.SortStableFunc(stale, func(x, y *call) int { return cmp.Compare(x.tx.t.number, y.tx.t.number) })
	b.prefetch(ctx, stale)
	began := time.Now()
	var rows, bytes int64 // a turn may keep more than the run before it
	for _, c := range stale {
		if time.Since(began) >= turnsTime || rows > maxGroupRows || bytes > maxGroupBytes {
			break
		}
		if c.ctx.Err() != nil {
			continue
		}
		tx := b.turn(ctx, c.candidate)
		if tx == nil {
			c.dismissed = true
		} else {
			c.tx, c.stale, c.checked = tx, false, nil
			b.add(c)
			keptRows, keptBytes := tx.room.taken()
			rows, bytes = rows+keptRows, bytes+keptBytes
		}
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("change: not committed: %w", err)
		}
	}
	return nil
}

// prefetch reads the rows that some candidates have read before, because most will read them again. Otherwise each
// turn would wait for the store by itself. After an error, it does.
func (b *batch) prefetch(ctx context.Context, stale []*call) {
	if len(stale) < 2 {
		return
	}
	var reads overlay.Selection
	for _, c := range stale {
		if c.tx.snapshot.definition == b.snapshot.definition {
			reads.Add(c.tx.reads...)
		}
	}
	room := groupRoom()
	for _, s := range reads {
		limited, cancel := ctx, func() {}
		if s.Columns == nil { // a predicate may read much of the table
			limited, cancel = context.WithTimeout(ctx, turnTimeout)
		}
		if needed := s.Without(b.writes.Removes); needed.Len() > 0 {
			_, _ = b.snapshot.fetch(limited, needed, room)
		}
		cancel()
	}
}

// turn lets the caller of a candidate run its function, and returns the run. It returns nil if the function takes too
// long, or needs files.
func (b *batch) turn(ctx context.Context, c *candidate) *Tx {
	timeout := turnTimeout
	if c.losses >= slowLosses {
		timeout += 2 * c.tx.took
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	t := &turn{snapshot: b.snapshot, below: b.writes, done: make(chan *Tx, 1)}
	edits := b.writes.Edits
	c.turns <- t
	select {
	case tx := <-t.done:
		if tx != nil {
			return tx
		}
	case <-timer.C:
	case <-ctx.Done():
	}
	c.lose(rowConflict(conflict.ConcurrentWrite, b.snapshot.Txn.ReadVersion+1))
	b.writes = &overlay.Overlay{} // the function goes on with the old one, so what it sees never changes
	b.writes.Apply(edits...)
	return nil
}

// write writes and commits the net effect of the members. If they undo each other, the version has no files. It still
// has to exist, because they saw each other's rows.
func (b *batch) write(ctx context.Context) (err error) {
	x, txn := b.x, b.snapshot.Txn
	var actions []action.Action
	writes := false
	for _, c := range b.members {
		if c.tx.refusal == nil {
			actions = append(actions, c.actions...)
			writes = writes || c.tx.writes()
		}
	}
	if !writes && len(actions) == 0 {
		x.result.Version = txn.ReadVersion
		return nil
	}
	if x.work, err = workOf(ctx, x.view, b.writes, b.reads); err != nil {
		return err
	}
	var files []File
	if len(x.work.Reads) > 0 {
		if files, err = x.table.FilesAt(ctx, txn, x.work.Reads...); err != nil {
			return err
		}
	}
	if err := x.writeFiles(ctx, files); err != nil {
		return err
	}
	if err := x.work.confirm(x.result); err != nil {
		return err
	}
	own := *txn // functions that take too long still read txn
	own.Actions = append(x.actions(files), actions...)
	own.Reads, own.FindRow, own.MarksRowsRead = x.work.Reads, x.work.findRow, x.work.marksRowsRead
	for _, f := range files {
		own.ReadFiles = append(own.ReadFiles, readFileOf(f))
	}
	return x.commitTransaction(ctx, &own, x.result.RowsDeleted > 0)
}

// answers returns the answers to all calls, given the result of the batch.
func (b *batch) answers(result Result, err error) []answer {
	positions := map[*call]int{}
	for _, c := range b.members {
		if c.tx.refusal == nil {
			positions[c] = len(positions)
		}
	}
	unknown := errors.Is(err, conflict.ErrOutcomeUnknown)
	answers := make([]answer, len(b.calls))
	for i, c := range b.calls {
		a := &answers[i]
		position, takesEffect := positions[c]
		switch {
		case c.dismissed:
			a.err = errRunAgain
		case c.stale && (err == nil || unknown):
			a.err = errWaits
		case unknown && !takesEffect: // its error may be about rows that were never committed
			a.err = errWaits
		case err != nil:
			a.err = err
		case !takesEffect:
			a.err = c.tx.refusal
		default:
			a.Result = result
			setRows(&a.Result, c.tx.counts)
			if result.Committed.TxnID != "" {
				a.Position, a.Shared = position, len(positions)-1
			}
		}
		a.Conflicts = c.conflicts
	}
	return answers
}
