package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/rows"
)

// Reasons why rows cannot rule out a conflict.
var (
	errNoPredicate     = errors.New("the transaction carries no read predicates to compare them with")
	errWholeTable      = errors.New("the transaction read the whole table, so each of them")
	errOpaque          = errors.New("a read predicate contains an expression that can't be evaluated")
	errUnsure          = errors.New("the predicate contains an expression that can't be evaluated") // for a row
	errUnexplainedRead = errors.New(
		"no read predicate may match a row of the file, so the transaction read it for another reason")
)

// A rowSearchResult is the result of searching a file for a row that a read of the loser matches or may match. It has
// the first such row, if there is one.
type rowSearchResult struct {
	add       *action.Add
	hit       rows.Hit // valid if found
	found     bool
	evaluated int64 // number of rows
	err       error // why the outcome is unknown, which counts as a match
}

// read looks for a row that the loser read, among the given rows of a file except for the deleted ones. If among is
// nil, it searches all rows.
func (r *rowCheck) read(
	ctx context.Context, p *probe, add *action.Add, deleted, among *deletionvector.Vector,
) (x rowSearchResult) {
	x.add = add
	defer host.Recover(&x.err)
	ctx = r.t.reading(ctx, dataRef(add))
	if find := r.t.txn.FindRow; find != nil {
		wanted := func(row int64) bool { return !deleted.Contains(row) && (among == nil || among.Contains(row)) }
		x.hit.Row, x.found, x.err = find(ctx, add, wanted)
		return x
	}
	m, err := p.matcher()
	if err != nil {
		x.err = err
		return x
	}
	f, closeFile, err := r.c.source().Open(ctx, &action.Add{Path: add.Path, PartitionValues: add.PartitionValues})
	if err != nil {
		x.err = err
		return x
	}
	defer closeFile() // only read: nothing is lost when closing fails
	f.Deleted, f.Among = deleted, among
	x.hit, x.found, x.err = m.First(ctx, f)
	filecache.Doubt(ctx, r.c.source().Table, f.Data, x.err)
	x.evaluated = f.Evaluated
	return x
}

// addedRows reads the added files that statistics keep. It looks for the first file, in log order, that has a row that
// the loser should have read. An unsure hit counts as such a row, and so does a file that cannot be read.
func (r *rowCheck) addedRows(ctx context.Context, p *probe, kept []survivor) error {
	t := r.t
	shared := *r // with other goroutines; r itself can then stay on the stack of checks that read no rows
	read := func(ctx context.Context, s survivor) (rowSearchResult, error) {
		return shared.addedRow(ctx, p, s), ctx.Err()
	}
	i := 0
	workers := cmp.Or(r.c.o.Workers, ordered.Decoders())
	for x, err := range ordered.Map(ctx, workers, ordered.Items(kept), read, nil) {
		if err != nil {
			return err
		}
		t.counts.FilesRead++
		t.counts.RowsRead += x.evaluated
		if x.err == nil && x.found && x.hit.Unsure {
			x.err = fmt.Errorf("row %d: %w", x.hit.Row, errUnsure)
		}
		if x.err != nil {
			t.count(kept[i].upTo)
			f := r.c.addConflict(ctx, t, r.w, p, kept[i])
			f.Note = x.err.Error()
			return f
		}
		if x.found {
			t.count(kept[i].upTo)
			f := t.conflict(r.w, ConcurrentAppend, RowsMatch)
			f.Path, f.Partition = x.add.Path, t.partition(x.add.PartitionValues)
			f.Rows = fmt.Sprintf("row %d", x.hit.Row)
			f.Read, f.Predicate = x.hit.Read, p.text(x.hit.Read)
			return f
		}
		t.counts.SkippedByRows++
		i++
	}
	return nil
}

// addedRow looks for a live row that the loser should have read. If the winner removed the file and added it again, and
// the loser had read the file before, only restored rows count.
func (r *rowCheck) addedRow(ctx context.Context, p *probe, s survivor) rowSearchResult {
	add, err := r.w.Add(int(s.index))
	if err != nil {
		return rowSearchResult{err: err}
	}
	deleted, err := r.vector(ctx, add.DeletionVector)
	if err != nil {
		return rowSearchResult{err: err}
	}
	path := dataFileOf(add.Path)
	f := r.files[path] // settle has looked at the removed files that the loser read
	if !r.c.o.RemovedRows || f == nil || f.add == nil || f.remove == nil || r.t.read.files[path] == nil ||
		r.t.unseen.has(path) {
		return r.read(ctx, p, add, deleted, nil)
	}
	before, err := r.vector(ctx, f.remove.DeletionVector)
	if err != nil {
		return rowSearchResult{err: err}
	}
	back := before.AndNot(deleted)
	if back.Cardinality() == 0 {
		return rowSearchResult{}
	}
	return r.read(ctx, p, add, deleted, back)
}

