package change_test

//lint:file-ignore SA1019 these tests check that deprecated calls keep working

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/change"
	"github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/rows"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// ownTable is a caller's implementation of change.VersionedTable.
type ownTable struct{ *deltaskip.Table }

func (o ownTable) Begin(ctx context.Context, reads ...conflict.Read) (*conflict.Transaction, []change.File, error) {
	return o.BeginWhere(ctx, reads...)
}

func (o ownTable) FilesAt(ctx context.Context, _ *conflict.Transaction, reads ...conflict.Read) ([]change.File, error) {
	_, files, err := o.BeginWhere(ctx, reads...) // there is no other writer
	return files, err
}

func (o ownTable) Newest(ctx context.Context) (int64, error) {
	err := o.Refresh(ctx)
	return o.Head().Version, err
}

func (o ownTable) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, *deltalog.Commit, error) {
	committed, err := o.Table.Commit(ctx, txn)
	return committed, nil, err
}

func (ownTable) Definition(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	return datafile.NewTable(p, m)
}

func (o ownTable) Source() rows.Source { return rows.Source{Table: o.Store()} }
func (ownTable) Zone() *time.Location  { return nil }
func (ownTable) Report(error)          {}

// ownCompacted is a caller's implementation of compaction.Table.
type ownCompacted struct{ ownTable }

func (o ownCompacted) Begin(ctx context.Context, where conflict.Read) (*conflict.Transaction, []*action.Add, error) {
	txn, files, err := o.BeginWhere(ctx, where)
	var adds []*action.Add
	for _, f := range files {
		adds = append(adds, f.Add)
	}
	return txn, adds, err
}

func (ownCompacted) Domains() map[string]*action.DomainMetadata { return nil }

func TestTablesOfCallers(t *testing.T) {
	type row struct{ ID int64 }
	ctx := t.Context()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	upsert := func(to change.Table, rows ...row) (change.Result, error) {
		batch, err := records.Batch(rows)
		check(nil, err)
		defer batch.Release()
		return change.Upsert(ctx, to, change.UpsertOptions{Keys: []string{"id"}}, batch)
	}
	s, err := records.Schema[row]()
	check(nil, err)
	table, err := deltaskip.InMemory(ctx, s, deltaskip.Definition{})
	check(nil, err)
	defer table.Close()
	own := ownTable{table}

	check(upsert(own, row{1}, row{2}, row{3}))
	check(change.Delete(ctx, own, conflict.Read{SQL: "id = 1"}, change.Options{}))
	check(change.Delete(ctx, own, conflict.Read{SQL: "id = 9"}, change.Options{}))
	check(change.Transact(ctx, own, change.Options{}, func(view change.Table) error {
		check(upsert(view, row{4}, row{5}))
		check(change.Delete(ctx, view, conflict.Read{SQL: "id IN (2, 4)"}, change.Options{}))
		return nil
	}))
	compacted, err := compaction.Run(ctx, ownCompacted{own}, compaction.Options{})
	check(nil, err)
	kept, err := table.Count(ctx, deltaskip.Where("id IN (3, 5)"))
	check(nil, err)
	all, err := table.Count(ctx, deltaskip.Query{})
	check(nil, err)
	if kept != 2 || all != 2 || compacted.Version != 4 || compacted.FilesRemoved != 2 {
		t.Errorf("%d of %d rows are right, and the compaction is %+v", kept, all, compacted)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type item struct{ ID, Count int64 }

func newItems(t *testing.T, d deltaskip.Definition) *deltaskip.Table {
	options := deltaskip.Options{NoMaintenance: true}
	table := must(deltaskip.CreateFor[item](t.Context(), &storetest.Mem{}, d, options))
	t.Cleanup(table.Close)
	return table
}

func batchOf[T any](t *testing.T, rows ...T) arrow.RecordBatch {
	batch := must(records.Batch(rows))
	t.Cleanup(batch.Release)
	return batch
}

func TestEachCallChangesItsRows(t *testing.T) {
	type key struct{ ID int64 }
	ctx := t.Context()
	table := newItems(t, deltaskip.Definition{})
	own := ownTable{table}
	expect := func(call string, want ...item) {
		t.Helper()
		var got []item
		for row, err := range deltaskip.ScanRows[item](ctx, table, deltaskip.Query{}) {
			got = append(got, must(row, err))
		}
		slices.SortFunc(got, func(a, b item) int { return cmp.Compare(a.ID, b.ID) })
		if !slices.Equal(got, want) {
			t.Fatalf("after %s, the rows are %v, want %v", call, got, want)
		}
	}

	batches := records.Batches([]item{{1, 0}, {2, 0}, {3, 0}}, nil)
	must(change.Overwrite(ctx, own, change.OverwriteOptions{}, batches))
	expect("Overwrite", item{1, 0}, item{2, 0}, item{3, 0})

	second := must(deltaskip.ReadKeys([]string{"id"}, batchOf(t, key{2})))
	must(change.Update(ctx, own, second, deltaskip.Set(struct{ Count int64 }{7}), change.Options{}))
	expect("Update", item{1, 0}, item{2, 7}, item{3, 0})

	must(change.DeleteKeys(ctx, own, batchOf(t, key{1}), change.Options{}))
	expect("DeleteKeys", item{2, 7}, item{3, 0})

	must(change.Run(ctx, own, change.Deletion(conflict.Read{SQL: "id = 3"}), change.Options{}))
	expect("Run", item{2, 7})

	queue := change.NewQueue(own)
	defer queue.Close()
	must(queue.Upsert(ctx, change.UpsertOptions{Keys: []string{"id"}}, batchOf(t, item{4, 1})))
	expect("an upsert in a queue", item{2, 7}, item{4, 1})

	queue.Close()
	_, err := queue.Upsert(ctx, change.UpsertOptions{Keys: []string{"id"}}, batchOf(t, item{5, 1}))
	if !errors.Is(err, conflict.ErrClosed) {
		t.Errorf("an upsert in a closed queue: %v", err)
	}
	expect("an upsert in a closed queue", item{2, 7}, item{4, 1})
}

func TestAutomaticCompactionOfACallersTable(t *testing.T) {
	ctx := t.Context()
	if compaction.Automatic(newItems(t, deltaskip.Definition{}).Head().Metadata) {
		t.Error("a table without the property asks for compaction")
	}
	table := newItems(t, deltaskip.Definition{Properties: map[string]string{"delta.autoOptimize.autoCompact": "true"}})
	if !compaction.Automatic(table.Head().Metadata) {
		t.Error("a table with the property doesn't ask for compaction")
	}
	const appends = 64
	for id := range int64(appends) {
		must(table.Append(ctx, batchOf(t, item{ID: id})))
	}
	auto := compaction.Auto{Table: ownCompacted{ownTable{table}}, Refresh: table.Refresh}
	if err := auto.After(ctx, appends); err != nil {
		t.Fatal(err)
	}
	_, files, err := table.BeginWhere(ctx, conflict.Read{SQL: "true"})
	if rows := must(table.Count(ctx, deltaskip.Query{})); err != nil || len(files) >= appends || rows != appends {
		t.Errorf("%d rows in %d files: %v", rows, len(files), err)
	}
}
