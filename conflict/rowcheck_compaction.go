package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// onlyRearranges reports whether the winner moved rows between files and did nothing else to data. It must add and
// remove files, all with dataChange false. In addition, its operation must be one that moves rows, or it must have
// recorded where its rows went. The flags alone excuse nothing, because people set dataChange=false for other purposes,
// too.
func (r *rowCheck) onlyRearranges() bool {
	if len(r.w.CDC) > 0 || !r.w.rearranged() || len(r.unclearFiles()) > 0 {
		return false
	}
	switch r.w.operation {
	case "OPTIMIZE", "REORG":
		return true
	}
	return r.w.Info != nil && r.w.Info.Get(compactionKey) != nil || hasSortings(r.w.Info)
}

// unaffected reports whether a winner that only moved rows doesn't affect the loser. This is so if the loser only adds
// new files, or if it neither read nor removes any file that the winner removed.
func (r *rowCheck) unaffected(removed []*changedFile) bool {
	t := r.t
	touched := t.txn.ReadWholeTable
	for _, f := range removed {
		if t.read.adds.get(f.path) != nil { // the loser adds the file again: its rows would be in the table twice
			return false
		}
		touched = touched || t.read.files[f.path] != nil || t.read.removes.get(f.path) != nil
	}
	return !touched || t.read.removes.len() == 0
}

// A compactionGroup is a file that a compaction adds, with its sources. It is immutable.
type compactionGroup struct {
	CompactedFile
	offsets []int64 // where the rows of each source begin in the file
	rows    int64   // number of rows that went into the file

	// sorting is set if the rows changed their order. The group's files are then sorting.Files. Of the other fields,
	// only Sources is set.
	sorting *Sorting
}

// paths returns the files that the compaction adds for a group, and then those that it removes.
func (g *compactionGroup) paths() []string {
	paths := []string{g.Path}
	if g.sorting != nil {
		paths = slices.Clone(g.sorting.Files)
	}
	for _, s := range g.Sources {
		paths = append(paths, s.Path)
	}
	return paths
}

// groupsOf returns the groups of a record. Its descriptors have the sizes of the vectors, so no vector is read.
func groupsOf(files []CompactedFile) []*compactionGroup {
	groups := make([]*compactionGroup, len(files))
	for i, f := range files {
		g := &compactionGroup{CompactedFile: f, offsets: make([]int64, len(f.Sources))}
		for k, s := range f.Sources {
			g.offsets[k] = g.rows
			g.rows += s.NumRecords - deletedRows(s.DeletionVector)
		}
		groups[i] = g
	}
	return groups
}

// leftOut returns the rows of a source that the compacted file lacks. It checks that the sources have as many live rows
// as that file.
func (r *rowCheck) leftOut(
	ctx context.Context, g *compactionGroup, source int, compacted *action.Add,
) (*deletionvector.Vector, error) {
	s := g.Sources[source]
	v, err := r.vector(ctx, s.DeletionVector)
	if err != nil {
		return nil, err
	}
	if last, ok := v.Max(); ok && last >= s.NumRecords {
		return nil, fmt.Errorf("the vector of source %s names row %d of %d", s.Path, last, s.NumRecords)
	}
	if n, ok := colstats.Statistics(compacted.Stats).NumRecords(); !ok || n != g.rows {
		return nil, fmt.Errorf("%s has %d rows by its statistics, its sources %d", g.Path, n, g.rows)
	}
	return v, nil
}

// locate returns where some rows of a source are in the compacted file. They must not be among those left out.
func (g *compactionGroup) locate(source int, left, rows *deletionvector.Vector) (*deletionvector.Vector, error) {
	earlier := deletionvector.Source{NumRecords: g.offsets[source]} // stands for all sources before this one
	own := deletionvector.Source{NumRecords: g.Sources[source].NumRecords, Deleted: left}
	moved, _, err := deletionvector.Rebase([]deletionvector.Source{earlier, own}, 1, rows)
	return moved, err
}

// Reasons why marks cannot be moved.
var (
	errCompactionOff = errors.New("option Compaction is off")
	errNoRecord      = errors.New("the compaction does not record what became of the file's rows")
	errOtherVector   = errors.New("both sides saw the file with different deletion vectors")
	errShrunk        = errors.New("a deletion vector restored deleted rows")
	errRowsBack      = errors.New("rows that were deleted while the compaction ran are back in its file")
	errNoVectors     = errors.New("the table has no deletion vectors enabled")
	errBringsBack    = errors.New("the transaction adds a file again that was compacted")
	errTwoMoves      = errors.New("the winner rearranges its rows too")
	errRedefines     = errors.New("the transaction replaces the table, and the compacted file may not fit its schema")
	errNothingLeft   = errors.New("every row of the compacted file has been deleted")
)

