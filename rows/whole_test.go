package rows

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Hulls come from row groups, pages and decoded rows. What they prove about another predicate must hold for each row.
func TestHullsProveOnlyWhatTheRowsShow(t *testing.T) {
	mem := arrowtest.Allocator(t)
	columns := []struct {
		delta            string
		arrow            arrow.DataType
		values, literals []string // as JSON, and as SQL
	}{
		{"long", arrow.PrimitiveTypes.Int64, []string{"-1", "0", "1", "2"}, []string{"-2", "-1", "0", "1", "2", "3"}},
		{"integer", arrow.PrimitiveTypes.Int32, []string{"-1", "0", "1", "2"}, []string{"-1", "0", "1", "2"}},
		{
			"decimal(9,1)", &arrow.Decimal128Type{Precision: 9, Scale: 1},
			[]string{`"-1.5"`, `"0"`, `"0.5"`, `"2"`},
			[]string{"-1.5", "0", "0.5", "2"},
		},
		{
			"double", arrow.PrimitiveTypes.Float64,
			[]string{`"-Inf"`, "-0.0", "0", "1", `"Inf"`, `"NaN"`},
			[]string{"-1", "0", "1", "2", "double('inf')", "double('nan')"},
		},
		{
			"string", arrow.BinaryTypes.String,
			[]string{`""`, `"a"`, `"ab"`, `"b"`},
			[]string{"''", "'a'", "'ab'", "'c'"},
		},
		{"boolean", arrow.FixedWidthTypes.Boolean, []string{"false", "true"}, []string{"false", "true"}},
		{
			"binary", arrow.BinaryTypes.Binary,
			[]string{`""`, `"AA=="`, `"YQ=="`, `"/w=="`},
			[]string{"X''", "X'00'", "X'61'", "X'FF'"},
		},
		{
			"timestamp", &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"},
			[]string{"0", "1", "1000", "5000"},
			[]string{"timestamp_micros(0)", "timestamp_micros(1)", "timestamp_micros(1000)", "timestamp_micros(9000)"},
		},
	}
	proven := 0
	rapid.Check(t, func(t *rapid.T) {
		c := columns[rapid.IntRange(0, len(columns)-1).Draw(t, "column")]
		values := rapid.SliceOfN(rapid.SampledFrom(append(c.values, "null")), 1, 5).Draw(t, "values")
		data := parquetOf(t, []arrow.Field{field("x", c.arrow)}, `[{"x":`+strings.Join(values, `},{"x":`)+`}]`,
			parquet.WithStats(rapid.Bool().Draw(t, "statistics")),
			parquet.WithMaxRowGroupLength(rapid.Int64Range(1, 5).Draw(t, "rows of a group")),
			parquet.WithPageIndexEnabled(true), parquet.WithDataPageSize(1), parquet.WithBatchSize(1))
		anyRow := rapid.Int64Range(0, int64(len(values)-1))
		deleted := deletionvector.Of(rapid.SliceOfN(anyRow, 0, 1).Draw(t, "deleted")...)
		file := &File{Data: data, Deleted: deleted}
		table := tableOf(t, fmt.Sprintf(`{"name":"x","type":%q}`, c.delta), nil, nil)

		predicates := []string{"x IS NULL", "x IS NOT NULL"}
		for _, literal := range c.literals {
			for _, form := range []string{"x < %s", "x > %s", "x <= %s", "x = %s", "x <> %s", "x >= %s OR x IS NULL"} {
				predicates = append(predicates, fmt.Sprintf(form, literal))
			}
		}
		var matchers []*Matcher
		var allMatch []bool
		for _, sql := range predicates {
			m := matcher(t, table, Options{Allocator: mem, Zone: time.UTC}, sql)
			found, err := hits(t, m, file)
			if err != nil {
				t.Fatal(err)
			}
			m.program, err = vectorized.Compile(m.reads, vectorized.Options{Verdicts: true, Workers: 1})
			if err != nil {
				t.Fatal(err)
			}
			matchers = append(matchers, m)
			allMatch = append(allMatch, len(strings.Fields(found))+int(deleted.Cardinality()) == len(values))
		}
		for first, m := range matchers {
			seen := datacolumn.Hulls{}
			all, _, err := m.MatchesAll(t.Context(), file, seen)
			if err != nil || all != allMatch[first] {
				t.Fatalf("%s: all=%t: %v", predicates[first], all, err)
			}
			for second := 0; all && second < len(matchers); second++ {
				follows, err := matchers[second].MatchesHulls(nil, seen)
				if err != nil || follows && !allMatch[second] {
					t.Fatalf("the hulls of %s prove %s: %v", predicates[first], predicates[second], err)
				}
				if follows {
					proven++
				}
			}
		}
	})
	if proven == 0 {
		t.Error("the hulls prove nothing")
	}
}
