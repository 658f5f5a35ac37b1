package deltalog

import (
	"bytes"
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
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

// count counts an add or remove. size is that of [sizeIn].
func (t *fileCounts) count(kind colstats.LineKind, size int64, dataChange bool) {
	sum, unsized := &t.removes, &t.unsizedRemoves
	if kind == colstats.AddLine {
		sum, unsized = &t.adds, &t.unsizedAdds
		t.rewrites = t.rewrites || !dataChange
	}
	sum.Files++
	sum.Bytes += max(size, 0)
	*unsized = *unsized || size < 0
}

// sizeIn returns the size of the file that an add or remove is about, or -1 if it is missing. The line must be valid.
func sizeIn(line []byte) int64 {
	size := int64(-1)
	member := func(key []byte, start, end int) error {
		if string(key) != "size" {
			return nil
		}
		if v, err := integer(line[start:end]); err == nil {
			size = *v
		}
		return errStopped // writers put the size before the statistics, which are most of the line
	}
	if bytes.HasPrefix(line, []byte(`{"add":{`)) || bytes.HasPrefix(line, []byte(`{"remove":{`)) {
		_, _ = jsonscan.Object(line, bytes.IndexByte(line, ':')+1, member)
		return size
	}
	_, _ = jsonscan.Object(line, 0, func(_ []byte, start, _ int) error {
		_, _ = jsonscan.Object(line, start, member)
		return nil
	})
	return size
}

// fileCounts counts the commit's file actions.
func (c *Commit) fileCounts() fileCounts {
	var t fileCounts
	for _, a := range c.adds {
		t.count(colstats.AddLine, sizeIn(a.text), a.dataChange)
	}
	for _, r := range c.Removes {
		size := int64(-1)
		if r.Size != nil {
			size = *r.Size
		}
		t.count(colstats.RemoveLine, size, r.DataChange)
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

// Size counts the files of the snapshot. It reads only what it needs for that, which takes a second or two for every
// million files.
func (s *Snapshot) Size(ctx context.Context) (size Size, err error) {
	err = s.WithFallback(ctx, func(s *Snapshot) (err error) {
		size, err = s.size(ctx)
		return err
	})
	return size, err
}

// count counts the file of an add.
func (s *Size) count(line []byte) {
	s.Files++
	s.Bytes += max(sizeIn(line), 0)
}

func (s *Snapshot) size(ctx context.Context) (Size, error) {
	var size Size
	if s.checkpoint != nil {
		for line, err := range replayOps.BriefAdds(s.checkpoint.Checkpoint, ctx, s.replay.seen()) {
			if err != nil {
				return Size{}, errtext.Errorf("deltalog: %w", err)
			}
			size.count(line)
		}
	}
	for c, err := range s.live(s.replay.adds)(ctx) {
		if err != nil {
			return Size{}, err
		}
		for _, line := range c.lines() {
			size.count(line)
		}
		c.release()
	}
	return size, nil
}
