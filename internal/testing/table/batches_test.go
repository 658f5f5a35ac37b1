package table

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

func TestLastBatchOfAnyWriterIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &storetest.Mem{}
		writer, err := deltaskip.Create(t.Context(), store, arrow.NewSchema([]arrow.Field{idField}, nil),
			definition.Options{}, deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		last := func(table *deltaskip.Table, app string, want int64) {
			t.Helper()
			batch, err := table.LastBatch(t.Context(), app)
			if err != nil || (batch == nil) != (want == 0) || batch != nil && batch.Version != want {
				t.Errorf("the last batch of %s: %+v, %v, want %d", app, batch, err, want)
			}
			if all, err := table.LastBatches(t.Context()); err != nil || !reflect.DeepEqual(all[app], batch) {
				t.Errorf("all last batches: %v, %v, want %+v for %s", all, err, batch, app)
			}
		}
		other, err := deltaskip.Open(t.Context(), store, deltaskip.Options{NoChecksums: true})
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		last(other, "source", 0)
		for n := range int64(2) {
			o := deltaskip.AppendOptions{Actions: []action.Action{&action.Txn{AppID: "source", Version: n + 1}}}
			if _, err := writer.AppendWith(t.Context(), o, rowsOf(t, `[{"id": 1}]`, idField)); err != nil {
				t.Fatal(err)
			}
			last(other, "source", n+1)
		}
		last(other, "another", 0)

		// Other engines may leave the batches out of the checksum file.
		writer.Close()
		const name = "_delta_log/00000000000000000002.crc"
		text, _, err := store.Get(t.Context(), name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Put(t.Context(), name,
			regexp.MustCompile(`"setTransactions":\[[^]]*\],`).ReplaceAll(text, nil)); err != nil {
			t.Fatal(err)
		}
		opened, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer opened.Close()
		if _, known := opened.Head().Txn("source"); known {
			t.Error("the test should begin without the batches")
		}
		last(opened, "source", 2)
	})
}

// Two runs of one source cut a stream differently. A larger number alone would let their batches overlap.
func TestBatchBeginsWhereTheLastOneEnds(t *testing.T) {
	for _, name := range []string{"append", "upsert", "append after a refresh", "upsert after a refresh"} {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			var runs [2]*deltaskip.Table
			for i := range runs {
				table, err := deltaskip.Create(t.Context(), store, arrow.NewSchema([]arrow.Field{idField}, nil),
					definition.Options{}, deltaskip.Options{})
				if err != nil {
					t.Fatal(err)
				}
				defer table.Close()
				runs[i] = table
			}
			for _, step := range []struct {
				run         int
				after, last int64
				conflicts   bool
			}{
				{0, 3, 5, true}, {0, -1, 5, false}, {1, -1, 8, true}, {1, 5, 8, false}, {0, 5, 9, true},
				{0, 9, 12, true}, {0, 8, 12, false},
			} {
				table, rows := runs[step.run], rowsOf(t, `[{"id": 1}]`, idField)
				actions := []action.Action{&action.Txn{AppID: "source", Version: step.last, After: &step.after}}
				var err error
				if strings.HasSuffix(name, "refresh") {
					if err := table.Refresh(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				if strings.HasPrefix(name, "append") {
					_, err = table.AppendWith(t.Context(), deltaskip.AppendOptions{Actions: actions}, rows)
				} else {
					o := deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: actions}
					_, err = table.UpsertWith(t.Context(), o, rows)
				}
				if step.conflicts != errors.Is(err, conflict.ConcurrentTransaction) || !step.conflicts && err != nil ||
					errors.Is(err, deltaskip.ErrAlreadyCommitted) {
					t.Fatalf("%+v: %v", step, err)
				}
			}
		})
	}
}

// The second call finds the effect of the first, so its function refuses before a commit could compare the numbers.
func TestResentChangeThatRefusesLearnsThatItIsCommitted(t *testing.T) {
	type call struct {
		ctx   context.Context
		table *deltaskip.Table
		o     deltaskip.ChangeOptions
	}
	transact := func(c call) error {
		_, err := c.table.TransactWith(c.ctx, c.o, pay(c.ctx, 1, -80, 0))
		return err
	}
	update := func(c call) error {
		_, err := c.table.UpdateWith(c.ctx, "id = 1", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			if old.Column(1).(*array.Int64).Value(0) < 80 {
				return nil, errOverdrawn
			}
			return records.Batch([]balanceRow{{1, 20}})
		}, c.o)
		return err
	}
	overwrite := func(c call) error {
		o := deltaskip.OverwriteOptions{Where: "id = 1 OR id = 2", Actions: c.o.Actions}
		o.Confirm = func(r deltaskip.ChangeResult) error {
			if r.RowsDeleted < 2 {
				return errOverdrawn
			}
			return nil
		}
		_, err := c.table.Overwrite(c.ctx, o, func(yield func(arrow.RecordBatch, error) bool) {
			yield(records.Batch([]balanceRow{{1, 20}}))
		})
		return err
	}
	sends := map[string]func(call) error{"transact": transact, "update": update, "overwrite": overwrite}
	for name, send := range sends {
		for _, alone := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/alone=", alone), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					table, store := purses(t, 3)
					other := openDistant(t, store, deltaskip.Options{NoMaintenance: true})
					numbered := func(table *deltaskip.Table, number int64) error {
						batch := &deltaskip.Txn{AppID: "payments", Version: number}
						o := deltaskip.ChangeOptions{Actions: []deltaskip.Action{batch}, OwnVersion: alone}
						return send(call{t.Context(), table, o})
					}
					var errs [3]error
					var copies sync.WaitGroup
					for i := range errs {
						copies.Go(func() { errs[i] = numbered(table, 1) })
					}
					copies.Wait()
					repeats := 0
					for _, err := range append(errs[:], numbered(table, 1), numbered(other, 1)) {
						if errors.Is(err, deltaskip.ErrAlreadyCommitted) {
							repeats++
						} else if err != nil {
							t.Errorf("the payment was made, and a copy gets: %v", err)
						}
					}
					if err := numbered(table, 2); !errors.Is(err, errOverdrawn) || repeats != 4 {
						t.Errorf("%d of 5 calls were repeats, and the next payment gets: %v", repeats, err)
					}
					checkPurse(t, table, 1, 20)
				})
			})
		}
	}
}
