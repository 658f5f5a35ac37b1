package change_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func scanned(t *testing.T, tx *deltaskip.Tx, q deltaskip.Query) (list []row) {
	t.Helper()
	for batch, err := range tx.Scan(t.Context(), q) {
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, rowsOf(batch)...)
	}
	return sorted(list)
}

// TestTransactionsConflictWithWhatTheyRead lets another writer commit between a count and the write that it decides.
// Invariant 8.
func TestTransactionsConflictWithWhatTheyRead(t *testing.T) {
	ctx := t.Context()
	byKey := deltaskip.Query{Keys: parse(t, `[{"k":1}]`, "k", bigint)}
	for _, c := range []struct {
		name      string
		meanwhile func(*deltaskip.Table) error
		counts    []int64 // of each attempt
	}{
		{"phantom", func(o *deltaskip.Table) error {
			_, err := o.Append(ctx, batchOf(row{9, 1, 0}))
			return err
		}, []int64{2, 3}},
		{"write skew", func(o *deltaskip.Table) error { _, err := o.Delete(ctx, "id = 2"); return err }, []int64{2, 1}},
		{"other rows", func(o *deltaskip.Table) error {
			_, err := o.Append(ctx, batchOf(row{8, 0, 0}, row{9, 2, 0}))
			return err
		}, []int64{2}},
	} {
		for name, way := range ways {
			for level, q := range map[string]deltaskip.Query{
				"Serializable": byKey, "WriteSerializable": deltaskip.Where("k = ?", 1),
			} {
				t.Run(c.name+"/"+name+"/"+level, func(t *testing.T) {
					store := strictStore{&storetest.Mem{}}
					d := with(way, "delta.isolationLevel", level)
					table, other := create(t, store, d), create(t, store, d)
					appendRows(t, other, row{1, 1, 0}, row{2, 1, 0}, row{3, 3, 0})
					var counts []int64
					result, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
						n, err := tx.Count(ctx, q)
						if counts = append(counts, n); err == nil && len(counts) == 1 {
							err = c.meanwhile(other)
						}
						if again, _ := tx.Count(ctx, q); again != n {
							t.Errorf("the transaction counted %d, and then %d", n, again)
						}
						if err == nil {
							_, err = tx.Upsert(ctx, batchOf(row{3, 3, n}), "id")
						}
						return err
					})
					if err != nil || !slices.Equal(counts, c.counts) || result.Attempts != len(counts) {
						t.Fatalf("counted %v, want %v; %+v, %v", counts, c.counts, result, err)
					}
					if got := contents(t, store, table)[3].x; got != counts[len(counts)-1] {
						t.Errorf("the table has the count %d", got)
					}
					checkFiles(t, store)
				})
			}
		}
	}
}

// TestTransactionsSeeTheirWritesAndCommitTheNetEffect compares random transactions with a map: each scan, the table,
// its change data and its row ids. Invariant 8.
func TestTransactionsSeeTheirWritesAndCommitTheNetEffect(t *testing.T) {
	seeds := allcases.Share[uint64](2, 8)
	for seed := range seeds {
		store := strictStore{&storetest.Mem{}}
		table := create(t, store, with(ways[[]string{"vectors", "rewriting"}[seed%2]],
			"delta.enableChangeDataFeed", "true", "delta.enableRowTracking", "true"))
		m := &txModel{t: t, random: rand.New(rand.NewPCG(seed, 0)), rows: map[int64]row{}}
		for range 25 {
			m.transact(store, table, deltaskip.ChangeOptions{}, 1+m.random.IntN(4), m.write)
		}
		checkFiles(t, store)
	}
}

// A txModel makes random writes, and applies them to a map.
type txModel struct {
	t       *testing.T
	random  *rand.Rand
	rows    map[int64]row
	sameRow map[int64]row  // the rows before the transaction that it hasn't deleted
	written map[int64]bool // by the transaction
	nextID  int64
}

