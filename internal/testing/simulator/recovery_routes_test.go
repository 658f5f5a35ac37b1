package simulator

import (
	"context"
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/records"
)

// An orderTaker is an open replica.
type orderTaker func(context.Context, order) error

// An orderRoute creates a table, and returns a function that opens a replica.
type orderRoute func(*testing.T) (*bucket.Bucket, func(logstore.Store) orderTaker)

var orderRoutes = []struct {
	name   string
	seeds  int // fewer for the routes that take more processor time
	create orderRoute
}{
	{"Joiner", 16, throughEngine(joinOrders)},
	{"GroupCommitter", 3, throughEngine(commitOrders)},
	{"Transact", 2, throughTable(transactOrder)},
	{"Upsert", 2, throughTable(upsertOrder)},
	{"Append", 1, throughTable(appendOrder)},
}

func throughEngine(serve func(*conflict.GroupCommitter) orderTaker) orderRoute {
	return func(t *testing.T) (*bucket.Bucket, func(logstore.Store) orderTaker) {
		return &newGuestBook(t, false).store, func(store logstore.Store) orderTaker {
			var o conflict.GroupOptions
			o.Observer = &conflict.Counters{} // takes the warnings
			committer, err := conflict.OpenCommitter(t.Context(), store, o)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(committer.Close)
			return serve(committer)
		}
	}
}

// process is the program's own part of a transaction.
func (o order) process(ctx context.Context) error {
	if o.bad {
		return errBadOrder
	}
	return retry.Machine.Sleep(ctx, o.work)
}

func buildOrders(ctx context.Context, index *conflict.Index, orders ...order) (*conflict.Transaction, error) {
	var all entry
	for _, o := range orders {
		all.keys = append(all.keys, o.key)
	}
	txn, err := signBook(ctx, index, []*entry{&all})
	if err != nil {
		return nil, err
	}
	for _, o := range orders {
		if err := o.process(ctx); err != nil {
			return nil, err
		}
	}
	return txn, retry.Machine.Sleep(ctx, 2*joinedTrip) // for reading and writing files
}

func joinOrders(committer *conflict.GroupCommitter) orderTaker {
	j := &conflict.Joiner[int, order]{Committer: committer}
	j.Build = func(ctx context.Context, orders []order) (*conflict.Transaction, error) {
		return buildOrders(ctx, committer.Index(), orders...)
	}
	return func(ctx context.Context, o order) error {
		_, err := j.Commit(ctx, []int{o.key}, o)
		return err
	}
}

// commitOrders counts a conflict as a good answer, because a GroupCommitter leaves redos to its callers.
func commitOrders(committer *conflict.GroupCommitter) orderTaker {
	return func(ctx context.Context, o order) error {
		txn, err := buildOrders(ctx, committer.Index(), o)
		if err != nil {
			return err
		}
		if _, err := committer.Commit(ctx, txn); !errors.Is(err, conflict.ErrConflict) {
			return err
		}
		return nil
	}
}

func throughTable(take func(context.Context, *deltaskip.Table, order) error) orderRoute {
	return func(t *testing.T) (*bucket.Bucket, func(logstore.Store) orderTaker) {
		return &bucket.Bucket{}, func(store logstore.Store) orderTaker {
			options := deltaskip.Options{NoMaintenance: true, OnError: func(error) {}}
			options.Commit.Observer = &conflict.Counters{} // takes the warnings
			byID := deltaskip.Definition{Keys: []string{"id"}}
			table, err := deltaskip.CreateFor[visitRow](t.Context(), store, byID, options)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(table.Close)
			return func(ctx context.Context, o order) error { return take(ctx, table, o) }
		}
	}
}

func transactOrder(ctx context.Context, table *deltaskip.Table, o order) error {
	keys, err := records.Batch([]struct{ ID int64 }{{int64(o.key)}})
	if err != nil {
		return err
	}
	defer keys.Release()
	_, err = table.Transact(ctx, func(tx *deltaskip.Tx) error {
		row := visitRow{ID: int64(o.key), Visits: 1}
		for old, err := range deltaskip.ScanRowsIn[visitRow](ctx, tx, deltaskip.Query{Keys: keys}) {
			if err != nil {
				return err
			}
			row.Visits += old.Visits
		}
		if err := o.process(ctx); err != nil {
			return err
		}
		_, err := deltaskip.UpsertRowsIn(ctx, tx, deltaskip.UpsertOptions{Keys: []string{"id"}}, []visitRow{row})
		return err
	})
	return err
}

// A misfitRow has a column that the table lacks.
type misfitRow struct{ ID, Unknown int64 }

// upsertOrder runs no code of the program, so an order can't be slow.
func upsertOrder(ctx context.Context, table *deltaskip.Table, o order) (err error) {
	if o.bad {
		_, err = deltaskip.UpsertRows(ctx, table, []misfitRow{{ID: int64(o.key)}}, "id")
	} else {
		_, err = deltaskip.UpsertRows(ctx, table, []visitRow{{ID: int64(o.key)}}, "id")
	}
	return err
}

func appendOrder(ctx context.Context, table *deltaskip.Table, o order) (err error) {
	if o.bad {
		_, err = deltaskip.AppendRows(ctx, table, []misfitRow{{ID: int64(o.key)}})
	} else {
		_, err = deltaskip.AppendRows(ctx, table, []visitRow{{ID: int64(o.key)}})
	}
	return err
}
