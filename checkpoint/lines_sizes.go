package checkpoint

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// addSizes is the number of some adds, and the total size of their files.
type addSizes struct{ files, bytes int64 }

// countAdds returns the number of adds, and the total size of their files. After a complete pass over the adds, it
// makes no request. Otherwise it reads only the column add.size.
func (c *Checkpoint) countAdds(ctx context.Context) (files, bytes int64, err error) {
	for line, err := range c.lines(ctx, nil, []string{"add"}, nil) { // of a top level in JSON
		if err != nil {
			return 0, 0, err
		}
		a, err := parseAs[*action.Add](line)
		if err != nil {
			return 0, 0, c.text.fail(0, corrupt("%v", err))
		}
		files++
		bytes += max(a.Size, 0)
	}
	groups := c.groupsBy((*parquetFile).sizeGroup)
	err = c.eachGroup(ctx, c.files, groups, func(ctx context.Context, g *actionGroup) (bool, error) {
		return c.groupLines(ctx, g, nil, func([]byte, error) bool { return true })
	})
	if err != nil {
		return 0, 0, err
	}
	for _, p := range c.files {
		for group := range p.sizes {
			if sizes := p.sizes[group].Load(); sizes != nil {
				files += sizes.files
				bytes += sizes.bytes
			}
		}
	}
	return files, bytes, nil
}

// countAdd counts the action of the current row, if the reader reads the sizes of adds.
func (r *rowReader) countAdd() error {
	if r.size == nil {
		return nil
	}
	there, err := r.size.there()
	if err != nil {
		return err
	}
	r.counted.files++
	if physical := r.size.node.Physical; there && (physical == leaf.Int32 || physical == leaf.Int64) {
		r.counted.bytes += max(r.size.bits(), 0)
	}
	return nil
}

// keepSizes records what was counted in a row group that has been read to its end.
func (g *actionGroup) keepSizes() {
	for _, r := range g.readers {
		if r.size != nil {
			g.file.sizes[g.group].Store(new(r.counted))
		}
	}
}

// groupsBy yields the row groups as a function plans them, and skips those for which it returns nil.
func (c *Checkpoint) groupsBy(plan func(*parquetFile, int) (*actionGroup, error)) iter.Seq2[*actionGroup, error] {
	return func(yield func(*actionGroup, error) bool) {
		for _, p := range c.files {
			for group := range p.RowGroups() {
				g, err := plan(p, group)
				if g == nil && err == nil {
					continue
				}
				if !yield(g, err) || err != nil {
					return
				}
			}
		}
	}
}

// sizeGroup plans to read the sizes in a row group. It returns nil if there are none, or if they are known.
func (p *parquetFile) sizeGroup(group int) (*actionGroup, error) {
	if p.sizes[group].Load() != nil {
		return nil, nil
	}
	add := p.Root.Child("add")
	kinds, err := p.kindsIn(group, []string{"add"})
	if len(kinds) == 0 || !add.Child("size").FlatLeaf() {
		return nil, err
	}
	narrow := without(add, func(n *leaf.Node) bool { return n.Parent == add && n.Name != "size" })
	r, err := newRowReader(p, group, narrow)
	if err != nil {
		return nil, err
	}
	if r.action.lead = r.action.cursor(narrow.Child("size")); r.action.lead == nil {
		return nil, nil
	}
	return &actionGroup{file: p, group: group, readers: []*rowReader{r}, ranges: r.ranges(nil)}, nil
}
