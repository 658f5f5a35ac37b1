package conflict

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// A progress is a check of an [Engine] that has been clear so far.
type progress struct {
	checker   *Checker
	candidate *candidate
	txn       Transaction // a shallow copy of the caller's
	checked   fingerprint // of txn, as Check saw it
	own       callerCommit
	caveats   []string
	// offered is the version of the one Result that may be resumed, or -1 while Resume runs and after it has failed.
	offered atomic.Int64

	// Memory for the lists of txn in the most common case.
	onlyRead   [1]Read
	fewActions [2]action.Action // an add, and the remove of the file that it replaces
}

// Resume continues a [Clear] check of an [Engine], after the write of r.Version has failed. The winners are the commits
// from r.Version on, in order and without a gap; there may be none. The result is that of Engine.Check with all
// winners, but the cost is only that of the new ones. Errors follow the rule of [Engine.Check].
//
// Resume checks the transaction as Check saw it, so the caller may reuse the Transaction and its lists. It fails if an
// action, the protocol or the metadata was modified in place.
//
// Continue with the Result that Resume returns: r can't be resumed again. The new Result may repeat files of r.Files,
// with the same names and contents.
func (r Result) Resume(ctx context.Context, winners ...*Winner) (Result, error) {
	p := r.progress
	if r.Outcome == AlreadyCommitted {
		return r, r.Err
	}
	if p == nil {
		return notClear(unknownOutcome(errors.New("only a clear result of Check can be resumed")))
	}
	own := p.own
	own.actions = r.Actions
	own.written = true
	if err := p.acquire(r.Version, winners); err != nil {
		return notClear(own.resolve(err, winners))
	}
	p.candidate.info = cloneInfo(p.candidate.info) // r has the old one
	return p.follow(ctx, p.checker.startTime(), own, winners)
}

// acquire gives one call the right to continue from a version.
func (p *progress) acquire(version int64, winners []*Winner) error {
	if err := checkSequence(version-1, winners); err != nil {
		return err
	}
	if p.txn.fingerprint() != p.checked {
		return invalid("its actions, or what it has read, were modified after Check: leave them unchanged until the " +
			"last call of Resume")
	}
	if !p.offered.CompareAndSwap(version, -1) {
		return errors.New("conflict: the result was resumed before: continue with the result of that call, " +
			"or call Check with all winners")
	}
	return nil
}

// notClear returns what a call returns if an error or a conflict ends it before the first winner.
func notClear(err error) (Result, error) {
	r := resultOf(err)
	return r, r.Err
}

// follow checks the transaction against the next winners.
func (p *progress) follow(ctx context.Context, start time.Time, own callerCommit, winners []*Winner) (Result, error) {
	c, t := p.checker, p.candidate
	from := t.next
	var err error
	if c.o.Table == "" { // labels take time, and replace those of the goroutine
		err = p.againstAll(ctx, winners)
	} else {
		c.labelled(ctx, labels.Check, func(ctx context.Context) { err = p.againstAll(ctx, winners) })
	}
	if err == nil && len(t.txn.Actions) > 0 {
		err = p.checkCommit()
	}
	result := t.result(err)
	if err := own.resolve(cmp.Or(err, result.Err), winners); err != nil {
		result = t.result(err)
	}
	failure := c.opened.takeFailure()
	if result.Outcome == Conflicting {
		result.Conflict.Cause = failure
	}
	if result.Outcome == Clear {
		result.Caveats = p.caveats
		result.progress = p
		p.offered.Store(result.Version)
	}
	if c.o.Observer != nil {
		r := checkState{candidate: t}
		c.observe(ctx, r.checked(result, from, 0, time.Since(start)))
	}
	return result, result.Err
}

func (p *progress) againstAll(ctx context.Context, winners []*Winner) (err error) {
	defer host.Recover(&err)
	if p.isWorthReadingAhead(ctx, winners) {
		return p.againstAllAhead(ctx, winners)
	}
	for _, w := range winners {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.checker.against(ctx, p.candidate, w.parsed); err != nil {
			return err
		}
	}
	return nil
}

// checkCommit applies the rules to the rebased commit, as a [Committer] does before each attempt. It also refuses
// a proof that lacks a part.
func (p *progress) checkCommit() (err error) {
	defer host.Recover(&err)
	if err := p.checker.checkRules(p.candidate); err != nil {
		return err
	}
	return p.candidate.checkDeclared()
}

