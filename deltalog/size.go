package deltalog

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// A Size is the number of a table's files, and their total size.
type Size struct{ Files, Bytes int64 }

// Some operations have file actions that don't change which files the table has.
var (
	// readding lists operations that repeat the adds of existing files, to complete them.
	readding = []string{"COMPUTE STATS", "ROW TRACKING BACKFILL", "ROW TRACKING UNBACKFILL", "DROP FEATURE"}
	// burying lists operations whose removes protect deletion vectors from clean-ups, and belong to no file of the
	// table.
	burying = []string{"Deletion Vector Tombstones"}
	// manual is the operation of commits that may break the rules for all others.
	manual = "Manual Update"
)

// fileCounts counts the file actions of one commit.
type fileCounts struct {
	adds, removes Size
	// These are true if the size of some added or removed file is missing.
	unsizedAdds, unsizedRemoves bool
	rewrites                    bool // some add has dataChange false
}

// count counts an add or remove. size is that of [storedadds.SizeIn].
func (t *fileCounts) count(kind logline.Kind, size int64, dataChange bool) {
	sum, unsized := &t.removes, &t.unsizedRemoves
	if kind == logline.Add {
		sum, unsized = &t.adds, &t.unsizedAdds
		t.rewrites = t.rewrites || !dataChange
	}
	sum.Files++
	sum.Bytes += max(size, 0)
	*unsized = *unsized || size < 0
}

// fileCounts counts the commit's file actions.
func (c *Commit) fileCounts() fileCounts {
	var t fileCounts
	for _, a := range c.adds {
		t.count(logline.Add, storedadds.SizeIn(a.text), a.dataChange)
	}
	for _, r := range c.Removes {
		size := int64(-1)
		if r.Size != nil {
			size = *r.Size
		}
		t.count(logline.Remove, size, r.DataChange)
	}
	return t
}

// after returns the size after a commit with the given counts and operation. It returns nil if only the files
// themselves can tell.
func (s *Size) after(t fileCounts, operation string) *Size {
	switch {
	case operation == manual:
		return nil
	case slices.Contains(readding, operation):
		t.adds, t.unsizedAdds = Size{}, false
	case slices.Contains(burying, operation):
		t.removes, t.unsizedRemoves = Size{}, false
	case t.rewrites && t.removes.Files == 0: // the adds may be of files that the table has
		return nil
	}
	next := Size{s.Files + t.adds.Files - t.removes.Files, s.Bytes + t.adds.Bytes - t.removes.Bytes}
	if t.unsizedAdds || t.unsizedRemoves || next.Files < 0 || next.Bytes < 0 {
		return nil
	}
	return &next
}

// Size counts the files of the snapshot. Of the checkpoint it reads only the sizes, and also the paths if later
// commits have added or removed files.
func (s *Snapshot) Size(ctx context.Context) (size Size, err error) {
	err = s.WithFallback(ctx, func(s *Snapshot) (err error) {
		size, err = s.size(ctx)
		return err
	})
	return size, err
}

// size is like Size, but fails if the checkpoint is damaged.
func (s *Snapshot) size(ctx context.Context) (Size, error) {
	pinned := *s
	pinned.pinned = true
	t, err := storedadds.Sum(pinned.Columns(ctx, storedadds.Size))
	return Size{t.Files, t.Bytes}, err
}
