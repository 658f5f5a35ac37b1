package change

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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
			s.newFiles = fileindex.NewPending(colstats.Options{Zone: s.x.Table.Zone})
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

// combinedFiles sets two bounds. Files are combined once that saves as many as combining this number would, in all
// partitions together. And a file is only combined with others that add this fraction to its rows, so that large files
// are seldom copied.
const combinedFiles = 16

// combineSmallFiles combines small new files that this change, or the reads before it, had to search. It gets the files
// of the change, and returns those to search instead. No row changes. So the change data of earlier changes stays
// right: the files from which it is read stay in the store until the transaction ends.
func (x *execution) combineSmallFiles(ctx context.Context, files []File) ([]File, error) {
	combinedBytes := min(cmp.Or(x.o.Files.FileBytes, filecache.MaxHeld), filecache.MaxHeld)
	groups := x.sandbox.takeSmallFiles(combinedBytes / combinedFiles)
	if len(groups) == 0 {
		return files, nil
	}
	err := eachFile(ctx, maxOpenFiles, groups, func(ctx context.Context, small []File) error {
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

// takeSmallFiles returns the groups that are worth combining, among the files that were searched since its last call.
// It leaves out files with copies of the version's rows, which change data must tell from new rows.
func (s *Sandbox) takeSmallFiles(maxBytes int64) (groups [][]File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	byPartition := map[string][]File{}
	for _, path := range slices.Sorted(maps.Keys(s.searched)) {
		f := File{Add: s.added[path]}
		if f.Add != nil && s.hasNewRows[path] && f.Size <= maxBytes {
			key := live.PartitionKey(f.PartitionValues)
			byPartition[key] = append(byPartition[key], f)
		}
	}
	clear(s.searched)
	saved := 0
	for _, files := range byPartition {
		if small := withoutLargeFiles(files); len(small) > 1 {
			groups = append(groups, small)
			saved += len(small) - 1
		}
	}
	if saved < combinedFiles-1 {
		return nil
	}
	return groups
}

// withoutLargeFiles drops the largest file, as long as the others would add too little to it.
func withoutLargeFiles(files []File) []File {
	slices.SortStableFunc(files, func(a, b File) int { return cmp.Compare(writtenRows(a), writtenRows(b)) })
	var smaller int64 // rows
	kept := 0
	for i, f := range files {
		rows := writtenRows(f)
		if rows <= smaller*combinedFiles {
			kept = i + 1
		}
		smaller += rows
	}
	return files[:kept]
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
		n, err := w.CopyRows(source, f.Add, datafile.ReadOptions{Tracking: v.TracksRows(), Zone: v.Zone})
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