// removedRow returns the conflict over a file that the loser read, and that the winner removed or deleted rows of. It
// returns nil if the loser read none of the rows that disappeared.
func (r *rowCheck) removedRow(ctx context.Context, removed *action.Remove) (*Conflict, error) {
	return r.takenRow(ctx, removed, r.disappeared(ctx, removed))
}

// disappeared looks for a row that the winner deleted from a file and that the loser read.
func (r *rowCheck) disappeared(ctx context.Context, removed *action.Remove) (x rowSearchResult) {
	f := r.file(dataFileOf(removed.Path))
	if f.unclear != nil {
		return rowSearchResult{err: f.unclear}
	}
	if r.t.txn.MarksRowsRead { // it marks no row of this file, so it depends on none
		return rowSearchResult{}
	}
	file := &action.Add{Path: removed.Path, PartitionValues: removed.PartitionValues}
	if file.PartitionValues == nil {
		file.PartitionValues = r.t.read.files[f.path].PartitionValues
	}
	before, err := r.vector(ctx, removed.DeletionVector)
	if err != nil {
		return rowSearchResult{err: err}
	}
	var newlyDeleted *deletionvector.Vector // all rows
	if f.add != nil {
		after, err := r.vector(ctx, f.add.DeletionVector)
		if err != nil {
			return rowSearchResult{err: err}
		}
		if newlyDeleted = after.AndNot(before); newlyDeleted.Cardinality() == 0 {
			return rowSearchResult{}
		}
	}
	if x = r.readRow(ctx, file, before, newlyDeleted); x.err == nil && !x.found && r.t.txn.FindRow == nil {
		x.err = r.readForAReason(ctx, file)
	}
	return x
}

// readForAReason returns an error unless a read of the loser may match a row of the file, which explains why the loser
// read it.
func (r *rowCheck) readForAReason(ctx context.Context, file *action.Add) error {
	m, err := r.t.probe(r.c).matcher()
	if err != nil {
		return err
	}
	ctx = r.t.reading(ctx, dataRef(file))
	f, closeFile, err := r.c.source().Open(ctx, file)
	if err != nil {
		return err
	}
	defer closeFile() // only read: nothing is lost when closing fails
	may, err := m.MayMatch(f)
	filecache.Doubt(ctx, r.c.source().Table, f.Data, err)
	if err == nil && !may {
		err = errUnexplainedRead
	}
	return err
}

// readRow is like read, but for rows that the winner deleted. It needs predicates that describe everything that the
// loser read.
func (r *rowCheck) readRow(
	ctx context.Context, file *action.Add, before, newlyDeleted *deletionvector.Vector,
) rowSearchResult {
	if err := r.checkReadsComplete(); err != nil {
		return rowSearchResult{err: err}
	}
	x := r.read(ctx, r.t.probe(r.c), file, before, newlyDeleted)
	r.t.counts.FilesRead++
	r.t.counts.RowsRead += x.evaluated
	return x
}

// takenRow returns the conflict over a row that the winner deleted and the loser read, or nil if there is none.
func (r *rowCheck) takenRow(ctx context.Context, removed *action.Remove, x rowSearchResult) (*Conflict, error) {
	if ctx.Err() != nil || x.err == nil && !x.found {
		return nil, ctx.Err()
	}
	f := r.t.removedConflict(r.w, ConcurrentDeleteRead, FileRemoved, removed, nil)
	if x.err != nil {
		f.Note = x.err.Error()
		return f, nil
	}
	f.Rows = fmt.Sprintf("row %d", x.hit.Row)
	f.Read, f.Predicate = x.hit.Read, r.t.probe(r.c).text(x.hit.Read)
	if x.hit.Unsure {
		f.Note = fmt.Sprintf("row %d: %v", x.hit.Row, errUnsure)
	} else {
		f.Reason = RowsMatch
	}
	return f, nil
}

// checkReadsComplete returns nil if the loser's reads can be compared with rows. The loser must have reads, and they
// must cover everything that it read. No part of them may be opaque, because an opaque part could have looked at any
// row.
func (r *rowCheck) checkReadsComplete() error {
	t, p := r.t, r.t.probe(r.c)
	switch {
	case t.txn.ReadWholeTable:
		return errWholeTable
	case len(t.txn.Reads) == 0:
		return errNoPredicate
	case p.failure != nil:
		return p.failure
	}
	if found, err := p.hasOpaque(); found || err != nil {
		return cmp.Or(err, errOpaque)
	}
	return nil
}
