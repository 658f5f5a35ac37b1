package change

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/keys"
)

// An outcome is the effect of an upsert on the rows that were found.
type outcome struct {
	newRows  []newRow      // the rows that are left after all steps, in the order of their steps
	counts   []rowCounts   // by member, as if each had been committed by itself
	replaced []replacedRow // by step
	losses   []stepLoss    // the steps that would erase a value of an earlier step. They were skipped

	amongSeveral []int32    // the steps that must not replace one of several rows, but do
	newMatches   []newMatch // of the members that compare declared keys

	old    foundRows // the rows of the table that have a key
	placed []bool    // by step: its row is written with the file of the row that it updates; nil if none is

	rows     arrow.RecordBatch // upsert.rows, and after them the finished drafts
	finished []uint32          // by step: the position of its finished draft in rows, or 0; nil without drafts
}

// A replacedRow is the row whose place the row of a step takes.
type replacedRow struct {
	old     int32 // its number in outcome.old; noRow unless it is a row of the table
	step    int32 // noStep unless it is the row of an earlier step
	inserts bool  // the step inserts its row, and no later step of the same member replaces it
	counted bool  // the member counts the step's row as updated
	several bool  // the step removes a row whose key other rows have, too
}

// A newRow is a row that a step inserts.
type newRow struct {
	step    int32
	updates int32 // the row in outcome.old whose place it takes, directly or through earlier steps; noRow if none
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
	u.outcome = u.play(old)
	for _, one := range u.members {
		if one.refused == nil && one.unordered != nil {
			return s, one.unordered
		}
	}
	if u.view.appendOnly() && slices.ContainsFunc(u.outcome.counts, func(c rowCounts) bool { return c.deleted > 0 }) {
		return s, ErrAppendOnly // one member replaces the row of another
	}
	if err := u.settleLosses(); err != nil {
		return s, err
	}
	for _, r := range u.outcome.newRows {
		if r.updates != noRow {
			s.updated++
		}
	}
	s.inserts = slices.ContainsFunc(u.outcome.counts, func(c rowCounts) bool { return c.inserted > 0 })
	if err := u.finishDrafts(u.outcome); err != nil {
		return s, err
	}
	s.refusesDuplicates = len(u.outcome.amongSeveral) > 0
	return s, u.checkMatches(u.outcome)
}

// play runs the steps of each key in order, on the given rows of the table.
func (u *upsert) play(old foundRows) *outcome {
	o := &outcome{
		counts: make([]rowCounts, len(u.members)), rows: u.rows, old: old,
		replaced: slices.Repeat([]replacedRow{{old: noRow, step: noStep}}, len(u.steps)),
	}
	oldUntil := u.deleteOld(o)
	left := slices.Repeat([]newRow{{step: noStep}}, len(u.steps)) // by step

	var live []newRow // the rows that earlier steps of the key have inserted
	for key, first := range u.firstStep {
		live = live[:0]
		for s := first; s != noStep; s = u.steps[s].next {
			live = u.playStep(o, s, live, oldUntil[key])
		}
		for _, r := range live {
			left[r.step] = r
		}
	}
	for s, step := range u.steps {
		if step.key == keys.None && step.stored != noRow && !u.members[step.member].o.UpdateOnly {
			left[s] = newRow{int32(s), noRow}
			o.counts[step.member].inserted++
			o.replaced[s].inserts = true
		}
	}
	o.newRows = slices.DeleteFunc(left, func(r newRow) bool { return r.step == noStep })
	return o
}

// deleteOld counts the old rows that steps delete, and notes the first one of each step. It returns a step for each
// key: all steps before that one leave an old row in the table.
//
// The rows are in no order of their keys, so most accesses miss the processor's cache. Each gets a short loop, in
// which the processor waits for many rows at once.
func (u *upsert) deleteOld(o *outcome) (oldUntil []int32) {
	oldUntil = make([]int32, len(u.firstStep))
	number := o.old.len
	for _, file := range slices.Backward(o.old.files) { // so that the first row is noted last
		for _, r := range slices.Backward(file.rows) {
			number--
			if r.deletedBy != noStep {
				replaced := &o.replaced[r.deletedBy]
				replaced.several = replaced.old != noRow
				replaced.old = number
			}
		}
		for _, r := range file.rows {
			oldUntil[r.Key] = max(oldUntil[r.Key], r.deletedBy)
		}
		for _, r := range file.rows {
			if r.deletedBy != noStep {
				o.counts[u.memberOf(r.deletedBy)].deleted++
			}
		}
	}
	return oldUntil
}

// memberOf returns the member of a step. A large call is carried out alone, so its steps needn't be loaded.
func (u *upsert) memberOf(step int32) int32 {
	if len(u.members) == 1 {
		return 0
	}
	return u.steps[step].member
}

// playStep applies step s to the new rows of its key, and returns the remaining rows.
func (u *upsert) playStep(o *outcome, s int32, live []newRow, oldUntil int32) []newRow {
	step := &u.steps[s]
	counts := &o.counts[step.member]
	if u.members[step.member].kind == existingRows {
		counts.inserted++
		return append(live, newRow{s, noRow})
	}
	replaced := &o.replaced[s]
	replaced.counted = replaced.old != noRow
	updates := replaced.old
	if len(live) > 0 {
		if err := u.checkNewRows(o, step, live); err != nil {
			o.losses = append(o.losses, stepLoss{s, err})
			return live
		}
		live, updates = u.replaceNewRows(o, s, live)
	}
	several := replaced.several || replaced.old != noRow && s < oldUntil
	if several && u.members[step.member].checksMatches {
		o.amongSeveral = append(o.amongSeveral, s)
	}
	if step.stored == noRow || len(live) > 0 || s < oldUntil { // a row that stays takes the place of the step's own
		return live
	}
	if u.members[step.member].o.UpdateOnly && replaced.old == noRow && replaced.step == noStep {
		return live
	}
	counts.inserted++
	replaced.inserts = true
	if replaced.counted {
		counts.updated++
	}
	return append(live, newRow{s, updates})
}

// replaceNewRows returns the new rows that step s leaves, and the old row whose place its own row takes, or noRow.
func (u *upsert) replaceNewRows(o *outcome, s int32, live []newRow) (left []newRow, updates int32) {
	step := &u.steps[s]
	counts := &o.counts[step.member]
	replaced := &o.replaced[s]
	updates = replaced.old
	left = slices.DeleteFunc(live, func(r newRow) bool {
		if u.members[step.member].comparesKeys() {
			o.newMatches = append(o.newMatches, newMatch{s, r.step})
		}
		if u.keeps(step, func(c int) place { return u.valueOf(o, r.step, c) }) {
			return false
		}
		replaced.several = len(live) > 1
		earlier := &o.replaced[r.step]
		if u.steps[r.step].member == step.member { // both count as one row
			counts.inserted, earlier.inserts = counts.inserted-1, false
			if earlier.counted {
				counts.updated, replaced.counted = counts.updated-1, true
			}
		} else {
			counts.deleted, replaced.counted = counts.deleted+1, true
		}
		if updates == noRow {
			updates = r.updates
		}
		replaced.step = min(replaced.step, r.step)
		return true
	})
	return left, updates
}
