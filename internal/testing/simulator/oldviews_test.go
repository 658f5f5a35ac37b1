package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// TestOldViews lets three open tables take turns at random, so that most calls begin on a version that is no longer the
// newest. No calls of different tables overlap, so a map knows the one right answer to each. There are only two keys,
// so that nearly every call depends on the one before.
//
//	go test ./internal/testing/simulator -run TestOldViews -runs 2000
func TestOldViews(t *testing.T) {
	for i := range cmp.Or(*runsFlag, allcases.Share(4, 12)) {
		seed := *seedFlag + uint64(i)
		synctest.Test(t, func(t *testing.T) {
			b := newBank(t, seed)
			for range 60 {
				b.table = pick(b.d, b.tables...)
				name := pick(b.d, slices.Sorted(maps.Keys(bankCalls))...)
				b.log = append(b.log, fmt.Sprintf("%s on version %d", name, b.table.Head().Version))
				bankCalls[name](b, b.d.Int64N(2))
				b.expect("rows", b.rows(b.auditor), b.balances)
			}
		})
	}
}

type account struct{ ID, Balance int64 }

// A bank is a table of accounts, and its model.
type bank struct {
	t       *testing.T
	ctx     context.Context
	seed    uint64
	d       dice
	tables  []*deltaskip.Table
	table   *deltaskip.Table // that makes the current call
	auditor *deltaskip.Table // only reads, so that the others stay behind
	log     []string
	hold    atomic.Pointer[gate]

	balances map[int64]int64
	batch    int64 // the last one; -1 if there is none
	covered  bool  // a constraint forbids negative balances
}

func newBank(t *testing.T, seed uint64) *bank {
	b := &bank{t: t, ctx: t.Context(), seed: seed, d: newDice(seed, 13), balances: map[int64]int64{}, batch: -1}
	store := storetest.Faulty(&storetest.Mem{}, b.fault)
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableDeletionVectors":   strconv.FormatBool(b.d.once(2)),
		conflict.SharedVersionsProperty: strconv.FormatBool(b.d.once(4)),
	}}
	o := deltaskip.Options{LikeDelta: b.d.once(3), NoMaintenance: true, NoChecksums: true}
	for range 4 {
		table, err := deltaskip.CreateFor[account](b.ctx, store, d, o)
		b.check(err)
		t.Cleanup(table.Close)
		b.tables = append(b.tables, table)
	}
	b.auditor, b.tables = b.tables[0], b.tables[1:]
	return b
}

func (b *bank) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatalf("-seed %d -runs 1: %v\n%s", b.seed, err, strings.Join(b.log, "\n"))
	}
}

func (b *bank) expect(what string, got, want any) {
	b.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		b.check(fmt.Errorf("%s: %v, want %v", what, got, want))
	}
}

// allowed checks that a call was refused exactly if it had to be, and reports whether it was carried out.
func (b *bank) allowed(err error, refuse bool) bool {
	b.t.Helper()
	if !refuse {
		b.check(err)
	}
	b.expect("refused", err != nil, refuse)
	return !refuse
}

func (b *bank) rows(table *deltaskip.Table) map[int64]int64 {
	rows := map[int64]int64{}
	for a, err := range deltaskip.ScanRows[account](b.ctx, table, deltaskip.Query{}) {
		b.check(err)
		_, twice := rows[a.ID]
		b.expect("a key is there twice", twice, false)
		rows[a.ID] = a.Balance
	}
	return rows
}

// count returns how many rows have a key.
func (b *bank) count(id int64) int64 {
	if _, ok := b.balances[id]; ok {
		return 1
	}
	return 0
}

func batchOfStructs[T any](rows ...T) arrow.RecordBatch {
	batch, err := records.Batch(rows)
	if err != nil {
		panic(err)
	}
	return batch
}

func accountKey(id int64) arrow.RecordBatch { return batchOfStructs(struct{ ID int64 }{id}) }

func (b *bank) amount() int64 { return b.d.Int64N(7) - 2 }

// nextBatch returns a batch that follows the last one, or one that doesn't.
func (b *bank) nextBatch() (batch *deltaskip.Txn, wrong bool) {
	after := b.batch
	if b.batch >= 0 && b.d.once(4) {
		after--
	}
	return &deltaskip.Txn{AppID: "source", Version: b.batch + 1, After: &after}, after != b.batch
}

var errOverdrawn = errors.New("not enough money")

