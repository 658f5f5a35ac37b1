package checkpoint

import (
	"context"
	"fmt"
	"iter"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file decides how the rows of State.Previous get into the new checkpoint. From cheap to expensive:
//
//	a sidecar without obsolete rows      is named again, unless it is small or has an old name
//	a row group without obsolete rows    is copied as bytes, unless it is small
//	other row groups                     are decoded and encoded column by column, and merged if they fit
//	files of other writers or recipes    are converted: see write_convert.go
//
// Small means less than half full. Merging keeps the number of sidecars and row groups proportional to the table's
// files. write_tombstones.go decides on sidecars of tombstones.

// reuse says what becomes of the files of the previous checkpoint.
type reuse struct {
	sidecars  []*action.Sidecar
	groups    []*reusedGroup
	converted []*parquetFile
	loader    *loader

	tombstones []*tombstoneSidecar // those that are rewritten
	opened     *Checkpoint         // a few of them; may be nil
}

func (r *reuse) close() {
	if r.opened != nil {
		r.opened.Close() // only read: nothing is lost when closing fails
		r.opened = nil
	}
}

// A reusedGroup is a row group of the previous checkpoint.
type reusedGroup struct {
	file  *parquetFile
	group int
	kind  rowKind
	drop  []bool // marks obsolete rows; nil if there are none
	kept  int    // number of the other rows
}

// isLate reports whether drop and kept are found only when the row group is loaded. That saves reading it twice. Adds
// have to be counted in advance.
func (g *reusedGroup) isLate() bool { return g.kind == removeRows }

// planReuse fills w.reuse, and counts the reused sidecars in w.last.
func (w *writer) planReuse(ctx context.Context) error {
	previous := w.s.Previous
	if previous == nil {
		return nil
	}
	stored, err := w.storedSidecars(ctx)
	if err != nil {
		return err
	}
	w.reuse.tombstones, err = w.planTombstones(ctx, stored)
	if err != nil {
		return err
	}
	return w.planFiles(ctx, previous.files, stored)
}

// splitCopyable separates the files whose rows can be copied from those that have to be converted.
func (w *writer) splitCopyable(files []*parquetFile) (own, converted []*parquetFile) {
	for _, p := range files {
		if w.o.Parts <= 1 && w.format.CanCopy(p.File) {
			own = append(own, p)
		} else {
			converted = append(converted, p)
		}
	}
	return own, converted
}

// planFiles decides what becomes of open files. stored is the result of storedSidecars.
func (w *writer) planFiles(ctx context.Context, files []*parquetFile, stored map[string]logstore.Entry) error {
	own, converted := w.splitCopyable(files)
	w.reuse.converted = converted
	if len(own) == 0 {
		return nil
	}
	loadIndexes(ctx, own)
	groups := map[*parquetFile][]*reusedGroup{}
	plan := func(ctx context.Context, g *actionGroup) (bool, error) {
		reused, err := w.planGroup(ctx, g)
		groups[g.file] = append(groups[g.file], reused)
		return true, err
	}
	if err := w.s.Previous.eachGroup(ctx, own, w.keyGroups(own), plan); err != nil {
		return err
	}
	for _, p := range own {
		e, exists := stored[p.name]
		// Tombstones in the sidecars of earlier releases move to sidecars of their own.
		changed := slices.ContainsFunc(groups[p], func(g *reusedGroup) bool { return g.drop != nil || g.isLate() })
		if !exists || e.Size != p.r.Size() || changed || !w.mayKeepAdds(p) {
			w.reuse.groups = append(w.reuse.groups, groups[p]...)
			continue
		}
		same := &action.Sidecar{Path: path.Base(p.name), SizeInBytes: e.Size, ModificationTime: e.ModTime.UnixMilli()}
		w.keepSidecar(same, p.Rows)
		w.last.NumAdds += p.Rows
	}
	return nil
}

// keepSidecar makes the new checkpoint name a sidecar of the previous one.
func (w *writer) keepSidecar(s *action.Sidecar, rows int64) {
	w.reuse.sidecars = append(w.reuse.sidecars, s)
	w.last.Size += rows
	w.last.SizeInBytes += s.SizeInBytes
	w.last.ReusedBytes += s.SizeInBytes
	w.o.Progress.Add(rows)
}

// mayKeepAdds reports whether the new checkpoint names a file again, provided that it hasn't changed.
func (w *writer) mayKeepAdds(p *parquetFile) bool {
	isSidecar := path.Dir(p.name) == sidecarDir && !hasOldName(p.name) && p.RowGroups() == 1
	return w.o.V2 && isSidecar && isLarge(p.Rows, w.groupRows(addRows))
}

// verifies reports whether planning reads the whole row groups of a file. Those of other files are verified when they
// are copied.
func (w *writer) verifies(p *parquetFile) bool { return w.o.VerifySidecars && w.mayKeepAdds(p) }

// kind returns the kind of a row group from keyGroups.
func (g *actionGroup) kind() rowKind {
	if g.readers[0].action.root.node.Name == "add" {
		return addRows
	}
	return removeRows
}

// keyGroups yields the row groups with adds or removes. It reads only their keyColumns.
func (w *writer) keyGroups(files []*parquetFile) iter.Seq2[*actionGroup, error] {
	return func(yield func(*actionGroup, error) bool) {
		for _, p := range files {
			for group := range p.RowGroups() {
				kinds, err := p.kindsIn(group, []string{"add", "remove"})
				if err == nil && len(kinds) == 0 {
					continue
				}
				var r *rowReader
				if err == nil {
					r, err = newRowReader(p, group, keyColumns(p, group, kinds[0]))
				}
				if err != nil {
					yield(nil, err)
					return
				}
				g := &actionGroup{file: p, group: group, readers: []*rowReader{r}}
				if !w.verifies(p) && g.kind() == addRows {
					g.ranges = r.ranges(nil)
				}
				if !yield(g, nil) {
					return
				}
			}
		}
	}
}

// keyColumns returns the columns that show whether the actions of a row group are obsolete. The sizes lie beside
// the paths, and save [Checkpoint.Totals] a request.
func keyColumns(p *parquetFile, group int, kind string) *leaf.Node {
	root := p.Root.Child(kind)
	hasVectors := p.mayHaveVectors(group, kind)
	return without(root, func(n *leaf.Node) bool {
		switch n.Name {
		case "path", "deletionTimestamp", "storageType", "pathOrInlineDv", "offset":
			return false
		case "size":
			return kind != "add"
		case "deletionVector":
			return !hasVectors
		}
		return true
	})
}

// planGroup decides what becomes of the rows of a row group from keyGroups.
func (w *writer) planGroup(ctx context.Context, g *actionGroup) (*reusedGroup, error) {
	reused := &reusedGroup{file: g.file, group: g.group, kind: g.kind()}
	reused.kept = int(g.file.GroupRows(g.group))
	if reused.isLate() {
		return reused, nil
	}
	b := &block{reused: reused}
	if !w.verifies(g.file) { // only then has keyGroups read anything ahead
		return reused, w.findObsolete(ctx, b, g)
	}
	defer w.reuse.loader.recycle(b)
	if err := w.reuse.loader.load(ctx, b, nil); err != nil {
		return nil, g.file.fail(g.group, nil, err)
	}
	return reused, w.findObsolete(ctx, b, &actionGroup{file: b.loaded, group: g.group, readers: g.readers})
}

// loadReused loads the row group of a block, and finds its obsolete rows, as far as that is still to do.
func (w *writer) loadReused(ctx context.Context, b *block) (err error) {
	g := b.reused
	defer g.file.recovered(&err)
	if b.loaded == nil {
		err = w.reuse.loader.load(ctx, b, nil)
	}
	if err != nil || !g.isLate() {
		return g.file.fail(g.group, nil, err)
	}
	r, err := newRowReader(b.loaded, g.group, keyColumns(b.loaded, g.group, "remove"))
	if err != nil {
		return err
	}
	err = w.findObsolete(ctx, b, &actionGroup{file: b.loaded, group: g.group, readers: []*rowReader{r}})
	b.rows = g.kept
	return err
}

// findObsolete marks the rows of a block that a later commit has replaced, and the tombstones that have expired.
// It also fills b.keys.
func (w *writer) findObsolete(ctx context.Context, b *block, keys *actionGroup) error {
	reused := b.reused
	defer keys.close()
	keys.open(ctx, w.s.Previous.o)
	r := keys.readers[0]
	rows := int(keys.file.GroupRows(keys.group))
	for row := range rows {
		obsolete, err := w.isObsolete(r)
		if err != nil {
			return err
		}
		if !obsolete && w.o.V2 && reused.kind == removeRows {
			b.keys = append(b.keys, tombstoneKey{hash: filehash.Of(r.path.bytes(), r.vector), deleted: r.deletedAt()})
		}
		r.advance()
		if obsolete && reused.drop == nil {
			reused.drop = make([]bool, row)
		}
		if obsolete {
			reused.kept--
		}
		if reused.drop != nil {
			reused.drop = append(reused.drop, obsolete)
		}
	}
	keys.keepTotals()
	return nil
}

// isObsolete loads the current row of keyColumns, and sets r.vector.
func (w *writer) isObsolete(r *rowReader) (bool, error) {
	if err := r.load(); err != nil {
		return false, err
	}
	if !r.path.has() {
		return false, r.path.fail(corrupt("its rows aren't actions of one kind"))
	}
	if err := logpath.CheckInside(r.path.bytes()); err != nil {
		return false, r.path.fail(err)
	}
	if err := r.countAdd(); err != nil {
		return false, err
	}
	if err := r.readVector(); err != nil {
		return false, err
	}
	expired := r.deleted != nil && w.expired(r.deletedAt())
	return expired || w.s.Seen != nil && w.s.Seen(r.path.bytes(), r.vector), nil
}

// deletedAt returns the time of the remove in the loaded row, or noTime.
func (r *rowReader) deletedAt() int64 {
	if !r.deleted.has() {
		return noTime
	}
	return r.deleted.bits()
}

// storedSidecars lists the sidecars in the store to which a V2 checkpoint is written.
func (w *writer) storedSidecars(ctx context.Context) (map[string]logstore.Entry, error) {
	if !w.o.V2 {
		return nil, nil
	}
	stored := map[string]logstore.Entry{}
	for e, err := range w.store.List(ctx, sidecarDir, "") {
		if err != nil {
			return nil, err
		}
		stored[e.Name] = e
	}
	return stored, nil
}

// checkReusedSidecars returns an error if a reused sidecar is gone. Another process may have written a newer checkpoint
// in the meantime, and cleaned up the previous one.
func (w *writer) checkReusedSidecars(ctx context.Context) error {
	if len(w.reuse.sidecars) == 0 {
		return nil
	}
	stored, err := w.storedSidecars(ctx)
	for _, s := range w.reuse.sidecars {
		if _, ok := stored[sidecarDir+"/"+s.Path]; !ok && err == nil {
			err = fmt.Errorf("the sidecar %s of the previous checkpoint was deleted in the meantime: retry", s.Path)
		}
	}
	return err
}
