package compaction

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/sink"
)

// takeMarks makes a group stand for its sources as they are in a newer version, whose files are given by path. It
// returns how many more rows the new files lack, or false if the group has to be given up.
//
// If a source has left the table, all its rows are deleted from the new files. That is right whether the rows were
// deleted or moved, because the group no longer removes the source.
func (c *compactor) takeMarks(
	ctx context.Context, g *group, files map[string]*action.Add,
) (marks int64, ok bool, err error) {
	differs := func(f *action.Add) bool { return files[f.Path] == nil || files[f.Path].Key() != f.Key() }
	if !slices.ContainsFunc(g.sources, differs) {
		return 0, true, nil
	}
	records := g.numRecords()
	if len(records) == 0 || !c.mayMark() {
		return 0, false, nil
	}
	var kept, changed []*action.Add
	var goneRows, keptRows int64
	vectors := map[string]*deletionvector.Vector{}
	for _, old := range g.sources {
		now := files[old.Path]
		if now == nil {
			vectors[old.Path] = deletionvector.Range(0, records[old.Path])
			goneRows += records[old.Path] - deletedRows(old)
			continue
		}
		kept = append(kept, now)
		keptRows += records[old.Path] - deletedRows(now)
		if differs(old) {
			changed = append(changed, now)
			marks += deletedRows(now) - deletedRows(old)
		}
	}
	if keptRows <= goneRows {
		return 0, false, nil
	}
	if err := c.readVectors(ctx, changed, vectors); err != nil {
		return 0, false, err
	}
	if g.moves != nil {
		ok, err = g.moves.markAll(vectors)
	} else {
		ok, err = c.markMerged(ctx, g, vectors)
	}
	if ok {
		g.setSources(kept)
	}
	return marks + goneRows, ok, err
}

// mayMark reports whether new files may have deletion vectors. Some writers set the property without the feature.
func (c *compactor) mayMark() bool {
	supported := slices.Contains(c.txn.Protocol.WriterFeatures, "deletionVectors")
	return supported && c.txn.Metadata.Enabled("delta.enableDeletionVectors")
}

// numRecords returns how many rows each source has, by path. It returns none if it is unknown where the rows went.
func (g *group) numRecords() map[string]int64 {
	records := map[string]int64{}
	switch {
	case g.moves != nil:
		for path, s := range g.moves.sources {
			records[path] = s.numRecords()
		}
	case g.record != nil:
		for _, s := range g.record.Sources {
			records[s.Path] = s.NumRecords
		}
	}
	return records
}

// vectorReads is the number of deletion vectors that are read at once.
const vectorReads = 32

// readVectors reads the deletion vectors of some files into a map, by path.
func (c *compactor) readVectors(
	ctx context.Context, files []*action.Add, into map[string]*deletionvector.Vector,
) error {
	i := 0
	for v, err := range ordered.Map(ctx, vectorReads, ordered.Items(files), c.vectorOf, nil) {
		if err != nil {
			return err
		}
		into[files[i].Path] = v
		i++
	}
	return nil
}

// markMerged gives the file of a merged group a deletion vector. vectors has what some sources lack by now, by path.
// It returns false if rows were restored, which the file lacks.
func (c *compactor) markMerged(
	ctx context.Context, g *group, vectors map[string]*deletionvector.Vector,
) (ok bool, err error) {
	var asRead []*action.Add
	for _, s := range g.record.Sources {
		if _, changed := vectors[s.Path]; changed {
			asRead = append(asRead, &action.Add{Path: s.Path, DeletionVector: s.DeletionVector})
		}
	}
	skipped := map[string]*deletionvector.Vector{}
	if err := c.readVectors(ctx, asRead, skipped); err != nil {
		return false, err
	}
	if g.marked == nil {
		g.marked = map[string]*deletionvector.Vector{}
	}
	var earlier deletionvector.Source // stands for all sources before the current one
	var parts []*deletionvector.Vector
	for _, s := range g.record.Sources {
		if now, changed := vectors[s.Path]; changed {
			own := deletionvector.Source{NumRecords: s.NumRecords, Deleted: skipped[s.Path]}
			if !own.Deleted.SubsetOf(now) {
				return false, nil
			}
			sources := []deletionvector.Source{earlier, own}
			if g.marked[s.Path], _, err = deletionvector.Rebase(sources, 1, now.AndNot(own.Deleted)); err != nil {
				return false, err
			}
		}
		if part := g.marked[s.Path]; part.Cardinality() > 0 {
			parts = append(parts, part)
		}
		earlier.NumRecords += s.NumRecords - deletedRows(&action.Add{DeletionVector: s.DeletionVector})
	}
	if len(parts) == 0 { // the committer would take the record of such a group for a mistake
		return false, nil
	}
	g.adds[0], err = c.withVector(ctx, g.adds[0], unionOf(parts))
	return err == nil, err
}

// unionOf joins at least one vector. It joins halves, because each union copies its inputs.
func unionOf(parts []*deletionvector.Vector) *deletionvector.Vector {
	if len(parts) == 1 {
		return parts[0]
	}
	half := len(parts) / 2
	return unionOf(parts[:half]).Union(unionOf(parts[half:]))
}

// withVector writes a deletion vector, and returns the add of a new file with it. After an error, it returns add.
func (c *compactor) withVector(ctx context.Context, add *action.Add, v *deletionvector.Vector) (*action.Add, error) {
	o := deletionvector.PackOptions{Prefix: filename.PrefixFor(c.txn.Metadata)}
	files, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{v}, o)
	if err != nil {
		return add, err
	}
	if err := sink.Put(ctx, c.table.Source.Table, files[0].Path, files[0].Data); err != nil {
		return add, filename.Wrap("writing deletion vectors to", files[0].Path, err)
	}
	marked := *add
	marked.DeletionVector = &descriptors[0]
	marked.Stats = colstats.Widen(add.Stats)
	return &marked, nil
}
