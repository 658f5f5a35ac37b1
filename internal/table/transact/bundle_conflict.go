package transact

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// This file describes the conflicts that are found in memory. Operators find a popular key by their reads.

// conflictWithMembers returns the conflict of a transaction that has lost to the bundle's own version.
func (b *bundle) conflictWithMembers(t *transaction) *conflict.Conflict {
	c := change.RowConflict(conflict.ConcurrentWrite, b.snapshot.Txn.ReadVersion+1)
	t.tx.nameRead(c, b.writes)
	b.state.NamePendingWinner(c, b.operation)
	return c
}

// conflictWithVersion returns the conflict of a transaction with a committed version. changed has the rows of that
// version, as far as they are known.
func (t *transaction) conflictWithVersion(version int64, changed *overlay.Overlay) *conflict.Conflict {
	c := change.RowConflict(conflict.ConcurrentWrite, version)
	t.tx.nameRead(c, changed)
	t.state.NameWinner(c, version)
	return c
}

// conflictWithDifference returns the conflict of a transaction whose reads a difference touches.
func (t *transaction) conflictWithDifference(d *difference) *conflict.Conflict {
	var c *conflict.Conflict
	switch {
	case d.doubt != nil:
		c = new(*d.doubt)
		t.tx.nameRead(c, &overlay.Overlay{})
	case d.gone.Touches(t.tx.reads...):
		c = t.tx.conflictOverRows(conflict.ConcurrentDeleteRead, d.to, &d.gone)
	default:
		c = t.tx.conflictOverRows(conflict.ConcurrentAppend, d.to, &d.come)
	}
	t.state.NameWinner(c, t.checked.ReadVersion+1)
	return c
}

// conflictOverRows returns a conflict that names one of some stored rows. They must touch a read of the run.
func (tx *Tx) conflictOverRows(kind conflict.Kind, version int64, rows *overlay.Overlay) *conflict.Conflict {
	c := change.RowConflict(kind, version)
	tx.nameRead(c, rows)
	if _, found, _ := rows.NetOf(tx.reads[c.Read]); len(found) > 0 { // after an error, there is no row to name
		c.Path = found[0].Path
		c.Rows = fmt.Sprint("row ", found[0].Position)
	}
	return c
}

// nameRead gives a conflict the first read of the run that some rows touch, with only the keys or predicates that they
// touch. If the rows touch none, any read may be the cause, and it names the first.
func (tx *Tx) nameRead(c *conflict.Conflict, changed *overlay.Overlay) {
	if len(tx.reads) == 0 {
		return
	}
	i := max(slices.IndexFunc(tx.reads, func(s *overlay.Selector) bool { return changed.Touches(s) }), 0)
	chosen := changed.Touched(tx.reads[i])
	if chosen.Len() == 0 {
		chosen = tx.reads[i]
	}
	c.NameRead(i, readOf(chosen))
}

// readOf returns the predicate of a selector that isn't empty, for a message.
func readOf(s *overlay.Selector) conflict.Read {
	if s.Columns == nil {
		return conflict.Read{Expr: s.Predicate()}
	}
	values, err := s.Keys()
	if err != nil { // the conflict only lacks its predicate
		return conflict.Read{}
	}
	set := keys.NewSet(s.Columns, s.Len())
	set.Add(values)
	return conflict.Read{Expr: set.Predicate()}
}

// noteOperation updates the name that the bundle's version would have in the table's history, for a new member.
func (b *bundle) noteOperation(c *call) {
	operation := "WRITE"
	switch {
	case len(c.t.tx.own.Edits) == 0:
		return
	case c.t.statement != nil:
		operation = c.t.statement.Operation()
	case c.kind() == changesRows:
		operation = "MERGE"
	}
	if b.operation != "" && b.operation != operation {
		operation = "MERGE"
	}
	b.operation = operation
}
