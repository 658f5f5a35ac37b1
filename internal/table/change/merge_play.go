package change

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/engine/keys"
)

// An outcome is the effect of a merge on the rows that were found.
type outcome struct {
	newRows  []newRow      // the rows that are left after all steps, in the order of their steps
	counts   []rowCounts   // by member, as if each had been committed by itself
	replaced []replacedRow // by step
	losses   []stepLoss    // the steps that would erase a value of an earlier step. They were skipped

	rows     arrow.RecordBatch // merge.rows, and after them the finished drafts
	finished map[int32]int     // the position of a step's finished draft in rows
}

// A replacedRow is the row whose place the row of a step takes.
type replacedRow struct {
	old     *oldRow // nil unless it is a row of the table
	step    int32   // noStep unless it is the row of an earlier step
	inserts bool    // the step inserts its row, and no later step of the same member replaces it
	counted bool    // the member counts the step's row as updated
	placed  bool    // the step's row is written with the file of the row that it updates
}

// A newRow is a row that a step inserts.
type newRow struct {
	step    int32
	updates *oldRow // the row of the table whose place it takes, directly or through earlier steps; nil if none
}

func (r newRow) inheritsID() bool { return r.updates != nil && r.updates.hasID }

// rowCounts are as in [Result].
type rowCounts struct{ deleted, inserted, updated int64 }

// settle computes the outcome of an attempt.
func (m *merge) settle(files []File) (s settlement, err error) {
	var old []*oldRow
	for _, f := range files {
		found := m.found[f.Key()]
		for i := range found {
			old = append(old, &found[i])
		}
	}
	m.outcome = m.play(old)
	for _, one := range m.members {
		if one.refused == nil && one.unordered != nil {
			return s, one.unordered
		}
	}
	if m.view.appendOnly() && slices.ContainsFunc(m.outcome.counts, func(c rowCounts) bool { return c.deleted > 0 }) {
		return s, ErrAppendOnly // one member replaces the row of another
	}
	if err := m.settleLosses(); err != nil {
		return s, err
	}
	for _, r := range m.outcome.newRows {
		if r.updates != nil {
			s.updated++
		}
	}
	s.inserts = slices.ContainsFunc(m.outcome.counts, func(c rowCounts) bool { return c.inserted > 0 })
	return s, m.finishDrafts(m.outcome)
}

// play runs the steps of each key in order, on the given rows of the table.
func (m *merge) play(old []*oldRow) *outcome {
	o := &outcome{
		counts: make([]rowCounts, len(m.members)), rows: m.rows,
		replaced: slices.Repeat([]replacedRow{{step: noStep}}, len(m.steps)),
	}
	firstDeleted := make([]*oldRow, len(m.steps)) // by step
	oldUntil := make([]int32, len(m.firstStep))   // by key: all steps before this one leave an old row in the table
	for _, r := range old {
		oldUntil[r.Key] = max(oldUntil[r.Key], r.deletedBy)
		if r.deletedBy != noStep {
			o.counts[m.steps[r.deletedBy].member].deleted++
			firstDeleted[r.deletedBy] = cmp.Or(firstDeleted[r.deletedBy], r)
		}
	}
	var live []newRow // the rows that earlier steps of the key have inserted
	for key, first := range m.firstStep {
		live = live[:0]
		for s := first; s != noStep; s = m.steps[s].next {
			live = m.playStep(o, s, live, firstDeleted[s], oldUntil[key])
		}
		o.newRows = append(o.newRows, live...)
	}
	for s, step := range m.steps {
		if step.key == keys.None && step.stored != noRow && !m.members[step.member].o.UpdateOnly {
			o.newRows = append(o.newRows, newRow{step: int32(s)})
			o.counts[step.member].inserted++
			o.replaced[s].inserts = true
		}
	}
	slices.SortFunc(o.newRows, func(a, b newRow) int { return cmp.Compare(a.step, b.step) })
	return o
}

// playStep applies step s to the new rows of its key, and returns those that are left. deleted is an old row that the
// step deletes, or nil.
func (m *merge) playStep(o *outcome, s int32, live []newRow, deleted *oldRow, oldUntil int32) []newRow {
	step := &m.steps[s]
	counts := &o.counts[step.member]
	if m.members[step.member].kind == existingRows {
		counts.inserted++
		return append(live, newRow{step: s})
	}
	if err := m.checkNewRows(o, step, live); err != nil {
		o.losses = append(o.losses, stepLoss{s, err})
		return live
	}
	replaced := &o.replaced[s]
	replaced.old, replaced.counted = deleted, deleted != nil
	live = slices.DeleteFunc(live, func(r newRow) bool {
		if m.keeps(step, func(c int) place { return m.valueOf(o, r.step, c) }) {
			return false
		}
		earlier := &o.replaced[r.step]
		if m.steps[r.step].member == step.member { // both count as one row
			counts.inserted, earlier.inserts = counts.inserted-1, false
			if earlier.counted {
				counts.updated, replaced.counted = counts.updated-1, true
			}
		} else {
			counts.deleted, replaced.counted = counts.deleted+1, true
		}
		deleted, replaced.step = cmp.Or(deleted, r.updates), min(replaced.step, r.step)
		return true
	})
	if step.stored == noRow || len(live) > 0 || s < oldUntil { // a row that stays takes the place of the step's own
		return live
	}
	if m.members[step.member].o.UpdateOnly && replaced.old == nil && replaced.step == noStep {
		return live
	}
	counts.inserted++
	replaced.inserts = true
	if replaced.counted {
		counts.updated++
	}
	return append(live, newRow{s, deleted})
}