// marksRows reports whether the transaction may write deletion vectors.
func (t *candidate) marksRows() bool { return allowsMarks(t.protocol, t.metadata) }

// marksOf returns the deleted rows of a source, f, before and after the side that didn't compact it.
func (r *rowCheck) marksOf(
	ctx context.Context, f *changedFile, source CompactionSource,
) (before, after *deletionvector.Vector, err error) {
	t := r.t
	own := t.read.removes.get(f.path)
	switch {
	case own.Key().DV != f.remove.Key().DV:
		return nil, nil, errOtherVector
	case !t.marksRows():
		return nil, nil, errNoVectors
	}
	if before, err = r.vector(ctx, own.DeletionVector); err != nil {
		return nil, nil, err
	}
	// All rows, unless that side added the file again.
	after = deletionvector.Range(0, source.NumRecords)
	switch {
	case t.read.adds.get(f.path) != nil:
		after, err = r.ownVector(ctx, f.path)
	case f.add != nil:
		after, err = r.vector(ctx, f.add.DeletionVector)
	}
	if err == nil && !before.SubsetOf(after) {
		err = errShrunk
	}
	return before, after, err
}

// taken returns the rows that one side deleted from a source, f, while the other side compacted it, by their positions
// in the compacted file of the group. planned has the rows that the compacted file lacks after the compaction.
func (r *rowCheck) taken(
	ctx context.Context, f *changedFile, g *compactionGroup, source int, compacted *action.Add, planned edit,
) (*deletionvector.Vector, error) {
	before, after, err := r.marksOf(ctx, f, g.Sources[source])
	if err != nil {
		return nil, err
	}
	left, err := r.leftOut(ctx, g, source, compacted)
	if err != nil {
		return nil, err
	}
	// The compacted file must lack exactly the rows that were deleted before: they were left out, or are marked there.
	if !left.SubsetOf(before) {
		return nil, errShrunk
	}
	marked, err := g.locate(source, left, before.AndNot(left))
	if err != nil {
		return nil, err
	}
	if planned.live(marked).Cardinality() > 0 {
		return nil, errRowsBack
	}
	// No overlap: before has all rows that were left out.
	return g.locate(source, left, after.AndNot(before))
}

// A sourcePlace is the position of a source in its group.
type sourcePlace struct {
	g      *compactionGroup
	source int
}

func placesOf(groups []*compactionGroup) map[dataFile]sourcePlace {
	places := map[dataFile]sourcePlace{}
	for _, g := range groups {
		for i, s := range g.Sources {
			places[dataFileOf(s.Path)] = sourcePlace{g, i}
		}
	}
	return places
}

// followCompaction lets a loser that changed rows commit after a winner that compacted their files. The rows that the
// loser deleted from a source are deleted from the file that contains the source's rows now.
func (r *rowCheck) followCompaction(ctx context.Context, removed []*changedFile) error {
	record, err := r.w.compactionRecord()
	if err != nil || len(record.places) == 0 && !hasSortings(r.w.Info) {
		for _, f := range removed {
			f.note = errors.Join(errNoRecord, err).Error()
		}
		return nil
	}
	sorted, sortedPlaces := r.c.sortings.of(r.w)
	if r.t.ignoresSortings {
		sorted = nil
	}
	edits, clash := map[dataFile]edit{}, false
	for _, f := range removed {
		p := sortedPlaces[f.path]
		if !slices.Contains(sorted, p.g) {
			p = record.places[f.path]
		}
		switch {
		case r.t.read.removes.get(f.path) != nil:
			err = r.moveMarks(ctx, f, p.g, p.source, edits)
		case r.t.read.adds.get(f.path) != nil:
			err = errBringsBack
		}
		if err != nil {
			return r.unsettled(ctx, f, err)
		}
		clash = clash || f.clash != nil
	}
	if !clash {
		r.settleAll()
		r.edits = edits
		return nil
	}
	r.allAdds = true // the conflict is over a removed file
	return nil
}

