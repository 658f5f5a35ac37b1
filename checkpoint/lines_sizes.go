package checkpoint

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// AddSizes is like [Checkpoint.BriefAdds], but reads only the column add.size, which is tiny. It yields a line for each
// row that has a size. In a valid checkpoint, these rows are the adds.
func (c *Checkpoint) AddSizes(ctx context.Context) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if c.text != nil && !c.text.lines(ctx, []string{"add"}, nil, yield) {
			return
		}
		err := eachGroup(ctx, c.files, c.sizeGroups, func(ctx context.Context, g *actionGroup) (bool, error) {
			return c.groupLines(ctx, g, nil, yield)
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

func (c *Checkpoint) sizeGroups(yield func(*actionGroup, error) bool) {
	for _, p := range c.files {
		for group := range p.RowGroups() {
			g, err := p.sizeGroup(group)
			if g == nil && err == nil {
				continue
			}
			if !yield(g, err) || err != nil {
				return
			}
		}
	}
}

// sizeGroup plans to read the sizes in a row group. It returns nil if there are none.
func (p *parquetFile) sizeGroup(group int) (*actionGroup, error) {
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
