package fileindex

import (
	"cmp"
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A FileVisitor gets a file in which rows may match. It must not keep the pointer, which would keep a batch alive.
type FileVisitor = func(*storedadds.File, vectorized.Verdict) error

// List is like [Scan], but visits one file at a time, with only the fields that a reader needs.
//
// The workers of the scan have found the survivors, so their verdicts need no further goroutine. Without one, an error
// of visit ends the scan at once, even if the store doesn't respond.
func List(ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, visit FileVisitor) error {
	var scratch vectorized.Scratch
	for b, err := range prunedBatches(ctx, s, p, colstats.Options{}, storedadds.ReaderFields) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		r, err := p.Eval(b, &scratch)
		if err != nil {
			return err
		}
		if err := visitFiles(ctx, b, r, visit); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// visitFiles visits the survivors of a batch.
func visitFiles(ctx context.Context, b *colstats.Batch, r vectorized.Result, visit FileVisitor) error {
	stored := storedadds.Adds(b.Adds()).Stored()
	if stored == nil || stored.Files() == nil {
		return visitLines(ctx, b, r, visit)
	}
	files := stored.Files()
	for row := range colstats.EachSet(r.May) {
		if err := visit(&files[row], r.Verdict(row)); err != nil {
			return err
		}
	}
	return nil
}

// visitLines is visitFiles for adds that the stream hasn't decoded, such as the adds of commits.
func visitLines(ctx context.Context, b *colstats.Batch, r vectorized.Result, visit FileVisitor) error {
	rows := slices.Collect(colstats.EachSet(r.May))
	if len(rows) == 0 {
		return nil
	}
	adds, err := selectionOps.Decode(ctx, []colstats.Selection{b.Adds().Select(rows)})
	if err != nil {
		return err
	}
	var file storedadds.File
	for i, row := range rows {
		file = storedadds.FileOf(adds[i])
		if err := visit(&file, r.Verdict(row)); err != nil {
			return err
		}
	}
	return nil
}
