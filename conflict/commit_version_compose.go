package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A composition has the actions of consecutive members as those of one commit, in which each file is removed and added
// at most once:
//
//	member 1   remove (f, v0), add (f, v1)
//	member 2   remove (f, v0), add (f, v2)   as its caller gave it
//	           remove (f, v1), add (f, v3)   rebased: v3 is the union of v1 and v2
//	composed   remove (f, v0), add (f, v3)
//
// The zero composition has no actions.
type composition struct {
	actions []action.Action  // nil where an add was replaced
	added   map[dataFile]int // index in actions
	removed map[dataFile]bool
	vectors map[dataFile]*deletionvector.Vector // merged ones, of the added files
}

// takes reports whether the file actions of a rebased member can follow on those so far in one commit. A file that an
// earlier member has touched must be removed exactly as that member left it.
func (c *composition) takes(t *candidate) bool {
	var replaced map[dataFile]bool
	for _, a := range t.actions {
		if r, ok := a.(*action.Remove); ok {
			path := dataFileOf(r.Path)
			i, added := c.added[path]
			if added && c.actions[i].(*action.Add).Key() != r.Key() || !added && c.removed[path] {
				return false
			}
			put(&replaced, path, added)
		}
	}
	return !slices.ContainsFunc(t.actions, func(a action.Action) bool {
		add, ok := a.(*action.Add)
		if !ok {
			return false
		}
		path := dataFileOf(add.Path)
		_, added := c.added[path]
		return (added || c.removed[path]) && !replaced[path]
	})
}

// add appends the actions of a rebased member. Its remove of a file cancels the add of an earlier member.
func (c *composition) add(t *candidate) {
	for _, a := range t.actions {
		r, ok := a.(*action.Remove)
		if !ok {
			continue
		}
		path := dataFileOf(r.Path)
		if i, added := c.added[path]; added {
			c.actions[i] = nil
			delete(c.added, path)
			delete(c.vectors, path)
		} else {
			put(&c.removed, path, true)
			c.actions = append(c.actions, r)
		}
	}
	for _, a := range t.actions {
		switch a := a.(type) {
		case *action.Add:
			path := dataFileOf(a.Path)
			put(&c.added, path, len(c.actions))
			c.actions = append(c.actions, a)
			if merged := t.deleted(path); merged != nil {
				put(&c.vectors, path, merged)
			}
		case *action.Txn, *action.CDC:
			c.actions = append(c.actions, a)
		}
	}
}

// list returns the actions.
func (c *composition) list() []action.Action {
	return slices.DeleteFunc(slices.Clone(c.actions), func(a action.Action) bool { return a == nil })
}
