package scan_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
)

var testSchema = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64},
	{Name: "i", Type: arrow.PrimitiveTypes.Int32, Nullable: true},
	{Name: "f", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
	{Name: "s", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "d", Type: arrow.FixedWidthTypes.Date32, Nullable: true},
	{Name: "n", Type: &arrow.Decimal128Type{Precision: 12, Scale: 2}, Nullable: true},
	{Name: "p", Type: arrow.PrimitiveTypes.Int32, Nullable: true},
	{Name: "l", Type: arrow.ListOf(arrow.PrimitiveTypes.Int32), Nullable: true},
	{Name: "st", Type: arrow.StructOf(arrow.Field{Name: "x", Type: arrow.PrimitiveTypes.Int32, Nullable: true}),
		Nullable: true},
	{Name: "noise", Type: arrow.BinaryTypes.String, Nullable: true}, // makes files too large for one request
}, nil)

// fileRows is the number of rows in each file of a test table. A row group has 5,000 rows, and a page 100.
const fileRows = 12_000

// makeRows returns rows whose ids count from 0. Most values rise with the id, so that statistics skip some of them.
func makeRows(n int) arrow.RecordBatch {
	random := rand.New(rand.NewPCG(1, 2))
	b := array.NewRecordBuilder(memory.DefaultAllocator, testSchema)
	for id := range n {
		near := id/300 + random.IntN(3)
		for c, field := range b.Fields() {
			if c > 0 && c != 6 && (random.IntN(20) == 0 || id/700%11 == c) {
				field.AppendNull()
				continue
			}
			switch field := field.(type) {
			case *array.Int64Builder:
				field.Append(int64(id))
			case *array.Int32Builder:
				field.Append(int32([]int{near, id / fileRows}[c/6]))
			case *array.Float64Builder:
				field.Append([]float64{float64(near), -0.5, math.NaN()}[random.IntN(2000)/999%3*(id/4000%2)])
			case *array.StringBuilder:
				field.Append([]string{fmt.Sprintf("k%03d", near), fmt.Sprintf("%x", random.Uint64())}[c/9])
			case *array.Date32Builder:
				field.Append(arrow.Date32(near))
			case *array.Decimal128Builder:
				field.Append(decimal128.FromI64(random.Int64N(12_000)))
			case *array.ListBuilder:
				field.Append(true)
				for range random.IntN(3) {
					field.ValueBuilder().(*array.Int32Builder).Append(int32(near))
				}
			case *array.StructBuilder:
				field.Append(true)
				field.FieldBuilder(0).(*array.Int32Builder).Append(int32(near))
			}
		}
	}
	return b.NewRecordBatch()
}

// threeFiles returns the rows of three files, which tests share.
var threeFiles = sync.OnceValue(func() arrow.RecordBatch { return makeRows(3 * fileRows) })

// makeTable returns a store with a table of the rows. Version 1 has all of them.
func makeTable(t testing.TB, rows arrow.RecordBatch, format ...parquet.WriterProperty) logstore.Store {
	t.Helper()
	store := memstore.New()
	d := deltaskip.Definition{
		PartitionBy: []string{"p"}, Properties: map[string]string{"delta.enableDeletionVectors": "true"},
	}
	table, err := deltaskip.Create(t.Context(), store, testSchema, d, deltaskip.Options{})
	must(t, err)
	defer table.Close()
	var o deltaskip.AppendOptions
	o.Files.Parquet = append([]parquet.WriterProperty{
		parquet.WithMaxRowGroupLength(5000), parquet.WithDataPageSize(800), parquet.WithBatchSize(100),
	}, format...)
	_, err = table.AppendWith(t.Context(), o, rows)
	must(t, err)
	return store
}

var shared logstore.Store

// sharedTable returns a table of threeFiles for tests that only read.
func sharedTable(t testing.TB) logstore.Store {
	if shared == nil {
		shared = makeTable(t, threeFiles())
	}
	return shared
}

func open(t testing.TB, store logstore.Store) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{Zone: time.UTC})
	must(t, err)
	t.Cleanup(table.Close)
	return table
}

// openWithShare opens a table whose scans read ahead by the given bytes, so that small row groups count as large ones.
func openWithShare(t testing.TB, store logstore.Store, share int64) *deltaskip.Table {
	t.Helper()
	defer func(old int64) { budget.LeastWork = old }(budget.LeastWork)
	budget.LeastWork = 0
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{Zone: time.UTC, MaxCacheBytes: 8 * share})
	must(t, err)
	t.Cleanup(table.Close)
	return table
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ids returns the ids of a query's rows in the order of the scan, and what the scan skipped.
func ids(t testing.TB, table *deltaskip.Table, q deltaskip.Query) (found []int64, r *deltaskip.Reader, err error) {
	q.Allocator = arrowtest.Allocator(t)
	if r, err = table.Reader(t.Context(), q); err != nil {
		return nil, nil, err
	}
	defer r.Release()
	for r.Next() {
		found = append(found, r.RecordBatch().Column(0).(*array.Int64).Int64Values()...)
	}
	return found, r, r.Err()
}

func keyBatch(t testing.TB, text string, fields ...arrow.Field) arrow.RecordBatch {
	t.Helper()
	s := arrow.NewSchema(fields, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(text))
	must(t, err)
	return batch
}

// A farStore looks like an object store that can only be read. It counts the requests for data files.
type farStore struct {
	logstore.Store
	trip                  time.Duration
	requests, bytes, open atomic.Int64
	failAt                int64 // the request that fails, from 1; 0 means none
}

var errStore = errors.New("the store failed")

func (s *farStore) request(ctx context.Context, bytes int) error {
	if err := retry.Machine.Sleep(ctx, s.trip); err != nil {
		return err
	}
	if s.bytes.Add(int64(bytes)); s.requests.Add(1) == s.failAt {
		return errStore
	}
	return nil
}

func (s *farStore) Put(context.Context, string, []byte) error         { return errStore }
func (s *farStore) PutIfAbsent(context.Context, string, []byte) error { return errStore }
func (s *farStore) Delete(context.Context, string) error              { return errStore }

func (s *farStore) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	f, err := s.Store.Open(ctx, e.Name)
	if err != nil {
		return nil, err
	}
	s.open.Add(1)
	return &farFile{f, ctx, s}, nil
}

func (s *farStore) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if strings.HasPrefix(name, "_delta_log/") {
		return logstore.OpenTail(ctx, s.Store, name, n)
	}
	f, err := s.Reopen(ctx, logstore.Entry{Name: name})
	if err != nil {
		return nil, nil, err
	}
	tail := make([]byte, min(n, f.Size()))
	if _, err := f.ReadAt(tail, f.Size()-int64(len(tail))); err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, tail, nil
}

type farFile struct {
	logstore.File
	ctx   context.Context
	store *farStore
}

func (f *farFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.store.request(f.ctx, len(p)); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

func (f *farFile) Close() error {
	f.store.open.Add(-1)
	return f.File.Close()
}
