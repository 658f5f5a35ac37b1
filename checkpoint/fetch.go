package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file fetches selected adds. It plans each row group, cuts the wanted rows into tasks, requests the pages of all
// tasks together, and decodes the tasks in parallel.

// A selection names rows that hold adds.
type selection struct {
	rowGroup
	rows []int64
}

// A wantedAdd is a row to read, and the place for its line.
type wantedAdd struct {
	row  int64
	line *[]byte
}

// A fetchTask reads adds of one row group.
type fetchTask struct {
	rowGroup
	adds  []wantedAdd // in the order of their rows
	plan  *fetchPlan
	picks bool // the adds are so few that their values are copied out of the pages one by one
	planned
}

// pickedShare is the share of a row group, as a divisor, beyond which decoding whole pages is faster than picking.
const pickedShare = 16

// ReadAll implements [storedadds.Selection].
func (s *selection) ReadAll(ctx context.Context, all []storedadds.Selection) ([][]byte, error) {
	lines, groups := byRowGroup(all)
	var mode fetchMode
	for len(groups) > 0 {
		err := s.c.fetchAdds(ctx, groups, mode)
		switch {
		case ctx.Err() != nil:
			return nil, fmt.Errorf("checkpoint: %w", ctx.Err())
		case err == nil:
			mode.withStruct = true // only adds without a text of statistics are left
		case !mode.withoutIndex && (errors.Is(err, leaf.ErrIndex) || errors.Is(err, leaf.ErrCorrupt)):
			mode.withoutIndex = true // a wrong index may also point into the middle of a page
		default:
			return nil, err
		}
		groups = unread(groups)
	}
	return lines, nil
}

// byRowGroup returns the places for the lines of selections, and a task for each row group that fills them.
func byRowGroup(all []storedadds.Selection) (lines [][]byte, groups []*fetchTask) {
	total := 0
	for _, s := range all {
		total += len(s.(*selection).rows)
	}
	lines = make([][]byte, total)
	next := 0
	known := map[rowGroup]*fetchTask{}
	for _, one := range all {
		s := one.(*selection)
		g := known[s.rowGroup]
		if g == nil {
			g = &fetchTask{rowGroup: s.rowGroup}
			known[s.rowGroup] = g
			groups = append(groups, g)
		}
		for _, row := range s.rows {
			g.adds = append(g.adds, wantedAdd{row: row, line: &lines[next]})
			next++
		}
	}
	for _, g := range groups {
		slices.SortFunc(g.adds, func(a, b wantedAdd) int { return cmp.Compare(a.row, b.row) })
	}
	return lines, groups
}

// unread drops the adds that have their line, and the row groups that have no others.
func unread(groups []*fetchTask) []*fetchTask {
	for _, g := range groups {
		g.adds = slices.DeleteFunc(g.adds, func(a wantedAdd) bool { return *a.line != nil })
	}
	return slices.DeleteFunc(groups, func(g *fetchTask) bool { return len(g.adds) == 0 })
}

// fetchAdds reads the adds of row groups. These may belong to other checkpoints, but the limits of c apply.
func (c *Checkpoint) fetchAdds(ctx context.Context, groups []*fetchTask, mode fetchMode) error {
	if err := planFetches(ctx, groups, mode); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	w := ahead.NewWindow(ctx, c.scanBytes())
	defer w.Close()
	tasks := func(ctx context.Context) iter.Seq2[*fetchTask, error] { return startTasks(ctx, w, groups) }
	if slices.ContainsFunc(groups, func(g *fetchTask) bool { return g.file.far != nil }) {
		tasks = inAdvance(tasks)
	}
	workers := c.o.Workers
	limit := newPageLimit(workers)
	for _, g := range groups {
		workers = min(workers, limit.readers(g.plan.pageBytes))
	}
	read := func(ctx context.Context, t *fetchTask) (struct{}, error) { return struct{}{}, t.read(ctx) }
	for _, err := range ordered.Map(ctx, workers, tasks, read, nil) {
		if err != nil {
			stop() // before the loop ends: it waits for what is being read
			return err
		}
	}
	return nil
}

// startTasks cuts row groups into tasks of a limited size, and requests the pages of remote ones.
func startTasks(ctx context.Context, w *ahead.Window, groups []*fetchTask) iter.Seq2[*fetchTask, error] {
	return func(yield func(*fetchTask, error) bool) {
		for _, g := range groups {
			picks := int64(len(g.adds)) <= g.file.GroupRows(g.group)/pickedShare
			for rest := g.adds; len(rest) > 0; {
				n, ranges := g.plan.cut(rest, picks)
				t := &fetchTask{rowGroup: g.rowGroup, adds: rest[:n], plan: g.plan, picks: picks}
				rest = rest[n:]
				var err error
				// Streams would read pages that no add needs, so they are only for ranges that are too large to hold.
				t.planned, err = g.file.fetch(ctx, w, ranges, mostPageBytes)
				if !yield(t, err) || err != nil {
					return
				}
			}
		}
	}
}

// fetchRun replaces cursorRun for selected adds, whose neighbors are rarely wanted.
const fetchRun = 32

// open opens the columns of the plan.
func (t *fetchTask) open(r *rowReader) error {
	rows := make([]int64, len(t.adds))
	for i, add := range t.adds {
		rows[i] = add.row
	}
	rows = slices.Compact(rows)
	file := t.file.with(t.planned)
	for i, c := range r.cursors() {
		if t.picks && t.streams == nil {
			if err := c.pick(file, t.plan.chunks[i], rows, t.c.o); err != nil {
				return err
			}
		}
		if c.col == nil {
			c.open(file, t.plan.chunks[i], t.c.o)
			c.col.Sparse()
		}
		c.run = fetchRun
	}
	return nil
}

// read sets the lines of the task's adds, except of those that need a struct which the plan leaves out.
func (t *fetchTask) read(ctx context.Context) (err error) {
	defer t.held.Release()
	defer recovered(t.file.name, &err)
	r := rowReaderOf(t.plan.root)
	defer r.close()
	if err := t.open(r); err != nil {
		return err
	}
	text := r.action.cursor(t.plan.requiredText)
	current := int64(0)
	for i, add := range t.adds {
		if err := ctx.Err(); err != nil {
			return err
		}
		if add.row < current { // it was selected twice
			*add.line = bytes.Clone(*t.adds[i-1].line)
			continue
		}
		if err := r.seek(current, add.row); err != nil {
			return err
		}
		current = add.row
		if text != nil {
			there, err := text.there()
			if err != nil {
				return err
			}
			if !there {
				continue
			}
		}
		line, err := r.next(nil)
		if err != nil {
			return err
		}
		if line == nil {
			return r.path.fail(corrupt("row %d has an add without a path", add.row))
		}
		*add.line = bytes.Clone(line)
		current++
	}
	return nil
}
