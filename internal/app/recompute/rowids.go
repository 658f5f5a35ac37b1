package recompute

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A writer reserves as many row ids for a file as its statistics have rows. If that count was too low, the further rows
// have ids that belong to other rows, or will. A true count would hide that fault, and not mend it.

// rowIDs knows which row ids a snapshot has given out. It reads them when they are first needed, which is rare.
type rowIDs struct {
	snapshot *deltalog.Snapshot
	loaded   bool
	mark     int64     // the highest id; -1 if there is none
	firsts   []firstID // in ascending order
}

// A firstID is the id of a file's first row.
type firstID struct {
	id   int64
	path string
}

// check returns a refusal if a file's new statistics have more rows than ids were reserved for.
func (r *rowIDs) check(ctx context.Context, add *action.Add, stats string) (refusal, err error) {
	logged, counted := colstats.Statistics(add.Stats).NumRecords()
	rows, _ := colstats.Statistics(stats).NumRecords()
	if add.BaseRowID == nil || rows <= logged {
		return nil, nil
	}
	if !r.loaded {
		if err := r.load(ctx); err != nil {
			return nil, err
		}
	}
	// A larger gap isn't enough against a logged count. Its ids may be those of files whose tombstones have expired.
	if gap := r.gapAt(add); gap == rows || gap > rows && !counted {
		return nil, nil
	}
	return fmt.Errorf("it has %d rows, and fewer row ids were reserved for it, so its ids can overlap with those of "+
		"other rows. Only writing its rows again gives them new ids: stop all writers, and pass the same --where "+
		"for its partition to both `deltaskip read` and `deltaskip overwrite`. "+
		"See the manual of the command", rows), nil
}

// gapAt returns the number of ids from a file's first one up to that of another file, or the end of all ids.
func (r *rowIDs) gapAt(add *action.Add) int64 {
	first := *add.BaseRowID
	last := r.mark
	at, _ := slices.BinarySearchFunc(r.firsts, first, func(f firstID, id int64) int { return cmp.Compare(f.id, id) })
	for _, next := range r.firsts[at:] {
		if next.path != action.ReplayPath(add.Path) {
			last = min(last, next.id-1)
			break
		}
	}
	return max(last-first+1, 0)
}

// load reads the mark, and the first id of each file. Tombstones count, because their rows may have moved to other
// files, and have kept their ids.
func (r *rowIDs) load(ctx context.Context) error {
	var txn conflict.Transaction
	if err := txn.ReadFrom(r.snapshot); err != nil {
		return err
	}
	r.mark = -1
	if txn.RowIDHighWaterMark != nil {
		r.mark = *txn.RowIDHighWaterMark
	}
	for add, err := range r.snapshot.Adds(ctx) {
		if err != nil {
			return err
		}
		r.note(add.Path, add.BaseRowID, add.Stats)
	}
	for remove, err := range r.snapshot.Removes(ctx) {
		if err != nil {
			return err
		}
		r.note(remove.Path, remove.BaseRowID, remove.Stats)
	}
	slices.SortFunc(r.firsts, func(a, b firstID) int { return cmp.Compare(a.id, b.id) })
	r.loaded = true
	return nil
}

// note records the first id of a file, unless the file has reserved none.
func (r *rowIDs) note(path string, first *int64, stats string) {
	rows, known := colstats.Statistics(stats).NumRecords()
	if first != nil && (rows > 0 || !known) {
		r.firsts = append(r.firsts, firstID{*first, strings.Clone(action.ReplayPath(path))})
	}
}
