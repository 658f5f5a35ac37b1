package transact

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A difference has the rows that some reads choose in only one of two versions, going by their places in files. So a
// row that has moved to another file is both gone and come.
type difference struct {
	to         int64
	gone, come overlay.Overlay    // the rows are the new rows of these
	doubt      *conflict.Conflict // applies to every read; nil unless the rows are unknown
}

// A readSet is the reads of some runs, which hold in one version.
type readSet struct {
	all    overlay.Selection
	placed overlay.Selection // the reads whose rows need no search in that version
	rows   []*overlay.Row    // these rows
}

// readsOf returns the reads of some transactions. The rows of a valid one are where they were fetched, unless it has
// noted a move. For a stale one, a difference may miss rows, so it proves nothing.
func readsOf(transactions []*transaction) *readSet {
	reads := &readSet{}
	for _, t := range transactions {
		reads.all.Add(t.tx.reads...)
		if t.tx.moved {
			continue
		}
		for _, s := range t.tx.reads {
			placed, rows := t.tx.snapshot.cache.Placed(s)
			reads.placed.Add(placed)
			reads.rows = append(reads.rows, rows...)
		}
	}
	return reads
}

// checkUpTo brings valid transactions up to the version of a view, or finds them stale. All have been checked up to the
// same version.
func (s *Transactor) checkUpTo(ctx context.Context, v *change.View, same ...*transaction) error {
	d, free := s.compare(ctx, same[0].checked, v, same)
	defer free()
	if ctx.Err() != nil {
		return change.NotCommitted(ctx)
	}
	for _, t := range same {
		switch {
		case t.isContradicted(ctx, s.state.Log(), v):
			t.lose(ctx, t.conflictWithVersion(d.to, &overlay.Overlay{}))
		case !d.touches(t.tx.reads):
		case d.onlyMoves(t.tx.reads):
			t.tx.noteMove()
		default:
			t.lose(ctx, t.conflictWithDifference(d))
		}
		t.checked = v.Txn
	}
	return nil
}

// isContradicted reports whether the log may no longer have the run's version as it was read. A difference can't show
// that, because it takes both versions from the log as it is now.
func (t *transaction) isContradicted(ctx context.Context, log *deltalog.Log, v *change.View) bool {
	basis := t.checked.Basis()
	if basis.Contradicted(t.checked.ReadVersion) {
		return true
	}
	if !v.Txn.Basis().Checkpoint.Supersedes(basis.Checkpoint) {
		return false
	}
	rows := readsOf([]*transaction{t}).rows
	if !slices.ContainsFunc(rows, func(r *overlay.Row) bool { return ledger.MayBeRespelled(r.Path) }) {
		return false
	}
	respelling, err := log.Respelling(ctx, basis.Checkpoint.UpTo(t.checked.ReadVersion))
	return err != nil || respelling != ledger.NoCheckpoint
}

// A committedBundle is what a bundle has changed.
type committedBundle struct {
	version    int64
	definition retry.Definition
	writes     *overlay.Overlay
}

// overtake finds the slow transactions that have lost to the bundle while they waited behind it. They get no rerun, so
// the queue would read their rows only to send them back. b may be nil.
func (b *committedBundle) overtake(ctx context.Context, calls []*call) {
	if b == nil {
		return
	}
	for _, c := range calls {
		t := c.t
		missed := c.slow && t.now == valid && t.checked.ReadVersion < b.version
		if missed && t.tx.snapshot.Definition().Same(b.definition) && b.writes.Touches(t.tx.reads...) {
			t.lose(ctx, t.conflictWithVersion(b.version, b.writes))
		}
	}
}

// compare compares an older version with that of a view, for the reads of some transactions. All comparisons of a table
// share one room, so the caller frees the difference.
func (s *Transactor) compare(
	ctx context.Context, old *conflict.Transaction, v *change.View, transactions []*transaction,
) (_ *difference, free func()) {
	room := groupRoom()
	room.Within = &s.comparing
	return since(ctx, v, old, readsOf(transactions), room), room.Free
}

