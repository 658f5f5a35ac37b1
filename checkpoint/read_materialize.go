package checkpoint

import (
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/bitset"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// This file has the last step, late materialization. It reads the paths of the adds that are left, or these adds as a
// whole. It leaves out the ones that a later commit has replaced.

// readsAllPaths reports whether the scan reads the paths of all adds that it doesn't prune by footers and pages. A
// caller that counts adds needs that, too, because any of them may be dead.
func (s *Scan) readsAllPaths() bool {
	return s.Seen != nil && s.Left != nil || s.Prune == nil && s.readsPaths()
}

// decodesAdds reports whether the last step decodes more of each add than its identity.
func (s *Scan) decodesAdds() bool { return s.fields != storedadds.NoFields }

// readsPaths reports whether the scan reads any paths.
func (s *Scan) readsPaths() bool { return s.Seen != nil || s.Paths || s.decodesAdds() }

// dropsExcluded reports whether the adds that Prune excludes must leave their batches. Without its path, such an add
// can't be told from a dead one.
func (s *Scan) dropsExcluded() bool { return (s.Seen != nil || s.decodesAdds()) && !s.readsAllPaths() }

// addsToMaterialize returns the adds whose paths are read.
func (p *piece) addsToMaterialize(s *selection) []int {
	switch {
	case s.paths != nil || s.adds != nil || s.files != nil || !p.scan.readsPaths():
		return nil
	case p.scan.readsAllPaths():
		return firstNumbers(s.batch.Len())
	}
	return listBits(s.kept)
}

// materialize reads what the caller needs of some adds, and drops the adds that Seen reports.
func (p *piece) materialize(s *selection, adds []int, r *seeker) (err error) {
	switch {
	case len(adds) == 0:
	case p.scan.fields == storedadds.AllFields:
		s.adds, err = p.readAdds(s, adds, r)
	case p.scan.fields == storedadds.ReaderFields:
		s.files, err = p.readFiles(s, adds, r)
	default:
		s.paths, err = p.readPaths(s, adds, r)
	}
	return err
}

// readAdds materializes whole adds. Each is allocated by itself, so that it doesn't keep the statistics of others
// alive.
func (p *piece) readAdds(s *selection, adds []int, r *seeker) ([]*action.Add, error) {
	whole := make([]*action.Add, 0, len(adds))
	err := p.keepLive(s, adds, r, func(row int64, _ []byte) error {
		add, err := r.addAt(row)
		whole = append(whole, add)
		return err
	})
	if err != nil {
		return nil, err
	}
	return whole, nil
}

// readFiles materializes the fields that a listing returns.
func (p *piece) readFiles(s *selection, adds []int, r *seeker) ([]storedadds.File, error) {
	files := make([]storedadds.File, 0, len(adds))
	err := p.keepLive(s, adds, r, func(row int64, _ []byte) error {
		files = files[:len(files)+1]
		return r.fileAt(row, &files[len(files)-1])
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

// readPaths materializes only the paths.
func (p *piece) readPaths(s *selection, adds []int, r *seeker) (arrow.Array, error) {
	paths := array.NewBinaryBuilder(p.scan.memory, p.group.pathType())
	defer paths.Release()
	err := p.keepLive(s, adds, r, func(_ int64, path []byte) error {
		if paths.Len() == 0 {
			paths.Reserve(len(adds))
			paths.ReserveData(p.group.roomForPaths(len(adds), path))
		}
		paths.Append(path)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return paths.NewArray(), nil
}

// keepLive drops the adds that Seen reports, and visits the others. It overwrites the list of adds. After an
// error, the selection is unchanged.
func (p *piece) keepLive(s *selection, adds []int, r *seeker, visit func(row int64, path []byte) error) error {
	live := adds[:0]
	pathBytes := 0
	for i, row := range r.nextRows(len(adds)) {
		path, err := r.pathAt(row)
		if err != nil {
			return err
		}
		if seen := p.scan.Seen; seen != nil {
			vector, err := r.vectorAt(row)
			if err != nil {
				return err
			}
			if seen(path, vector) {
				continue
			}
		}
		pathBytes += len(path)
		if pathBytes > maxBatchText {
			return r.path.fail(corrupt("paths of more than %d bytes in one batch", maxBatchText))
		}
		live = append(live, adds[i])
		if err := visit(row, path); err != nil {
			return err
		}
	}
	// With Seen or whole adds, all adds of the batch were read: settle has dropped any others.
	if p.scan.Seen != nil {
		p.countDead(s, live)
		s.keepOnly(live)
		s.kept = bitset.Range(0, len(live))
	}
	return nil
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
		batches = append(batches, p.batchOf(s, pathPages))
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
		files.LateLines = &lateLines{
			rowGroup: p.group.id(), call: p.scan.call, at: s.at, decoded: s.adds, files: s.files,
		}
	}
	return batchOps.WithFiles(s.batch, &files)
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