// startTime returns the time of the clock if an observer needs it.
func (c *Checker) startTime() (now time.Time) {
	if c.o.Observer != nil {
		return time.Now()
	}
	return now
}

// A result outlives the call of Check, and the caller may reuse its Transaction meanwhile. So the check works on a copy
// of the struct and its lists. Copying the actions and the metadata would cost more than most checks. For these, Resume
// compares a fingerprint, which needs no memory.

// copyTransaction sets p.txn to a copy with its own lists.
func (p *progress) copyTransaction(t *Transaction) {
	p.txn = *t
	p.txn.Reads = append(p.onlyRead[:0], t.Reads...)
	p.txn.ReadFiles = slices.Clone(t.ReadFiles)
	p.txn.ReadAppIDs = slices.Clone(t.ReadAppIDs)
	p.txn.ReadDomains = slices.Clone(t.ReadDomains)
	p.txn.Actions = append(p.fewActions[:0], t.Actions...)
}

// fingerprint returns a hash of what a shallow copy shares with the original, as far as checks of winners depend on it.
// The transaction must be valid.
func (t *Transaction) fingerprint() (f fingerprint) {
	f.optional(t.ReadTimestamp)
	if t.ReadVersion >= 0 {
		f.action(t.Protocol)
		f.action(t.Metadata)
	}
	for _, a := range t.Actions {
		f.action(a)
	}
	if len(t.Reads) == 0 { // see partitionsRead
		for _, file := range t.ReadFiles {
			f.partition(file.PartitionValues)
		}
	}
	return f
}

// A fingerprint is a hash of a sequence of values.
type fingerprint struct {
	hash uint64
	// schema is that of the last metadata. It may be long, and comparing a string with itself takes no time.
	schema string
}

var fingerprintSeed = maphash.MakeSeed()

func (f *fingerprint) action(a action.Action) {
	switch a := a.(type) {
	case *action.Add:
		f.file(a.Path, a.DataChange, a.DeletionVector)
		f.partition(a.PartitionValues)
		f.texts(a.Stats)
		f.number(a.Size)
		f.optional(a.BaseRowID)
		f.optional(a.DefaultRowCommitVersion)
	case *action.Remove:
		f.file(a.Path, a.DataChange, a.DeletionVector)
		f.partition(a.PartitionValues)
	case *action.Protocol:
		f.number(int64(a.MinReaderVersion))
		f.texts(a.ReaderFeatures...)
		f.number(int64(a.MinWriterVersion))
		f.texts(a.WriterFeatures...)
	case *action.Metadata:
		f.texts(a.ID, f.schema) // the schema of earlier metadata moves into the hash
		f.schema = a.SchemaString
		f.texts(a.PartitionColumns...)
		for key, value := range a.Configuration {
			f.entry(key, &value)
		}
	default: // rare, so speed doesn't matter
		f.texts(string(action.Append(nil, a)))
	}
}

func (f *fingerprint) file(path string, dataChange bool, vector *action.DeletionVector) {
	f.texts(path)
	if dataChange {
		f.number(1)
	}
	if vector == nil {
		return
	}
	f.texts(vector.PathOrInlineDV)
	f.number(vector.Cardinality)
	if vector.Offset != nil {
		f.number(int64(*vector.Offset))
	}
}

func (f *fingerprint) partition(values map[string]*string) {
	for name, value := range values {
		f.entry(name, value)
	}
}

// entry adds an entry of a map. It is a sum, because maps have no order.
func (f *fingerprint) entry(key string, value *string) {
	var entry fingerprint
	entry.texts(key)
	if value != nil {
		entry.texts(*value)
	}
	f.hash += entry.hash
}

func (f *fingerprint) texts(list ...string) {
	for _, s := range list {
		f.number(int64(maphash.String(fingerprintSeed, s)))
	}
}

func (f *fingerprint) optional(n *int64) {
	if n != nil {
		f.number(*n)
	}
}

// number adds a number. Each step is reversible, so another number always gives another hash.
func (f *fingerprint) number(n int64) {
	const goldenRatio = 0x9e3779b97f4a7c15
	f.hash = (^f.hash + uint64(n)) * goldenRatio
	f.hash ^= f.hash >> 32
}
