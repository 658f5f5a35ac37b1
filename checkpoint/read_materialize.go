package checkpoint

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// This file has the last step, late materialization. It reads the paths of the adds that are left, or the fields that
// the caller has requested. It leaves out the adds that a later commit has replaced.

// materializes reports whether the scan has this step.
func (s *Scan) materializes() bool { return s.Seen != nil || s.Paths || s.decodesAdds() }

// materializesAll reports whether the step reads all adds that the scan doesn't prune by footers and pages. A caller
// that counts adds needs that, too, because any of them may be dead.
func (s *Scan) materializesAll() bool {
	return s.Seen != nil && s.Left != nil || s.Prune == nil && s.materializes()
}

// decodesAdds reports whether the caller has requested some fields.
func (s *Scan) decodesAdds() bool { return s.request.Fields != 0 }

// decodesWhole reports whether the caller has requested whole adds.
func (s *Scan) decodesWhole() bool { return s.request.Fields.Has(storedadds.Whole) }

// readsPaths reports whether the step reads any paths.
func (s *Scan) readsPaths() bool {
	return s.Seen != nil || s.Paths || s.request.Fields.Has(storedadds.Path|storedadds.Whole)
}

// dropsExcluded reports whether the adds that Prune excludes must leave their batches. Without its path, such an add
// can't be told from a dead one.
func (s *Scan) dropsExcluded() bool {
	return (s.Seen != nil || s.decodesAdds()) && s.Left == nil && !s.materializesAll() && !s.request.AllRows
}

// isMaterialized reports whether the step has read a selection.
func (s *selection) isMaterialized() bool { return s.paths != nil || s.columns != nil }

// addsToMaterialize returns the adds that the step reads.
func (p *piece) addsToMaterialize(s *selection) []int {
	switch {
	case s.isMaterialized() || !p.scan.materializes():
		return nil
	case p.scan.materializesAll():
		return firstNumbers(s.batch.Len())
	}
	return listBits(s.kept)
}

// materialize reads what the caller needs of some adds, and drops the adds that Seen reports. After an error, the
// selection is unchanged.
func (p *piece) materialize(s *selection, adds []int, r *seeker) (err error) {
	if len(adds) == 0 {
		return nil
	}
	left := &survivors{adds: adds, rows: r.nextRows(len(adds))}
	var paths arrow.Array
	var columns *storedadds.Columns
	if p.scan.decodesAdds() {
		columns, err = p.readFields(left, r)
	} else {
		paths, err = p.readPaths(left, r)
	}
	if err != nil {
		return err
	}
	if p.scan.Seen != nil { // all adds of the batch were read: settle has dropped any others
		p.countDead(s, left.adds)
		s.keepOnly(left.adds)
		s.kept = bitset.Range(0, len(left.adds))
	}
	if columns != nil {
		columns.Places = nil
		if columns.Len < s.batch.Len() {
			columns.Places = left.adds
		}
	}
	s.paths, s.columns = paths, columns
	return nil
}

// survivors are some adds of a selection, and their rows in the row group.
type survivors struct {
	adds []int
	rows []int64
}

// keep drops all survivors but some. It doesn't change the old lists, which are shared.
func (s *survivors) keep(indexes []int) {
	if len(indexes) == len(s.adds) {
		return
	}
	kept := survivors{adds: make([]int, len(indexes)), rows: make([]int64, len(indexes))}
	for i, at := range indexes {
		kept.adds[i], kept.rows[i] = s.adds[at], s.rows[at]
	}
	*s = kept
}

// readPaths materializes only the paths.
func (p *piece) readPaths(left *survivors, r *seeker) (arrow.Array, error) {
	paths := array.NewBinaryBuilder(p.scan.memory, p.group.pathType())
	defer paths.Release()
	live, err := p.eachLive(left.rows, r, nil, func(_ int, path []byte) error {
		if paths.Len() == 0 {
			paths.Reserve(len(left.rows))
			paths.ReserveData(p.group.roomForPaths(len(left.rows), path))
		}
		paths.Append(path)
		return nil
	})
	if err != nil {
		return nil, err
	}
	left.keep(live)
	return paths.NewArray(), nil
}

