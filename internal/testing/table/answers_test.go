package table

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type balanceRow struct{ ID, Balance int64 }

func createBalances(t *testing.T, store deltaskip.Store) *deltaskip.Table {
	t.Helper()
	o := deltaskip.Options{NoChecksums: true, NoMaintenance: true}
	table, err := deltaskip.CreateFor[balanceRow](t.Context(), store, deltaskip.Definition{}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	if _, err := deltaskip.AppendRows(t.Context(), table, []balanceRow{{1, 0}}); err != nil {
		t.Fatal(err)
	}
	return table
}

// Invariant 6. The simulator has each kind of call on an old version.
func TestAnAnswerThatCannotBeConfirmed(t *testing.T) {
	var down atomic.Bool
	table := createBalances(t, storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
		if down.Load() && c.Op == storetest.List {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	}))
	refusal := errors.New("not enough money")
	_, err := table.Update(t.Context(), "id = 1", func(arrow.RecordBatch) (arrow.RecordBatch, error) {
		down.Store(true)
		return nil, refusal
	})
	if errors.Is(err, refusal) || !errors.Is(err, logstore.ErrDenied) || !strings.Contains(err.Error(), "money") {
		t.Errorf("a refusal: %v", err)
	}
	if _, err := table.Delete(t.Context(), "id = 2"); !errors.Is(err, logstore.ErrDenied) {
		t.Errorf("nothing to do: %v", err)
	}
}

// Invariant 6.
func TestStructsFindAColumnThatAnotherWriterAdded(t *testing.T) {
	type wider struct {
		ID      int64
		OrderID *int64
	}
	store := &storetest.Mem{}
	writer, reader, other := createBalances(t, store), createBalances(t, store), createBalances(t, store)
	column := arrow.Field{Name: "OrderID", Type: arrow.PrimitiveTypes.Int64}
	if _, err := other.AddColumns(t.Context(), column); err != nil {
		t.Fatal(err)
	}
	type full struct {
		ID, Balance int64
		OrderID     *int64
	}
	if _, err := deltaskip.AppendRows(t.Context(), writer, []full{{2, 0, new(int64(7))}}); err != nil {
		t.Fatal(err)
	}
	var found []int64
	for row, err := range deltaskip.ScanRows[wider](t.Context(), reader, deltaskip.Where("id = 2")) {
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, *row.OrderID)
	}
	if len(found) != 1 || found[0] != 7 {
		t.Errorf("found %v", found)
	}
}

// Invariant 6. The commit of the transaction ignores blind appends, so its files must include those before the call.
func TestBeginWhereUnderWriteSerializable(t *testing.T) {
	store := &storetest.Mem{}
	table := createBalances(t, store)
	level := map[string]string{"delta.isolationLevel": "WriteSerializable"}
	if _, err := table.SetProperties(t.Context(), level); err != nil {
		t.Fatal(err)
	}
	createBalances(t, store) // appends a second file
	_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "id = 1"})
	if err != nil || len(files) != 2 {
		t.Errorf("%d files, %v", len(files), err)
	}
}

// Invariant 6. Another writer has committed batch 1, and the table hasn't seen it.
func TestNextBatchOfAHandMadeTransaction(t *testing.T) {
	notBlind := &action.CommitInfo{}
	notBlind.SetBool("isBlindAppend", false)
	tests := []struct {
		name        string
		adjust      func(*deltaskip.Transaction)
		beginsAgain bool
	}{
		{"it reads nothing", func(*deltaskip.Transaction) {}, false},
		{"it reads", func(txn *deltaskip.Transaction) { txn.ReadWholeTable = true }, true},
		{"its reads are unknown", func(txn *deltaskip.Transaction) { txn.CommitInfo = notBlind }, true},
	}
	for _, tt := range tests {
		for _, call := range []string{"Commit", "Validate"} {
			t.Run(tt.name+"/"+call, func(t *testing.T) {
				ctx, store := t.Context(), &storetest.Mem{}
				other, table := createBalances(t, store), createBalances(t, store)
				first := []deltaskip.Action{&deltaskip.Txn{AppID: "source", Version: 1}}
				if _, err := other.AppendWith(ctx, deltaskip.AppendOptions{Actions: first}); err != nil {
					t.Fatal(err)
				}
				try := func() error {
					txn, err := table.Begin(ctx)
					if err != nil {
						t.Fatal(err)
					}
					txn.Actions = []deltaskip.Action{&deltaskip.Txn{AppID: "source", Version: 2, After: new(int64(1))}}
					tt.adjust(txn)
					if call == "Validate" {
						return table.Validate(ctx, txn)
					}
					_, err = table.Commit(ctx, txn)
					return err
				}
				if tt.beginsAgain {
					if err := try(); !errors.Is(err, deltaskip.ErrConflict) {
						t.Fatalf("on the old version: %v", err)
					}
				}
				if err := try(); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func faultyUpdate(arrow.RecordBatch) (arrow.RecordBatch, error) { panic("a bug") }
func faultyTransaction(*deltaskip.Tx) error                     { panic("a bug") }
func faultyStream(func(arrow.RecordBatch, error) bool)          { panic("a bug") }

func TestAPanicComesBackWithItsStack(t *testing.T) {
	table := createBalances(t, &storetest.Mem{})
	errs := map[string]error{}
	_, errs["faultyUpdate"] = table.Update(t.Context(), "true", faultyUpdate)
	_, errs["faultyTransaction"] = table.Transact(t.Context(), faultyTransaction)
	_, errs["faultyStream"] = table.AppendStream(t.Context(), deltaskip.AppendOptions{}, faultyStream)
	for name, err := range errs {
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestZoneMeansTheSameInEveryCall(t *testing.T) {
	store, err := logstore.OpenLocal(root + "/testdata/writers/spark-3.5-partition-timestamps")
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	o := deltaskip.Options{Zone: time.UTC}
	o.Commit.SkipProbe = true
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	rows, err := table.Count(t.Context(), deltaskip.Query{})
	if err != nil {
		t.Fatal(err)
	}
	var changes int64
	for batch, err := range table.Changes(t.Context(), deltaskip.ChangeQuery{}) {
		if err != nil {
			t.Fatal(err)
		}
		changes += batch.NumRows()
	}
	if rows == 0 || changes != rows {
		t.Errorf("%d rows, and %d changes", rows, changes)
	}
}
