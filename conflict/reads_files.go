package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/deltalog"
)

// lacksReadFiles reports whether the transaction has predicates, but doesn't say which files they chose. A nil
// ReadFiles is a zero value, and must not prove that no winner deleted a row that was read.
func (t *Transaction) lacksReadFiles() bool {
	return len(t.Reads) > 0 && t.ReadFiles == nil && !t.ReadWholeTable
}

// inferReadFiles counts as read every file that a winner removes and that the loser's predicates may have chosen. The
// log has the statistics of these files at the read version. If that version can't be read, the winner's removes
// decide, which usually have no more than partition values.
func (c *Checker) inferReadFiles(ctx context.Context, t *candidate, w *winner) error {
	if len(w.Removes) == 0 || t.read.inferred || !t.txn.lacksReadFiles() {
		return nil
	}
	p := t.probe(c)
	q := p.stats                      // nil if the reads exclude no file
	if q == nil && p.failure == nil { // mode Off: Delta chooses the files to read by statistics, too
		bound, _ := p.bound()
		q, _ = c.newQuestion(bound)
	}
	if q != nil && t.bound == t.txn.Metadata && c.inferFromLog(ctx, t, q) == nil {
		t.read.inferred = true
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// Only these options lift a conflict over a file that was just read. Without them, the first such file decides.
	lifts := c.o.RemovedRows || c.o.Rearranged || c.o.Compaction
	for r := range w.keptRemoves(ctx, q, c.colstats()) {
		file := &ReadFile{Path: r.Path, PartitionValues: r.PartitionValues, DeletionVector: r.DeletionVector.UniqueID()}
		if t.countAsRead(file) && !lifts {
			break
		}
	}
	return ctx.Err()
}

// inferFromLog counts as read the files of the read version that a question keeps.
func (c *Checker) inferFromLog(ctx context.Context, t *candidate, q *question) error {
	s, err := c.snapshotAt(ctx, t.txn.ReadVersion)
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	batches := s.Batches(ctx, q.Layout(), deltalog.BatchOptions{Stats: c.colstats()})
	for file, err := range q.Survivors(ctx, batches) {
		if err != nil {
			return err
		}
		t.countAsRead(&ReadFile{Path: file.Path})
	}
	return nil
}

// countAsRead adds a file to those that were read, unless the transaction depends on it already. It reports whether
// it did.
func (t *candidate) countAsRead(f *ReadFile) bool {
	file := dataFileOf(f.Path)
	if t.knows(file) {
		return false
	}
	put(&t.read.files, file, f)
	return true
}
