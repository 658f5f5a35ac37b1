package table

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// readAll runs a reader to its end, and returns the bytes that its statistics have.
func readAll(t *testing.T, table *deltaskip.Table, q deltaskip.Query) int64 {
	r, err := table.Reader(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Release()
	for r.Next() {
	}
	if r.Err() != nil || r.Stats().Bytes == 0 {
		t.Fatalf("%v, after %d bytes", r.Err(), r.Stats().Bytes)
	}
	return r.Stats().Bytes
}

// Invariant 7.
func TestEachQueryHasOneEvent(t *testing.T) {
	for _, tt := range []struct {
		name        string
		q           deltaskip.Query
		rows, files int64
	}{
		{"all rows", deltaskip.Query{}, 30, 3},
		{"a predicate", deltaskip.Where("id > 12 AND count = 1"), 9, 2},
		{"a lookup", deltaskip.Where("id IN (3, 4)"), 2, 1},
		{"a limit", deltaskip.Query{Where: "id < 10", Limit: 4}, 4, 1},
		{"an earlier version", deltaskip.Query{Version: new(int64(2))}, 20, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx := t.Context()
			w := newWatchedTable(t, deltaskip.Definition{}, nil)
			size := readAll(t, w.other, tt.q)
			want := conflict.Queried{Operation: "scan", Rows: tt.rows, Files: tt.files, Bytes: size}
			readAll(t, w.Table, tt.q)
			w.expect(want)
			w.succeeds(exhaust(w.Scan(ctx, tt.q)))
			w.expect(want)
			w.succeeds(exhaust(deltaskip.ScanRows[watchedRow](ctx, w.Table, tt.q)))
			w.expect(want)
			if tt.q.Version != nil {
				return
			}
			readOnly := conflict.Changed{Operation: "transaction", Version: 3, Attempts: 1}
			w.succeeds(w.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := exhaust(tx.Scan(ctx, tt.q))
				return err
			}))
			w.expect(want, readOnly)
			w.succeeds(w.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := exhaust(deltaskip.ScanRowsIn[watchedRow](ctx, tx, tt.q))
				return err
			}))
			w.expect(want, readOnly)
		})
	}
}

func TestEventsOfCounts(t *testing.T) {
	ctx := t.Context()
	w := newWatchedTable(t, deltaskip.Definition{}, nil)
	w.succeeds(w.Count(ctx, deltaskip.Query{}))
	w.expect(conflict.Queried{Operation: "count", Rows: 30}) // the log has the answer

	odd := deltaskip.Query{Where: "count = 1", Columns: []string{"count"}}
	w.succeeds(w.Count(ctx, odd))
	w.succeeds(w.Transact(ctx, func(tx *deltaskip.Tx) error {
		_, err := tx.Count(ctx, odd)
		return err
	}))
	events := w.take()
	if len(events) != 3 {
		t.Fatalf("want two counts and a transaction: %+v", events)
	}
	for _, e := range events[:2] {
		if e := e.(conflict.Queried); e.Operation != "count" || e.Rows != 15 || e.Files != 3 || e.Bytes == 0 {
			t.Errorf("want a count of 15 rows in 3 files: %+v", e)
		}
	}
}

func TestEventOfChangeData(t *testing.T) {
	w := newWatchedTable(t, deltaskip.Definition{}, nil)
	w.succeeds(exhaust(w.Changes(t.Context(), deltaskip.ChangeQuery{})))
	w.expect(conflict.Queried{Operation: "changes", Rows: 30, Files: 3, Bytes: bytesOnlyIn(w.sizes(), nil)})
}

// The query begins on the version that the table knows, and begins again when the poll finds a newer one.
func TestEventOfAQueryLeavesOutAnOldVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowLog := func(c storetest.Call) storetest.Fault {
			if !strings.HasSuffix(c.Name, ".parquet") {
				time.Sleep(time.Millisecond)
			}
			return nil
		}
		wrap := func(s logstore.Store) logstore.Store { return storetest.Faulty(s, slowLog) }
		w := newWatchedTable(t, deltaskip.Definition{}, wrap)
		readAll(t, w.Table, deltaskip.Query{}) // the next scan finds its files without the log
		w.take()
		w.succeeds(deltaskip.AppendRows(t.Context(), w.other, idRange(30, 39)))
		w.succeeds(exhaust(w.Scan(t.Context(), deltaskip.Query{})))
		w.expect(conflict.Queried{Operation: "scan", Rows: 40, Files: 4, Bytes: readAll(t, w.other, deltaskip.Query{})})
	})
}

func TestEventsOfQueriesThatStopEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedTable(t, deltaskip.Definition{}, nil)
		q := deltaskip.Where("id < 10")
		want := conflict.Queried{Operation: "scan", Rows: 1, Files: 1, Bytes: readAll(t, w.other, q), Stopped: true}
		for range deltaskip.ScanRows[watchedRow](t.Context(), w.Table, q) {
			time.Sleep(time.Second)
			break
		}
		want.Duration = time.Second
		if got := w.take(); len(got) != 1 || got[0] != want {
			t.Errorf("got %+v, want %+v", got, want)
		}

		r, err := w.Reader(t.Context(), q)
		if err != nil || !r.Next() {
			t.Fatalf("no batch: %v", err)
		}
		r.Retain()
		r.Release()
		w.expect()
		r.Release()
		r.Next()
		want.Rows = 10
		w.expect(want)
	})
}

func TestEventsOfQueriesThatFail(t *testing.T) {
	ctx := t.Context()
	w := newWatchedTable(t, deltaskip.Definition{}, nil)
	for _, tt := range []struct {
		ctx  context.Context
		q    deltaskip.Query
		want conflict.Failure
	}{
		{ctx, deltaskip.Where("nothing = 1"), "other"},
		{ctx, deltaskip.Query{Version: new(int64(9))}, "other"},
		{cancelled(ctx), deltaskip.Query{}, "canceled"},
	} {
		scan := conflict.Queried{Operation: "scan", Failure: tt.want}
		w.fails(exhaust(w.Scan(tt.ctx, tt.q)))
		w.fails(exhaust(deltaskip.ScanRows[watchedRow](tt.ctx, w.Table, tt.q)))
		w.fails(w.Reader(tt.ctx, tt.q))
		w.fails(w.Count(tt.ctx, tt.q))
		w.expect(scan, scan, scan, conflict.Queried{Operation: "count", Failure: tt.want})
	}

	w.fails(exhaust(deltaskip.ScanRows[int](ctx, w.Table, deltaskip.Query{})))
	w.expect(conflict.Queried{Operation: "scan", Failure: "other"})

	first := deltaskip.Query{Where: "id < 10", Columns: []string{"id"}}
	w.fails(exhaust(deltaskip.ScanRows[struct{ ID bool }](ctx, w.Table, first)))
	w.expect(conflict.Queried{Operation: "scan", Files: 1, Bytes: readAll(t, w.other, first), Failure: "rejected"})

	for path := range w.sizes() {
		w.succeeds(nil, w.Store().Delete(ctx, path))
	}
	r, err := w.Reader(ctx, deltaskip.Where("id >= 20"))
	if err != nil || r.Next() {
		t.Fatalf("want a reader without rows: %v", err)
	}
	r.Release()
	w.expect(conflict.Queried{Operation: "scan", Failure: "notFound"})
}

func TestEachLookupOfACrowdHasOneEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := func(s logstore.Store) logstore.Store { return storetest.Distant(s) }
		w := newWatchedTable(t, deltaskip.Definition{}, distant)
		w.succeeds(w.Count(t.Context(), deltaskip.Where("id < 0"))) // the lookups find their files without the log
		w.take()
		const later = 10
		var callers sync.WaitGroup
		for caller := range int64(lookup.Crowd + later) {
			q := deltaskip.Query{Keys: w.batch(idRange(caller%30, caller%30))}
			callers.Go(func() { w.succeeds(exhaust(w.Scan(t.Context(), q))) })
			synctest.Wait()
		}
		callers.Wait()
		events := w.take()
		shared := 0
		for _, e := range events {
			e := e.(conflict.Queried)
			if e.Rows != 1 || e.Files != 1 || e.Shared != (e.Bytes == 0) {
				t.Errorf("want one row of one file: %+v", e)
			}
			if e.Shared {
				shared++
			}
		}
		if len(events) != lookup.Crowd+later || shared != later {
			t.Errorf("%d events, %d of them shared; want %d and %d", len(events), shared, lookup.Crowd+later, later)
		}
	})
}
