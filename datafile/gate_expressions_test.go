package datafile

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// counting returns n rows whose only column, c, counts from 0. The arrays have an offset. If null isn't -1, that row is
// NULL.
func counting(n, null int) arrow.RecordBatch {
	const offset = 3
	b := array.NewInt64Builder(memory.DefaultAllocator)
	for i := -offset; i < n; i++ {
		b.AppendValues([]int64{int64(i)}, []bool{i != null})
	}
	return column(b.NewArray()).NewSlice(offset, int64(offset+n))
}

// generating returns a table with the column c, and a column g that is generated.
func generating(t testing.TB, typ, sql string) *Table {
	metadata := map[string]map[string]any{"g": {generationKey: sql}}
	return definition{columns: "c:bigint,g:" + typ, metadata: metadata}.table(t)
}

// Invariants 4 and 5.
func TestAConstraintNamesItsFirstBadRow(t *testing.T) {
	const rows = colstats.MaxBatchLen + 5000
	tests := []struct {
		name, check, reason string
		null                int
		row                 int64
	}{
		{name: "FALSE in a later word", check: "c * 2 % 1000 <> 140", null: -1, row: 70},
		{name: "FALSE in a later batch", check: "c + c < 140000", null: -1, row: 70000},
		{name: "NULL", check: "c + c < 140000", null: 69999, row: 69999},
		{name: "an error", check: "10 DIV (c - 70000) > -20", null: -1, row: 70000, reason: "DIVIDE_BY_ZERO"},
		{name: "FALSE before an error", check: "10 DIV (c - 70000) > -10", null: -1, row: 69999},
		{name: "an error before FALSE", check: "10 DIV (c - 70000) < 10", null: -1, row: 70000,
			reason: "DIVIDE_BY_ZERO"},
		{name: "a function of arrays", check: "NOT array_contains(array(c), 70000)", null: -1, row: 70000},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			table := definition{columns: "c:bigint", check: tt.check}.table(t)
			_, err := table.Conform(counting(rows, tt.null), arrowtest.Allocator(t))
			wantRefusal(t, err, tt.row, "", tt.reason)
		})
	}
}

// Invariant 4.
func TestAGeneratedColumnNamesItsFirstBadRow(t *testing.T) {
	mem := arrowtest.Allocator(t)
	table := generating(t, "bigint", "10 DIV (c - 9000)")
	_, err := table.Conform(counting(10_000, -1), mem)
	wantRefusal(t, err, 9000, "g", "DIVIDE_BY_ZERO")

	got, err := table.Conform(counting(10_000, 9000).NewSlice(8999, 9002), mem)
	wantRows(t, got, err, `[{"c": 8999, "g": -10}, {}, {"c": 9001, "g": 10}]`)
}

// Invariant 5.
func TestComputedColumnsAreCheckedUnlessTheyMustEqualTheirExpression(t *testing.T) {
	mem := arrowtest.Allocator(t)
	_, err := generating(t, "bigint", "c / 2").Conform(counting(2, -1), mem)
	wantRefusal(t, err, 1, "g", "the generated column's expression")

	// g is computed while h is still missing.
	metadata := map[string]map[string]any{"g": {generationKey: "h + 1"}, "h": {generationKey: "c + 1"}}
	table := definition{columns: "c:bigint,g:bigint,h:bigint", metadata: metadata}.table(t)
	_, err = table.Conform(counting(1, -1), mem)
	wantRefusal(t, err, 0, "g", "the generated column's expression")

	// A value of char(n) is padded when it is read, so a shorter one differs from its expression.
	metadata = map[string]map[string]any{
		"g": {generationKey: "string(10 - c)", "__CHAR_VARCHAR_TYPE_STRING": "char(2)"},
	}
	table = definition{columns: "c:bigint,g:string", metadata: metadata}.table(t)
	_, err = table.Conform(counting(2, -1), mem)
	wantRefusal(t, err, 1, "g", "the generated column's expression")
}

// Invariant 4.
func TestAnUpdateNamesTheFirstEditedGeneratedValue(t *testing.T) {
	mem := arrowtest.Allocator(t)
	table := generating(t, "bigint", "c")
	old, err := table.Conform(counting(200, -1), mem)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Release()
	columns := []arrow.Array{counting(200, 70).Column(0), counting(200, 130).Column(0)}
	_, err = table.Updated(old, array.NewRecordBatch(old.Schema(), columns, 200), mem)
	wantRefusal(t, err, 130, "g", "leave the column out")
}

// BenchmarkRules measures the gate of a table with one rule.
func BenchmarkRules(b *testing.B) {
	const rows = 1 << 16
	batch := counting(rows, -1)
	generated := generating(b, "bigint", "c * 2 + 1")
	old, err := generated.Conform(counting(rows+1, -1).NewSlice(1, rows+1), nil)
	if err != nil {
		b.Fatal(err)
	}
	checked := definition{columns: "c:bigint", check: "c * 2 + 1 > c"}.table(b)
	calls := []struct {
		name string
		call func() (arrow.RecordBatch, error)
	}{
		{"constraint", func() (arrow.RecordBatch, error) { return checked.Conform(batch, nil) }},
		{"generated", func() (arrow.RecordBatch, error) { return generated.Conform(batch, nil) }},
		{"regenerated", func() (arrow.RecordBatch, error) { return generated.Updated(old, batch, nil) }},
	}
	for _, c := range calls {
		b.Run("rule="+c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				stored, err := c.call()
				if err != nil {
					b.Fatal(err)
				}
				stored.Release()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
		})
	}
}
