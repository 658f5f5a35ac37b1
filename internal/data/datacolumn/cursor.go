package datacolumn

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A Cursor carries out the plans of one file in order, within the table's budget. Row groups with few pages share a
// round trip.
type Cursor struct {
	Reuse leaf.Reuse // of the pages
	// Wary is for rows that the page index has chosen. The decoder then only jumps to their pages if that saves much
	// reading. Otherwise, it also compares the pages before them with the index.
	Wary bool

	plans []*Plan // from the current one on
	ready int     // the number of these that lease and held are for
	lease *budget.Lease
	held  *leaf.Held // nil for a stream
}

// NewCursor returns a cursor before the first plan. The caller closes it.
func NewCursor(plans []*Plan) *Cursor { return &Cursor{plans: plans} }

// moveTo prepares row group g, and returns how to open it. Row groups must come in ascending order, each after the one
// before has been closed.
func (c *Cursor) moveTo(ctx context.Context, g int, noIndex bool) (_ *File, o groupOptions, err error) {
	for c.plans[0].Number < g {
		c.plans = c.plans[1:]
		c.ready--
	}
	p := c.plans[0]
	jumps := !noIndex && c.jumps(p)
	switch {
	case jumps:
		o = groupOptions{tested: jumpsByIndex, result: jumpsByIndex, planned: p.chunks}
	case !noIndex:
		o = groupOptions{tested: checksIndex, result: checksIndex, planned: p.chunks}
	}
	if c.ready <= 0 {
		if err := c.fetch(ctx, jumps); err != nil {
			return nil, o, err
		}
	}
	if c.held != nil && jumps {
		return p.file.Through(c.held), o, nil
	}
	return p.file, o, nil
}

// jumps reports whether the decoder goes straight to the pages of a plan.
func (c *Cursor) jumps(p *Plan) bool {
	switch {
	case !c.Wary:
		return p.Few || p.Runs.Count() < p.file.GroupRows(p.Number)
	case p.file.Small():
		return p.Few && !p.file.Near()
	}
	return p.Few || p.Skipped > p.Needed
}

// fetch reserves memory for the current plan, and fetches its pages if the reader jumps to them. Few pages come
// together with those of the next plans.
func (c *Cursor) fetch(ctx context.Context, jumps bool) (err error) {
	c.Close()
	first := c.plans[0]
	work := first.file.work
	pages := first.pages
	bytes := first.Memory()
	n := 1
	for _, next := range c.plans[1:] {
		if !first.Few || !next.Few || bytes+next.PageMemory() > work.Share()/2 {
			break
		}
		pages.Join(next.pages)
		bytes += next.PageMemory()
		n++
	}
	if c.lease, err = work.Reserve(ctx, first.Kind(), bytes); err != nil {
		return err
	}
	switch {
	case jumps && first.Few:
		c.held, err = first.file.Hold(ctx, pages, c.Reuse)
	case jumps && !first.file.Small():
		c.held, err = first.Fetch(ctx, 0)
	}
	if err != nil {
		return err
	}
	c.ready = n
	return nil
}

// Detach must be called before rows are passed to code that may call the table: see [budget.Lease.Detach]. It does
// nothing on a nil Cursor.
func (c *Cursor) Detach() {
	if c != nil {
		c.lease.Detach()
	}
}

// Close frees the pages. It does nothing on a nil Cursor.
func (c *Cursor) Close() {
	if c != nil {
		c.held.Release()
		c.lease.Release()
		c.held = nil
		c.ready = 0
	}
}

// AllLeaves returns columns that stand for all leaves of the file in a plan. They can't be decoded.
func (f *File) AllLeaves() []*Column {
	columns := make([]*Column, len(f.Leaves))
	for i, node := range f.Leaves {
		columns[i] = &Column{leaf: &leafColumn{name: node.Name, node: node}}
	}
	return columns
}
