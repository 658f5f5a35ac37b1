package checkpoint_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// group is a struct of optional fields, given as name, type, name, type ….
func group(fields ...any) *arrow.StructType {
	var list []arrow.Field
	for i := 0; i < len(fields); i += 2 {
		list = append(list, arrow.Field{Name: fields[i].(string), Type: fields[i+1].(arrow.DataType), Nullable: true})
	}
	return arrow.StructOf(list...)
}

// parquetFile writes rows, given as a JSON array of objects, to a parquet file with these columns.
func parquetFile(t *testing.T, columns *arrow.StructType, rows string, o ...pqarrow.WriterOption) []byte {
	t.Helper()
	record, _, err :=
		array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(columns.Fields(), nil), strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	defer record.Release()
	table := array.NewTableFromRecords(record.Schema(), []arrow.RecordBatch{record})
	defer table.Release()
	var file bytes.Buffer
	if err := pqarrow.WriteTable(table, &file, 1000, parquet.NewWriterProperties(),
		pqarrow.NewArrowWriterProperties(o...)); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// TestFaults reads checkpoints that other readers got wrong. They were made for this test, after bug reports about such
// software. They hold files of testTable. Each predicate is followed by the files that it must keep; it must keep no
// others.
func TestFaults(t *testing.T) {
	var (
		str, long, micros = arrow.BinaryTypes.String, arrow.PrimitiveTypes.Int64, arrow.FixedWidthTypes.Timestamp_us
		values            = arrow.MapOf(str, str)
	)
	// file has the columns of a checkpoint with structured statistics of one column, and nothing else.
	file := func(column string, least, greatest, nulls arrow.DataType) *arrow.StructType {
		return group("add", group("path", str, "partitionValues", values, "stats_parsed", group(
			"numRecords", long, "minValues", group(column, least), "maxValues", group(column, greatest), "nullCount",
			group(column, nulls))))
	}
	for _, f := range []struct {
		name    string
		columns *arrow.StructType
		rows    string
		options []pqarrow.WriterOption
		kept    map[string]string
	}{
		{
			// INT96 holds a day and nanoseconds. As 64-bit nanoseconds, the year 9999 would be in the past.
			name: "timestamps of 96 bits", columns: file("ts", micros, micros, long),
			options: []pqarrow.WriterOption{pqarrow.WithDeprecatedInt96Timestamps(true)},
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":2,"minValues":{"ts":"2022-06-14 08:30:00.000417Z"},"maxValues":{"ts":"2022-06-14 08:30:00.000418Z"},"nullCount":{"ts":0}}}},
				{"add":{"path":"far","stats_parsed":{"numRecords":1,"minValues":{"ts":"2300-01-01 00:00:00Z"},"maxValues":{"ts":"9999-12-31 23:59:59.999999Z"},"nullCount":{"ts":0}}}},
				{"add":{"path":"old","stats_parsed":{"numRecords":1,"minValues":{"ts":"0001-01-01 00:00:00Z"},"maxValues":{"ts":"1500-06-01 12:00:00Z"},"nullCount":{"ts":0}}}}]`,
			kept: map[string]string{
				"ts = TIMESTAMP'2022-06-14 08:30:00.000417'": "a",
				"ts > TIMESTAMP'2500-01-01 00:00:00'":        "far",
				"ts = TIMESTAMP'9999-12-31 23:59:59.999999'": "far",
				"ts < TIMESTAMP'1677-01-01 00:00:00'":        "old",
				"ts < TIMESTAMP'2022-06-14 08:00:00'":        "old",
				"ts IS NULL":                                 "",
			},
		},
		{
			name:    "partition values of 96 bits",
			options: []pqarrow.WriterOption{pqarrow.WithDeprecatedInt96Timestamps(true)},
			columns: group("add",
				group("path", str, "partitionValues_parsed", group("p", arrow.PrimitiveTypes.Int32, "q", micros))),
			rows: `[{"add":{"path":"a","partitionValues_parsed":{"p":1,"q":"2022-06-14 08:30:00.000417Z"}}},
				{"add":{"path":"far","partitionValues_parsed":{"p":2,"q":"9999-12-31 23:59:59.999999Z"}}},{"add":{"path":"old","partitionValues_parsed":{"p":2,"q":"0001-01-01 00:00:00Z"}}}]`,
			kept: map[string]string{
				"q = TIMESTAMP'2022-06-14 08:30:00.000417'": "a",
				"q > TIMESTAMP'2500-01-01 00:00:00'":        "far",
				"year(q) < 1000 AND p = 2":                  "old",
			},
		},
		{
			name: "a maximum of another type", columns: file("id", long, str, long),
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":9,"minValues":{"id":1},"maxValues":{"id":"9"},"nullCount":{"id":0}}}},
				{"add":{"path":"b","stats_parsed":{"numRecords":9,"minValues":{"id":100},"maxValues":{"id":"x"},"nullCount":{"id":0}}}}]`,
			kept: map[string]string{"id = 5": "a", "id < 100": "a", "id < 1": "", "id >= 100": "a b", "id IS NULL": ""},
		},
		{
			name: "a minimum of another type", columns: file("id", arrow.FixedWidthTypes.Boolean, long, long),
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":9,"minValues":{"id":true},"maxValues":{"id":9},` +
				`"nullCount":{"id":0}}}}]`,
			kept: map[string]string{"id = 5": "a", "id < -100": "a", "id > 9": ""},
		},
		{
			name: "a null count of another type", columns: file("id", long, long, str),
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":9,"minValues":{"id":1},"maxValues":{"id":9},` +
				`"nullCount":{"id":"0"}}}}]`,
			kept: map[string]string{"id = 5": "a", "id IS NULL": "a", "id IS NOT NULL": "a", "id > 9": "a"},
		},
		{
			name: "bounds that are structs", columns: file("id", group("x", long), group("x", long), long),
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":9,"minValues":{"id":{"x":1}},` +
				`"maxValues":{"id":{"x":9}},"nullCount":{"id":0}}}}]`,
			kept: map[string]string{"id > 9": "a", "id IS NULL": "a"},
		},
		{
			// Columns are found by name.
			name: "unknown columns, and others in another order",
			columns: group("new", group("path", str), "remove", group("extra", long, "path", str), "add", group(
				"stats_parsed", group("tail", long, "nullCount", group("s", long, "id", long), "maxValues",
					group("zz", str, "id", long), "minValues", group("id", long), "numRecords", long),
				"novel", arrow.ListOf(str), "partitionValues", values, "path", str)),
			rows: `[{"new":{"path":"n"}},{"remove":{"path":"r","extra":1}},{"remove":{"path":"r2"}},
				{"add":{"path":"a","novel":["x"],"stats_parsed":{"numRecords":2,"minValues":{"id":1},"maxValues":{"id":9,"zz":"q"},"nullCount":{"id":0,"s":2},"tail":7}}},
				{"add":{"path":"b","stats_parsed":{"numRecords":2,"minValues":{"id":10},"maxValues":{"id":19},"nullCount":{"id":0,"s":0}}}}]`,
			kept: map[string]string{"id = 5": "a", "id > 9": "b", "s IS NOT NULL": "b", "d = 1": "a b"},
		},
		{
			name: "a null count without columns for bounds",
			columns: group("add",
				group("path", str, "stats_parsed", group("numRecords", long, "nullCount", group("s", long)))),
			rows: `[{"add":{"path":"a","stats_parsed":{"numRecords":2,"nullCount":{"s":0}}}}]`,
			kept: map[string]string{"s IS NULL": "a"},
		},
		{
			// Delta on Spark writes both forms. Only the text shows that the bounds are from a file's footer, where
			// they may be too narrow.
			name: "bounds from footers",
			columns: group("add", group("path", str, "partitionValues", values, "deletionVector",
				group("storageType", str, "pathOrInlineDv", str), "stats", str,
				"stats_parsed", group("numRecords", long, "minValues", group("id", long), "maxValues",
					group("id", long), "nullCount", group("id", long)))),
			rows: `[{"add":{"path":"a","deletionVector":{"storageType":"u","pathOrInlineDv":"x"},"stats":"{\"tightBounds\":false,\"maxValues\":{\"id\":9},\"numRecords\":2,\"minValues\":{\"id\":1},\"nullCount\":{\"id\":0}}",
					"stats_parsed":{"numRecords":2,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}}},
				{"add":{"path":"b","deletionVector":{"storageType":"u","pathOrInlineDv":"y"},"stats":"{\"numRecords\":2,\"minValues\":{\"id\":1},\"maxValues\":{\"id\":9},\"nullCount\":{\"id\":0},\"tightBounds\":false}",
					"stats_parsed":{"numRecords":2,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}}},
				{"add":{"path":"c","stats":"{\"numRecords\":2}","stats_parsed":{"numRecords":2,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}}}]`,
			kept: map[string]string{"id > 9": "a", "id = 5": "a b c", "id IS NULL": ""},
		},
		{
			name: "no columns but the path", columns: group("add", group("path", str)),
			rows: `[{"add":{"path":"a"}},{"add":{"path":"b"}}]`,
			kept: map[string]string{"id = 5": "a b", "p = 1": "a b", "q IS NULL": "a b"},
		},
	} {
		t.Run(f.name, func(t *testing.T) {
			table, _ := testTable(t)
			store, name := &storetest.Mem{}, "_delta_log/00000000000000000003.checkpoint.parquet"
			if err := store.Put(t.Context(), name, parquetFile(t, f.columns, f.rows, f.options...)); err != nil {
				t.Fatal(err)
			}
			c, err := checkpoint.Open(t.Context(), store, []string{name},
				checkpoint.Options{Allocator: arrowtest.Allocator(t)})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for sql, want := range f.kept {
				p := compile(t, table, sql)
				for _, prune := range []func(*colstats.Batch) []uint64{nil, p.Prune()} {
					if got := strings.Join(survivors(t, c, p, checkpoint.Scan{Prune: prune}), " "); got != want {
						t.Errorf("%s keeps %q, want %q", sql, got, want)
					}
				}
			}
		})
	}
}

