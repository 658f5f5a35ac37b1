package fileindex

import (
	"context"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/vectorized"
)

// stream gives selections the files of the checkpoint that their programs keep, without a column in memory. Unlike the
// scan of a snapshot, it reads neither paths nor commits. Programs on the same columns share their batches.
func (s *stored) stream(ctx context.Context, selections []*selection) (failures, error) {
	if s.streaming.Add(-1) == 0 { // the columns that take the memory may be out of use by now
		s.facts.dropColumns()
	}
	failed := failures{}
	for _, alike := range byLayout(selections) {
		err := s.streamAlike(ctx, alike, failed)
		s.noteRead(err)
		if err != nil {
			return nil, err
		}
	}
	return failed, nil
}

func byLayout(selections []*selection) (groups [][]*selection) {
	for _, s := range selections {
		i := slices.IndexFunc(groups, func(group []*selection) bool {
			return slices.Equal(group[0].program.Layout().Demands, s.program.Layout().Demands)
		})
		if i < 0 {
			groups = append(groups, []*selection{s})
		} else {
			groups[i] = append(groups[i], s)
		}
	}
	return groups
}

// streamAlike is stream for selections with the same layout.
func (s *stored) streamAlike(ctx context.Context, selections []*selection, failed failures) error {
	scan := checkpoint.Scan{Layout: selections[0].program.Layout(), Stats: s.stats, Prune: pruneForAll(selections)}
	var scratch vectorized.Scratch
	var wanted []colstats.Selection
	var files []int // the positions of the wanted adds, among those that the scan yields
	hits := map[*selection][]bounds.Hit{}
	first := 0
	for b, err := range s.checkpoint.Batches(ctx, scan) {
		if err != nil {
			return err
		}
		var kept []uint64
		for _, one := range selections {
			gather.Progress(ctx)
			if one.abandoned.Load() || failed[one] != nil {
				continue
			}
			r, err := one.program.Eval(b, &scratch)
			if err != nil {
				failed[one] = err
				continue
			}
			hits[one] = bounds.AppendHits(hits[one], first, r)
			if len(hits[one]) > one.maxFiles {
				failed[one] = errManyFiles
				continue
			}
			kept = unite(kept, r.May)
		}
		rows := slices.Collect(colstats.EachSet(kept))
		wanted = append(wanted, b.Adds().Select(rows))
		for _, row := range rows {
			files = append(files, first+row)
		}
		first += b.Len()
	}
	maps.DeleteFunc(hits, func(one *selection, _ []bounds.Hit) bool { return failed[one] != nil })
	if len(hits) == 0 {
		return nil
	}
	adds, err := decodeAdds(ctx, wanted, files)
	if err != nil {
		return err
	}
	distribute(adds, hits)
	return nil
}

// distribute gives each selection the adds of its hits.
func distribute(adds map[int]storedAdd, hits map[*selection][]bounds.Hit) {
	var wanted []int
	for _, own := range hits {
		for _, hit := range own {
			wanted = append(wanted, hit.File)
		}
	}
	slices.Sort(wanted)
	share(adds, wanted)
	for one, own := range hits {
		for _, hit := range own {
			one.files = append(one.files, adds[hit.File].survivor(hit))
		}
	}
}

// pruneForAll returns a [checkpoint.Scan].Prune that keeps what any of the selections may need.
func pruneForAll(selections []*selection) func(*colstats.Batch) []uint64 {
	return func(b *colstats.Batch) (kept []uint64) {
		for _, s := range selections {
			may := s.program.Prune()(b)
			if may == nil { // it keeps all
				return nil
			}
			kept = unite(kept, may)
		}
		return kept
	}
}

// unite adds a bitmap to a union, which is nil or has the same length.
func unite(union, bitmap []uint64) []uint64 {
	if union == nil {
		return slices.Clone(bitmap)
	}
	for i, word := range bitmap {
		union[i] |= word
	}
	return union
}
