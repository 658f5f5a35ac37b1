package checkpoint

import (
	"context"
	"iter"
	"sync"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// delivered records which parts of a checkpoint a scan has passed to its caller. If the scan fails, the caller can get
// the other files from elsewhere: see [Checkpoint.eachDelivered]. The zero value is empty.
type delivered struct{ extents []extent }

// An extent is the place of a piece: some lines, or some rows of a row group.
type extent struct {
	lines    []textAction
	file     *parquetFile // nil for lines
	group    int
	from, to int64
	// adds has the delivered adds among these rows, or is nil for all. A page with only other paths may be damaged.
	adds []placedAdds
}

// placedAdds are the adds of one batch.
type placedAdds struct {
	at places
	n  int
}

// add records a piece. d may be nil.
func (d *delivered) add(p *piece) {
	switch {
	case d == nil || len(p.selections) == 0:
	case p.kind == linesPiece:
		d.extents = append(d.extents, extent{lines: p.lines})
	default:
		e := extent{file: p.group.file, group: p.group.group, from: p.from, to: p.to}
		if p.readsGroup() {
			for _, s := range p.selections {
				e.adds = append(e.adds, placedAdds{at: s.at, n: s.batch.Len()})
			}
		}
		d.extents = append(d.extents, e)
	}
}

// Track makes a scan read some fields of its survivors, and record what it delivers. It returns
// [Checkpoint.eachDelivered] for that record.
func (c *Checkpoint) Track(s *Scan, r storedadds.Request) func(context.Context, func(path, vector []byte)) error {
	s.request = r
	d := new(delivered)
	s.delivered = d
	return func(ctx context.Context, visit func(path, deletionVector []byte)) error {
		return c.eachDelivered(ctx, d, visit)
	}
}

// eachDelivered reads the identities of the adds that a scan has delivered, and calls visit with the arguments of a
// [Seen]. It may include adds that the scan's Seen or Prune excluded. Calls never overlap.
func (c *Checkpoint) eachDelivered(ctx context.Context, d *delivered, visit func(path, deletionVector []byte)) error {
	var mu sync.Mutex
	s := &Scan{Layout: &colstats.Layout{}, Report: new(Report), c: c, memory: c.o.Allocator}
	s.call = beginCall(ctx)
	s.Stats.Allocator = c.o.Allocator
	s.Seen = func(path, vector []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		visit(path, vector)
		return true
	}
	pieces := func(context.Context) iter.Seq2[*piece, error] {
		return func(yield func(*piece, error) bool) {
			for _, e := range d.extents {
				p, err := e.piece(s)
				if !yield(p, err) || err != nil {
					return
				}
			}
		}
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for p, err := range stopping(c.run(ctx, s, pieces), stop) {
		if err != nil {
			return err
		}
		p.release()
	}
	return ctx.Err()
}

// piece plans to read the extent for another scan.
func (e extent) piece(s *Scan) (_ *piece, err error) {
	if e.file == nil {
		return &piece{kind: linesPiece, scan: s, lines: e.lines}, nil
	}
	defer e.file.recovered(&err)
	f, err := e.file.plan(s)
	if err != nil {
		return nil, err
	}
	g, err := f.group(e.group)
	if err != nil {
		return nil, e.file.fail(e.group, nil, err)
	}
	if err := g.locate(); err != nil {
		return nil, err
	}
	kind := rowsPiece
	if e.adds != nil {
		kind = givenPiece
	}
	return &piece{kind: kind, scan: s, group: g, from: e.from, to: e.to, given: e.adds, pageBytes: g.pageBytes}, nil
}
