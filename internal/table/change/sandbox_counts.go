package change

import (
	"slices"

	"github.com/deltaskip/deltaskip/deletionvector"
)

// A change in a sandbox may rewrite or remove the files of an earlier one. The commit has only the files that are left,
// so the counts of written and copied rows come from those files, and not from the sums over the changes.

// A copiedFile is a new file that has copies of the version's rows.
type copiedFile struct {
	origin  string                 // the path of the version's file that had the rows
	updated *deletionvector.Vector // the rows that are no copies, because an update has patched them
}

// noteCopies notes the files to which an edit has copied rows of the version. The caller holds mu.
func (s *Sandbox) noteCopies(f File, e *fileEdit) {
	from, isCopy := s.copies[f.Path]
	if !isCopy {
		from.origin = f.Path
	}
	updated := from.updated
	gone := e.allDeleted
	if e.patched {
		updated = updated.Union(e.newlyDeleted)
		gone = nil
	}
	var positions []int64 // of the updated rows, counted from the start of the next file
	for row := range updated.AndNot(gone).All() {
		positions = append(positions, row-gone.Rank(row))
	}
	for _, add := range e.copies {
		rows := writtenRows(File{Add: add})
		n, _ := slices.BinarySearch(positions, rows)
		s.copies[add.Path] = copiedFile{from.origin, deletionvector.Of(positions[:n]...)}
		positions = positions[n:]
		for i := range positions {
			positions[i] -= rows
		}
	}
}

// countNewFiles gives the result and the history the counts of the new files that the commit has.
func (s *Sandbox) countNewFiles() {
	var written, copied int64
	rewritten := map[string]bool{}
	for path, add := range s.written {
		if s.added[path] == nil {
			continue
		}
		rows := writtenRows(File{Add: add})
		written += rows
		if c, isCopy := s.copies[path]; isCopy && rows > c.updated.Cardinality() {
			copied += rows - c.updated.Cardinality()
			rewritten[c.origin] = true
		}
	}
	s.x.result.RowsCopied = copied
	s.x.result.FilesRewritten = len(rewritten)
	s.outputRows = written
}
