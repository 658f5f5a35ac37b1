package fileindex

import (
	"cmp"
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Batch has some fields of consecutive files that a program keeps. It may be empty.
type Batch struct {
	*storedadds.Columns
	// Facts has the statistics that the program demands. It may have further files, which the program excludes:
	// [storedadds.Columns.Row] finds a file in it. It is nil if an index has answered from memory.
	Facts *colstats.Batch

	result *vectorized.Result // by the rows of Facts; nil if all rows of all files match
}

// Verdict returns the program's verdict on a file of the columns.
func (b *Batch) Verdict(i int) vectorized.Verdict {
	if b.result == nil {
		return vectorized.All
	}
	return b.result.Verdict(b.Row(i))
}

// MatchesAll reports whether the verdict on each file is All.
func (b *Batch) MatchesAll() bool { return b.result == nil || slices.Equal(b.result.All, b.result.May) }

// EachBatch is like [Scan], but visits only some fields of the files, as columns. A nil program keeps all files, and
// o.Prune is ignored. Only the columns of a batch stay valid after its visit. An error of visit is returned as it is.
//
// The workers of the scan have found the survivors, so their verdicts need no further goroutine. Without one, an error
// of visit ends the scan at once, even if the store doesn't respond.
func EachBatch(
	ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o deltalog.BatchOptions,
	fields storedadds.Fields, visit func(*Batch) error,
) error {
	return visitBatches(ctx, p, prunedBatches(ctx, s, p, o, storedadds.Request{Fields: fields}), visit)
}

// EachPruned is like [EachBatch], for callers that evaluate the facts themselves, because they have several programs or
// need the excluded files, too. The columns have at least the files that o.Prune keeps, or all files if it is nil.
// Don't call [Batch.Verdict]. The fields must not be [storedadds.Whole].
func EachPruned(
	ctx context.Context, s *deltalog.Snapshot, layout *colstats.Layout, o deltalog.BatchOptions,
	fields storedadds.Fields, visit func(*Batch) error,
) error {
	return visitBatches(ctx, nil, s.BatchesWith(ctx, layout, o, storedadds.Request{Fields: fields}), visit)
}

// prunedBatches returns the batches of a scan that reads some fields of the adds that a program keeps. p may be nil.
func prunedBatches(
	ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o deltalog.BatchOptions, r storedadds.Request,
) batches {
	o.Stats.Lines = o.Stats.Lines || r.Fields.Has(storedadds.Whole)
	o.Prune = nil
	if p == nil {
		return s.BatchesWith(ctx, noColumns, o, r)
	}
	if !r.ToEnd || !keepsAll(ctx, p) { // without it, a remote scan requests the fields in its first round trip
		o.Prune = p.Prune()
	}
	return s.BatchesWith(ctx, p.Layout(), o, r)
}

// visitBatches runs a program, which may be nil, on a stream.
func visitBatches(ctx context.Context, p *vectorized.Program, files batches, visit func(*Batch) error) error {
	var scratch vectorized.Scratch
	for facts, err := range files {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		b := &Batch{Columns: cmp.Or(facts.Columns, &storedadds.Columns{Len: facts.Len()}), Facts: facts}
		if p != nil {
			result, err := p.Eval(facts, &scratch)
			if err != nil {
				return err
			}
			b.result = &result
			b.KeepRows(result.May)
		}
		if err := b.completeAdds(ctx); err != nil {
			return err
		}
		if err := visit(b); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// completeAdds reads the whole adds that were requested, but that the scan has left out.
func (b *Batch) completeAdds(ctx context.Context) error {
	var unread []int
	for i, add := range b.Adds {
		if add == nil {
			unread = append(unread, i)
		}
	}
	adds, err := b.readAdds(ctx, unread)
	for i, add := range adds {
		b.Adds[unread[i]] = add
	}
	return err
}

// completeColumns reads some fields from the lines of a batch whose stream delivers no columns.
func (b *Batch) completeColumns(ctx context.Context, fields storedadds.Fields) error {
	if b.Facts.Columns != nil {
		return nil
	}
	files := make([]int, b.Len)
	for i := range files {
		files[i] = i
	}
	adds, err := b.readAdds(ctx, files)
	if err != nil {
		return err
	}
	places := b.Places
	b.Columns = storedadds.FromAdds(adds, fields)
	b.Places = places
	return nil
}

// readAdds reads the adds that selectAdds selects.
func (b *Batch) readAdds(ctx context.Context, files []int) ([]*action.Add, error) {
	if len(files) == 0 {
		return nil, nil
	}
	return colstats.DecodeAdds(ctx, []colstats.Selection{b.selectAdds(files)})
}

// selectAdds selects the whole adds of some files, which ascend. The scan must have had the option Lines.
func (b *Batch) selectAdds(files []int) colstats.Selection {
	rows := make([]int, len(files))
	for i, file := range files {
		rows[i] = b.Row(file)
	}
	return b.Facts.Adds().Select(rows)
}