// eachLive visits the adds in some rows that Seen doesn't report, and returns their indexes, which the caller must not
// change. vectors is nil unless the seeker has read the deletion vectors of these rows before.
func (p *piece) eachLive(
	rows []int64, r *seeker, vectors *storedadds.Sparse[*action.DeletionVector], visit func(i int, path []byte) error,
) (live []int, _ error) {
	var dead []int // they are few
	pathBytes := 0
	for i, row := range rows {
		path, err := r.pathAt(row)
		if err != nil {
			return nil, err
		}
		if seen := p.scan.Seen; seen != nil {
			var vector []byte
			if vectors == nil {
				vector, err = r.vectorAt(row)
			} else if v := vectors.At(i); v != nil {
				vector = []byte(v.UniqueID())
			}
			if err != nil {
				return nil, err
			}
			if seen(path, vector) {
				dead = append(dead, i)
				continue
			}
		}
		pathBytes += len(path)
		if pathBytes > maxBatchText {
			return nil, r.path.fail(corrupt("paths of more than %d bytes in one batch", maxBatchText))
		}
		if err := visit(i, path); err != nil {
			return nil, err
		}
	}
	return firstNumbersBut(len(rows), dead), nil
}

// pathBytes returns the memory of an average path, by the footer.
func (g *groupPlan) pathBytes() int64 {
	paths := g.chunk(g.path)
	usual, _ := paths.RowBytes(g.mostAdds())
	return usual
}

// roomForPaths returns the memory to reserve for n paths. The first path keeps a wrong footer from reserving much.
func (g *groupPlan) roomForPaths(n int, first []byte) int {
	return int(min(int64(n)*min(g.pathBytes(), 2*int64(len(first))), maxBatchText))
}

// pathType returns the type of an array of paths.
func (f *filePlan) pathType() arrow.BinaryDataType {
	if f.path.ArrowType().ID() == arrow.STRING {
		return arrow.BinaryTypes.String
	}
	return arrow.BinaryTypes.Binary
}

// countDead counts the adds of a selection that aren't live.
func (p *piece) countDead(s *selection, live []int) {
	if dead := s.batch.Len() - len(live); dead > 0 {
		p.counts.dead += int64(dead)
		p.counts.excluded[byCommits] += int64(bitset.Count(s.kept) - bitset.Count(takeBits(s.kept, live)))
	}
}

// batches returns the batches of a piece that has passed all steps. The caller releases them.
func (p *piece) batches() (batches []*colstats.Batch) {
	if !p.readsGroup() {
		for _, s := range p.selections {
			s.batch.Retain()
			batches = append(batches, s.batch)
		}
		return batches
	}
	pathPages := p.newPathPages()
	for _, s := range p.selections {
		b := p.batchOf(s, pathPages)
		if p.scan.decodesAdds() {
			b.Columns = cmp.Or(s.columns, new(storedadds.Columns))
		}
		batches = append(batches, b)
	}
	return batches
}

// batchOf returns the facts of a selection with its paths and whole adds. Those that no step has read are read on
// demand. The caller releases the batch.
func (p *piece) batchOf(s *selection, pathPages *ahead.Partial) *colstats.Batch {
	var files colstats.Raw
	switch {
	case s.paths == nil:
		files.LatePaths = p.latePaths(s, pathPages)
	case p.scan.Seen == nil:
		s.paths.Retain()
		files.LatePaths = &somePaths{others: p.latePaths(s, pathPages), adds: listBits(s.kept), paths: s.paths}
	default:
		files.Path = s.paths
	}
	if p.scan.Stats.Lines {
		files.LateLines = &lateLines{rowGroup: p.group.id(), call: p.scan.call, at: s.at}
	}
	return s.batch.WithFiles(&files)
}

// somePaths has the paths of some adds of a batch, and reads the others on demand.
type somePaths struct {
	others *latePaths
	adds   []int
	paths  arrow.Array // of adds
}

func (s *somePaths) Path(add int) (string, error) {
	i, known := add, add < len(s.adds) && s.adds[add] == add
	if !known {
		i, known = slices.BinarySearch(s.adds, add)
	}
	if !known {
		return s.others.Path(add)
	}
	path := text(s.paths, i)
	return unsafe.String(unsafe.SliceData(path), len(path)), nil
}

func (s *somePaths) Release() {
	s.others.Release()
	s.paths.Release()
}
