package released

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
)

const (
	writerName = "example-committer/3"

	filesAtOnce = 128  // that one MERGE reads or writes
	idsPerFile  = 1000 // the widest range of ids in a new file
)

// merge returns a transaction that adds visits, with all its files written. It marks the old rows of the ids as
// deleted, and adds files with the sums.
func (s *service) merge(ctx context.Context, more visits) (*conflict.Transaction, error) {
	ids := slices.Collect(maps.Keys(more))
	txn, err := s.index.Begin(ctx)
	if err != nil {
		return nil, err
	}
	txn.ByRows = true        // where bounds overlap, the rows decide
	txn.MarksRowsRead = true // it depends on no row but those that it replaces
	files, err := s.index.SelectFiles(ctx, txn, s.byID.With(ids))
	if err != nil {
		return nil, err
	}
	table, err := s.tableOf(txn)
	if err != nil {
		return nil, err
	}
	keys := s.batchOf(ids)
	defer keys.Release()

	// Each request to an object store takes a round trip, so all files are read at once, and then written at once.
	marks := make([]mark, len(files))
	var group errgroup.Group
	group.SetLimit(filesAtOnce)
	for i, file := range files {
		group.Go(func() (err error) {
			marks[i], err = s.markRows(ctx, txn, table, file, keys)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	sums := maps.Clone(more)
	var vectors []deletionvector.PackedFile
	for _, m := range marks {
		sums.add(m.old)
		vectors = append(vectors, m.vectors...)
		txn.Actions = append(txn.Actions, m.actions...)
	}
	added, err := s.writeFiles(ctx, table, sums, vectors)
	if err != nil {
		return nil, err
	}
	for _, add := range added {
		txn.Actions = append(txn.Actions, add)
	}
	s.maintainer.filesToGo.Add(1 - int64(len(added))) // Observe counts the first file
	txn.Describe("MERGE", writerName)
	return txn, nil
}

// A mark deletes some rows of one file.
type mark struct {
	old     visits // in those rows
	actions []action.Action
	vectors []deletionvector.PackedFile // not written yet
}

// markRows marks the rows of a file that have one of the keys.
func (s *service) markRows(
	ctx context.Context, txn *conflict.Transaction, table *datafile.Table, file *action.Add, keys arrow.RecordBatch,
) (mark, error) {
	rows, err := s.readRows(ctx, table, file, keys)
	if err != nil || len(rows) == 0 { // an id may be within the file's bounds, but not in the file
		return mark{}, err
	}
	m := mark{old: visits{}}
	var positions []int64
	for _, r := range rows {
		m.old[r.id] = r.visits
		positions = append(positions, r.position)
	}
	m.actions, m.vectors, err = s.engine.MarkRows(ctx, txn, file, deletionvector.Of(positions...))
	return m, err
}

// writeFiles writes deletion vectors and new rows. Distant ids get separate data files, because every later MERGE has
// to read a file whose bounds include one of its ids.
func (s *service) writeFiles(
	ctx context.Context, table *datafile.Table, rows visits, vectors []deletionvector.PackedFile,
) ([]*action.Add, error) {
	var group errgroup.Group
	group.SetLimit(filesAtOnce)
	for _, v := range vectors {
		group.Go(func() error { return s.files.Table.Put(ctx, v.Path, v.Data) })
	}
	parts := rows.split(idsPerFile)
	added := make([][]*action.Add, len(parts))
	for i, part := range parts {
		group.Go(func() (err error) {
			added[i], err = s.writeRows(ctx, table, part)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(added...), nil
}
