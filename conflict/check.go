package conflict

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// Check checks a transaction against the winners that the caller has in memory, with the zero [Engine].
func Check(ctx context.Context, txn *Transaction, winners ...*Winner) (Result, error) {
	return defaultChecker.checkWinners(ctx, txn, winners)
}

// defaultChecker is the zero Engine's Checker. It is shared, so copy it before changing an option.
var defaultChecker = Engine{}.checker()

// An Engine checks transactions for a committer that reads and writes the log itself. It has no state, and is safe for
// concurrent use. The zero Engine compares partition values and statistics, and opens no data file.
//
// If a transaction from a snapshot or an [Index] changes a file that another engine's remove may have missed, the check
// looks that up in the transaction's log.
type Engine struct {
	// Open opens a data file or a file of deletion vectors, by its name below the table's directory, such as
	// "day=1/part-0.parquet". If it is set, two transactions may both delete rows of one file: see Options.RowLevel.
	// Transaction.ByRows also needs it. A file that can't be read leaves the conflict in place, with a Cause.
	// If you have a store, use [OpenFrom].
	Open func(ctx context.Context, name string) (File, error)
	// PartitionsOnly ignores statistics, as Delta's own check does: it is mode [Off].
	PartitionsOnly bool
	// ForeignReads is for reads that another program has evaluated, and that this one can't correct. They are treated
	// as by a [Checker]: a read that can't be parsed or bound may match any file, and is no error.
	ForeignReads bool

	// These are as in [Options]. Checks set profiler labels only if Table is set.
	Table         string
	Features      []string
	PartitionZone *time.Location
	Observer      Observer
}

// Check decides whether a transaction may commit after the winners. These are the commits from version
// txn.ReadVersion+1 on, in order and without a gap. The transaction needs its ReadVersion, Protocol and Metadata, and
// its Reads or Actions.
//
// If the outcome is [Clear], write Result.Files, and then create version Result.Version with [Result.Commit] unless it
// exists. If the write fails, continue with [Result.Resume]. The result says nothing about any other version.
// Without winners, the result has the commit for the first attempt.
//
// A file's bounds for a column count if its statistics have numRecords, and the column's null count: see
// [action.Add]. Set txn.ReadFiles if you know them. Otherwise every file that a winner removes counts as read, unless
// the partition values or statistics in its remove rule that out.
//
// The actions get row ids and an in-commit timestamp, and must follow the same rules as those of a [Committer]. Where a
// Committer would look something up in the log, an error says which field to set. Rules about the
// values in rows, such as constraints, are up to the caller. Paths must be spelled as in the log.
//
// # Errors
//
// A write that fails may have taken effect, so a winner may be the transaction's own commit. The txnId in CommitInfo
// identifies it, whatever else is wrong with the call, so always set one. Redo the work only if the outcome is
// [Conflicting]. An error is one of these:
//
//   - [ErrAlreadyCommitted], with the outcome [AlreadyCommitted]: the transaction is in the log.
//   - [ErrOutcomeUnknown]: it may be in the log, now or later. Don't redo the work, and don't delete its files. To find
//     out, remove the cause, call Check with the same transaction and all winners, and act on its result. But the
//     write may still land until the winners include the version that it tried to create. Until then, a conflict only
//     means that a file couldn't be read this time (Conflict.Cause): check again. Without a txnId, Check can't find
//     out: compare that version with the commit yourself.
//   - Any other: the call was wrong, or ctx has ended, and no winner is the transaction. Resume never returns such an
//     error. Check doesn't know of earlier writes, so an outcome that was unknown stays unknown.
func (e Engine) Check(ctx context.Context, txn *Transaction, winners ...*Winner) (Result, error) {
	return e.checker().checkWinners(ctx, txn, winners)
}