// moveMarks plans the edits that make the loser change a compacted file instead of one of its sources.
func (r *rowCheck) moveMarks(
	ctx context.Context, f *changedFile, g *compactionGroup, source int, edits map[dataFile]edit,
) error {
	if g == nil || f.add != nil {
		return errNoRecord
	}
	if r.t.changesMetadata && r.t.txn.ReadWholeTable { // readers open a file even if all its rows are marked
		return errRedefines
	}
	if g.sorting != nil {
		return r.moveSortedMarks(ctx, f, g, source, edits)
	}
	target := r.file(dataFileOf(g.Path))
	if target == nil || target.add == nil {
		return errNoRecord
	}
	e, err := r.editOf(ctx, target, edits)
	if err != nil {
		return err
	}
	moved, err := r.taken(ctx, f, g, source, target.add, e)
	if err != nil {
		return err
	}
	if overlap := deletionvector.OverlapOf(moved, e.deleted, nil); overlap.Count > 0 {
		f.clash = r.sameRows(f, overlap)
		return nil
	}
	edits[f.path] = edit{}
	if moved.Cardinality() > 0 {
		edits[target.path] = e.deleting(moved)
	}
	return nil
}

// editOf returns the planned edit of a file that the winner added, or one that leaves the file as it is.
func (r *rowCheck) editOf(ctx context.Context, target *changedFile, edits map[dataFile]edit) (edit, error) {
	if e, ok := edits[target.path]; ok {
		return e, nil
	}
	theirs, err := r.vector(ctx, target.add.DeletionVector)
	return edit{theirs: target.add, deleted: theirs}, err
}

// keepCompaction lets a loser that is a compaction commit after a winner that changed rows of its sources. The rows
// that the winner deleted from a source are deleted from the file that the loser adds. Groups for which that is
// impossible may be left out.
func (r *rowCheck) keepCompaction(ctx context.Context, removed []*changedFile) error {
	lost := map[*compactionGroup]bool{}
	groups, changed := r.changedSources(removed)
	for _, g := range groups {
		ok, err := r.takeMarks(ctx, g, changed[g])
		if err != nil {
			return err
		}
		if !ok {
			lost[g] = true
		}
	}
	if len(lost) == 0 || len(lost) == len(r.t.compacted) || !r.c.partial {
		return nil
	}
	r.kept = slices.DeleteFunc(slices.Clone(r.t.compacted), func(g *compactionGroup) bool { return lost[g] })
	for g := range lost { // the sources stay as the winners left them
		for _, name := range g.paths() {
			path := dataFileOf(name)
			if f := r.file(path); f != nil && f.remove != nil && r.t.read.removes.get(path) != nil {
				r.settleFile(f)
			}
			r.edits[path] = edit{}
		}
	}
	return nil
}

// changedSources returns the loser's groups of which the winner removed a source, and these sources.
func (r *rowCheck) changedSources(
	removed []*changedFile,
) (groups []*compactionGroup, changed map[*compactionGroup][]*changedFile) {
	t := r.t
	if t.sources == nil {
		t.sources = placesOf(t.compacted)
	}
	for _, f := range removed {
		g := t.sources[f.path].g
		if g == nil || f.remove == nil || t.read.removes.get(f.path) == nil {
			continue
		}
		if changed[g] == nil {
			groups = append(groups, g)
		}
		put(&changed, g, append(changed[g], f))
	}
	return groups, changed
}

// ownEdit returns the edit that leaves a new file of the loser as it is.
func (r *rowCheck) ownEdit(ctx context.Context, path dataFile) (edit, error) {
	if v, ok := r.t.vectors[path]; ok && r.t.inherited[path] == nil {
		return edit{deleted: v, moved: r.t.moved[path]}, nil
	}
	v, err := r.ownVector(ctx, path)
	return edit{deleted: v}, err
}

