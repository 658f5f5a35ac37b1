package change

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Each change in a sandbox may write a file. If each also searched all earlier files, a transaction's time would grow
// with the square of its changes. Two things prevent that. Reads select among the new files by their statistics, as
// among any others. And a change first combines the small files that reads have selected, once they are many.

// newFilesFor returns the new files in which rows may match some reads. The caller holds mu.
func (s *Sandbox) newFilesFor(ctx context.Context, reads []conflict.Read) ([]File, error) {
	if s.newFiles == nil {
		return nil, nil
	}
	program, err := conflict.CompileReads(s.txn.Metadata, s.txn.Env, reads, vectorized.Options{Workers: 1})
	if err != nil {
		return nil, err
	}
	matches, err := s.newFiles.Select(ctx, program)
	if err != nil {
		return nil, fmt.Errorf("selecting among the transaction's own files: %w", err)
	}
	files := make([]File, len(matches))
	for i, m := range matches {
		files[i].Add = s.added[m.Add.Path] // it may have got a deletion vector, for which the statistics still hold
		s.searched[m.Add.Path] = true
	}
	return files, nil
}

// applyFiles makes the adds and removes among some actions part of the sandbox. After an error, nothing has changed.
// The caller holds mu.
func (s *Sandbox) applyFiles(actions []action.Action) error {
	if changes := s.changesOfNewFiles(actions); len(changes) > 0 {
		if s.newFiles == nil {
			s.newFiles = fileindex.NewPending(colstats.Options{Zone: s.x.table.Zone})
		}
		if err := s.newFiles.Apply(changes); err != nil {
			return err
		}
	}
	for _, a := range actions {
		switch a := a.(type) {
		case *action.Remove:
			if s.added[a.Path] == nil {
				s.removed[a.Path] = a
				s.touched = append(s.touched, a.Path)
			}
			delete(s.added, a.Path)
		case *action.Add:
			if s.written[a.Path] == nil && s.removed[a.Path] == nil {
				s.written[a.Path] = a
				s.touched = append(s.touched, a.Path)
			}
			s.added[a.Path] = a
		}
	}
	return nil
}

// changesOfNewFiles returns the actions by which new files appear and disappear. A file that is both removed and added
// only gets another deletion vector, and keeps its place in the order.
func (s *Sandbox) changesOfNewFiles(actions []action.Action) (changes []action.Action) {
	isAdded := map[string]bool{}
	isRemoved := map[string]bool{}
	for _, a := range actions {
		switch a := a.(type) {
		case *action.Add:
			isAdded[a.Path] = true
		case *action.Remove:
			isRemoved[a.Path] = true
		}
	}
	for _, a := range actions {
		switch a := a.(type) {
		case *action.Add:
			if !isRemoved[a.Path] {
				changes = append(changes, a)
			}
		case *action.Remove:
			if first := s.written[a.Path]; first != nil && !isAdded[a.Path] {
				changes = append(changes, File{Add: first}.Remove())
			}
		}
	}
	return changes
}

// Files are combined once combinedFiles of them are in one tier, so a row is copied once for each tier.
const (
	tierBits      = 4
	combinedFiles = 1 << tierBits
)

// A tier has the files of a partition whose numbers of rows differ by less than a factor of combinedFiles.
type tier struct {
	partition string
	magnitude int
}

// combineSmallFiles combines small new files that this change, or the reads before it, had to search. It gets the files
// of the change, and returns those to search instead. No row changes. So the change data of earlier changes stays
// right: the files from which it is read stay in the store until the transaction ends.
func (x *execution) combineSmallFiles(ctx context.Context, files []File) ([]File, error) {
	combinedBytes := min(cmp.Or(x.o.Files.FileBytes, filecache.MaxHeld), filecache.MaxHeld)
	full := x.sandbox.takeFullTiers(combinedBytes / combinedFiles)
	if len(full) == 0 {
		return files, nil
	}
	err := eachFile(ctx, maxOpenFiles, full, func(ctx context.Context, small []File) error {
		adds, err := x.copyTogether(ctx, small)
		if err == nil {
			err = x.sandbox.replaceFiles(small, adds)
		}
		if err != nil {
			x.discard(adds)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("combining the transaction's small files: %w", err)
	}
	return x.begin(ctx)
}

// takeFullTiers returns the tiers that are worth combining, among the files that were searched since its last call.
// It leaves out files with copies of the version's rows, which change data must tell from new rows.
func (s *Sandbox) takeFullTiers(maxBytes int64) (full [][]File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	tiers := map[tier][]File{}
	for _, path := range slices.Sorted(maps.Keys(s.searched)) {
		f := File{Add: s.added[path]}
		if f.Add == nil || !s.hasNewRows[path] || f.Size > maxBytes {
			continue
		}
		magnitude := bits.Len64(uint64(writtenRows(f))) / tierBits
		t := tier{partition: live.PartitionKey(f.PartitionValues), magnitude: magnitude}
		tiers[t] = append(tiers[t], f)
	}
	clear(s.searched)
	for _, small := range tiers {
		if len(small) >= combinedFiles {
			full = append(full, small)
		}
	}
	return full
}

// copyTogether writes the live rows of some files of one partition again.
func (x *execution) copyTogether(ctx context.Context, files []File) ([]*action.Add, error) {
	v := x.sandbox.x.view // the change's own view may have new columns, which the sandbox is going to refuse
	w := v.Files.NewMover(ctx, x.store, x.o.Files, files[0].Add)
	defer w.Abort()
	copyRows := func(f File) error {
		source, leave, err := enter(ctx, x.rewriting, v.Source, f.Add, datacolumn.RecodingBytes(f.Add, v.Schema.Fields))
		if err != nil {
			return err
		}
		defer leave()
		n, err := w.CopyRows(source, f.Add, datafile.ReadOptions{Tracking: v.tracksRows(), Zone: v.Zone})
		if want := writtenRows(f) - deletedRows(f); err == nil && n != want {
			err = fmt.Errorf("%d rows were read, and the file has %d", n, want)
		}
		return err
	}
	for _, f := range files {
		if err := copyRows(f); err != nil {
			return nil, filename.Wrap("reading", f.Path, err)
		}
	}
	return w.Close()
}

// writtenRows returns the number of physical rows in a new file. The writer always counts them.
func writtenRows(f File) int64 {
	rows, _ := colstats.Statistics(f.Stats).NumRecords()
	return rows
}

// replaceFiles replaces new files with others that have the same rows.
func (s *Sandbox) replaceFiles(old []File, adds []*action.Add) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	actions := make([]action.Action, 0, len(old)+len(adds))
	for _, f := range old {
		actions = append(actions, f.Remove())
	}
	for _, a := range adds {
		actions = append(actions, a)
		s.hasNewRows[a.Path] = true
	}
	return s.applyFiles(actions)
}
