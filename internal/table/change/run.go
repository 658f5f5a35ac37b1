package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/logstore"
)

// A ByPredicate is a [*Deletion] or an [*Updating].
type ByPredicate interface {
	Work
	// Operation returns DELETE or UPDATE.
	Operation() string
	// prepare is called before any row is read, and again if the table's definition has changed.
	prepare(v *View, args []any) error
}

// Run carries out a change by a predicate, whose parameters are in o, and commits it exactly once. After a conflict it
// does the work again for the files that other writers changed or added. If an error matches
// [conflict.ErrOutcomeUnknown], the change may be in the table. After any other error it isn't, and nothing is left
// behind. The result also tells what was done before an error.
func Run(ctx context.Context, t Target, w ByPredicate, o Options) (Result, error) {
	x := newExecution(t, o)
	x.workFor = func(v *View) (Work, error) { return w, w.prepare(v, o.Args) }
	if d, ok := w.(*Deletion); ok && d.Trial != nil {
		x.once = true // its caller sums up the parts
		x.dry = true
		return x.run(ctx, func(ctx context.Context) error { return x.try(ctx, d.Trial) })
	}
	return x.run(ctx, x.attempt)
}

// ErrNoPredicate refuses parameters in a call that has no SQL.
var ErrNoPredicate = errors.New("option Args is only for the predicate of a delete or an update")

// An execution is a change that is being carried out.
type execution struct {
	Target
	call  *live.Call // nil within a transaction
	store logstore.Store
	o     Options
	clock retry.Clock

	// workFor returns the work in the first attempt, and again whenever the table's definition has changed.
	workFor func(*View) (Work, error)

	definition retry.Definition // of the table, for which work was planned
	work       Work
	plan       plan            // of the work
	view       *View           // of the current attempt; nil if planning failed
	boundReads []string        // the reads as they were bound for the view
	misjudged  map[string]bool // the paths of files that keep rows, although the log says that all of them match
	settled    settlement
	progress   *progress    // of the current attempt
	rewriting  *budget.Gate // of the files and the buffered replacements that are being encoded
	replacing  *budget.Gate // of the files that hold replacements: see awaitRoom
	output

	result    Result
	lastReads []conflict.Read // of the last commit
	began     time.Time
	searching time.Duration // the time that searching files took
	small     bool          // doing the work twice costs less than a round trip
	once      bool          // the work can't be done again after an error, so it must begin on the newest version
	dry       bool          // it is a dry run

	first *conflict.Transaction // the newest version when the call began; nil unless once is set, and in a sandbox
}

// execute is like [Run] for any work. workFor is as in [execution].
func execute(ctx context.Context, t Target, o Options, workFor func(*View) (Work, error)) (Result, error) {
	x := newExecution(t, o)
	x.workFor = workFor
	return x.run(ctx, x.attempt)
}

func newExecution(t Target, o Options) *execution {
	clock := cmp.Or[retry.Clock](o.Clock, retry.Machine)
	if t.Budget == nil {
		t.Budget = t.NewBudget(o)
	}
	if t.Runs != nil {
		t.proofs = &t.Runs.proofs
	}
	if t.proofs == nil {
		t.proofs = &proofs{}
	}
	x := &execution{Target: t, store: t.Table.Source.Table, o: o, clock: clock, began: clock.Now()}
	x.rewriting = x.newGate()
	x.replacing = budget.NewGate(maxPagedFiles, x.gateBytes()/2)
	return x
}

