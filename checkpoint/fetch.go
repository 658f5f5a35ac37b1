package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// This file fetches selected adds. It plans each row group, cuts the wanted rows into tasks, requests the pages of all
// tasks together, and decodes the tasks in parallel.

// storedRows are rows that hold adds.
type storedRows struct {
	rowGroup
	rows []int64
}

// A wantedAdd is a row to read, and the place for the result.
type wantedAdd struct {
	row    int64
	result *fetchedAdd
}

func (a wantedAdd) isRead() bool { return a.result.line != nil || a.result.add != nil }

// A fetchedAdd has an add in one of two forms. It is empty until the add has been read.
type fetchedAdd struct {
	line []byte
	add  *action.Add
}

// An addReader reads the add in a row. The result is empty if the add needs a struct that the plan leaves out.
type addReader func(r *seeker, row int64) (fetchedAdd, error)

func asLine(r *seeker, row int64) (fetchedAdd, error) {
	line, err := r.lineAt(row)
	return fetchedAdd{line: bytes.Clone(line)}, err
}

func asAction(r *seeker, row int64) (fetchedAdd, error) {
	if _, err := r.pathAt(row); err != nil {
		return fetchedAdd{}, err
	}
	add, err := r.addAt(row)
	return fetchedAdd{add: add}, err
}

// A fetchTask reads adds of one row group.
type fetchTask struct {
	rowGroup
	adds  []wantedAdd // in the order of their rows
	plan  *fetchPlan
	picks bool // the adds are so few that their values are copied out of the pages one by one
	pages download
}

// ReadAll implements [storedadds.Selection].
func (s *storedRows) ReadAll(ctx context.Context, all []storedadds.Selection) ([][]byte, error) {
	results, err := s.c.fetchAll(ctx, all, asLine)
	if err != nil {
		return nil, err
	}
	lines := make([][]byte, len(results))
	for i, r := range results {
		lines[i] = r.line
	}
	return lines, nil
}

// DecodeAll implements [storedadds.Selection].
func (s *storedRows) DecodeAll(ctx context.Context, all []storedadds.Selection) ([]*action.Add, error) {
	results, err := s.c.fetchAll(ctx, all, asAction)
	if err != nil {
		return nil, err
	}
	adds := make([]*action.Add, len(results))
	for i, r := range results {
		adds[i] = r.add
	}
	return adds, nil
}

// fetchAll returns the adds of some selections, in order.
func (c *Checkpoint) fetchAll(ctx context.Context, all []storedadds.Selection, as addReader) ([]fetchedAdd, error) {
	results, groups := byRowGroup(all)
	mode := fetchMode{leaves: addLeaves}
	for len(groups) > 0 {
		err := c.fetchAdds(ctx, groups, mode, as)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil:
			mode.withStruct = true // only adds without a text of statistics are left
		case !mode.withoutIndex && mayBeWrongIndex(err):
			mode.withoutIndex = true
		default:
			return nil, err
		}
		groups = unread(groups)
	}
	return results, nil
}

// byRowGroup returns the places for the adds of selections, and a task for each row group that fills them.
func byRowGroup(all []storedadds.Selection) (results []fetchedAdd, groups []*fetchTask) {
	total := 0
	for _, s := range all {
		total += len(s.(*storedRows).rows)
	}
	results = make([]fetchedAdd, total)
	next := 0
	known := map[rowGroup]*fetchTask{}
	for _, one := range all {
		s := one.(*storedRows)
		g := known[s.rowGroup]
		if g == nil {
			g = &fetchTask{rowGroup: s.rowGroup}
			known[s.rowGroup] = g
			groups = append(groups, g)
		}
		for _, row := range s.rows {
			g.adds = append(g.adds, wantedAdd{row: row, result: &results[next]})
			next++
		}
	}
	for _, g := range groups {
		slices.SortFunc(g.adds, func(a, b wantedAdd) int { return cmp.Compare(a.row, b.row) })
	}
	return results, groups
}

// unread drops the adds that have been read, and the row groups that have no others.
func unread(groups []*fetchTask) []*fetchTask {
	for _, g := range groups {
		g.adds = slices.DeleteFunc(g.adds, wantedAdd.isRead)
	}
	return slices.DeleteFunc(groups, func(g *fetchTask) bool { return len(g.adds) == 0 })
}

