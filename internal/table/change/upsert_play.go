package change

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
)

// An outcome is the effect of an upsert on the rows that were found.
type outcome struct {
	newRows  []int32       // the steps whose rows are left at the end, in order
	updated  int64         // how many of them update an old row
	counts   []rowCounts   // by member, as if each had been committed by itself
	replaced []replacedRow // by step
	losses   []stepLoss    // the steps that would erase a value of an earlier step. They were skipped

	amongSeveral []int32    // the steps that must not replace one of several rows, but do
	newMatches   []newMatch // of the members that compare declared keys

	old      foundRows // the rows of the table that have a key
	oldByKey []int32   // how many of them have each key
	placed   []bool    // by step: its row is written with the file of the row that it updates; nil if none is

	// values has the columns of upsert.rows. Those that are inherited go on with the old rows, from firstOld on.
	values   []arrow.Array
	firstOld int

	rows     arrow.RecordBatch // upsert.rows, and after them the finished drafts
	finished []uint32          // by step: the position of its finished draft in rows, or 0; nil without drafts
}

// A replacedRow is the row whose place the row of a step takes.
type replacedRow struct {
	old     int32 // its number in outcome.old; noRow unless it is a row of the table
	step    int32 // noStep unless it is the row of an earlier step
	origin  int32 // the old row whose place it takes, directly or through earlier steps; noRow if there is none
	removed int32 // how many rows the step deletes or replaces, other than those of its member
	inserts bool  // the step inserts its row, and no later step of the same member replaces it
	isLeft  bool  // no later step replaces it at all
	counted bool  // the member counts the step's row as updated
}

// rowCounts are as in [Result].
type rowCounts struct{ deleted, inserted, updated int64 }

// settle computes the outcome of an attempt.
func (u *upsert) settle(files []File) (s settlement, err error) {
	var old foundRows
	for _, f := range files {
		if err := old.add(u.found[f.Key()]); err != nil {
			return s, err
		}
	}
	return u.settleOn(old)
}

// settleOn computes the outcome for old rows whose deleters are known.
func (u *upsert) settleOn(old foundRows) (s settlement, err error) {
	if u.outcome, err = u.play(old); err != nil {
		return s, err
	}
	if u.view.appendOnly() && slices.ContainsFunc(u.outcome.counts, func(c rowCounts) bool { return c.deleted > 0 }) {
		return s, ErrAppendOnly // one member replaces the row of another
	}
	if err := u.settleLosses(); err != nil {
		return s, err
	}
	s.updated = u.outcome.updated
	s.inserts = slices.ContainsFunc(u.outcome.counts, func(c rowCounts) bool { return c.inserted > 0 })
	if err := u.finishDrafts(u.outcome); err != nil {
		return s, err
	}
	s.refusesDuplicates = len(u.outcome.amongSeveral) > 0
	return s, u.checkMatches(u.outcome)
}

// play runs the steps of each key in order, on the given rows of the table.
func (u *upsert) play(old foundRows) (*outcome, error) {
	o := &outcome{
		rows: u.rows, old: old, oldByKey: make([]int32, len(u.firstStep)),
		replaced: slices.Repeat([]replacedRow{{old: noRow, step: noStep, origin: noRow}}, len(u.steps)),
	}
	if err := u.joinValues(o); err != nil {
		return nil, err
	}
	o.deleteOld()
	oldLeft := slices.Clone(o.oldByKey)
	round := make([]pair, 0, len(u.firstStep))
	for s, step := range u.steps {
		if step.key == keys.None || u.firstStep[step.key] == int32(s) {
			round = append(round, pair{int32(s), noRow})
		}
	}
	// The row of a pair is that of an earlier step. A key has at most one, and only after its old rows are gone.
	t := u.newTarget(o.values, func(s int32, path fieldPath) int { return u.positionOf(o, s, path) })
	err := u.inRounds(round, t, func(p *pair, action clauses.Action) (goesOn bool, _ error) {
		if p.row == noRow {
			action = u.actionAmongOld(o, p.step, action, oldLeft)
		} else if !u.removeNewRow(o, p, action, t) {
			return true, nil
		}
		p.row = noRow
		if action == clauses.Update || action == clauses.Insert {
			p.row = p.step
			o.replaced[p.step].inserts = true
			o.replaced[p.step].isLeft = true
		}
		return true, nil
	})
	u.count(o)
	return o, err
}

// deleteOld notes the old rows of each key, and those that each step deletes.
//
// The rows are in no order of their keys, so most accesses miss the processor's cache. Each gets a short loop, in
// which the processor waits for many rows at once.
func (o *outcome) deleteOld() {
	number := o.old.len
	for _, file := range slices.Backward(o.old.files) { // so that the first row is noted last
		for _, r := range slices.Backward(file.rows) {
			number--
			if r.deletedBy != noStep {
				replaced := &o.replaced[r.deletedBy]
				replaced.old = number
				replaced.origin = number
				replaced.counted = true
				replaced.removed++
			}
		}
		for _, r := range file.rows {
			o.oldByKey[r.Key]++
		}
	}
}

// actionAmongOld returns the action of a step that matches no row of an earlier one. notMatched applies if no old row
// has its key either. oldLeft has the number of old rows of each key before the step, and is updated.
func (u *upsert) actionAmongOld(o *outcome, s int32, notMatched clauses.Action, oldLeft []int32) clauses.Action {
	step := &u.steps[s]
	if step.key == keys.None || oldLeft[step.key] == 0 {
		return notMatched
	}
	removed := o.replaced[s].removed
	if removed > 0 && oldLeft[step.key] > 1 && u.members[step.member].checksMatches {
		o.amongSeveral = append(o.amongSeveral, s)
	}
	oldLeft[step.key] -= removed
	switch {
	case oldLeft[step.key] > 0: // a row that stays takes the place of the step's own
		return clauses.Keep
	case step.stored == noRow:
		return clauses.Delete
	}
	return clauses.Update
}

// removeNewRow reports whether a step deletes or replaces the row of an earlier one, and notes it if so.
func (u *upsert) removeNewRow(o *outcome, p *pair, action clauses.Action, t *target) bool {
	member := u.steps[p.step].member
	isOwn := u.steps[p.row].member == member
	if err := u.checkLoss(p, action, t, isOwn); err != nil {
		o.losses = append(o.losses, stepLoss{p.step, err})
		return false
	}
	if u.members[member].comparesKeys() {
		o.newMatches = append(o.newMatches, newMatch{p.step, p.row})
	}
	if action == clauses.Keep {
		return false
	}
	earlier := &o.replaced[p.row]
	earlier.isLeft = false
	earlier.inserts = !isOwn // otherwise both count as one row
	replaced := &o.replaced[p.step]
	replaced.step = p.row
	replaced.origin = earlier.origin
	replaced.counted = !isOwn || earlier.counted
	if !isOwn {
		replaced.removed++
	}
	return true
}

// count sets the counts and the new rows of an outcome.
func (u *upsert) count(o *outcome) {
	o.counts = make([]rowCounts, len(u.members))
	o.newRows = make([]int32, 0, len(u.firstStep))
	for s, replaced := range o.replaced {
		counts := &o.counts[u.steps[s].member]
		counts.deleted += int64(replaced.removed)
		if replaced.inserts {
			counts.inserted++
		}
		if replaced.inserts && replaced.counted {
			counts.updated++
		}
		if replaced.isLeft {
			o.newRows = append(o.newRows, int32(s))
		}
		if replaced.isLeft && replaced.origin != noRow {
			o.updated++
		}
	}
}