// run repeats an attempt after conflicts, and then cleans up.
func (x *execution) run(ctx context.Context, attempt func(context.Context) error) (Result, error) {
	ctx = x.Table.Cleanups.Adopt(ctx)
	if x.sandbox != nil {
		if !x.sandbox.changing.TryLock() { // waiting would never end if the running change has made this call
			return Result{}, ErrChangeRunning
		}
		defer x.sandbox.changing.Unlock()
		defer x.cleanUp(ctx)
		err := attempt(ctx) // nothing conflicts with a sandbox
		return x.result, err
	}
	defer x.cleanUp(ctx)
	policy := retry.Policy{
		Budget: x.Budget, Clock: x.clock, Random: x.o.Random, Turns: x.Table.Turns, IsForeign: x.Table.IsForeign,
		GivesWay: x.GivesWay,
	}
	next := func() error {
		if lost := x.result.Conflicts; len(lost) > 0 && x.Reserve != nil && x.view != nil {
			defer x.Reserve(ctx, Loss{x.view, x.lastReads, lost, x.clock.Now().Sub(x.began), x.Budget})()
		}
		return attempt(ctx)
	}
	var err error
	answer := x.Table.Do(ctx, func(c *live.Call) error {
		x.call = c
		if x.once {
			var failed error
			if x.first, failed = x.beginNewest(ctx); failed != nil {
				return failed
			}
		}
		if err != nil { // this is the second run, and the first may have stopped anywhere
			x.view = nil
		}
		err = policy.Do(ctx, next, x.noteConflict)
		if err == ErrAlone {
			c.PassOn()
		}
		if errors.Is(err, conflict.ErrCleanedUp) && !x.once { // the log has contradicted the version
			c.Doubt()
		}
		return err
	})
	return x.result, answer
}

// noteConflict reports whether an error is a conflict that a new attempt can avoid, and adds it to the result if so.
func (x *execution) noteConflict(err error) bool {
	c, ok := errors.AsType[*conflict.Conflict](err)
	if !ok || x.view == nil || c.Kind == conflict.UnsupportedFeature || errors.Is(c, conflict.ErrAlreadyCommitted) {
		return false
	}
	if c.Kind == conflict.ConcurrentTransaction && c.Winner.Version <= x.view.Txn.ReadVersion {
		return false // the table had some of the numbered batches already, and will still have them
	}
	x.result.Conflicts = append(x.result.Conflicts, c)
	return true
}

// attempt does what is left to do, and commits it. It takes two round trips if the search needs none: one for all
// files, and one for the commit.
func (x *execution) attempt(ctx context.Context) error {
	x.result.Attempts = len(x.result.Conflicts) + 1
	files, err := x.beginAndWrite(ctx)
	if err != nil {
		return err
	}
	txn := x.view.Txn
	if txn.Actions, err = x.withGiven(x.actions(files)); err != nil {
		return err
	}
	if len(txn.Actions) == 0 && !x.settled.inserts {
		x.result.Version = txn.ReadVersion
		return nil
	}
	if err := host.Guard(func() error { return x.work.confirm(x.result, files) }); err != nil {
		return err
	}
	if x.sandbox != nil {
		return x.sandbox.absorb(x, files)
	}
	txn.CommitInfo, txn.FindRow = x.describe(txn), x.plan.findRow
	txn.MarksRowsRead = x.plan.marksRowsRead
	return x.commit(ctx, txn)
}

// commit commits a transaction, and notes which files have to stay.
func (x *execution) commit(ctx context.Context, txn *conflict.Transaction) error {
	txn.OwnVersion = x.o.OwnVersion
	txn.Members = x.plan.members
	x.lastReads = txn.Reads
	if x.OnCommit != nil {
		x.OnCommit()
	}
	committed, err := x.call.Commit(ctx, txn)
	if err == nil || errors.Is(err, conflict.ErrOutcomeUnknown) {
		x.protect(txn.Actions, committed.Written)
	}
	if err == nil {
		x.result.Version, x.result.Committed = committed.Version, committed
	}
	return err
}

// beginAndWrite begins the transaction of an attempt, and writes its files. If the change has yet to poll for new
// versions, it polls meanwhile. If it finds some, it does the work again for the files that they changed or added.
func (x *execution) beginAndWrite(ctx context.Context) ([]File, error) {
	files, err := x.begin(ctx)
	if err == nil && x.sandbox != nil {
		files, err = x.combineSmallFiles(ctx, files)
	}
	if err != nil {
		return nil, err
	}
	x.keepEditsOf(files)
	write := func(ctx context.Context) error { return x.writeFiles(ctx, files) }
	current := true
	if x.mustPoll(x.view.Txn) {
		err = host.Together(ctx, write, func(ctx context.Context) (err error) {
			current, err = x.call.Confirm(ctx)
			return err
		})
	} else {
		err = write(ctx)
	}
	if err != nil || current && !x.noteMisjudged(files) {
		return files, err
	}
	return x.beginAndWrite(ctx)
}

