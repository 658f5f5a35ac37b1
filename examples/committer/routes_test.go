package main

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
)

// A route is a way to run MERGEs.
type route struct {
	name string
	// open opens a table, and returns the calls that add visits and that wait for maintenance.
	open   func(testing.TB, logstore.Store) (count func(context.Context, visits) error, end func())
	shared bool // the table has shared versions
}

var (
	tableOwn     = route{name: "table", open: openTable}
	tableShared  = route{name: "table-shared", open: openTable, shared: true}
	statement    = route{name: "merge", open: openStatement}
	engineOwn    = route{name: "engine-own", open: openEngine}
	engineShared = route{name: "engine", open: openEngine, shared: true} // the example's default
)

type counter struct {
	ID     int64 `delta:"id"`
	Visits int64 `delta:"visits"`
}

func openEngine(b testing.TB, store logstore.Store) (func(context.Context, visits) error, func()) {
	s, err := openService(b.Context(), store, memory.DefaultAllocator)
	check(b, err)
	return s.count, s.close
}

func openTable(b testing.TB, store logstore.Store) (func(context.Context, visits) error, func()) {
	table, err := deltaskip.Open(b.Context(), store, deltaskip.Options{})
	check(b, err)
	return func(ctx context.Context, more visits) error {
		_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error { return countIn(ctx, tx, more) })
		return err
	}, table.Close
}

func openStatement(b testing.TB, store logstore.Store) (func(context.Context, visits) error, func()) {
	const sql = `MERGE INTO t USING s ON t.id = s.id
		WHEN MATCHED THEN UPDATE SET visits = t.visits + s.visits
		WHEN NOT MATCHED THEN INSERT *`
	table, err := deltaskip.Open(b.Context(), store, deltaskip.Options{})
	check(b, err)
	return func(ctx context.Context, more visits) error {
		var source []counter
		for id, n := range more {
			source = append(source, counter{id, n})
		}
		_, err := table.MergeRows(ctx, sql, source)
		return err
	}, table.Close
}

func countIn(ctx context.Context, tx *deltaskip.Tx, more visits) error {
	s := service{memory: memory.DefaultAllocator}
	ids := slices.Collect(maps.Keys(more))
	keys := s.batchOf(ids)
	defer keys.Release()
	sums := make([]int64, len(ids))
	for old, err := range deltaskip.ScanRowsIn[counter](ctx, tx, deltaskip.Query{Keys: keys}) {
		if err != nil {
			return err
		}
		sums[slices.Index(ids, old.ID)] = old.Visits + more[old.ID]
	}
	batch := s.batchOf(ids, sums)
	defer batch.Release()
	_, err := tx.Upsert(ctx, batch, "id")
	return err
}

// createCounters makes a compacted table.
func createCounters(b testing.TB, store logstore.Store, rows int64, shared bool) *deltaskip.Table {
	d := deltaskip.Definition{Keys: []string{"id"}, Properties: maps.Clone(layout)}
	delete(d.Properties, "deltaskip.keys") // Keys also turns on deletion vectors and automatic compaction
	if !shared {
		delete(d.Properties, conflict.SharedVersionsProperty)
	}
	table, err := deltaskip.Create(b.Context(), store, schema, d, deltaskip.Options{NoMaintenance: true})
	check(b, err)
	b.Cleanup(table.Close)
	counters := make([]counter, rows)
	for id := range rows {
		counters[id] = counter{id, visitsBefore(id)}
	}
	_, err = deltaskip.AppendRows(b.Context(), table, counters)
	check(b, err)
	_, err = table.Compact(b.Context(), deltaskip.CompactOptions{})
	check(b, err)
	return table
}

// visitsBefore returns a count of 20 bits that doesn't compress.
func visitsBefore(id int64) int64 { return int64(rand.NewPCG(uint64(id), 0).Uint64() >> 44) }
