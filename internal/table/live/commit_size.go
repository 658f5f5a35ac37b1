package live

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A CommitSize sums the file actions of a planned commit, so that a job can refuse to exceed MaxCommitBytes. Such a
// commit would stop every other open table with the same limit: none could follow the log past it, or check against it.
type CommitSize struct {
	limit   int64
	bytes   int64
	actions int64
	line    []byte // scratch
}

// NewCommitSize returns the size of an empty commit.
func (s *State) NewCommitSize() *CommitSize {
	return &CommitSize{limit: logOps.Options(s.log).MaxCommitBytes}
}

// Add counts an action, and reports whether the commit still fits.
func (c *CommitSize) Add(a action.Action) (fits bool) {
	c.line = action.Append(c.line[:0], a)
	c.actions++
	c.bytes += int64(len(c.line) + len("\n"))
	return c.bytes <= c.limit
}

// Err returns the refusal of a commit that doesn't fit, or nil.
func (c *CommitSize) Err() error {
	if c.bytes <= c.limit {
		return nil
	}
	return &tooManyFiles{files: c.actions, limit: &action.LimitError{
		What: "a commit", Size: c.bytes, Unit: "bytes", Max: c.limit, Option: "MaxCommitBytes",
	}}
}

// tooManyFiles is the refusal of a job whose commit would exceed a limit.
type tooManyFiles struct {
	files int64
	limit *action.LimitError
}

func (e *tooManyFiles) Error() string {
	return fmt.Sprintf("changing %d files takes %v: change fewer files at a time, "+
		"or raise the limit for every program that uses the table", e.files, e.limit)
}

func (e *tooManyFiles) Unwrap() error { return e.limit }

// checkRemoves refuses to remove the files of which all rows match, if the commit would be too large. It keeps no file,
// so the refusal costs no memory. It counts neither tags nor other actions, so it never refuses a commit that fits.
func (s *State) checkRemoves(ctx context.Context, version int64, program *vectorized.Program) error {
	snapshot, err := s.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	if err != nil {
		return err
	}
	defer snapshot.Close() // only read: nothing is lost when closing fails
	size := s.NewCommitSize()
	err = fileindex.List(ctx, snapshot, program, func(f *storedadds.File, verdict vectorized.Verdict) error {
		if verdict != vectorized.All {
			return nil
		}
		add := &action.Add{
			Path: f.Path, Size: f.Size, PartitionValues: f.PartitionValues, DeletionVector: f.DeletionVector,
			BaseRowID: f.BaseRowID, DefaultRowCommitVersion: f.DefaultRowCommitVersion,
		}
		size.Add(params.File{Add: add}.Remove())
		return nil
	})
	if err != nil {
		return err
	}
	return size.Err()
}
