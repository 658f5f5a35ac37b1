package fileindex

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Match is a file in which rows may match.
type Match struct {
	Add *action.Add
	All bool // every row of the file matches. It needs a program with verdicts
}

// A survivor is a file that a program has kept in an index.
type survivor struct {
	add *action.Add
	all bool

	line     []byte // while add is nil
	key      key
	added    int64 // the version; 0 for a file of the checkpoint
	doubtful bool  // see [recent.mayBeDropped]
}

// batches are files in log order, with the facts that a program needs.
type batches = iter.Seq2[*colstats.Batch, error]

// Scan returns the files of a snapshot that a program keeps, in log order. The caller may change them.
func Scan(ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o colstats.Options) ([]Match, error) {
	var matches []Match
	if err := ScanParts(ctx, s, p, o, collectIn(&matches)); err != nil {
		return nil, err
	}
	return matches, nil
}

// PartFiles is the least number of files in a part that isn't the last. Their whole adds take tens of megabytes.
const PartFiles = 1 << 14

// A PartVisitor gets the next files of a selection, and may keep and change them. It is called at least once. If first
// is set, it must forget the earlier parts: a selection begins again if the checkpoint turns out to be damaged.
type PartVisitor = func(part []Match, first bool) error

// collectIn returns a visitor that keeps all files.
func collectIn(all *[]Match) PartVisitor {
	return func(part []Match, first bool) error {
		if first {
			*all = part
		} else {
			*all = append(*all, part...)
		}
		return nil
	}
}

// A Shield keeps the error of a visitor away from the selection that calls it, where it could pass for damage of the
// checkpoint or for a failure of the store.
type Shield struct {
	Err error // of the last visit
}

var errVisitFailed = errors.New("the visitor has failed")

// hide records the result of a visit, and returns what the selection may see of it.
func (s *Shield) hide(err error) error {
	s.Err = err
	if err != nil {
		return errVisitFailed
	}
	return nil
}

// ScanParts is like [Scan], but visits the files in parts, so that its memory doesn't grow with their number.
func ScanParts(
	ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o colstats.Options, visit PartVisitor,
) error {
	var shield Shield
	shielded := func(part []Match, first bool) error { return shield.hide(visit(part, first)) }
	err := s.WithFallback(ctx, func(s *deltalog.Snapshot) error { // damage may show only when adds are read
		files := prunedBatches(ctx, s, p, deltalog.BatchOptions{Stats: o}, storedadds.Request{Fields: storedadds.Whole})
		return visitSurvivors(ctx, p, files, shielded)
	})
	return cmp.Or(shield.Err, err)
}

// ScanPaths is like [Scan], for callers that need only the paths. These cost a hundredth of whole adds.
func ScanPaths(ctx context.Context, s *deltalog.Snapshot, p *vectorized.Program, o colstats.Options) ([]string, error) {
	var paths []string
	files := s.Batches(ctx, p.Layout(), deltalog.BatchOptions{Stats: o, Prune: p.Prune(), Paths: true})
	err := eachKept(ctx, p, files, func(b *colstats.Batch, rows []int, _ vectorized.Result) error {
		for _, row := range rows {
			path, err := b.Path(row)
			if err != nil {
				return err
			}
			paths = append(paths, path)
		}
		return nil
	})
	return paths, err
}

// ScanNamed returns the adds of a snapshot whose paths are wanted, in log order. It reads only the paths of the other
// files. The caller may change the adds.
func ScanNamed(
	ctx context.Context, s *deltalog.Snapshot, o colstats.Options, wanted func(path string) bool,
) (adds []*action.Add, err error) {
	o.Lines = true
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		adds, err = readNamed(ctx, s.Batches(ctx, noColumns, deltalog.BatchOptions{Stats: o, Paths: true}), wanted)
		return err
	})
	return adds, err
}

var noColumns = &colstats.Layout{Table: &schema.Table{}}

// readNamed returns the adds of a stream whose paths are wanted.
func readNamed(ctx context.Context, files batches, wanted func(path string) bool) ([]*action.Add, error) {
	var selections []colstats.Selection
	for b, err := range files {
		if err != nil {
			return nil, err
		}
		rows, err := rowsNamed(b, wanted)
		if err != nil {
			return nil, err
		}
		selections = append(selections, b.Adds().Select(rows))
	}
	return colstats.DecodeAdds(ctx, selections)
}

func rowsNamed(b *colstats.Batch, wanted func(path string) bool) (rows []int, _ error) {
	for row := range b.Len() {
		path, err := b.Path(row)
		if err != nil {
			return nil, err
		}
		if wanted(path) {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// eachKept visits the batches of which a program keeps some rows. The rows are valid only during the call.
func eachKept(
	ctx context.Context, p *vectorized.Program, files batches,
	visit func(b *colstats.Batch, rows []int, r vectorized.Result) error,
) error {
	var rows []int
	_, err := p.Scan(ctx, files, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		rows = slices.AppendSeq(rows[:0], colstats.EachSet(r.May))
		if len(rows) == 0 {
			return nil
		}
		return visit(b, rows, r)
	})
	return err
}

// visitSurvivors runs a program on a stream whose batches have columns, and visits the files that it keeps.
func visitSurvivors(ctx context.Context, p *vectorized.Program, files batches, visit PartVisitor) error {
	var part nextPart
	parts := 0
	visitNext := func(matches []Match) error {
		parts++
		return visit(matches, parts == 1)
	}
	err := eachKept(ctx, p, files, func(facts *colstats.Batch, _ []int, r vectorized.Result) error {
		if len(part.files) >= PartFiles {
			if err := part.end(ctx, visitNext); err != nil {
				return err
			}
		}
		b := &Batch{Columns: facts.Columns, Facts: facts, result: &r}
		b.KeepRows(r.May)
		part.add(b)
		return nil
	})
	if err != nil {
		return err
	}
	return part.end(ctx, visitNext)
}

// A nextPart collects files, so that the adds which their stream hasn't decoded are read together.
type nextPart struct {
	files  []Match // some lack their adds
	unread []colstats.Selection
}

// add appends the files of a batch.
func (p *nextPart) add(b *Batch) {
	p.files = slices.Grow(p.files, b.Len)
	var unread []int
	for i := range b.Len {
		add := storedadds.Sparse[*action.Add](b.Adds).At(i)
		if add == nil {
			unread = append(unread, i)
		}
		p.files = append(p.files, Match{Add: add, All: b.Verdict(i) == vectorized.All})
	}
	p.unread = append(p.unread, b.selectAdds(unread))
}

// end reads the missing adds, visits the files, and begins an empty part.
func (p *nextPart) end(ctx context.Context, visit func([]Match) error) error {
	adds, err := colstats.DecodeAdds(ctx, p.unread)
	if err != nil {
		return err
	}
	files := p.files
	*p = nextPart{}
	for i := range files {
		if files[i].Add == nil {
			files[i].Add, adds = adds[0], adds[1:]
		}
	}
	return visit(files)
}

// matchesOf returns the matches for survivors that have their adds.
func matchesOf(survivors []survivor) []Match {
	matches := make([]Match, len(survivors))
	for i, s := range survivors {
		matches[i] = Match{Add: s.add, All: s.all}
	}
	return matches
}