// checkWinners implements [Engine.Check].
func (c *Checker) checkWinners(ctx context.Context, txn *Transaction, winners []*Winner) (Result, error) {
	if txn == nil {
		return notClear(nilTransaction())
	}
	p := &progress{checker: c}
	p.copyTransaction(txn)
	start := c.startTime()
	p.own = callerCommitOf(&p.txn)
	t, err := c.begin(ctx, &p.txn, winners)
	if err != nil {
		return notClear(p.own.resolve(err, winners))
	}
	p.candidate = t
	p.checked = p.txn.fingerprint()
	p.caveats = t.caveats()
	return p.follow(ctx, start, p.own, winners)
}

// against checks the loser against one winner and rebases it. It returns a [*Conflict], or any other error if the
// outcome is undetermined.
func (c *Checker) against(ctx context.Context, t *candidate, w *winner) (err error) {
	if w.Version < t.next {
		return nil // only other transactions have to be checked against it
	}
	c = c.checks(t.txn)
	if t.skipsAppends {
		t.next = w.Version
	}
	if w.Version > t.next {
		return fmt.Errorf("version %d is missing from the log: the next winner is version %d",
			t.next, w.Version)
	}
	byRows := &rowCheck{c: c, t: t, w: w}
	if c.o.Observer != nil {
		before := t.counts
		defer func() {
			c.observe(ctx, Judged{
				TxnID: t.info.TxnID(), Winner: InfoOf(w.Commit), Adds: w.NumAdds(), Removes: len(w.Removes),
				Counted: t.countsAdds(w), Settled: byRows.count(), Counts: t.counts.since(before), Err: err,
			})
		}()
	}
	defer host.Recover(&err)
	if id, own := w.holds(t.ids); own {
		return &landedError{w.Commit, id}
	}
	t.counts.Winners++
	t.counts.BytesDecoded += w.Entry.Size
	for _, check := range beforeFiles {
		if err := check(t, w); err != nil {
			return err
		}
	}
	if err := c.inferReadFiles(ctx, t, w); err != nil {
		return err
	}
	if err := byRows.settle(ctx); err != nil {
		return err
	}
	skipped, err := c.checkAddedFiles(ctx, t, w, byRows)
	if err != nil {
		return byRows.annotate(err)
	}
	if err := c.checkRemovedFiles(ctx, t, w, byRows); err != nil {
		return byRows.annotate(err)
	}
	if err := t.checkReadsDeclared(w, byRows); err != nil {
		return err
	}
	byRows.rebase()
	for _, check := range afterFiles {
		if err := check(t, w); err != nil {
			return err
		}
	}
	t.next, t.prevTimestamp = w.Version+1, w.Timestamp()
	if skipped.FilesSkipped > 0 && c.o.Observer != nil {
		skipped.TxnID = t.info.TxnID()
		c.observe(ctx, skipped)
	}
	return nil
}

// The checks and rebasing steps for each winner, in Delta's order. They run before and after the check of its files.
var (
	beforeFiles = []func(*candidate, *winner) error{
		checkOperation, checkProtocol, checkHiddenFiles, checkMetadata, checkAddedFeatures, checkDomains,
		rebaseDomains, checkTxn, rebaseYielded, rebaseBackfill, rebaseRowIDs, rebaseTypeWidening, matchAbsoluteReads,
	}
	afterFiles = []func(*candidate, *winner) error{rebaseTimestamp}
)

// checks returns a checker with the options that a transaction asks for.
func (c *Checker) checks(txn *Transaction) *Checker {
	if !txn.ByRows {
		return c
	}
	by := *c
	by.o.Mode = Exact
	by.o.RemovedRows = true
	by.o.RowLevel = true
	by.o.Rearranged = true
	by.o.Compaction = true
	return &by
}

// result returns the result of a finished check. err is the error that ended the check, or nil.
func (t *candidate) result(err error) Result {
	if err == nil {
		err = t.pack()
	}
	if err == nil {
		err = t.checkInvariants()
	}
	if err != nil {
		r := resultOf(err)
		r.Counts = t.counts
		return r
	}
	return Result{Outcome: Clear, Version: t.next, Actions: t.commit(), Files: t.packed, Counts: t.counts}
}

