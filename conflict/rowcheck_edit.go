package conflict

import (
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// An edit replaces the loser's remove and add of a file. A transaction marks rows by such a pair: it removes the file
// with its old deletion vector, and adds it with the new one. After a winner has marked rows of that file, the remove
// must name the winner's vector, and the add must have the rows that either side deleted. The zero edit takes both out
// of the transaction.
type edit struct {
	// theirs is the file as the winner left it, which the loser removes from now on; nil if the loser doesn't remove
	// it.
	theirs *action.Add
	// deleted has the rows that the file lacks after the loser's commit; nil if the loser doesn't add it.
	deleted *deletionvector.Vector
	moved   lazyUnion // more such rows, which were deleted from the sources of a compacted file
}

// live returns those of some rows that the file still has after the edit.
func (e edit) live(rows *deletionvector.Vector) *deletionvector.Vector {
	if rows.Intersects(e.deleted) {
		rows = rows.AndNot(e.deleted)
	}
	return e.moved.removeFrom(rows)
}

// deleting returns an edit that also deletes some rows.
func (e edit) deleting(rows *deletionvector.Vector) edit {
	if e.deleted == nil {
		e.deleted = deletionvector.Of()
	}
	e.moved = e.moved.with(e.live(rows))
	return e
}

// deletedRows returns how many rows the file lacks after the edit.
func (e edit) deletedRows() int64 { return e.deleted.Cardinality() + e.moved.rows() }

// edit applies the edits to the loser's actions. It adds actions for compacted files if the loser had changed their
// sources.
func (r *rowCheck) edit() {
	t := r.t
	var dataChange bool
	var stamp *int64
	files := slices.Sorted(maps.Keys(r.edits))
	own := t.editable()
	own.rewrite(files, func(a action.Action) action.Action {
		switch a := a.(type) {
		case *action.Remove:
			path := dataFileOf(a.Path)
			e := r.edits[path]
			if e.theirs == nil {
				dataChange, stamp = dataChange || a.DataChange, a.DeletionTimestamp
				t.read.removes.delete(path)
				delete(t.read.files, path)
				return nil
			}
			b := *a
			b.DeletionVector = e.theirs.DeletionVector
			b.BaseRowID, b.DefaultRowCommitVersion = e.theirs.BaseRowID, e.theirs.DefaultRowCommitVersion
			t.read.removes.set(path, &b)
			return &b
		case *action.Add:
			path := dataFileOf(a.Path)
			e := r.edits[path]
			if e.deleted == nil {
				t.read.adds.delete(path)
				return nil
			}
			b := *a
			if t.inherited[path] == nil { // otherwise an earlier merge has widened them
				b.Stats = colstats.Widen(a.Stats)
			}
			if e.theirs != nil {
				b.BaseRowID, b.DefaultRowCommitVersion = e.theirs.BaseRowID, e.theirs.DefaultRowCommitVersion
			}
			t.read.adds.set(path, &b)
			return &b
		}
		return a
	})
	for _, path := range files {
		e := r.edits[path]
		put(&t.inherited, path, r.inherited[path])
		put(&t.moved, path, e.moved)
		if e.deleted == nil {
			delete(t.vectors, path)
			continue
		}
		put(&t.vectors, path, e.deleted)
		if t.read.adds.get(path) != nil {
			continue
		}
		removed := e.theirs.Removal(stamp, dataChange)
		again := *e.theirs
		again.DataChange, again.Stats = dataChange, colstats.Widen(e.theirs.Stats)
		own.add(removed)
		own.add(&again)
		t.read.removes.set(path, removed)
		t.read.adds.set(path, &again)
	}
	t.actions = own.actions
	t.packed, t.stale = nil, true // the vector files must be created again
}

// An actionIndex finds the actions of a file in a slice that only one candidate has, so that the time to rebase over a
// winner depends on what that winner changes, however many actions the loser has. Packing the deletion vectors into
// files replaces the slice before anyone else sees it.
type actionIndex struct {
	actions []action.Action
	numbers map[dataFile][]int // the positions that the actions would have if none had been dropped
	dropped []int              // numbers, ascending
}

// editable returns the index of the candidate's actions, which it copies unless they are its own already.
func (t *candidate) editable() *actionIndex {
	x := t.edited
	if x != nil && len(x.actions) == len(t.actions) && len(x.actions) > 0 && &x.actions[0] == &t.actions[0] {
		return x
	}
	n := len(t.actions)
	t.edited = &actionIndex{actions: make([]action.Action, 0, n), numbers: make(map[dataFile][]int, n)}
	for _, a := range t.actions {
		t.edited.add(a)
	}
	return t.edited
}

// add appends an action.
func (x *actionIndex) add(a action.Action) {
	var file dataFile
	switch a := a.(type) {
	case *action.Add:
		file = dataFileOf(a.Path)
	case *action.Remove:
		file = dataFileOf(a.Path)
	}
	x.numbers[file] = append(x.numbers[file], len(x.actions)+len(x.dropped))
	x.actions = append(x.actions, a)
}

// rewrite is like [candidate.rewrite], for the actions of some files.
func (x *actionIndex) rewrite(files []dataFile, edit func(action.Action) action.Action) {
	var numbers, dropped []int
	for _, file := range files {
		numbers = append(numbers, x.numbers[file]...)
	}
	slices.Sort(numbers)
	for _, number := range numbers {
		before, gone := slices.BinarySearch(x.dropped, number)
		if gone {
			continue
		}
		a := &x.actions[number-before]
		if *a = edit(*a); *a == nil {
			dropped = append(dropped, number)
		}
	}
	if len(dropped) > 0 {
		x.actions = slices.DeleteFunc(x.actions, func(a action.Action) bool { return a == nil })
	}
	for _, number := range dropped {
		at, _ := slices.BinarySearch(x.dropped, number)
		x.dropped = slices.Insert(x.dropped, at, number)
	}
}

// A lazyUnion is a union of disjoint deletion vectors that isn't computed yet. Adding vectors one by one to a large one
// would copy it each time. Here, each part has more than twice the rows of the next. So there are few parts, and a row
// is copied only a logarithmic number of times. A lazyUnion is immutable, and nil has no rows.
type lazyUnion []unionPart

type unionPart struct {
	vector *deletionvector.Vector
	rows   int64
}

// with returns the union with more rows, which u must not have.
func (u lazyUnion) with(v *deletionvector.Vector) lazyUnion {
	last := unionPart{v, v.Cardinality()}
	if last.rows == 0 {
		return u
	}
	for len(u) > 0 && u[len(u)-1].rows <= 2*last.rows {
		before := u[len(u)-1]
		last = unionPart{before.vector.Union(last.vector), before.rows + last.rows}
		u = u[:len(u)-1]
	}
	return append(slices.Clip(u), last)
}

// rows returns the number of rows.
func (u lazyUnion) rows() (n int64) {
	for _, part := range u {
		n += part.rows
	}
	return n
}

// addTo returns the rows of v and u.
func (u lazyUnion) addTo(v *deletionvector.Vector) *deletionvector.Vector {
	for _, part := range slices.Backward(u) {
		v = v.Union(part.vector)
	}
	return v
}

// removeFrom returns the rows of v that u doesn't have.
func (u lazyUnion) removeFrom(v *deletionvector.Vector) *deletionvector.Vector {
	for _, part := range u {
		if v.Intersects(part.vector) {
			v = v.AndNot(part.vector)
		}
	}
	return v
}
