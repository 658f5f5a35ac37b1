package checkpoint

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// ParsedRemoves yields the tombstones that Removes yields, as actions. It is several times as fast as parsing them.
func (c *Checkpoint) ParsedRemoves(ctx context.Context, seen Seen) iter.Seq2[*action.Remove, error] {
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[*action.Remove, error] {
		return c.removesIn(ctx, c.files, seen)
	})
}

// BriefRemoves yields the tombstones that Removes yields, for callers that need only their paths, their times, and the
// locations of their deletion vectors. The other fields may be unset.
func (c *Checkpoint) BriefRemoves(ctx context.Context, seen Seen) iter.Seq2[*action.Remove, error] {
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[*action.Remove, error] {
		return c.removesIn(ctx, c.filesWithoutDetails(), seen)
	})
}

// removesIn yields the tombstones from a top level in JSON, and then from the given files.
func (c *Checkpoint) removesIn(ctx context.Context, files []*parquetFile, seen Seen) iter.Seq2[*action.Remove, error] {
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
		visit := func(ctx context.Context, g *actionGroup) (bool, error) {
			typed := g.readers[0].action.root.hasType(removeType)
			return c.groupRows(ctx, g, func(r *rowReader) (bool, error) {
				remove, err := r.nextRemove(seen, typed)
				return err == nil && (remove == nil || yield(remove, nil)), err
			})
		}
		if err := c.eachGroup(ctx, files, c.actionGroups(files, kinds), visit); err != nil {
			yield(nil, err)
		}
	}
}

// filesWithoutDetails returns the files of the checkpoint as if they lacked the fields that BriefRemoves leaves out.
func (c *Checkpoint) filesWithoutDetails() []*parquetFile {
	files := make([]*parquetFile, len(c.files))
	for i, p := range c.files {
		file := *p.File
		file.Root = without(file.Root, isDetail)
		narrow := *p
		narrow.File = &file
		files[i] = &narrow
	}
	return files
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

// nextRemove is like [rowReader.next], for a reader of tombstones. typed means that its columns have removeType.
// Otherwise the parser of actions decides what their values mean.
func (r *rowReader) nextRemove(seen Seen, typed bool) (*action.Remove, error) {
	there, dead, err := r.enter(seen)
	if err != nil || !there {
		return nil, err
	}
	if dead {
		return nil, r.leave()
	}
	if typed {
		return r.decodeRemove()
	}
	line, err := r.emit()
	if err != nil {
		return nil, err
	}
	remove, err := parseAs[*action.Remove](line)
	return remove, r.path.fail(err)
}
