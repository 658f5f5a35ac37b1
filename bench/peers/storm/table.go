package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/cloud"
	"github.com/deltaskip/deltaskip/conflict"
)

var columns = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
	{Name: "v", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
}, nil)

// rowsOf returns rows with one value: 0 in a new table, and 1 from a call.
func rowsOf(v int64, keys ...int) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, columns)
	defer b.Release()
	for _, key := range keys {
		b.Field(0).(*array.Int64Builder).Append(int64(key))
		b.Field(1).(*array.Int64Builder).Append(v)
	}
	return b.NewRecordBatch()
}

// withTable calls a function with the table at a URL. It creates the table if there is none.
func withTable(ctx context.Context, url string, d deltaskip.Definition, use func(*deltaskip.Table) error) error {
	store, err := cloud.Open(ctx, url)
	if err != nil {
		return err
	}
	defer store.Close()
	o := deltaskip.Options{}
	o.Commit.Observer = &conflict.Counters{} // otherwise each process prints a warning that names shared versions
	table, err := deltaskip.Create(ctx, store, columns, d, o)
	if err != nil {
		return err
	}
	defer table.Close()
	return use(table)
}

// create creates a table for a program. Its rows are in 20 files, in random order.
func create(ctx context.Context, url string, rows int64, p program) error {
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.checkpointInterval": "100", "delta.enableDeletionVectors": strconv.FormatBool(p.vectors),
		conflict.SharedVersionsProperty: strconv.FormatBool(p.shares),
	}}
	return withTable(ctx, url, d, func(table *deltaskip.Table) error {
		for keys := range slices.Chunk(rand.New(rand.NewPCG(1, 2)).Perm(int(rows)), max(int(rows)/20, 1)) {
			if _, err := table.Append(ctx, rowsOf(0, keys...)); err != nil {
				return err
			}
		}
		return nil
	})
}

// check returns an error unless a table that had some rows has the effect of each call, once.
func check(ctx context.Context, url string, rows int64, calls []call) error {
	keys := map[int64]bool{}
	for _, c := range calls {
		keys[c.Key] = true
	}
	written := int64(len(keys))
	if rows == 0 {
		rows, written = int64(len(calls)), int64(len(calls))
	}
	return withTable(ctx, url, deltaskip.Definition{}, func(table *deltaskip.Table) error {
		all, err := table.Count(ctx, deltaskip.Query{})
		changed, other := table.Count(ctx, deltaskip.Where("v = 1"))
		if err = errors.Join(err, other); err == nil && (all != rows || changed != written) {
			err = fmt.Errorf("%d rows, %d of them from calls; want %d and %d", all, changed, rows, written)
		}
		return err
	})
}