// need returns what the work needs of the adds that it selects. A file that goes whole needs only its remove.
func (x *execution) need() *live.Need {
	if !x.plan.byPredicate {
		return nil
	}
	return &live.Need{Removes: true, Stats: func(f File) bool { return !f.AllMatch || x.misjudged[f.Path] }}
}

// noteMisjudged reports whether the commit would write a trimmed add back to the log. This happens only if the file's
// statistics are false. The caller then selects again, and gets that add whole. The edits stay valid.
func (x *execution) noteMisjudged(files []File) (found bool) {
	need := x.need()
	if need == nil {
		return false
	}
	for _, f := range files {
		if need.Stats(f) || x.edits[f.Key()].outcome != fileMarked || !live.MayBeTrimmed(f) {
			continue
		}
		if x.misjudged == nil {
			x.misjudged = map[string]bool{}
		}
		x.misjudged[f.Path] = true
		found = true
	}
	return found
}

// mustPoll reports whether the change has yet to poll for versions that were committed before the call. Under
// Serializable, the commit finds them. Under WriteSerializable, it may ignore blind appends only after a poll.
func (x *execution) mustPoll(txn *conflict.Transaction) bool {
	return x.sandbox == nil && !x.call.Polled() && conflict.TableIsolation(txn.Metadata).Level != conflict.Serializable
}

// begin begins the transaction of an attempt, and returns the files in which rows may match. The reads depend on the
// table's definition, so it looks at that first.
func (x *execution) begin(ctx context.Context) (files []File, err error) {
	txn, _, err := x.beginReading(ctx)
	if err == nil && x.needsNewest(txn) {
		txn, err = x.beginNewest(ctx)
	}
	for err == nil {
		if x.view == nil || !x.definition.Same(live.DefinitionOf(txn)) {
			if err := x.planFor(ctx, txn); err != nil {
				return nil, err
			}
		}
		var failed error
		if txn, files, failed = x.beginReading(ctx, x.plan.reads...); failed != nil {
			// The reads may name a column that was renamed since the plan. The next plan then reports that.
			if txn, _, err = x.beginReading(ctx); err != nil || x.definition.Same(live.DefinitionOf(txn)) {
				return nil, failed
			}
		} else if x.definition.Same(live.DefinitionOf(txn)) {
			x.view = x.view.At(txn)
			return files, x.bindReads()
		}
	}
	return nil, err
}

// beginReading returns a transaction with some reads, or with none, and the files that they may match.
func (x *execution) beginReading(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []File, error) {
	if x.sandbox != nil {
		return x.sandbox.begin(ctx, x.need(), reads)
	}
	return x.call.BeginChangeFor(ctx, x.need(), reads...)
}

// needsNewest reports whether an attempt must poll for new commits, instead of beginning as txn does.
func (x *execution) needsNewest(txn *conflict.Transaction) bool {
	lost := x.result.Conflicts
	switch {
	case len(lost) > 1: // others have committed during the wait
		return true
	case len(lost) == 1 && txn.ReadVersion < lost[0].Winner.Version:
		return true
	}
	return x.mustPoll(txn) && !x.small
}

// beginNewest returns a transaction on the newest version of the log, which reads nothing.
func (x *execution) beginNewest(ctx context.Context) (*conflict.Transaction, error) {
	if err := x.poll(ctx); err != nil {
		return nil, err
	}
	txn, _, err := x.beginReading(ctx)
	return txn, err
}