// transact commits a transaction of several writes, and compares each state with the model.
func (m *txModel) transact(
	store logstore.Store, table *deltaskip.Table, o deltaskip.ChangeOptions,
	writes int, write func(context.Context, *deltaskip.Tx) error,
) deltaskip.ChangeResult {
	t := m.t
	before, ids := m.list(), trackingOf(t, store, table)
	m.sameRow, m.written = maps.Clone(m.rows), map[int64]bool{}
	o.Files.Allocator = arrowtest.Allocator(t)
	version := table.Head().Version
	result, err := table.TransactWith(t.Context(), o, func(tx *deltaskip.Tx) error {
		for range writes {
			if err := write(t.Context(), tx); err != nil {
				return err
			}
			if got := scanned(t, tx, deltaskip.Query{}); !slices.Equal(got, m.list()) {
				return fmt.Errorf("the transaction sees %v, want %v", got, m.list())
			}
		}
		return nil
	})
	if err != nil || result.Version > version+1 {
		t.Fatalf("%+v, %v", result, err)
	}
	wantRows(t, store, table, m.list()...)
	for id, now := range trackingOf(t, store, table) {
		if _, same := m.sameRow[id]; same && now.id != ids[id].id || m.written[id] != (now.version > version) {
			t.Fatalf("version %d: row %d had %v, and has %v", result.Version, id, ids[id], now)
		}
	}
	if !table.Head().Metadata.Enabled("delta.enableChangeDataFeed") {
		return result
	}
	if changes := changesOf(t, store, result.Version); result.Version > version && len(changes) > 0 {
		checkChangeData(t, changes, before, m.list())
	} else if result.RowsCopied > 0 && !slices.Equal(before, m.list()) {
		t.Fatalf("version %d copies rows, and has no change data", result.Version)
	}
	return result
}

func (m *txModel) list() []row { return sorted(slices.Collect(maps.Values(m.rows))) }

func (m *txModel) put(rows ...row) arrow.RecordBatch {
	for _, r := range rows {
		m.rows[r.id], m.written[r.id] = r, true
	}
	return batchOf(rows...)
}

func (m *txModel) newRow(k int64) row {
	m.nextID++
	return row{m.nextID, k, 0}
}

func (m *txModel) write(ctx context.Context, tx *deltaskip.Tx) (err error) {
	k := m.random.Int64N(5)
	matching := slices.DeleteFunc(m.list(), func(r row) bool { return r.k != k })
	deleteMatching := func() {
		for _, r := range matching {
			delete(m.rows, r.id)
			delete(m.sameRow, r.id)
		}
	}
	switch m.random.IntN(6) {
	case 0, 1:
		err = tx.Append(ctx, m.put(m.newRow(k), m.newRow((k+1)%5), m.newRow((k+2)%5)))
	case 2:
		deleteMatching()
		_, err = tx.Delete(ctx, "k = ?", k)
	case 3:
		for _, r := range matching {
			m.put(row{r.id, r.k, r.x + 1})
		}
		_, err = tx.Update(ctx, "k = ?", plus(1), k)
	case 4:
		_, err = tx.Upsert(ctx, m.put(row{m.random.Int64N(m.nextID + 1), k, 7}, m.newRow(k)), "id")
	case 5:
		deleteMatching()
		_, err = tx.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "k = ?", Args: []any{k}},
			streamOf(m.t, m.put(m.newRow(k))))
	}
	return err
}

func TestChangeDataOfATransactionHasItsUpdates(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, with(ways["vectors"], "delta.enableChangeDataFeed", "true"))
	appendRows(t, table, row{1, 1, 0}, row{2, 2, 0}, row{3, 3, 0})
	for i, want := range [][]string{
		{"delete 2 2 0", "insert 4 4 0", "update_postimage 1 1 5", "update_preimage 1 1 0"},
		{"update_postimage 1 1 15", "update_preimage 1 1 5"},
	} {
		result, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			_, first := tx.Update(t.Context(), "id = 1", plus(5))
			if i == 1 {
				_, second := tx.Update(t.Context(), "id = 1", plus(5))
				return errors.Join(first, second)
			}
			_, second := tx.Delete(t.Context(), "id = 2")
			return errors.Join(first, second, tx.Append(t.Context(), batchOf(row{4, 4, 0})))
		})
		if got := changesOf(t, store, result.Version); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q, want %q; %v", got, want, err)
		}
	}
	checkMetrics(t, store, 2,
		map[string]string{"numTargetRowsInserted": "1", "numTargetRowsUpdated": "1", "numTargetRowsDeleted": "1"})
}

