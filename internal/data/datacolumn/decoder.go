package datacolumn

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A Decoder turns the wanted rows of a file into batches, row group by row group and in the order of the file.
type Decoder struct {
	File      *File
	Columns   []*Column     // may have nils
	Constants []arrow.Array // of length 1, for the nils at the same positions; may be shorter, or have nils
	Allocator memory.Allocator
	Wanted    Mask

	// Gathers makes batches of only the wanted rows. Otherwise, a batch has consecutive rows.
	Gathers bool
	// Cursor fetches the pages. Without one, File has them, or they are read ahead in memory that the caller has
	// reserved.
	Cursor *Cursor

	// NoIndex is set once a page has differed from its index. Some writers' page indexes are wrong, and their pages
	// are right. So the decoder goes on without them. It also ignores the runs, which they may have chosen.
	NoIndex bool
	// Restart is for callers that can take back the batches of a row group; may be nil. The decoder then calls it, and
	// starts the row group again. That also finds the rows that the wrong index has left out so far.
	Restart func(g GroupRuns)
}

// A Batch has some decoded rows. It is valid until its visitor returns.
type Batch struct {
	Arrays []arrow.Array // parallel to the columns; a visitor that sets it to nil releases them itself
	Len    int
	Runs   Runs // that were decoded, counted in the file; one, unless the decoder gathers

	mask   Mask
	wanted RowSet // buffer
	kept   []int  // buffer
}

// First returns the position of the first row in the file.
func (b *Batch) First() int64 { return b.Runs[0].From }

// Wanted returns the wanted rows of a batch of consecutive rows. The caller may change the result.
func (b *Batch) Wanted() RowSet { return b.wantedIn(b.Runs[0]) }

func (b *Batch) wantedIn(r Run) RowSet {
	b.wanted = b.mask.In(r, b.wanted)
	return b.wanted
}

// Positions returns where the wanted rows are in the file.
func (b *Batch) Positions() []int64 {
	positions := make([]int64, 0, b.Len)
	for _, r := range b.Runs {
		for i := range colstats.EachSet(b.wantedIn(r)) {
			positions = append(positions, r.From+int64(i))
		}
	}
	return positions
}

func (b *Batch) countWanted() (n int) {
	for _, r := range b.Runs {
		n += int(b.wantedIn(r).Count())
	}
	return n
}

// gather returns the positions of the wanted rows among the decoded rows, or nil if all are wanted.
func (b *Batch) gather() []int {
	if !slices.ContainsFunc(b.Runs, func(r Run) bool { return b.wantedIn(r).Count() < r.Len() }) {
		return nil
	}
	kept := b.kept[:0]
	before := 0
	for _, r := range b.Runs {
		wanted := b.wantedIn(r)
		kept = slices.Grow(kept, int(wanted.Count()))
		for i := range colstats.EachSet(wanted) {
			kept = append(kept, before+i)
		}
		before += int(r.Len())
	}
	b.kept = kept
	return kept
}

// Decode calls visit for the batches of some row groups, until it returns an error. Damaged bytes cause an error here,
// and no panic. A panic of visit is passed on.
func (d *Decoder) Decode(ctx context.Context, groups []GroupRuns, visit func(*Batch) error) error {
	for _, g := range groups {
		if err := d.decodeGroup(ctx, g, visit); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) decodeGroup(ctx context.Context, g GroupRuns, visit func(*Batch) error) error {
	p := &pass{Decoder: d, GroupRuns: g, at: g.First, batch: Batch{mask: d.Wanted}}
	defer p.close()
	p.Runs = d.Wanted.narrow(g)
	if d.NoIndex {
		p.distrustIndex()
	}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := leaf.Guard(func() error { return p.next(ctx) })
		if errors.Is(err, leaf.ErrIndex) && !d.NoIndex {
			p.distrustIndex()
			continue
		}
		if err != nil || len(p.batch.Runs) == 0 {
			return err
		}
		if err := visit(&p.batch); err != nil {
			return err
		}
	}
}

// A pass goes through one row group.
type pass struct {
	*Decoder
	GroupRuns        // that are left
	at        int64  // the end of the last batch, counted in the file
	group     *Group // nil until a row is wanted
	batch     Batch
}

func (p *pass) close() {
	p.dropBatch()
	p.group.Close()
	p.group = nil
}

func (p *pass) dropBatch() {
	Release(p.batch.Arrays)
	p.batch.Arrays = nil
	p.batch.Runs = p.batch.Runs[:0]
}

func (p *pass) distrustIndex() {
	p.close()
	p.NoIndex = true
	if p.File.cached != nil {
		p.File.cached.DoubtIndex()
	}
	p.Runs = Runs{{To: p.File.GroupRows(p.Number)}}
	if p.Restart != nil {
		p.Restart(p.GroupRuns)
		p.at = p.First
	}
	p.Runs = p.Wanted.narrow(p.GroupRuns)
}

// next replaces the batch. After the last one, it has no runs.
func (p *pass) next(ctx context.Context) (err error) {
	p.dropBatch()
	b := &p.batch
	if err := p.read(ctx); err != nil || len(b.Runs) == 0 {
		return err
	}
	b.Len = int(b.Runs.Count())
	var kept []int
	switch decodes := slices.ContainsFunc(p.Columns, func(c *Column) bool { return c != nil }); {
	case p.Gathers && decodes:
		kept = b.gather()
	case p.Gathers: // such as for a count, which needs no positions
		b.Len = b.countWanted()
	}
	if kept != nil {
		b.Len = len(kept)
	}
	if b.Arrays, err = p.group.arrays(kept); err != nil {
		return err
	}
	for i, constant := range p.Constants {
		if constant == nil {
			continue
		}
		if b.Arrays[i], err = Repeat(constant, b.Len, p.Allocator); err != nil {
			return err
		}
	}
	p.at = b.Runs[len(b.Runs)-1].To
	return nil
}

// read reads the runs of the next batch.
func (p *pass) read(ctx context.Context) (err error) {
	for at := p.at; len(p.Runs) > 0; {
		next := p.Wanted.Next(Run{max(at, p.First+p.Runs[0].From), p.First + p.Runs[0].To})
		if next.Len() <= 0 {
			p.Runs = p.Runs[1:]
			continue
		}
		if p.group == nil {
			if p.group, err = p.open(ctx); err != nil {
				return err
			}
		}
		n, err := p.group.read(next.From-p.First, min(int(next.Len()), p.group.room()))
		if err != nil {
			return err
		}
		at = next.From + int64(n)
		p.batch.Runs = append(p.batch.Runs, Run{next.From, at})
		if !p.Gathers || at < next.To || p.group.room() == 0 {
			break
		}
	}
	return nil
}

func (p *pass) open(ctx context.Context) (_ *Group, err error) {
	file := p.File
	o := GroupOptions{UseIndex: !p.NoIndex && p.Wanted.skips(file.GroupRows(p.Number))}
	if p.Cursor != nil {
		if file, o, err = p.Cursor.moveTo(ctx, p.Number, p.NoIndex); err != nil {
			return nil, err
		}
	}
	o.Allocator = p.Allocator
	o.Codes = p.Gathers && o.UseIndex
	return file.OpenGroup(ctx, p.Number, p.Columns, o)
}
