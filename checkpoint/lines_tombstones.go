package checkpoint

import (
	"context"
	"iter"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A busy table has a hundred times as many tombstones as files. So this file takes them straight from their columns.
// Writing and parsing JSON would cost ten times as much.

// BriefRemoves yields the tombstones that Removes yields, for callers that need only their paths, their times, and the
// locations of their deletion vectors. The other fields may be unset.
//
// It serves package deltalog, whose snapshots do this for most programs.
func (c *Checkpoint) BriefRemoves(ctx context.Context, seen Seen) iter.Seq2[*action.Remove, error] {
	kinds := []string{"remove"}
	return func(yield func(*action.Remove, error) bool) {
		for line, err := range c.lines(ctx, nil, kinds, seen) { // of a top level in JSON
			if err != nil {
				yield(nil, err)
				return
			}
			remove, err := parseAs[*action.Remove](line)
			if err != nil {
				err = c.text.fail(0, err)
			}
			if !yield(remove, err) || err != nil {
				return
			}
		}
		files := c.filesWithout(isDetail)
		visit := func(ctx context.Context, g *actionGroup) (bool, error) {
			return c.groupRows(ctx, g, func(r *rowReader) (bool, error) {
				remove, err := r.nextRemove(seen)
				return err == nil && (remove == nil || yield(remove, nil)), err
			})
		}
		if err := eachGroup(ctx, files, c.actionGroups(files, kinds), visit); err != nil {
			yield(nil, err)
		}
	}
}

// isDetail reports whether BriefRemoves leaves out a field.
func isDetail(n *leaf.Node) bool {
	switch n.Parent.String() {
	case "":
		return n.Name != "remove"
	case "remove":
		return n.Name != "path" && n.Name != "deletionTimestamp" && n.Name != "deletionVector"
	}
	return n.Name == "sizeInBytes" || n.Name == "cardinality"
}

// nextRemove is like [rowReader.next], for a reader of tombstones without details.
func (r *rowReader) nextRemove(seen Seen) (*action.Remove, error) {
	there, dead, err := r.enter(seen)
	if err != nil || !there {
		return nil, err
	}
	if dead {
		return nil, r.leave()
	}
	if err := r.load(); err != nil {
		return nil, err
	}
	if remove := r.usualRemove(); remove != nil {
		return remove, r.leave()
	}
	line, err := r.emit()
	if err != nil {
		return nil, err
	}
	remove, err := parseAs[*action.Remove](line)
	return remove, r.path.fail(err)
}

// usualRemove returns the tombstone of the current row. It returns nil if a type or value is unusual, so that the
// parser of actions decides.
func (r *rowReader) usualRemove() *action.Remove {
	remove := &action.Remove{Path: r.path.usualString()}
	if !r.action.flat || remove.Path == "" {
		return nil
	}
	if r.hasField("deletionTimestamp") {
		if !r.deleted.has() || !r.deleted.holds(leaf.Int64, leaf.Signed) {
			return nil
		}
		remove.DeletionTimestamp = new(r.deleted.bits())
	}
	if !r.hasField("deletionVector") {
		return remove
	}
	v := &action.DeletionVector{
		StorageType:    r.storageType.usualString(),
		PathOrInlineDV: r.pathOrInlineDV.usualString(),
	}
	if v.StorageType == "" || v.PathOrInlineDV == "" || r.offset == nil {
		return nil
	}
	if r.offset.has() {
		if !r.offset.holds(leaf.Int32, leaf.Signed) || r.offset.bits() < 0 {
			return nil
		}
		v.Offset = new(int32(r.offset.bits()))
	}
	remove.DeletionVector = v
	return remove
}

// hasField reports whether a field isn't null in the current row, whatever its type is.
func (r *rowReader) hasField(name string) bool {
	for _, field := range r.action.root.children {
		if field.node.Name == name {
			return field.first.loadedLevel() >= field.node.Def
		}
	}
	return false
}

// holds reports whether the column has a type, with the given annotation or with none.
func (c *cursor) holds(physical leaf.Physical, logical leaf.Logical) bool {
	return c.node.Physical == physical && (c.node.Logical == logical || c.node.Logical == leaf.Plain)
}

// usualString returns the current value if it is a valid string, and otherwise "". c may be nil.
func (c *cursor) usualString() string {
	if !c.has() || !c.holds(leaf.ByteArray, leaf.String) || !utf8.Valid(c.bytes()) {
		return ""
	}
	return string(c.bytes())
}
