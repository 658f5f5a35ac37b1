package fileindex

import (
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file reads the outlines of a stream of batches.

// Outlines are read for outlineFiles at a time, however large the batches are. That takes two round trips, and 10 to
// 20 MB. Fewer would leave a line of 1 Gbit/s idle.
const (
	outlineFiles  = 32 << 10
	outlinesAhead = 4
)

// An outline is a file of a stream.
type outline struct {
	batch    *source
	position int // among all files of the stream
	add      *action.Add
}

// tell tells of the files that the program keeps of a stream. refOf returns false for a file that has been replaced.
func (f *following) tell(
	ctx context.Context, all func(context.Context) batches, refOf func(add *action.Add, position int) (Ref, bool),
) error {
	kept := func(ctx context.Context) iter.Seq2[[]*outline, error] { return f.kept(all(ctx)) }
	read := func(ctx context.Context, files []*outline) ([]*outline, error) {
		return files, setAdds(ctx, files, selectionOps.Outline)
	}
	for outlines, err := range ordered.Map(ctx, outlinesAhead, kept, read, nil) {
		if err != nil {
			return err
		}
		for files := range slices.Chunk(outlines, decodeFiles) { // which bounds the whole adds in memory
			if err := setAdds(ctx, f.lackingRecords(files), selectionOps.Decode); err != nil {
				return err
			}
			for _, file := range files {
				if ref, live := refOf(file.add, file.position); live {
					f.to.Add(file.add, ref)
				}
				file.add = nil
			}
		}
	}
	return nil
}

// kept yields the files that the program keeps, without their adds.
func (f *following) kept(all batches) iter.Seq2[[]*outline, error] {
	return func(yield func([]*outline, error) bool) {
		var scratch vectorized.Scratch
		var files []*outline
		first := 0
		for b, err := range all {
			var r vectorized.Result
			if err == nil {
				r, err = f.program.Eval(b, &scratch)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			batch := &source{first: first, end: first + b.Len(), adds: b.Adds()}
			first = batch.end
			for row := range colstats.EachSet(r.May) {
				files = append(files, &outline{batch: batch, position: batch.first + row})
				if len(files) < outlineFiles {
					continue
				}
				if !yield(files, nil) {
					return
				}
				files = nil
			}
		}
		yield(files, nil)
	}
}

// lackingRecords returns the files for which the follower misses the number of rows. That is so if a checkpoint has
// statistics only as text, or an empty struct.
func (f *following) lackingRecords(files []*outline) (lacking []*outline) {
	for _, file := range files {
		if len(file.add.Stats) <= len("{}") && f.to.NeedsRecords(file.add) {
			lacking = append(lacking, file)
		}
	}
	return lacking
}

// setAdds reads the adds of some files together.
func setAdds(
	ctx context.Context, files []*outline, read func(context.Context, []colstats.Selection) ([]*action.Add, error),
) error {
	var selections []colstats.Selection
	var rows []int
	for i, file := range files {
		rows = append(rows, file.position-file.batch.first)
		if i == len(files)-1 || files[i+1].batch != file.batch {
			selections = append(selections, file.batch.adds.Select(rows))
			rows = rows[:0]
		}
	}
	adds, err := read(ctx, selections)
	for i, add := range adds {
		files[i].add = add
	}
	return err
}