// TestManyGoroutinesReadOneCheckpoint runs different scans on one open checkpoint at once. The race detector then finds
// data that readers share without a lock.
func TestManyGoroutinesReadOneCheckpoint(t *testing.T) {
	c, table, _ :=
		written(t, arrowtest.Allocator(t), testAdds(rand.New(rand.NewPCG(1, 2)), 400), checkpoint.WriteOptions{})
	questions := []string{
		"id < 500", "id >= 3500", "s = '00100'", "d > 200", "ts IS NULL", "p = 3 AND id > 700",
		"q < TIMESTAMP'2024-01-05 00:00:00'", "id IN (5, 1005, 2005)",
	}
	programs := make([]*vectorized.Program, len(questions))
	want := make([][]string, len(questions))
	for i, sql := range questions {
		programs[i] = compile(t, table, sql)
		want[i] = survivors(t, c, programs[i], checkpoint.Scan{})
	}
	var wg sync.WaitGroup
	for worker := range 8 {
		wg.Go(func() {
			for round := range 10 {
				i := (worker + round) % len(questions)
				if got := survivors(t, c, programs[i], checkpoint.Scan{}); !slices.Equal(got, want[i]) {
					t.Errorf("%s: %d files beside others, %d alone", questions[i], len(got), len(want[i]))
				}
			}
		})
	}
	wg.Wait()
}