// Invariant 3.
func TestFailedTransactionsLeaveNothing(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table := create(t, store, with(ways["vectors"], "delta.enableChangeDataFeed", "true"))
	appendRows(t, table, row{1, 1, 0}, row{2, 2, 0})
	var last *deltaskip.Tx
	for want, f := range map[string]func(*deltaskip.Tx) error{
		"changed my mind": func(*deltaskip.Tx) error { return errors.New("changed my mind") },
		"broken":          func(*deltaskip.Tx) error { panic("broken") },
		"elsewhere":       func(*deltaskip.Tx) error { return fmt.Errorf("elsewhere: %w", &conflict.Conflict{}) },
		"own version": func(tx *deltaskip.Tx) error {
			_, err := tx.Count(ctx, deltaskip.Query{Version: new(int64(0))})
			return err
		},
		"add columns before": func(tx *deltaskip.Tx) error {
			_, err := tx.UpsertWith(ctx, deltaskip.UpsertOptions{Keys: byID, AddColumns: true},
				parse(t, `[{"id":3,"y":1}]`, "id", bigint, "y", bigint))
			return err
		},
		"one at a time": func(tx *deltaskip.Tx) error {
			_, err := tx.Update(ctx, "true", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
				return old, tx.Append(ctx, old)
			})
			return err
		},
	} {
		result, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
			if _, err := tx.Update(ctx, "id = 1", plus(1)); err != nil {
				t.Error(err)
			}
			last = tx
			return f(tx)
		})
		if err == nil || !strings.Contains(err.Error(), want) || result.Attempts != 1 {
			t.Errorf("%s: %d attempts, %v", want, result.Attempts, err)
		}
	}
	_, late := last.Count(ctx, deltaskip.Query{})
	for _, err := range []error{late, last.Append(ctx, batchOf(row{3, 3, 3}))} {
		if err == nil || !strings.Contains(err.Error(), "is over") {
			t.Errorf("%v", err)
		}
	}
	wantRows(t, store, table, row{1, 1, 0}, row{2, 2, 0})
	checkFiles(t, store)
}

func TestTransactionGoesOnAfterARefusedWrite(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table := create(t, store, with(ways["vectors"], "delta.constraints.small", "x < 10"))
	appendRows(t, table, row{1, 1, 0}, row{2, 2, 5})
	o := deltaskip.ChangeOptions{Actions: []action.Action{&action.Txn{AppID: "source", Version: 1}}}
	for _, want := range []error{nil, deltaskip.ErrAlreadyCommitted} {
		_, err := table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
			if _, err := tx.Update(ctx, "true", plus(10)); err == nil {
				t.Error("the constraint is ignored")
			}
			_, err := tx.Overwrite(ctx, deltaskip.OverwriteOptions{}, tx.Scan(ctx, deltaskip.Where("x > 0")))
			return err
		})
		if !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	wantRows(t, store, table, row{2, 2, 5})
	checkFiles(t, store)
}

// Each transaction appends the number of rows that it counts, so any missed conflict repeats a number. Invariant 8.
func TestTransactionsOfManyProcessesTakeEachNumberOnce(t *testing.T) {
	for _, shared := range []string{"false", "true"} {
		store := &storetest.Mem{}
		d := with(ways["vectors"], "deltaskip.sharedVersions", shared, "delta.isolationLevel", "WriteSerializable")
		table := create(t, store, d)
		synctest.Test(t, func(t *testing.T) {
			var callers sync.WaitGroup
			for range 4 {
				slow := create(t, storetest.Faulty(store, func(storetest.Call) storetest.Fault {
					time.Sleep(10 * time.Millisecond)
					return nil
				}), d)
				for k := range int64(2) {
					callers.Go(func() {
						for range 3 {
							if _, err := slow.Transact(t.Context(), func(tx *deltaskip.Tx) error {
								n, err := tx.Count(t.Context(), deltaskip.Where("k = ?", k))
								return errors.Join(err, tx.Append(t.Context(), batchOf(row{2*n + k, k, 0})))
							}); err != nil {
								t.Error(err)
							}
						}
					})
				}
			}
			callers.Wait()
		})
		var want []row
		for id := range int64(24) {
			want = append(want, row{id, id % 2, 0})
		}
		wantRows(t, store, table, want...)
	}
}
