package checkpoint

import (
	"context"
	"fmt"
	"iter"

	"github.com/deltaskip/deltaskip/action"
)

// This file reads the files of the previous checkpoint whose rows can't be copied.
//
// Statistics are nearly all of their bytes. The text goes from its column to ours as it is, and our typed columns are
// parsed from it. The other writer's typed columns are only used without a text: they don't show which values are in
// doubt, and some writers round them.

// adds yields the adds that have to be converted from the previous checkpoint, then the later ones.
func (w *writer) adds(ctx context.Context) iter.Seq2[*action.Add, error] {
	if w.s.Previous == nil {
		return w.s.Adds
	}
	return func(yield func(*action.Add, error) bool) {
		for split, err := range w.s.Previous.splitAdds(ctx, w.reuse.converted, w.s.Seen) {
			var a *action.Add
			if err == nil {
				a, err = parseAs[*action.Add](split.line)
				if err != nil {
					err = fmt.Errorf("the previous checkpoint: %w", err)
				}
			}
			if err == nil && len(split.stats) > 0 {
				a.Stats = string(split.stats)
			}
			if !yield(a, err) || err != nil {
				return
			}
		}
		w.s.Adds(yield)
	}
}

// removes is like adds, for tombstones.
func (w *writer) removes(ctx context.Context) iter.Seq2[*action.Remove, error] {
	if w.s.Previous == nil {
		return w.s.Removes
	}
	return func(yield func(*action.Remove, error) bool) {
		for r, err := range w.s.Previous.removesIn(ctx, w.reuse.converted, w.s.Seen) {
			if !yield(r, err) || err != nil {
				return
			}
		}
		w.s.Removes(yield)
	}
}

// A splitAction is a line of JSON, and the statistics that it leaves out. It is valid only until the next iteration.
type splitAction struct{ line, stats []byte }

// splitAdds is like [Checkpoint.lines], but spares the statistics of Parquet files from being quoted and unquoted.
func (c *Checkpoint) splitAdds(ctx context.Context, files []*parquetFile, seen Seen) iter.Seq2[splitAction, error] {
	kinds := []string{"add"}
	return func(yield func(splitAction, error) bool) {
		whole := func(line []byte, err error) bool { return yield(splitAction{line: line}, err) }
		if c.text != nil && !c.text.lines(ctx, kinds, seen, whole) {
			return
		}
		visit := func(ctx context.Context, g *actionGroup) (bool, error) {
			r := g.readers[0]
			r.splitStats()
			return c.groupLines(ctx, g, seen, func(line []byte, err error) bool {
				return yield(splitAction{line: line, stats: r.statsText}, err)
			})
		}
		if err := c.eachGroup(ctx, files, c.actionGroups(files, kinds), visit); err != nil {
			yield(splitAction{}, err)
		}
	}
}

// parseAs parses an action of a checkpoint that must have type A.
func parseAs[A action.Action](line []byte) (A, error) {
	a, err := action.Parse(line)
	typed, ok := a.(A)
	switch {
	case err != nil:
		return typed, fmt.Errorf("%w: %w", ErrCorrupt, err)
	case !ok:
		return typed, corrupt("an action of another kind: %s", a.Name())
	}
	return typed, nil
}
