package checkpoint_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

const removeRow = `{"remove":{"path":"gone"}}`

// overflowing makes Arrow's writer give up a dictionary after a few pages.
var overflowing = []parquet.WriterProperty{
	parquet.WithDictionaryPageSizeLimit(600), parquet.WithDataPageSize(100), parquet.WithBatchSize(100),
}

// checkpointOfRows writes adds and removes, given as JSON, as one row group.
func checkpointOfRows(
	t *testing.T, add *arrow.StructType, rows []string, o ...parquet.WriterProperty,
) *checkpoint.Checkpoint {
	t.Helper()
	columns := group("add", add, "remove", group("path", arrow.BinaryTypes.String))
	file := parquetFile(t, columns, "["+strings.Join(rows, ",")+"]")
	return opened(t, byArrow(t, storeWith(t, file), int64(len(rows)), o...))
}

// lateTable has the columns id, s and price, and is partitioned by p and q.
func lateTable(t *testing.T) *schema.Table {
	t.Helper()
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"s","type":"string"},`+
		`{"name":"price","type":"decimal(12,2)"},{"name":"p","type":"string"},{"name":"q","type":"integer"}]}`,
		[]string{"p", "q"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// lateCheckpoint has adds of lateTable between removes. Its partitions are so mixed that footers exclude nothing.
func lateCheckpoint(t *testing.T, o ...parquet.WriterProperty) *checkpoint.Checkpoint {
	rng := rand.New(rand.NewPCG(1, 2))
	rows := slices.Repeat([]string{removeRow}, 3000)
	for i := range rows {
		if rng.IntN(5) == 0 {
			continue
		}
		p := rng.IntN(100)
		if i/200 == 7 { // here a partition is too common for reading single rows
			p = 50
		}
		bounds := fmt.Sprintf(`{"id":%d,"s":"customer-%03d","price":"%d.50"}`,
			rng.IntN(100), rng.IntN(1000), rng.IntN(100))
		records := 1 + rng.IntN(3)
		if rng.IntN(100) == 0 {
			bounds = "null"
		}
		rows[i] = fmt.Sprintf(`{"add":{"path":"%d.parquet","partitionValues_parsed":{"p":"p%d"},"stats_parsed":`+
			`{"numRecords":%d,"minValues":%s,"maxValues":%[4]s,"nullCount":{"id":0,"s":%d,"price":0}}}}`,
			i, p, records, bounds, rng.IntN(records+1))
	}
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	bounds := group("id", long, "s", text, "price", &arrow.Decimal128Type{Precision: 12, Scale: 2})
	nulls := group("id", long, "s", long, "price", long)
	stats := group("numRecords", long, "minValues", bounds, "maxValues", bounds, "nullCount", nulls)
	add := group("path", text, "partitionValues_parsed", group("p", text), "stats_parsed", stats)
	return checkpointOfRows(t, add, rows, o...)
}

// checkLateReads compares the survivors and their facts with those of a scan that reads all columns at once.
func checkLateReads(t *testing.T, c *checkpoint.Checkpoint) {
	for _, sql := range []string{
		"p = 'p50' AND s < 'customer-500'",
		"p = 'p50' AND id < 50 AND price > 30 AND s > 'customer-200'",
		"p > 'p2' AND id = 7 AND s > 'customer-200'",
		"p = 'p31' AND s IS NOT NULL OR p = 'p32' AND price < 50",
		"upper(p) = 'P50' AND id + price < 90",
		"id = 7 AND price < 50 AND s > 'customer-200'",
	} {
		p := compile(t, lateTable(t), sql)
		describeSurvivors := func(s checkpoint.Scan) (lines []string) {
			s.Layout = p.Layout()
			for b, err := range c.Batches(t.Context(), s) {
				if err != nil {
					t.Fatalf("%s: %v", sql, err)
				}
				all := describe(t, b)
				for row := range colstats.EachSet(p.Prune()(b)) {
					lines = append(lines, all[row])
				}
			}
			return lines
		}
		late := false
		prune := func(b *colstats.Batch) []uint64 {
			for i := range b.Layout().Demands {
				late = late || b.Encoded(i).Pending
			}
			return p.Prune()(b)
		}
		for _, seen := range []checkpoint.Seen{nil, endsInSeven} {
			want := describeSurvivors(checkpoint.Scan{Seen: seen})
			got := describeSurvivors(checkpoint.Scan{Seen: seen, Prune: prune, Paths: true})
			if len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", sql, got, want)
			}
		}
		if !late {
			t.Errorf("%s: no column was read late", sql)
		}
	}
}

func TestLateColumnsKeepTheFactsOfSurvivors(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(1 << 30)()
	checkLateReads(t, lateCheckpoint(t))
	checkLateReads(t, lateCheckpoint(t, overflowing...))
}

// If the strings of a late column exceed the limit for one array, the piece is read again in shorter batches.
func TestLateColumnThatIsTooLarge(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(1 << 30)()
	const adds, rare = 1024, 24
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	stats := group("numRecords", long, "minValues", group("s", text), "nullCount", group("s", long))
	add := group("path", text, "partitionValues_parsed", group("p", text), "stats_parsed", stats)
	huge := strings.Repeat("z", 3<<19) // fewer than the rare adds exceed the limit

	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(group("add", add).Fields(), nil))
	defer b.Release()
	addBuilder := b.Field(0).(*array.StructBuilder)
	for i := range adds {
		p, least := "common", "z"
		switch {
		case i < rare:
			p, least = "rare", huge
		case i == rare:
			p, least = "rare", "a"
		}
		appendLeaves(addBuilder, fmt.Sprint(i), p, "1", least, "0")
	}
	record := b.NewRecordBatch()
	defer record.Release()
	rows := array.NewTableFromRecords(record.Schema(), []arrow.RecordBatch{record})
	defer rows.Release()
	var file bytes.Buffer
	props := parquet.NewWriterProperties(parquet.WithDictionaryPageSizeLimit(8 << 20))
	if err := pqarrow.WriteTable(rows, &file, adds, props, pqarrow.DefaultWriterProps()); err != nil {
		t.Fatal(err)
	}
	c := opened(t, storeWith(t, file.Bytes()))
	for _, sql := range []string{"p = 'rare' AND s < 'b'", "p > 'a' AND s < 'b'"} {
		p := compile(t, lateTable(t), sql)
		got := survivors(t, c, p, checkpoint.Scan{Prune: p.Prune(), Paths: true})
		if !slices.Equal(got, []string{fmt.Sprint(rare)}) {
			t.Errorf("%s: got %q", sql, got)
		}
	}
}

// appendLeaves appends a row, given the valid texts of its leaves. It returns the texts that are left.
func appendLeaves(b array.Builder, texts ...string) []string {
	s, ok := b.(*array.StructBuilder)
	if !ok {
		_ = b.AppendValueFromString(texts[0])
		return texts[1:]
	}
	s.Append(true)
	for i := range s.NumField() {
		texts = appendLeaves(s.FieldBuilder(i), texts...)
	}
	return texts
}
