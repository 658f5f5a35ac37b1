package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// A progress is a check of an [Engine] that has been clear so far.
type progress struct {
	checker   *Checker
	candidate *candidate
	// offered is the version of the one Result that may be resumed, or -1 while Resume runs and after it has failed.
	offered atomic.Int64
}

// Resume goes on with a [Clear] check of an [Engine], after another commit has taken r.Version. The winners are the
// commits from r.Version on, in order and without a gap. The answer is that of Engine.Check with all winners, but the
// cost is only that of the new ones. The transaction must not have changed.
//
// Go on with the Result that Resume returns: r can't be resumed again. The new Result may repeat files of r.Files, with
// the same names and contents.
func (r Result) Resume(ctx context.Context, winners ...*Winner) (Result, error) {
	p := r.progress
	if p == nil {
		return undetermined(errors.New("conflict: only a clear result of Check can be resumed"))
	}
	if err := checkSequence(r.Version-1, winners); err != nil {
		return undetermined(err)
	}
	if !p.offered.CompareAndSwap(r.Version, -1) {
		return undetermined(errors.New("conflict: the result was resumed before: go on with the result of that call, " +
			"or call Check with all winners"))
	}
	t := p.candidate
	if len(winners) > 0 { // the caller has tried to write this version
		if err := t.checkNotOwn(winners[0].parsed); err != nil {
			return undetermined(err)
		}
	}
	t.info = cloneInfo(t.info) // r has the old one
	return p.follow(ctx, p.checker.startTime(), winners)
}

func undetermined(err error) (Result, error) { return Result{Err: err}, err }

// follow checks the transaction against the next winners.
func (p *progress) follow(ctx context.Context, start time.Time, winners []*Winner) (Result, error) {
	c, t := p.checker, p.candidate
	from := t.next
	var err error
	if c.o.Table == "" { // labels take time, and replace those of the goroutine
		err = p.againstAll(ctx, winners)
	} else {
		c.labelled(ctx, "check", func(ctx context.Context) { err = p.againstAll(ctx, winners) })
	}
	if err == nil && len(t.txn.Actions) > 0 {
		err = p.checkCommit()
	}
	result := t.result(err)
	if result.Outcome == Clear {
		result.progress = p
		p.offered.Store(result.Version)
	}
	if c.o.Observer != nil {
		r := run{candidate: t}
		c.observe(ctx, r.checked(result, from, 0, time.Since(start)))
	}
	return result, result.Err
}

func (p *progress) againstAll(ctx context.Context, winners []*Winner) (err error) {
	defer recoverTo(&err)
	t := p.candidate
	for i, w := range winners {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := p.checker.against(ctx, t, w.parsed)
		if err == nil {
			continue
		}
		// An earlier check may have cleared this winner, such as by a file that can't be opened now. Then the
		// transaction's own commit may follow it, and the work must not be redone.
		for _, later := range winners[i:] {
			if id, own := heldBy(later.parsed.Commit, t.ids); own {
				return t.ownCommit(later.parsed, id)
			}
		}
		if errors.Is(err, ErrConflict) && len(t.read.removes) > 0 { // a change conflicts with itself
			return cmp.Or(t.checkNotOwn(w.parsed), err)
		}
		return err
	}
	return nil
}

// checkCommit applies the rules to the rebased commit, as a [Committer] does before each attempt.
func (p *progress) checkCommit() (err error) {
	defer recoverTo(&err)
	return p.checker.checkRules(p.candidate)
}

// ownCommit returns the error that ends the check at a winner with the transaction's id. If the winner lacks the
// transaction's files, the id was used twice, and skipping the work would lose it.
func (t *candidate) ownCommit(w *winner, id string) error {
	const reused = "version %d has the same txnId, %s, but doesn't %s %s: give each transaction its own id"
	if path := t.newFile(); path != "" && !addsPath(w, path) {
		return invalid(reused, w.Version, id, "add", path)
	}
	// A check by rows may have followed a compaction to other files.
	if r := first[*action.Remove](t.actions); r != nil && !t.txn.ByRows && w.removeOf(dataFileOf(r.Path)) == nil {
		return invalid(reused, w.Version, id, "remove", r.Path)
	}
	return &landedError{w.Commit, id}
}

// checkNotOwn returns an error if the transaction has no id, and a winner has its files. That is no proof: two writers
// that name files by their contents may choose the same names.
func (t *candidate) checkNotOwn(w *winner) (err error) {
	defer recoverTo(&err)
	if len(t.ids) > 0 || w.NumAdds() != len(t.read.adds) || len(w.Removes) != len(t.read.removes) {
		return nil
	}
	path := t.newFile()
	if path == "" || !addsPath(w, path) {
		return nil
	}
	return fmt.Errorf("conflict: version %d adds this transaction's new file %s, and may be its own commit: "+
		"set txnId in CommitInfo to be sure: %w", w.Version, path, ErrOutcomeUnknown)
}

// newFile returns the path of the first file that the transaction has written, or "" if there is none.
func (t *candidate) newFile() string {
	for _, a := range t.actions {
		if add, ok := a.(*action.Add); ok && !t.addsExisting(add) {
			return add.Path
		}
	}
	return ""
}

// addsPath reports whether a winner adds a file.
func addsPath(w *winner, path string) bool {
	_, added := w.addedFiles().byFile[dataFileOf(path)]
	return added
}

// startTime returns the time of the clock if an observer needs it.
func (c *Checker) startTime() (now time.Time) {
	if c.o.Observer != nil {
		return time.Now()
	}
	return now
}