// resultOf returns the result of a check that ended with a conflict or another error.
func resultOf(err error) Result {
	if conflict, ok := errors.AsType[*Conflict](err); ok {
		return Result{Outcome: Conflicting, Conflict: conflict}
	}
	if landed, ok := errors.AsType[*landedError](err); ok {
		return Result{Outcome: AlreadyCommitted, Version: landed.commit.Version, Err: err}
	}
	return Result{Err: err}
}

// goMemory makes the buffers of [Winner] values, which only the garbage collector frees.
var goMemory memory.Allocator = memory.NewGoAllocator()

// checker returns a Checker without a log. It leaves Workers at 0, because runtime.GOMAXPROCS takes the scheduler's
// lock, and most checks need no workers.
func (e Engine) checker() *Checker {
	c := &Checker{snapshots: caller{}, features: feature.Honoured(e.Features), strict: !e.ForeignReads}
	c.opened = &openedFiles{open: e.Open}
	c.o = Options{
		Mode:          Stats,
		RowLevel:      e.Open != nil,
		Table:         e.Table,
		Observer:      e.Observer,
		Memory:        goMemory,
		PartitionZone: e.PartitionZone,
		DataFiles:     c.opened,
	}
	if e.Observer != nil {
		c.name = new(labels.Table)
	}
	if e.PartitionsOnly {
		c.o.Mode = Off
	}
	return c
}

// begin does everything that comes before the first winner.
func (c *Checker) begin(ctx context.Context, txn *Transaction, winners []*Winner) (_ *candidate, err error) {
	defer host.Recover(&err)
	if err := checkSequence(txn.ReadVersion, winners); err != nil {
		return nil, err
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case txn.ReadVersion >= 0 && (txn.Protocol == nil || txn.Metadata == nil):
		return nil, invalid("set Protocol and Metadata to those of version %d, which was read", txn.ReadVersion)
	case len(txn.Actions) == 0 && !txn.readsSomething() && len(txn.ReadAppIDs)+len(txn.ReadDomains) == 0:
		return nil, invalid("it has neither Reads nor Actions, so there is nothing to check")
	}
	t, err := c.admitOrAsk(ctx, txn, caller{hasWinners: len(winners) > 0})
	if err != nil {
		return nil, err
	}
	if c.strict && len(txn.Reads) > 0 && txn.ReadVersion >= 0 {
		if err := t.probe(c.checks(txn)).mistake(); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// admitOrAsk is [Checker.admit], unless the transaction has no actions. It then only asks about its reads, and the
// rules for writers don't apply.
func (c *Checker) admitOrAsk(ctx context.Context, txn *Transaction, w writer) (*candidate, error) {
	if len(txn.Actions) > 0 {
		return c.admit(ctx, txn, w)
	}
	t, err := c.newCandidate(txn)
	if err != nil {
		return nil, err
	}
	if err := checkCommitInfo(t.info); err != nil { // the caller may still write the commit
		return nil, err
	}
	t.identify()
	t.now = time.Now().UnixMilli()
	t.mayLackMark = !txn.knowsMark()
	return t, t.stamp(ctx, w)
}

var errSequence = errors.New("a winner is missing")

// checkSequence returns an error unless the winners are the versions right after a given one.
func checkSequence(read int64, winners []*Winner) error {
	for i, w := range winners {
		want := read + 1 + int64(i)
		if w.Version() < 0 {
			return fmt.Errorf("%w: winner %d is empty: make it with ParseWinner or NewWinner", errSequence, i)
		}
		if w.Version() != want {
			return fmt.Errorf("%w: winner %d is version %d, but must be version %d: "+
				"pass the commits after version %d, in order and without a gap",
				errSequence, i, w.Version(), want, read)
		}
	}
	return nil
}
