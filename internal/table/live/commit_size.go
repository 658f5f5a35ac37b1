package live

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A CommitSize sums some actions of a planned commit. The committer has the last word on a commit's size. A job uses
// this lower bound to refuse before it has spent memory on millions of files, and in a dry run.
type CommitSize struct {
	limit int64
	bytes int64
	files int64
	line  []byte // scratch
}

// MaxCommitBytes returns the limit of the table's log.
func (t *Table) MaxCommitBytes() int64 {
	return t.versions.Log().Options().MaxCommitBytes
}

// NewCommitSize returns the size of an empty commit.
func (t *Table) NewCommitSize() *CommitSize { return &CommitSize{limit: t.MaxCommitBytes()} }

// AddFile counts the actions for one file, and reports whether the commit still fits.
func (c *CommitSize) AddFile(actions ...action.Action) (fits bool) {
	c.files++
	c.Add(actions...)
	return c.bytes <= c.limit
}

// IsEmpty reports whether no file has been counted.
func (c *CommitSize) IsEmpty() bool { return c.files == 0 }

// Add counts other actions.
func (c *CommitSize) Add(actions ...action.Action) {
	for _, a := range actions {
		c.line = action.Append(c.line[:0], a)
		c.bytes += int64(len(c.line) + len("\n"))
	}
}

// Err returns the refusal of a commit that doesn't fit, or nil.
func (c *CommitSize) Err() error {
	if err := commitsize.Check(c.bytes, c.limit); err != nil {
		return fmt.Errorf("not committed: changing %d files takes at least %w", c.files, err)
	}
	return nil
}

// CheckRemoves returns the refusal of a large selection with [Need].Removes, or nil.
func (t *Table) CheckRemoves(ctx context.Context, txn *conflict.Transaction, reads []conflict.Read) error {
	s := t.state
	program, err := s.compile(txn.Metadata, txn.Env, reads)
	if err == nil {
		err = s.checkRemoves(ctx, txn.ReadVersion, program)
	}
	if err != nil {
		return selectionFailure(err)
	}
	return nil
}

// checkRemoves refuses to remove the files of which all rows match, if the commit would be too large. It keeps no file,
// so the refusal costs no memory. It counts neither tags nor other actions, so it never refuses a commit that fits.
func (s *State) checkRemoves(ctx context.Context, version int64, program *vectorized.Program) error {
	snapshot, err := s.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	if err != nil {
		return err
	}
	defer snapshot.Close() // only read: nothing is lost when closing fails
	size := &CommitSize{limit: s.log.Options().MaxCommitBytes}
	var add action.Add
	count := func(b *fileindex.Batch) error {
		for i := range b.Len {
			if b.Verdict(i) == vectorized.All {
				b.Fill(&add, i)
				size.AddFile(params.File{Add: &add}.Remove())
			}
		}
		return nil
	}
	err = fileindex.EachBatch(ctx, snapshot, program, deltalog.BatchOptions{}, storedadds.ReaderFields, count)
	if err != nil {
		return err
	}
	return size.Err()
}
