package conflict

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/vectorized"
)

// SelectFiles returns the files of a snapshot in which a read may match a row, in log order. It adds the read to Reads,
// and the files to ReadFiles unless it has them. The caller may change the adds.
//
// The snapshot must be the one that was passed to [Transaction.ReadFrom]. Set Env first, if at all. On error the
// transaction is unchanged.
func (t *Transaction) SelectFiles(ctx context.Context, s *deltalog.Snapshot, read Read) (_ []*action.Add, err error) {
	defer recoverTo(&err)
	if s == nil || t.Metadata == nil || t.ReadVersion != s.Version || t.Metadata.ID != s.Metadata.ID {
		return nil, invalid("to select files, first call ReadFrom with the same snapshot")
	}
	alone := *t
	alone.Reads = []Read{read}
	p := Engine{}.checker().newProbe(&alone, s.Metadata)
	if err := p.mistake(); err != nil {
		return nil, err
	}
	files, err := p.stats.keptAdds(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("conflict: selecting the files of version %d: %w", s.Version, err)
	}
	if !t.lacksReadFiles() { // otherwise the files of earlier reads are unknown, and must stay so
		t.ReadFiles = t.listed.appendNew(t.ReadFiles, files)
	}
	t.Reads = append(t.Reads, read)
	if t.selected == nil {
		t.selected = make(map[string]string, len(files))
	}
	for _, f := range files {
		t.selected[f.Path] = f.DeletionVector.UniqueID()
	}
	return files, nil
}

// keptAdds returns the files of a snapshot that a question keeps. It reads only these as whole actions.
func (q *question) keptAdds(ctx context.Context, s *deltalog.Snapshot) (files []*action.Add, err error) {
	o := deltalog.BatchOptions{Stats: colstats.Options{Lines: true}, Prune: q.Prune()}
	_, err = q.Scan(ctx, s.Batches(ctx, q.Layout(), o), func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		kept := slices.Collect(colstats.EachSet(r.May))
		if len(kept) == 0 {
			return nil
		}
		lines, err := b.Lines(kept)
		if err != nil {
			return err
		}
		for _, line := range lines {
			a, err := action.Parse(line)
			if err != nil {
				return err
			}
			files = append(files, a.(*action.Add)) // a batch has nothing else
		}
		return nil
	})
	return files, err
}

// A readIndex finds the files in Transaction.ReadFiles. The caller may change that list, so positions are only hints.
type readIndex struct {
	positions map[string]int // by path
	indexed   int            // how many files of the list have been entered
}

// appendNew appends the files that a list doesn't have. The result is never nil, which would mean that the files that
// were read are unknown.
func (x *readIndex) appendNew(read []ReadFile, files []*action.Add) []ReadFile {
	if len(read) == 0 {
		read = make([]ReadFile, 0, len(files))
	}
	for i := x.indexed; i < len(read); i++ {
		put(&x.positions, read[i].Path, i)
	}
	x.indexed = len(read)
	for _, f := range files {
		vector := f.DeletionVector.UniqueID()
		if i := x.positions[f.Path]; i < len(read) && read[i].Path == f.Path && read[i].DeletionVector == vector {
			continue
		}
		read = append(read, ReadFile{Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: vector})
	}
	return read
}