// takeMarks plans the edits that delete from the loser's compacted file what the winner deleted from its sources. It
// reports whether that is possible.
func (r *rowCheck) takeMarks(ctx context.Context, g *compactionGroup, changed []*changedFile) (ok bool, err error) {
	if g.sorting != nil {
		return r.takeSortedMarks(ctx, g, changed)
	}
	target := dataFileOf(g.Path)
	e, unreadable := r.ownEdit(ctx, target)
	ok = true
	for _, f := range changed {
		var moved *deletionvector.Vector
		err := cmp.Or(unreadable, r.cannotTake(f))
		if err == nil {
			moved, err = r.taken(ctx, f, g, r.t.sources[f.path].source, r.t.read.adds.get(target), e)
		}
		if err == nil {
			e = e.deleting(moved)
			continue
		}
		if err := r.unsettled(ctx, f, err); err != nil {
			return false, err
		}
		ok = false
	}
	if !ok {
		return false, nil
	}
	if e.deletedRows() == g.rows {
		for _, f := range changed {
			f.note = errNothingLeft.Error()
		}
		return false, nil
	}
	for _, f := range changed {
		r.settleFile(f)
		r.edits[f.path] = edit{theirs: f.add}
	}
	if e.deletedRows() > 0 {
		r.edits[target] = e
	}
	return true, nil
}

// cannotTake returns why the winner's change of a source can't become marks in the loser's files, or nil.
func (r *rowCheck) cannotTake(f *changedFile) error {
	switch {
	case !r.c.o.Compaction:
		return errCompactionOff
	case f.add == nil && r.w.rearranged():
		return errTwoMoves
	}
	return nil
}

// takenFromSorted is like taken for a group that was sorted. The result is parallel to the files of the group.
func (r *rowCheck) takenFromSorted(
	ctx context.Context, f *changedFile, g *compactionGroup, source int,
) ([]*deletionvector.Vector, error) {
	before, after, err := r.marksOf(ctx, f, g.Sources[source])
	if err != nil {
		return nil, err
	}
	marked := after.AndNot(before)
	moved, err := g.sorting.Locate(g.Sources[source].Path, marked)
	if err != nil {
		return nil, err
	}
	var found int64
	for _, v := range moved {
		found += v.Cardinality()
	}
	if len(moved) != len(g.sorting.Files) || found != marked.Cardinality() {
		return nil, fmt.Errorf("the sorting has located %d of %d rows, in %d of %d files",
			found, marked.Cardinality(), len(moved), len(g.sorting.Files))
	}
	return moved, nil
}

// moveSortedMarks is like moveMarks for a winner's group that was sorted.
func (r *rowCheck) moveSortedMarks(
	ctx context.Context, f *changedFile, g *compactionGroup, source int, edits map[dataFile]edit,
) error {
	moved, err := r.takenFromSorted(ctx, f, g, source)
	if err != nil {
		return err
	}
	for i, path := range g.sorting.Files {
		if moved[i].Cardinality() == 0 {
			continue
		}
		target := r.file(dataFileOf(path))
		if target.add == nil {
			return target.unclear
		}
		e, err := r.editOf(ctx, target, edits)
		if err != nil {
			return err
		}
		if overlap := deletionvector.OverlapOf(moved[i], e.deleted, nil); overlap.Count > 0 {
			f.clash = r.sameRows(f, overlap)
			return nil
		}
		edits[target.path] = e.deleting(moved[i])
	}
	edits[f.path] = edit{}
	return nil
}

// takeSortedMarks is like takeMarks for a group that was sorted.
func (r *rowCheck) takeSortedMarks(ctx context.Context, g *compactionGroup, changed []*changedFile) (bool, error) {
	marked := make([]edit, len(g.sorting.Files))
	for i, path := range g.sorting.Files {
		file := dataFileOf(path)
		marked[i] = edit{deleted: r.t.vectors[file], moved: r.t.moved[file]}
	}
	for _, f := range changed {
		var moved []*deletionvector.Vector
		err := r.cannotTake(f)
		if err == nil {
			moved, err = r.takenFromSorted(ctx, f, g, r.t.sources[f.path].source)
		}
		if err != nil {
			return false, r.unsettled(ctx, f, err)
		}
		for k, v := range moved {
			marked[k] = marked[k].deleting(v)
		}
	}
	var left int64
	for i, path := range g.sorting.Files {
		rows, _ := colstats.Statistics(r.t.read.adds.get(dataFileOf(path)).Stats).NumRecords()
		left += rows - marked[i].deletedRows()
	}
	if left == 0 {
		return false, r.unsettled(ctx, changed[0], errNothingLeft)
	}
	for _, f := range changed {
		r.settleFile(f)
		r.edits[f.path] = edit{theirs: f.add}
	}
	for i, path := range g.sorting.Files {
		if marked[i].deletedRows() > 0 {
			r.edits[dataFileOf(path)] = marked[i]
		}
	}
	return true, nil
}
