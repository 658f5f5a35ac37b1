package change_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// playAtRandom reads and writes awkward values, and returns all that it has seen.
func playAtRandom(ctx context.Context, tx *deltaskip.Tx, seed uint64) (seen []string) {
	r := rand.New(rand.NewPCG(seed, 1))
	all := []int{0, 1, 2, 3, 4, 5, 6}
	for range 1 + r.IntN(5) {
		where, _ := condition(r)
		other, _ := condition(r)
		where += " AND " + other
		keys := [][]int{{0}, {1}, {2}, {3}, {4}, {5, 1}, {6, 3}, {3, 4}}[r.IntN(8)]
		var o deltaskip.UpsertOptions
		var fields []arrow.Field
		for _, c := range keys {
			o.Keys = append(o.Keys, awkward.Field(c).Name)
			fields = append(fields, awkward.Field(c))
		}
		list := []record{randomRecord(r, r.Int64N(30)), randomRecord(r, r.Int64N(30))}
		q := deltaskip.Query{Keys: recordBatch(arrow.NewSchema(fields, nil), keys, list)}
		var result deltaskip.ChangeResult
		var count int64
		var found []record
		var err error
		op := r.IntN(9)
		switch op {
		case 0:
			err = tx.Append(ctx, recordBatch(awkward, all, list))
		case 1:
			result, err = tx.Delete(ctx, where)
		case 2:
			result, err = tx.Update(ctx, where, deltaskip.Set(struct{ ID int64 }{r.Int64N(30)}))
		case 3:
			result, err = tx.DeleteKeys(ctx, q.Keys)
		case 4, 5:
			o.InsertNullKeys = true
			o.UpdateOnly = r.IntN(4) == 0
			o.InsertOnly = !o.UpdateOnly && r.IntN(4) == 0
			o.KeepUnchanged = r.IntN(2) == 0
			result, err = tx.UpsertWith(ctx, o, recordBatch(awkward, all, list))
		case 6:
			count, err = tx.Count(ctx, []deltaskip.Query{q, {Where: where}}[r.IntN(2)])
		default:
			q = []deltaskip.Query{q, {Where: where}, {Keys: q.Keys, Where: other}}[r.IntN(3)]
			for batch, failed := range tx.Scan(ctx, q) {
				if err = failed; err == nil {
					found = append(found, recordsOf(batch)...)
				}
			}
		}
		seen = append(seen, fmt.Sprintln(op, where, o.Keys, err, count, texts(found),
			result.RowsDeleted, result.RowsInserted, result.RowsUpdated, result.RowsReplaced))
	}
	return seen
}

// Invariants 6 and 8: transactions in memory see and leave what they would in sandboxes, one after the other.
func TestBatchesOfAwkwardValuesEqualTheirReplay(t *testing.T) {
	mapped := with(ways["vectors"], "delta.columnMapping.mode", "name", "delta.enableChangeDataFeed", "true")
	mapped.PartitionBy = []string{"p", "pf"}
	tracked := with(ways["vectors"], "delta.enableRowTracking", "true")
	for i, d := range []definition.Options{ways["rewriting"], mapped, tracked} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			open := func(store logstore.Store) *deltaskip.Table {
				table, err := deltaskip.Create(ctx, store, awkward, d, deltaskip.Options{NoMaintenance: true})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(table.Close)
				r := rand.New(rand.NewPCG(uint64(i), 2))
				var list []record
				for id := range int64(20) {
					list = append(list, randomRecord(r, id))
				}
				if _, err := table.Append(ctx, recordBatch(awkward, []int{0, 1, 2, 3, 4, 5, 6}, list)); err != nil {
					t.Fatal(err)
				}
				return table
			}
			store := &storetest.Mem{}
			shared := open(storetest.Faulty(store, func(storetest.Call) storetest.Fault {
				time.Sleep(time.Millisecond)
				return nil
			}))
			type run struct {
				deltaskip.ChangeResult
				seed uint64
				seen []string
			}
			runs := make([]run, 16)
			together(t, int64(len(runs)), func(n int64) (err error) {
				r := &runs[n]
				r.seed = uint64(100*i) + uint64(n)
				time.Sleep(time.Duration(n) * time.Millisecond)
				r.ChangeResult, err = shared.Transact(ctx, func(tx *deltaskip.Tx) error {
					r.seen = playAtRandom(ctx, tx, r.seed)
					return nil
				})
				return err
			})
			place := func(r run) int {
				if r.Committed.TxnID == "" { // it has only read its version
					return len(runs)
				}
				return r.Position
			}
			slices.SortFunc(runs, func(a, b run) int {
				return cmp.Or(cmp.Compare(a.Version, b.Version), cmp.Compare(place(a), place(b)))
			})
			replay := &storetest.Mem{}
			alone := open(replay)
			inSandbox := deltaskip.ChangeOptions{OwnVersion: true}
			for _, r := range runs {
				_, err := alone.TransactWith(ctx, inSandbox, func(tx *deltaskip.Tx) error {
					if want := playAtRandom(ctx, tx, r.seed); !slices.Equal(r.seen, want) {
						return fmt.Errorf("saw %v\nwant %v", r.seen, want)
					}
					return nil
				})
				if err != nil {
					t.Fatalf("seed %d: %v", r.seed, err)
				}
			}
			got, want := texts(stored(t, store, shared)), texts(stored(t, replay, alone))
			if !slices.Equal(got, want) {
				t.Errorf("missing: %v\ntoo many: %v", without(want, got), without(got, want))
			}
		})
	}
}