// bankCalls has each kind of call. Each checks its answer, and applies it to the model.
var bankCalls = map[string]func(b *bank, id int64){
	"append": func(b *bank, id int64) {
		if b.count(id) > 0 {
			return
		}
		balance := b.amount()
		_, err := deltaskip.AppendRows(b.ctx, b.table, []account{{id, balance}})
		if b.allowed(err, b.covered && balance < 0) {
			b.balances[id] = balance
		}
	},
	"upsert": func(b *bank, id int64) {
		balance := b.amount()
		result, err := deltaskip.UpsertRows(b.ctx, b.table, []account{{id, balance}}, "id")
		if b.allowed(err, b.covered && balance < 0) {
			b.expect("updated", result.RowsUpdated, b.count(id))
			b.balances[id] = balance
		}
	},
	"insert": func(b *bank, id int64) {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, InsertOnly: true}
		result, err := b.table.UpsertWith(b.ctx, o, batchOfStructs(account{id, 1}))
		b.check(err)
		b.expect("inserted", result.RowsInserted, 1-b.count(id))
		if b.count(id) == 0 {
			b.balances[id] = 1
		}
	},
	"delete": func(b *bank, id int64) {
		result, err := b.table.Delete(b.ctx, fmt.Sprint("id = ", id))
		b.check(err)
		b.expect("deleted", result.RowsDeleted, b.count(id))
		delete(b.balances, id)
	},
	"delete a key": func(b *bank, id int64) {
		result, err := b.table.DeleteKeys(b.ctx, accountKey(id))
		b.check(err)
		b.expect("deleted", result.RowsDeleted, b.count(id))
		delete(b.balances, id)
	},
	"update": func(b *bank, id int64) {
		amount, careful := b.amount(), b.d.once(2)
		result, err := b.table.Update(b.ctx, fmt.Sprint("id = ", id), paying(amount, careful))
		if b.allowed(err, b.count(id) > 0 && b.balances[id]+amount < 0 && (careful || b.covered)) {
			b.expect("replaced", result.RowsReplaced, b.count(id))
			if b.count(id) > 0 {
				b.balances[id] += amount
			}
		}
	},
	"a group that cancels out": (*bank).cancelOut,
	"transact": func(b *bank, id int64) {
		_, err := b.table.Transact(b.ctx, func(tx *deltaskip.Tx) error {
			n, err := tx.Count(b.ctx, deltaskip.Where("id = ?", id))
			if err != nil || n > 0 {
				return errors.Join(err, errors.New("the account exists"))
			}
			return tx.Append(b.ctx, batchOfStructs(account{id, 0}))
		})
		if b.allowed(err, b.count(id) > 0) {
			b.balances[id] = 0
		}
	},
	"overwrite": func(b *bank, id int64) {
		o := deltaskip.OverwriteOptions{Where: "id = ?", Args: []any{id}}
		result, err := b.table.Overwrite(b.ctx, o, records.Batches([]account{{id, 2}}, nil))
		b.check(err)
		b.expect("deleted", result.RowsDeleted, b.count(id))
		b.balances[id] = 2
	},
	"scan": func(b *bank, _ int64) { b.expect("scanned", b.rows(b.table), b.balances) },
	"find files": func(b *bank, id int64) {
		_, files, err := b.table.BeginWhere(b.ctx, deltaskip.Read{SQL: fmt.Sprint("id = ", id)})
		b.check(err)
		b.expect("no file for a row", len(files) == 0 && b.count(id) > 0, false)
	},
	"append a batch": func(b *bank, _ int64) {
		batch, wrong := b.nextBatch()
		_, err := b.table.AppendWith(b.ctx, deltaskip.AppendOptions{Actions: []deltaskip.Action{batch}})
		if b.allowed(err, wrong) {
			b.batch++
		}
	},
	"append a batch without After": func(b *bank, _ int64) {
		batch := &deltaskip.Txn{AppID: "source", Version: b.batch + 1}
		_, err := b.table.AppendWith(b.ctx, deltaskip.AppendOptions{Actions: []deltaskip.Action{batch}})
		b.check(err)
		b.batch++
	},
	"upsert a batch": func(b *bank, id int64) {
		batch, wrong := b.nextBatch()
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: []deltaskip.Action{batch}}
		_, err := b.table.UpsertWith(b.ctx, o, batchOfStructs(account{id, 3}))
		if b.allowed(err, wrong) {
			b.balances[id] = 3
			b.batch++
		}
	},
	"commit a batch": func(b *bank, _ int64) {
		txn, err := b.table.Begin(b.ctx)
		b.check(err)
		batch, wrong := b.nextBatch()
		txn.Actions = []deltaskip.Action{batch}
		_, err = b.table.Commit(b.ctx, txn)
		if !maps.Equal(txn.Metadata.Configuration, b.auditor.Head().Metadata.Configuration) && err != nil {
			return // its files would have been written for another definition
		}
		if b.allowed(err, wrong) {
			b.batch++
		}
	},
	"last batch": func(b *bank, _ int64) {
		last, err := b.table.LastBatch(b.ctx, "source")
		b.check(err)
		b.expect("has a batch", last != nil, b.batch >= 0)
		if last != nil {
			b.expect("batch", last.Version, b.batch)
		}
	},
	"change the constraint": func(b *bank, _ int64) {
		var err error
		if b.covered {
			_, err = b.table.DropConstraint(b.ctx, "covered")
		} else {
			_, err = b.table.AddConstraint(b.ctx, "covered", "balance >= 0")
		}
		if b.allowed(err, b.balances[0] < 0 || b.balances[1] < 0) {
			b.covered = !b.covered
		}
	},
	"change the isolation level": func(b *bank, _ int64) {
		level := pick(b.d, conflict.Serializable, conflict.WriteSerializable)
		_, err := b.table.SetProperties(b.ctx, map[string]string{"delta.isolationLevel": level.String()})
		b.check(err)
	},
	"compact": func(b *bank, _ int64) {
		_, err := b.table.Compact(b.ctx, deltaskip.CompactOptions{Purge: true})
		b.check(err)
		_, files, err := b.table.BeginWhere(b.ctx, deltaskip.Read{SQL: "true"})
		b.check(err)
		b.expect("files", len(files), min(len(b.balances), 1))
	},
}

