package checkpoint

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// briefAdds is like Adds, but the actions have only path, size and deletionVector. Other columns aren't read. A top
// level in JSON still yields complete actions.
func (c *Checkpoint) briefAdds(ctx context.Context, seen Seen) iter.Seq2[[]byte, error] {
	brief := c.filesWithout(func(n *leaf.Node) bool {
		switch n.Name {
		case "path", "size", "deletionVector":
			return false
		}
		return n.Parent.Name == "add" && n.Parent.Parent != nil && n.Parent.Parent.Parent == nil
	})
	return c.lines(ctx, brief, []string{"add"}, seen)
}

// filesWithout returns the files of the checkpoint as if they lacked some fields.
func (c *Checkpoint) filesWithout(drop func(*leaf.Node) bool) []*parquetFile {
	files := make([]*parquetFile, len(c.files))
	for i, p := range c.files {
		files[i] = p.without(drop)
	}
	return files
}

// without returns the file as if it lacked some fields.
func (p *parquetFile) without(drop func(*leaf.Node) bool) *parquetFile {
	file := *p.File
	file.Root = without(file.Root, drop)
	narrow := *p
	narrow.File = &file
	return &narrow
}
