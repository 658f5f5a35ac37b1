package simulator

import (
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// same reports whether a transaction would change the rows of a later version in the same way as those that it read. At
// SnapshotIsolation the result doesn't depend on later rows.
func (w *work) same(level conflict.Level, now *version) bool {
	return level == conflict.SnapshotIsolation || maps.Equal(w.does(now.visible(level, w.at.number)), w.changes)
}

// readsChanged reports whether a later version has changed, added or removed a row that the transaction reads according
// to its own description.
func (w *work) readsChanged(level conflict.Level, now *version) bool {
	if level == conflict.SnapshotIsolation {
		return false
	}
	rows := map[int64]row{}
	for _, r := range now.visible(level, w.at.number) {
		rows[r.id] = r
	}
	inFiles := map[int64]bool{}
	for _, path := range w.files {
		for id := range w.at.in(path) {
			inFiles[id] = true
		}
	}
	reads := func(r row) bool {
		if w.whole || len(w.opaque) > 0 || inFiles[r.id] {
			return true
		}
		for _, c := range w.conds {
			if c.matches(&r) {
				return true
			}
		}
		return false
	}
	for id, is := range rows {
		if was, there := w.at.rows[id]; (!there || was != is) && (reads(is) || there && reads(was)) {
			return true
		}
	}
	for id, was := range w.at.rows {
		if _, there := rows[id]; !there && reads(was) {
			return true
		}
	}
	return false
}

// applicable reports whether a transaction's file actions could be applied to a later version without rewriting any
// data file. Deletion vectors may be merged. If compactions recorded where they moved rows, vectors may also be moved
// to these files.
func (w *work) applicable(now *version) bool {
	adds := map[string]*action.Add{}
	for _, a := range w.txn.Actions {
		if a, ok := a.(*action.Add); ok {
			adds[a.Path] = a
		}
	}
	for _, a := range w.txn.Actions {
		r, ok := a.(*action.Remove)
		if !ok {
			continue
		}
		was := w.at.files[r.Path]
		is := now.files[r.Path]
		again := adds[r.Path]
		delete(adds, r.Path)
		switch {
		case w.kind == "optimize":
			if is == nil || !was.deleted.SubsetOf(is.deleted) || w.sorts && !was.deleted.Equal(is.deleted) {
				return false
			}
		case again == nil:
			if is == nil || !was.deleted.Equal(is.deleted) {
				return false
			}
		case is == nil:
			if back := was.deleted.AndNot(w.vectors[r.Path]); back.Cardinality() > 0 {
				return false
			}
			for i := range w.vectors[r.Path].AndNot(was.deleted).All() {
				if !now.moved(r.Path, was.rows[i]) {
					return false
				}
			}
		default:
			then := w.vectors[r.Path]
			if then.AndNot(was.deleted).Intersects(is.deleted) || !was.deleted.AndNot(then).SubsetOf(is.deleted) {
				return false
			}
		}
	}
	for path := range adds { // the adds of paths that the transaction doesn't remove
		was, is := w.at.files[path], now.files[path]
		if (was == nil) != (is == nil) || was != nil && !was.deleted.Equal(is.deleted) {
			return false
		}
	}
	return true
}

// moved reports whether a row of a file is now in another file, to which a recorded compaction moved it.
func (v *version) moved(path string, r row) bool {
	for _, f := range v.files {
		for _, s := range f.sources {
			if s.path != path {
				continue
			}
			if slices.Contains(f.live(), r) {
				return true
			}
		}
	}
	return false
}
