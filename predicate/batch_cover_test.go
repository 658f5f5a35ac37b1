package predicate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

// sameEverywhere is a row with one number in all columns, as text in those for strings.
type sameEverywhere int64

func (r sameEverywhere) Value(c *schema.Column) Value {
	if c.Type.Kind == schema.String {
		return StringOf(fmt.Sprint(r))
	}
	return IntOf(c.Type.Kind, int64(r))
}

func TestCoveringHasEveryRowOfABatch(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"n","type":"integer"},`+
		`{"name":"s","type":"string"},{"name":"c","type":"char(9)"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	// The values are multiples of 3, in two clusters.
	value := func(i int) int64 { return int64(i%2*5_000_000 + i/2*3 + 1_000_002) }
	const inCluster, betweenClusters, belowAll = 1_000_003, 4_000_000, 1_000_001
	for _, tt := range []struct {
		sql      string
		rows     int
		asText   bool
		excluded sameEverywhere // a row that the result must not cover; 0 if there is none
	}{
		{"id = ? AND n = ?", maxExactRows, false, inCluster},
		{"id = ? AND n <=> ?", maxExactRows + 1, false, inCluster},
		{"id BETWEEN ? AND ?", maxExactRows + 1, false, belowAll},
		{"c = ?", maxExactRows + 1, true, inCluster},
		{"n = ? OR n IS NULL", maxListedValues + 1, false, betweenClusters},
		{"n = ?", maxListedValues + 1, true, betweenClusters},
		{"s = ?", maxListedValues + 1, true, belowAll},
		{"s = ?", maxListedValues + 1, false, 0},
		{"c = ?", maxListedValues + 1, true, 0},
	} {
		numbers := array.NewInt64Builder(memory.DefaultAllocator)
		texts := array.NewStringBuilder(memory.DefaultAllocator)
		for i := range tt.rows {
			numbers.Append(value(i))
			texts.Append(fmt.Sprint(value(i)))
		}
		column := numbers.NewArray()
		if tt.asText {
			column = texts.NewArray()
		}
		var fields []arrow.Field
		var columns []arrow.Array
		for range strings.Count(tt.sql, "?") {
			fields = append(fields, arrow.Field{Type: column.DataType()})
			columns = append(columns, column)
		}
		statement, err := Prepare(tt.sql)
		if err != nil {
			t.Fatal(err)
		}
		e, err := statement.WithBatch(array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(tt.rows)))
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := Parse(Covering(e, table, Env{}).String(), ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		cover, err := Bind(parsed, table, Env{})
		if err != nil {
			t.Fatal(err)
		}
		for i := range tt.rows {
			if got, err := cover.Eval(sameEverywhere(value(i))); err != nil || got != BoolOf(true) {
				t.Fatalf("%+v: %v for row %d (error: %v)", tt, got, i, err)
			}
		}
		if got, err := cover.Eval(tt.excluded); tt.excluded != 0 && (err != nil || got != BoolOf(false)) {
			t.Errorf("%+v: %v for the excluded row (error: %v)", tt, got, err)
		}
	}
}
