package datacolumn

import (
	"context"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

const (
	// SparseShare is the share of a file's rows, as its inverse, up to which reading their pages one by one pays off.
	SparseShare = 8
	// heldBytes limits the pages that are requested at once, unless one row group has more.
	heldBytes = 8 << 20
	// maxGroupBytes limits the pages of one row group. More are read as a stream.
	maxGroupBytes = 32 << 20
)

// A Sparse reads few rows of a file at the cost of their own pages. It takes one round trip for the page indexes of all
// row groups, unless they are kept, and one for the pages.
//
// The methods also work on a nil Sparse, which holds no pages.
//
// Columns without a usable page index can only be read from the start of their row group. Their pages are requested
// when they are needed.
type Sparse struct {
	Groups []SparseGroup // those with wanted rows, in ascending order

	file  *File
	lists map[int]leaf.PageList // by row group; lacks those that are better read as a whole

	located map[int][]*leaf.Chunk // by row group

	held    *File
	until   int // the first row group whose pages held lacks
	release func()
}

// A SparseGroup is a row group with wanted rows.
type SparseGroup struct {
	Number int
	First  int64 // position of its first row in the file
	Runs   Runs  // counted in the row group
}

// A Run is a range of rows. It includes From and excludes To.
type Run struct{ From, To int64 }

// Runs are ranges of rows in ascending order.
type Runs []Run

// Add adds rows that follow all others. It also adds a short gap before them, because readers don't skip that.
func (r *Runs) Add(from, to int64) {
	if last := len(*r) - 1; last >= 0 && from-(*r)[last].To < gapRows {
		(*r)[last].To = to
	} else if from < to {
		*r = append(*r, Run{from, to})
	}
}

// RunsOf returns the runs that cover some rows.
func RunsOf(rows *deletionvector.Vector) (runs Runs) {
	for row := range rows.All() {
		runs.Add(row, row+1)
	}
	return runs
}

// Sparse plans reading some columns of the wanted rows. Columns may be nil. The caller closes the result.
func (f *File) Sparse(ctx context.Context, columns []*Column, wanted Runs) (*Sparse, error) {
	return f.sparse(ctx, leavesOf(columns), wanted)
}

func (f *File) sparse(ctx context.Context, leaves []*leafColumn, wanted Runs) (*Sparse, error) {
	s := &Sparse{Groups: f.GroupsOf(wanted), file: f, lists: map[int]leaf.PageList{}}
	s.located = make(map[int][]*leaf.Chunk, len(s.Groups))
	var chunks []*leaf.Chunk
	for _, g := range s.Groups {
		for _, l := range leaves {
			found, err := f.Chunks(g.Number, l.node)
			if err != nil {
				return nil, ColumnError(l.name, err)
			}
			chunks = append(chunks, &found[0])
		}
	}
	if err := f.LocateAll(ctx, chunks); err != nil {
		return nil, err
	}
	for i, g := range s.Groups {
		s.located[g.Number] = chunks[i*len(leaves):][:len(leaves)]
		if list, ok := pagesOf(s.located[g.Number], g.Runs); ok {
			s.lists[g.Number] = list
		}
	}
	return s, nil
}

// Preload gives the file's keeper the pages of all columns for some rows, unless they take more than the given bytes.
// It ignores errors, which occur again when the pages are read.
func (f *File) Preload(ctx context.Context, wanted Runs, most int64) {
	leaves := make([]*leafColumn, len(f.Leaves))
	for i, node := range f.Leaves {
		leaves[i] = &leafColumn{name: node.Name, node: node}
	}
	s, err := f.sparse(ctx, leaves, wanted)
	if err != nil {
		return
	}
	var all leaf.PageList
	for _, list := range s.lists {
		all.Join(list)
	}
	if all.Bytes > most {
		return
	}
	if _, release, err := f.Hold(ctx, all); err == nil {
		release()
	}
}

// GroupsOf divides rows of the file among its row groups. It ignores rows that the file lacks.
func (f *File) GroupsOf(wanted Runs) (groups []SparseGroup) {
	var first int64
	for g := 0; g < f.RowGroups() && len(wanted) > 0; g++ {
		end := first + f.GroupRows(g)
		group := SparseGroup{Number: g, First: first}
		for len(wanted) > 0 && wanted[0].From < end {
			group.Runs.Add(max(wanted[0].From, first)-first, min(wanted[0].To, end)-first)
			if wanted[0].To > end { // it goes on in the next row group
				break
			}
			wanted = wanted[1:]
		}
		if len(group.Runs) > 0 {
			groups = append(groups, group)
		}
		first = end
	}
	return groups
}

// pagesOf lists the pages of a row group's chunks that have some rows. It returns false if that saves little.
func pagesOf(chunks []*leaf.Chunk, runs Runs) (list leaf.PageList, ok bool) {
	var all, unlisted int64
	for _, c := range chunks {
		all += c.Bytes
		if !c.Located() {
			unlisted += c.Bytes
			continue
		}
		var listed int64 // rows
		for _, r := range runs {
			if from, to := max(r.From, listed), c.Reach(r.To); from < to {
				list.Add(c, from, to)
				listed = c.PageEnd(to)
			}
		}
	}
	return list, list.Bytes <= maxGroupBytes && unlisted <= all/2
}

// Group returns the file through which to read row group g with UseIndex, or nil if the row group is better read as a
// whole. It is valid until the next call. Row groups must be asked for in ascending order.
func (s *Sparse) Group(ctx context.Context, g int) (*File, error) {
	if s == nil {
		return nil, nil
	}
	list, ok := s.lists[g]
	if !ok {
		return nil, nil
	}
	if g < s.until {
		return s.held, nil
	}
	s.Close()
	until := g + 1
	for ; until < s.file.RowGroups() && list.Bytes+s.lists[until].Bytes <= heldBytes; until++ {
		list.Join(s.lists[until])
	}
	held, release, err := s.file.Hold(ctx, list)
	if err != nil {
		return nil, err
	}
	through := *s.file
	through.File = held
	through.located = s.located
	s.held = &through
	s.until = until
	s.release = release
	return s.held, nil
}

// Close frees the pages.
func (s *Sparse) Close() {
	if s != nil && s.release != nil {
		s.release()
		s.release = nil
		s.held = nil
		s.until = 0
	}
}