// poll asks the log for new commits. A sandbox stays at its version.
func (x *execution) poll(ctx context.Context) error {
	if x.sandbox != nil {
		return nil
	}
	return x.call.Poll(ctx)
}

// planFor plans the work for a definition of the table. What was written for another one is of no use.
func (x *execution) planFor(ctx context.Context, txn *conflict.Transaction) error {
	x.discardAll()
	x.definition, x.view = live.DefinitionOf(txn), nil
	v, err := NewView(x.Target, txn)
	if err != nil {
		return err
	}
	v.insertRules = x.insertRules(ctx)
	w, err := x.workFor(v)
	if err != nil {
		return err
	}
	x.setWork(w)
	x.view = v
	return nil
}

func (x *execution) setWork(w Work) {
	x.work = w
	x.plan = w.plan()
}

// bindReads drops what was done if the reads now mean something else, as those with the current time do.
func (x *execution) bindReads() error {
	if !x.plan.byPredicate {
		return nil
	}
	texts := make([]string, len(x.plan.reads))
	for i, read := range x.plan.reads {
		bound, err := x.view.Bind(read)
		if err != nil {
			return err
		}
		texts[i] = bound.Root.String()
	}
	if !slices.Equal(texts, x.boundReads) {
		x.discardAll()
	}
	x.boundReads = texts
	return nil
}

// writeFiles writes every file that the commit names, each as soon as its contents are known.
//
//	──┬── insertEarly ─────────────────────────────────────────┬──► change data, if it is read from these files
//	  └── find, for each file ── settle ──┬── insertRest ───────┤
//	                                      ├── postponed files ──┤
//	                                      ├── replacements ─────┤
//	                                      ├── deletion vectors ─┤
//	                                      └── change data ──────┘
func (x *execution) writeFiles(ctx context.Context, files []File) error {
	changeData := func(ctx context.Context) error { return x.writeChangeData(ctx, files) }
	afterSearch := []func(context.Context) error{
		func(ctx context.Context) error { return x.writeRest(ctx, files) },
		func(ctx context.Context) error { return x.writeVectors(ctx, files) },
		x.writeReplacements,
	}
	_, knowsChanges := x.work.(changeWriter)
	if knowsChanges {
		afterSearch = append(afterSearch, changeData)
	}
	x.choosePlacing(files)
	x.progress = x.newProgress(files)
	err := host.Together(ctx, x.writeInserted, func(ctx context.Context) (err error) {
		if err := x.search(ctx, files, x.progress); err != nil {
			return err
		}
		x.countEdits()
		x.settled, err = x.work.settle(files)
		if x.settled.refusesDuplicates {
			err = cmp.Or(x.doubtDuplicates(ctx, files), err)
		}
		if err != nil {
			return err
		}
		x.result.RowsUpdated = x.settled.updated
		if postponed := x.place(files); len(postponed) > 0 {
			afterSearch = append(afterSearch, func(ctx context.Context) error {
				return x.rewritePostponed(ctx, postponed, x.progress)
			})
		}
		return host.Together(ctx, afterSearch...)
	})
	if err == nil && !knowsChanges {
		err = changeData(ctx)
	}
	return err
}

// search calls find for the files that have not been searched.
func (x *execution) search(ctx context.Context, files []File, progress *progress) error {
	began := x.clock.Now()
	edited := func(f File) bool { return x.edits[f.Key()] != nil }
	left := slices.DeleteFunc(slices.Clone(files), edited)
	var searched atomic.Int64
	defer func() {
		x.searching += x.clock.Now().Sub(began)
		x.result.FilesSearched += int(searched.Load())
	}()
	progress.report(ctx, nil)
	edit := func(ctx context.Context, f File) error {
		e, err := x.editFile(ctx, f)
		if err != nil {
			return err
		}
		searched.Add(1)
		if !e.postponed {
			progress.report(ctx, e)
		}
		return nil
	}
	if err := x.sift(ctx, left, edit); err != nil {
		return err
	}
	return eachInBudget(ctx, x, slices.DeleteFunc(left, edited), x.editingBytes, edit)
}