// fetchAdds reads the adds of row groups. These may belong to other checkpoints, but the limits of c apply.
func (c *Checkpoint) fetchAdds(ctx context.Context, groups []*fetchTask, mode fetchMode, as addReader) error {
	if err := planFetches(ctx, groups, mode); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	f := c.newFetcher(ctx)
	defer f.close()
	tasks := func(ctx context.Context) iter.Seq2[*fetchTask, error] { return startTasks(ctx, f, groups) }
	if slices.ContainsFunc(groups, func(g *fetchTask) bool { return g.file.remote != nil }) {
		tasks = prefetched(tasks, nil)
	}
	workers := c.o.Workers
	limit := newPageLimit(workers)
	for _, g := range groups {
		workers = min(workers, limit.readers(seekerBytes(g.recall(g.plan.chunks), g.hasFewAdds())))
	}
	read := func(ctx context.Context, t *fetchTask) (struct{}, error) { return struct{}{}, t.read(ctx, as) }
	for _, err := range stopping(ordered.Map(ctx, workers, tasks, read, nil), stop) {
		if err != nil {
			return err
		}
	}
	return nil
}

// startTasks cuts row groups into tasks of a limited size, and requests the pages of remote ones.
func startTasks(ctx context.Context, f *fetcher, groups []*fetchTask) iter.Seq2[*fetchTask, error] {
	return func(yield func(*fetchTask, error) bool) {
		for _, g := range groups {
			rows := g.rows()
			for rest := g.adds; len(rest) > 0; {
				t := &fetchTask{rowGroup: g.rowGroup, adds: rest, plan: g.plan, picks: g.hasFewAdds()}
				err := t.start(ctx, f, rows)
				if !yield(t, err) || err != nil {
					return
				}
				rest, rows = rest[len(t.adds):], rows[len(t.adds):]
			}
		}
	}
}

// start drops the adds for which the task has no room, and requests the pages of the others. rows has the row of each
// add in t.adds.
func (t *fetchTask) start(ctx context.Context, f *fetcher, rows []int64) (err error) {
	defer t.file.recovered(&err)
	set, err := f.planRows(ctx, t.rowGroup, t.plan.chunks, rows, t.picks)
	if err != nil {
		return err
	}
	t.adds = t.adds[:len(rowsBefore(rows, set.to))]
	if t.file.remote != nil {
		t.pages, err = f.fetch(ctx, set, nil, 0)
	}
	return err
}

// hasFewAdds reports whether the adds of a task for a whole row group should be picked.
func (t *fetchTask) hasFewAdds() bool {
	return int64(len(t.adds)) <= t.file.GroupRows(t.group)/pickedShare
}

// rows returns the row of each add.
func (t *fetchTask) rows() []int64 {
	rows := make([]int64, len(t.adds))
	for i, add := range t.adds {
		rows[i] = add.row
	}
	return rows
}

// read sets the results of the task's adds.
func (t *fetchTask) read(ctx context.Context, as addReader) (err error) {
	defer t.pages.release()
	defer t.file.recovered(&err)
	r := newSeeker(t.plan)
	defer r.close()
	file := t.file.with(beginCall(ctx), t.pages.held)
	rows := slices.Compact(t.rows())
	chunks, err := t.locate(file.File, t.plan.chunks, rows[len(rows)-1]+1)
	if err != nil {
		return err
	}
	if err := r.open(file, chunks, rows, t.picks, t.c.o); err != nil {
		return err
	}
	for i, add := range t.adds {
		if err := ctx.Err(); err != nil {
			return err
		}
		if i > 0 && add.row == t.adds[i-1].row { // it was selected twice
			first := t.adds[i-1].result
			*add.result = fetchedAdd{line: bytes.Clone(first.line), add: first.add}
			continue
		}
		result, err := as(r, add.row)
		if err != nil {
			return err
		}
		*add.result = result
	}
	t.keepTinyChunks()
	return nil
}

// tinyChunk is the size of a column chunk with one value for all rows, or with none.
const tinyChunk = 512

// keepTinyChunks saves later tasks from reading such chunks again. They lie between the larger ones, so each would take
// a read of its own, or join two reads across the pages in between.
func (t *fetchTask) keepTinyChunks() {
	if t.pages.held == nil || t.plan.hasKept.Swap(true) {
		return
	}
	for _, c := range t.plan.chunks {
		if c.Bytes > tinyChunk {
			continue
		}
		if data, _ := t.pages.held.View(c.Offset, int(c.Bytes)); data != nil {
			t.file.remote.Keep(c.Offset, bytes.Clone(data))
		}
	}
}
