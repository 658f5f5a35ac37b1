package overlay

import "slices"

// An Edit is one write.
type Edit struct {
	Removes *Selector // nil if the write only adds rows
	Old     []*Row    // all rows that Removes chose, as the writer saw them
	New     []*Row
	Moved   bool // stored rows of Old may no longer be at their places
}

// An Overlay is a sequence of edits on top of rows that don't change. The zero Overlay is empty. It is not safe for
// concurrent use, not even for reading.
type Overlay struct {
	Edits   []Edit
	Removes Selection // of all edits. No row below the overlay that it chooses is left

	changed []*Row        // the net effect: rows below that were removed, and added rows that are left
	added   map[*Row]bool // the latter
	indexes []*index      // of changed, for the key columns that were asked for
}

// An index has rows by the texts of their keys.
type index struct {
	columns *Selector
	rows    map[string][]*Row
	err     error // why the index is incomplete
}

func (x *index) update(r *Row, change func([]*Row, *Row) []*Row) {
	key, err := r.key(x.columns)
	if err != nil {
		x.err = err
		return
	}
	x.rows[key] = change(x.rows[key], r)
}

func with(rows []*Row, r *Row) []*Row { return append(rows, r) }

func without(rows []*Row, r *Row) []*Row {
	return slices.DeleteFunc(rows, func(other *Row) bool { return other == r })
}

// Apply adds edits. Each must have seen the rows that are left after the edits before it.
func (o *Overlay) Apply(edits ...Edit) {
	if o.added == nil {
		o.added = map[*Row]bool{}
	}
	for _, e := range edits {
		o.Edits = append(o.Edits, e)
		if e.Removes != nil {
			o.Removes.Add(e.Removes)
		}
		for _, r := range e.Old {
			if o.added[r] {
				delete(o.added, r)
				o.update(r, without)
			} else {
				o.update(r, with)
			}
		}
		for _, r := range e.New {
			o.added[r] = true
			o.update(r, with)
		}
	}
}

func (o *Overlay) update(r *Row, change func([]*Row, *Row) []*Row) {
	o.changed = change(o.changed, r)
	for _, x := range o.indexes {
		x.update(r, change)
	}
}

// Net returns the rows below the overlay that it removes, and the rows that it adds and leaves.
func (o *Overlay) Net() (removed, added []*Row) { return o.split(o.changed) }

func (o *Overlay) split(rows []*Row) (removed, added []*Row) {
	for _, r := range rows {
		if o.added[r] {
			added = append(added, r)
		} else {
			removed = append(removed, r)
		}
	}
	return removed, added
}

// NetOf is like Net for the rows that a selector chooses.
func (o *Overlay) NetOf(s *Selector) (removed, added []*Row, err error) {
	var rows []*Row
	if s.Columns == nil {
		rows, err = s.Filter(o.changed)
	} else {
		x := o.indexFor(s)
		err = x.err
		for _, t := range s.terms {
			rows = append(rows, x.rows[t.text]...)
		}
	}
	removed, added = o.split(rows)
	return removed, added, err
}

func (o *Overlay) indexFor(s *Selector) *index {
	for _, x := range o.indexes {
		if x.columns.family == s.family {
			return x
		}
	}
	x := &index{columns: s, rows: map[string][]*Row{}}
	for _, r := range o.changed {
		x.update(r, with)
	}
	o.indexes = append(o.indexes, x)
	return x
}

// Touches reports whether the overlay may remove or add a row that one of some selectors chooses (invariant 2).
func (o *Overlay) Touches(selectors ...*Selector) bool {
	return slices.ContainsFunc(selectors, func(s *Selector) bool {
		removed, added, err := o.NetOf(s)
		return err != nil || len(removed)+len(added) > 0
	})
}

// Touched returns the keys or predicates of a selector that choose a row which the overlay removes or adds.
func (o *Overlay) Touched(s *Selector) *Selector {
	if s.Columns != nil {
		x := o.indexFor(s)
		return s.where(func(t *term) bool { return len(x.rows[t.text]) > 0 })
	}
	return s.where(func(t *term) bool {
		return slices.ContainsFunc(o.changed, func(r *Row) bool {
			match, _ := t.matches(r) // only messages depend on it
			return match
		})
	})
}

// View returns the rows that a selector chooses after the edits, given those that it chooses below the overlay. These
// may lack rows that the overlay removes.
func (o *Overlay) View(s *Selector, below []*Row) (rows []*Row, err error) {
	for _, r := range below {
		removed, err := o.Removes.matches(r)
		if err != nil {
			return nil, err
		}
		if !removed {
			rows = append(rows, r)
		}
	}
	_, added, err := o.NetOf(s)
	return append(rows, added...), err
}
