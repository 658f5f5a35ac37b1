package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/schema"
)

// Unless the keys of an upsert include the declared key, nothing says that they identify a row. They may be a part of
// the key, such as an id that each tenant has. So such an upsert may replace or delete only one row, and only one with
// its own declared key (invariant 13).

// An otherKey is a column of the declared key that isn't among the keys of an upsert.
type otherKey struct {
	position int         // in the stored form
	values   arrow.Array // of all rows of the batch, in their stored form; nil if the batch lacks the column
}

// A newMatch says that a step matches the row of an earlier one.
type newMatch struct{ step, earlier int32 }

// findOtherKeys decides whether the member's matches are checked, and by which columns.
func (m *member) findOtherKeys() error {
	if m.o.ReplaceAllMatches {
		return nil
	}
	v := m.upsert.view
	key := declared.Keys(v.Schema)
	for _, c := range key {
		if slices.Contains(m.upsert.keyColumns, c) {
			continue
		}
		other := otherKey{position: v.Files.ArrowSchema().FieldIndices(c.Field.Name)[0]}
		if given, lacking := columnOf(m.batch, c.Field.Name); lacking == nil {
			var err error
			if other.values, err = m.storedForm(c, given); err != nil {
				return err
			}
		}
		m.otherKeys = append(m.otherKeys, other)
	}
	m.checksMatches = len(key) == 0 || len(m.otherKeys) > 0
	return nil
}

// checkSameKeys returns an error if some rows of the batch, which have the same keys, have different declared keys.
func (m *member) checkSameKeys(rows []int32) error {
	for _, other := range m.otherKeys {
		var first value
		for _, row := range rows {
			if other.values == nil || other.values.IsNull(int(row)) {
				continue
			}
			own := value{other.values, int(row)}
			first = cmp.Or(first, own)
			if err := m.checkSameKey(own.i, other, own, first); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkSameKey returns an error if a row of the batch and a row that it matches differ in the declared key.
func (m *member) checkSameKey(row int, other otherKey, own, matched value) error {
	if own.equals(matched) || m.upsert.sameButForPadding(other.position, own, matched) {
		return nil
	}
	name := m.upsert.view.Files.ArrowSchema().Field(other.position).Name
	return m.keyError(row, fmt.Sprintf("the row has %[1]s = %[2]s, and matches one with %[1]s = %[3]s: %[4]s",
		schema.QuoteName(name), own, matched, m.adviceForMatches()))
}

// comparesKeys reports whether the member's rows must have the declared keys of the rows that they match. That includes
// a row that stays because it is newer, or else the member's row would be dropped in favor of another tenant's.
func (m *member) comparesKeys() bool { return len(m.otherKeys) > 0 && len(m.matched) > 0 }

func (m *member) adviceForMatches() string {
	const allow = "set ReplaceAllMatches to replace every row that matches"
	if len(m.otherKeys) == 0 {
		return "add the key columns that tell them apart, or " + allow
	}
	return "use the declared key " + m.upsert.view.Schema.Configuration[declared.Property] + ", or " + allow
}

// checkMatches refuses the members that remove a row which they don't name. The drafts are finished. As for losses, a
// group finds all of them in one pass (upsert_refuse.go).
func (u *upsert) checkMatches(o *outcome) error {
	for _, s := range o.amongSeveral {
		if err := u.refuseAmongSeveral(s); err != nil {
			return err
		}
	}
	if err := u.checkDeclaredKeys(o); err != nil {
		return err
	}
	return u.settleLosses()
}

// refuseAmongSeveral refuses a step whose key has several rows. These rows stay, so it also refuses the next steps of
// the key, as long as they would certainly replace them.
func (u *upsert) refuseAmongSeveral(s int32) error {
	for {
		one := u.members[u.steps[s].member]
		reason := "the table has several rows with this key: " + one.adviceForMatches()
		if err := u.refuse(one, one.keyError(int(u.steps[s].row), reason)); err != nil {
			return err
		}
		if s = u.steps[s].next; s == noStep {
			return nil
		}
		next := u.members[u.steps[s].member]
		if !next.checksMatches || next.mayKeep() {
			return nil
		}
	}
}

// checkDeclaredKeys compares the declared key of each step with those of the rows that it matches.
func (u *upsert) checkDeclaredKeys(o *outcome) error {
	if !slices.ContainsFunc(u.members, (*member).comparesKeys) {
		return nil
	}
	var number int32
	for _, file := range o.old.files {
		for _, r := range file.rows {
			for s := u.firstStep[r.Key]; s != noStep && s <= r.deletedBy; s = u.steps[s].next {
				refusal := u.checkMatch(o, s, replacedRow{old: number})
				if refusal == nil {
					continue
				}
				if err := u.refuse(u.members[u.steps[s].member], refusal); err != nil {
					return err
				}
			}
			number++
		}
	}
	for _, match := range o.newMatches {
		if err := u.checkMatch(o, match.step, replacedRow{old: noRow, step: match.earlier}); err != nil {
			o.losses = append(o.losses, stepLoss{match.step, err})
		}
	}
	return nil
}

// doubtDuplicates returns the error about a stray remove that may explain why a key has several rows, or nil. A file
// that another engine has compacted can look live beside its copy, and then no option of the upsert is the remedy.
func (x *execution) doubtDuplicates(ctx context.Context, files []File) error {
	if !x.view.Txn.MayHaveStrays() {
		return nil
	}
	adds := make([]*action.Add, len(files))
	for i, f := range files {
		adds[i] = f.Add
	}
	return x.view.Txn.CheckReuse(ctx, adds)
}

// checkMatch compares the declared key of step s with that of a row that it matches.
func (u *upsert) checkMatch(o *outcome, s int32, matched replacedRow) error {
	one := u.members[u.steps[s].member]
	if !one.comparesKeys() {
		return nil
	}
	row := int(u.steps[s].row)
	for _, other := range one.otherKeys {
		own, known := value{other.values, row}, other.values != nil && other.values.IsValid(row) // as for a delete
		if u.steps[s].stored != noRow {
			own, known = u.ownValue(o, s, other.position)
		}
		if !known {
			continue
		}
		if theirs, known := u.lastValue(o, matched, other.position); known {
			if err := one.checkSameKey(row, other, own, theirs); err != nil {
				return err
			}
		}
	}
	return nil
}

// ownValue returns the value of column c in the row of step s. It reports false for a draft that is never finished, if
// the value would be inherited or generated.
func (u *upsert) ownValue(o *outcome, s int32, c int) (_ value, known bool) {
	step := &u.steps[s]
	one := u.members[step.member]
	position := u.position(o, s)
	isDraft := one.hasDrafts() && position == int(step.stored)
	isOpen := isDraft && (u.inherits(step, fieldPath{c}) || gapAt(one.computed, c).lacks(int(step.row)))
	return value{o.rows.Column(c), position}, !isOpen
}

// lastValue returns the value of column c in a row, or else in the last one before it whose value is known.
func (u *upsert) lastValue(o *outcome, r replacedRow, c int) (_ value, known bool) {
	for ; r.old == noRow; r = o.replaced[r.step] {
		if r.step == noStep {
			return value{}, false
		}
		if v, known := u.ownValue(o, r.step, c); known {
			return v, true
		}
	}
	return value{o.values[c], o.firstOld + int(r.old)}, true
}
