package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A difference has the rows that some reads choose in only one of two versions. A row is the same if it has the same
// place in the same file. So rows that a compaction has moved count as different, which only costs another run.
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

// readsOf returns the reads of some candidates. The rows of one that isn't stale have not moved since they were
// fetched. For a stale one, a difference may miss rows, so it proves nothing.
func readsOf(candidates ...*candidate) *readSet {
	reads := &readSet{}
	for _, c := range candidates {
		reads.all.Add(c.tx.reads...)
		for _, s := range c.tx.reads {
			placed, rows := c.tx.snapshot.cache.Placed(s)
			reads.placed.Add(placed)
			reads.rows = append(reads.rows, rows...)
		}
	}
	return reads
}

// changedFor returns for each candidate why its reads have other rows in a view than in an older version, or nil if
// they have the same. All comparisons of a table share one room.
func (s *Transactor) changedFor(
	ctx context.Context, old *conflict.Transaction, v *View, candidates ...*candidate,
) []*conflict.Conflict {
	room := groupRoom()
	room.within = &s.comparing
	defer room.free()
	d := v.since(ctx, old, readsOf(candidates...), room)
	reasons := make([]*conflict.Conflict, len(candidates))
	for i, c := range candidates {
		reasons[i] = d.conflictWith(c.tx.reads)
	}
	return reasons
}

// since compares an older version with that of the view.
func (v *View) since(ctx context.Context, old *conflict.Transaction, reads *readSet, room *room) *difference {
	d := &difference{to: v.Txn.ReadVersion}
	switch {
	case old.ReadVersion > d.to || !v.definition.Same(live.DefinitionOf(old)):
		d.doubt = rowConflict(conflict.MetadataChanged, d.to)
		d.doubt.Reason = conflict.MetadataChange
		return d
	case old.ReadVersion == d.to:
		return d
	}
	for _, s := range reads.all {
		if err := d.add(ctx, v, old, s, reads, room); err != nil { // in doubt, the rows have changed
			d.doubt = rowConflict(conflict.ConcurrentWrite, d.to)
			d.doubt.Reason, d.doubt.Note = conflict.SkippingFailed, err.Error()
			break
		}
	}
	return d
}

// add adds the rows of one selector.
func (d *difference) add(
	ctx context.Context, v *View, old *conflict.Transaction, s *overlay.Selector, reads *readSet, room *room,
) error {
	l, err := v.locate(s)
	if err != nil {
		return err
	}
	before, err := l.files(ctx, old)
	if err != nil {
		return err
	}
	after, err := l.files(ctx, v.Txn)
	if err != nil {
		return err
	}
	findGone := func(ctx context.Context) error {
		parts, err := v.partsOnlyIn(ctx, before, after)
		if err != nil {
			return err
		}
		rows, err := reads.rowsIn(ctx, v, s, parts, room)
		d.gone.Apply(overlay.Edit{New: rows})
		return err
	}
	findCome := func(ctx context.Context) error {
		parts, err := v.partsOnlyIn(ctx, after, before)
		if err != nil {
			return err
		}
		rows, err := l.fetch(ctx, parts, room)
		d.come.Apply(overlay.Edit{New: rows})
		return err
	}
	return guard.Together(ctx, findGone, findCome)
}

// rowsIn returns at least the rows that one selector of the set chooses in some parts of the set's version.
func (reads *readSet) rowsIn(
	ctx context.Context, v *View, s *overlay.Selector, parts []filePart, room *room,
) (rows []*overlay.Row, err error) {
	byPath := make(map[string]filePart, len(parts))
	for _, p := range parts {
		byPath[p.Path] = p
	}
	for _, r := range reads.rows {
		if p, ok := byPath[r.Path]; ok && p.has(r.Position) {
			rows = append(rows, r)
		}
	}
	unplaced := s.Without(reads.placed)
	if unplaced.Len() == 0 {
		return rows, nil
	}
	l, err := v.locate(unplaced)
	if err != nil {
		return nil, err
	}
	found, err := l.fetch(ctx, parts, room)
	return append(rows, found...), err
}

// partsOnlyIn returns the rows that are live in one list of files, and not in another.
func (v *View) partsOnlyIn(ctx context.Context, own, other []File) (parts []filePart, err error) {
	others := make(map[string]File, len(other))
	for _, f := range other {
		others[f.Path] = f
	}
	var marked []*filePart
	for _, f := range own {
		if same, both := others[f.Path]; !both {
			parts = append(parts, filePart{Add: f.Add})
		} else if same.Key() != f.Key() {
			marked = append(marked, &filePart{Add: f.Add})
		}
	}
	err = eachFile(ctx, maxPagedFiles, marked, func(ctx context.Context, p *filePart) error {
		here, err := v.Source.Vector(ctx, p.DeletionVector, -1)
		if err != nil {
			return err
		}
		there, err := v.Source.Vector(ctx, others[p.Path].DeletionVector, -1)
		p.among = there.AndNot(here)
		return err
	})
	for _, p := range marked {
		if p.among.Cardinality() > 0 {
			parts = append(parts, *p)
		}
	}
	return parts, err
}

// conflictWith returns why some reads have other rows in the newer version, or nil if they have the same.
func (d *difference) conflictWith(reads overlay.Selection) *conflict.Conflict {
	if d.doubt != nil {
		return d.doubt
	}
	if c := d.firstOf(&d.gone, conflict.ConcurrentDeleteRead, reads); c != nil {
		return c
	}
	return d.firstOf(&d.come, conflict.ConcurrentAppend, reads)
}

func (d *difference) firstOf(rows *overlay.Overlay, kind conflict.Kind, reads overlay.Selection) *conflict.Conflict {
	i := slices.IndexFunc(reads, func(s *overlay.Selector) bool { return rows.Touches(s) })
	if i < 0 {
		return nil
	}
	c := rowConflict(kind, d.to)
	if _, found, _ := rows.NetOf(reads[i]); len(found) > 0 { // after an error, there is no row to name
		c.Path, c.Rows = found[0].Path, fmt.Sprint("row ", found[0].Position)
	}
	return c
}

// serializable is the level of all transactions. Under WriteSerializable, the rows of a blind append would be phantoms.
var serializable = conflict.Isolation{Level: conflict.Serializable, Source: "a transaction that scans"}

// rowConflict returns a conflict with a version, or with one before it.
func rowConflict(kind conflict.Kind, version int64) *conflict.Conflict {
	return &conflict.Conflict{
		Kind: kind, Reason: conflict.RowsMatch, Isolation: serializable, Read: -1,
		Winner: conflict.WinnerInfo{Version: version},
	}
}
