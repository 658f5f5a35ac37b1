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

// withPrevious yields the actions of one kind that have to be converted from the previous checkpoint, then the later
// ones.
func withPrevious[A action.Action](
	ctx context.Context, w *writer, kind string, later iter.Seq2[A, error],
) iter.Seq2[A, error] {
	if w.s.Previous == nil {
		return later
	}
	return func(yield func(A, error) bool) {
		for split, err := range w.s.Previous.splitActions(ctx, w.reuse.converted, kind, w.s.Seen) {
			var a A
			if err == nil {
				a, err = parseAs[A](split.line)
				if err != nil {
					err = fmt.Errorf("the previous checkpoint: %w", err)
				}
			}
			if add, ok := any(a).(*action.Add); ok && err == nil && len(split.stats) > 0 {
				add.Stats = string(split.stats)
			}
			if !yield(a, err) || err != nil {
				return
			}
		}
		later(yield)
	}
}

// A splitAction is a line of JSON, and the statistics that it leaves out. It is valid only until the next iteration.
type splitAction struct{ line, stats []byte }

// splitActions is like [Checkpoint.lines], but spares the statistics of Parquet files from being quoted and unquoted.
func (c *Checkpoint) splitActions(
	ctx context.Context, files []*parquetFile, kind string, seen Seen,
) iter.Seq2[splitAction, error] {
	kinds := []string{kind}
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
		if err := eachGroup(ctx, files, c.actionGroups(files, kinds), visit); err != nil {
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
