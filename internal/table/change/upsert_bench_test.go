package change_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An upsertKind is a choice of options, with the number of columns of its batches.
type upsertKind struct {
	name    string
	o       change.UpsertOptions
	columns int
}

var upsertKinds = []upsertKind{
	{"plain", change.UpsertOptions{}, 3},
	{"InsertOnly", change.UpsertOptions{InsertOnly: true}, 3},
	{"KeepNewer", change.UpsertOptions{OrderBy: "k", KeepNewer: true}, 3},
	{"KeepUnchanged", change.UpsertOptions{KeepUnchanged: true}, 3},
	{"Partial", change.UpsertOptions{Partial: true}, 2},
	{"Partial+KeepNewer", change.UpsertOptions{Partial: true, OrderBy: "k", KeepNewer: true}, 2},
	{"guarded", change.UpsertOptions{}, 2},
}

func (k upsertKind) batch(list ...row) arrow.RecordBatch {
	fields := arrow.NewSchema(columns.Fields()[:k.columns], nil)
	return array.NewRecordBatch(fields, batchOf(list...).Columns()[:k.columns], int64(len(list)))
}

// numbered returns n rows with scattered ids below keys. Their column k begins at first.
func numbered(n, keys, first int64) (list []row) {
	const prime = 7919
	for i := range n {
		list = append(list, row{id: i * prime % keys, k: first + i})
	}
	return list
}

// benchUpserts reports the processor time of each kind of upsert. Each run has a new table, whose column x is NULL, and
// whose commits take the given time. prepare returns the work to measure.
func benchUpserts(b *testing.B, rows int64, commit time.Duration, prepare func(upsertKind) func(*deltaskip.Table)) {
	stored := upsertKind{columns: 2}.batch(numbered(rows, rows, 0)...)
	slowly := func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.PutIfAbsent {
			time.Sleep(commit)
		}
		return nil
	}
	for _, kind := range upsertKinds {
		kind.o.Keys = byID
		b.Run("options="+kind.name, func(b *testing.B) {
			run := prepare(kind)
			var used time.Duration
			for b.Loop() {
				store := &storetest.Mem{}
				if _, err := create(b, store, ways["vectors"]).Append(b.Context(), stored); err != nil {
					b.Fatal(err)
				}
				table := create(b, storetest.Faulty(store, slowly), ways["vectors"])
				before := cputime.Used()
				run(table)
				used += cputime.Used() - before
				table.Close()
			}
			b.ReportMetric(float64(used)/float64(b.N), "cpu-ns/op")
		})
	}
}

// BenchmarkLargeUpsert makes one call. If its keys are few, OrderBy decides between their rows.
func BenchmarkLargeUpsert(b *testing.B) {
	const rows = 200_000
	for _, keys := range []int64{rows, 1000, 1} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			benchUpserts(b, rows, 0, func(kind upsertKind) func(*deltaskip.Table) {
				batch := kind.batch(numbered(rows, keys, 1)...)
				if keys < rows {
					kind.o.OrderBy = "k"
				}
				return func(table *deltaskip.Table) {
					if _, err := table.UpsertWith(b.Context(), kind.o, batch); err != nil {
						b.Fatal(err)
					}
				}
			})
		})
	}
}

// BenchmarkGroupOfUpserts makes calls of one row, which gather during a commit.
func BenchmarkGroupOfUpserts(b *testing.B) {
	const calls = 4000
	for _, keys := range []int64{calls, 1} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			benchUpserts(b, calls, 30*time.Millisecond, func(kind upsertKind) func(*deltaskip.Table) {
				var batches []arrow.RecordBatch
				for _, r := range numbered(calls, keys, 1) {
					batches = append(batches, kind.batch(r))
				}
				return func(table *deltaskip.Table) {
					var callers sync.WaitGroup
					for _, batch := range batches {
						callers.Go(func() {
							if _, err := table.UpsertWith(b.Context(), kind.o, batch); err != nil {
								b.Error(err)
							}
						})
					}
					callers.Wait()
				}
			})
		})
	}
}

// BenchmarkUpsertsOfATransaction replaces a few rows again and again, in memory.
func BenchmarkUpsertsOfATransaction(b *testing.B) {
	const calls, keys = 500, 5
	benchUpserts(b, keys, 0, func(kind upsertKind) func(*deltaskip.Table) {
		var batches []arrow.RecordBatch
		for _, r := range numbered(calls, keys, 1) {
			batches = append(batches, kind.batch(r))
		}
		return func(table *deltaskip.Table) {
			_, err := table.Transact(b.Context(), func(tx *deltaskip.Tx) error {
				for _, batch := range batches {
					if _, err := tx.UpsertWith(b.Context(), kind.o, batch); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				b.Fatal(err)
			}
		}
	})
}