// since compares an older version with that of a view.
func since(
	ctx context.Context, v *change.View, old *conflict.Transaction, reads *readSet, room *overlay.Room,
) *difference {
	d := &difference{to: v.Txn.ReadVersion}
	switch {
	case old.ReadVersion > d.to || !v.Definition().Same(live.DefinitionOf(old)):
		d.doubt = change.RowConflict(conflict.MetadataChanged, d.to)
		d.doubt.Reason = conflict.MetadataChange
		return d
	case old.ReadVersion == d.to:
		return d
	}
	for _, s := range reads.all {
		if err := d.add(ctx, v, old, s, reads, room); err != nil { // in doubt, the rows have changed
			d.doubt = change.RowConflict(conflict.ConcurrentWrite, d.to)
			d.doubt.Reason, d.doubt.Note = conflict.SkippingFailed, err.Error()
			break
		}
	}
	return d
}

// add adds the rows of one selector.
func (d *difference) add(
	ctx context.Context, v *change.View, old *conflict.Transaction,
	s *overlay.Selector, reads *readSet, room *overlay.Room,
) error {
	l, err := v.Locate(s)
	if err != nil {
		return err
	}
	before, err := l.Files(ctx, old)
	if err != nil {
		return err
	}
	after, err := l.Files(ctx, v.Txn)
	if err != nil {
		return err
	}
	findGone := func(ctx context.Context) error {
		parts, err := v.PartsOnlyIn(ctx, before, after)
		if err != nil {
			return err
		}
		rows, err := reads.rowsIn(ctx, v, s, parts, room)
		d.gone.Apply(overlay.Edit{New: rows})
		return err
	}
	findCome := func(ctx context.Context) error {
		parts, err := v.PartsOnlyIn(ctx, after, before)
		if err != nil {
			return err
		}
		rows, err := l.Fetch(ctx, parts, room)
		d.come.Apply(overlay.Edit{New: rows})
		return err
	}
	return host.Together(ctx, findGone, findCome)
}

// rowsIn returns at least the rows that one selector of the set chooses in some parts of the set's version.
func (reads *readSet) rowsIn(
	ctx context.Context, v *change.View, s *overlay.Selector, parts []change.FilePart, room *overlay.Room,
) (rows []*overlay.Row, err error) {
	byPath := make(map[string]change.FilePart, len(parts))
	for _, p := range parts {
		byPath[p.Path] = p
	}
	for _, r := range reads.rows {
		if p, ok := byPath[r.Path]; ok && p.Has(r.Position) {
			rows = append(rows, r)
		}
	}
	unplaced := s.Without(reads.placed)
	if unplaced.Len() == 0 {
		return rows, nil
	}
	l, err := v.Locate(unplaced)
	if err != nil {
		return nil, err
	}
	found, err := l.Fetch(ctx, parts, room)
	return append(rows, found...), err
}

// touches reports whether some reads may have other rows in the newer version.
func (d *difference) touches(reads overlay.Selection) bool {
	return d.doubt != nil || d.gone.Touches(reads...) || d.come.Touches(reads...)
}

// maxMovedRows limits the rows that onlyMoves pairs. It may have to compare each with each.
const maxMovedRows = 1000

// onlyMoves reports whether each row of some reads that has gone has come again, with the same values, and no other row
// has come. Compactions do that, and so do changes of other rows in a table without deletion vectors.
func (d *difference) onlyMoves(reads overlay.Selection) bool {
	gone, knowsGone := distinctRows(&d.gone, reads)
	come, knowsCome := distinctRows(&d.come, reads)
	if d.doubt != nil || !knowsGone || !knowsCome || len(gone) != len(come) || len(gone) > maxMovedRows {
		return false
	}
	for _, r := range gone {
		i := slices.IndexFunc(come, r.Equal)
		if i < 0 {
			return false
		}
		come = slices.Delete(come, i, i+1)
	}
	return true
}

// distinctRows returns the rows that some reads choose in one side of a difference. A side has a row once for each
// selector that has found it.
func distinctRows(side *overlay.Overlay, reads overlay.Selection) (rows []*overlay.Row, known bool) {
	type place struct {
		path     string
		position int64
	}
	seen := map[place]bool{}
	for _, s := range reads {
		_, chosen, err := side.NetOf(s)
		if err != nil {
			return nil, false
		}
		for _, r := range chosen {
			if p := (place{r.Path, r.Position}); !seen[p] {
				seen[p] = true
				rows = append(rows, r)
			}
		}
	}
	return rows, true
}
