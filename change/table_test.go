package change_test

import (
	"context"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/change"
	"github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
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
	//lint:ignore SA1019 this tests that it keeps working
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