// paying adds an amount to balances. If it is careful, it refuses to overdraw.
func paying(amount int64, careful bool) func(arrow.RecordBatch) (arrow.RecordBatch, error) {
	return func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		var paid []account
		for a, err := range records.Structs[account](func(yield func(arrow.RecordBatch, error) bool) { yield(old, nil) }) {
			if err != nil {
				return nil, err
			}
			a.Balance += amount
			if careful && a.Balance < 0 {
				return nil, errOverdrawn
			}
			paid = append(paid, a)
		}
		return records.Batch(paid)
	}
}

// cancelOut makes an upsert and a delete of its key wait together, while another table writes that key. On the version
// that their table knows, they may have nothing to commit.
func (b *bank) cancelOut(id int64) {
	other := b.tables[(slices.Index(b.tables, b.table)+1)%len(b.tables)]
	var calls sync.WaitGroup
	errs := make([]error, 3)
	// The first call keeps the queue busy. It is stopped when it has committed, before it returns.
	blocked, release := make(chan struct{}), make(chan struct{})
	b.hold.Store(&gate{blocked, release})
	calls.Go(func() { _, errs[0] = deltaskip.UpsertRows(b.ctx, b.table, []account{{1 - id, 4}}, "id") })
	<-blocked
	_, err := deltaskip.UpsertRows(b.ctx, other, []account{{id, 5}}, "id")
	calls.Go(func() { _, errs[1] = deltaskip.UpsertRows(b.ctx, b.table, []account{{id, 6}}, "id") })
	time.Sleep(time.Millisecond)
	calls.Go(func() { _, errs[2] = b.table.DeleteKeys(b.ctx, accountKey(id)) })
	time.Sleep(time.Millisecond)
	close(release)
	calls.Wait()
	b.check(errors.Join(append(errs, err)...))
	b.balances[1-id] = 4
	delete(b.balances, id)
}

// A gate delays the answer to the next commit that succeeds.
type gate struct{ blocked, release chan struct{} }

func (b *bank) fault(c storetest.Call) storetest.Fault {
	if c.Op != storetest.PutIfAbsent || path.Dir(c.Name) != deltalog.Dir || path.Ext(c.Name) != ".json" {
		return nil
	}
	return func(_ context.Context, do func() error) error {
		if err := do(); err != nil {
			return err
		}
		if g := b.hold.Swap(nil); g != nil {
			close(g.blocked)
			<-g.release
		}
		return nil
	}
}
