package colstats

import (
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

func TestTrustOf(t *testing.T) {
	for _, tt := range []struct {
		engine, operation string
		want              Trust
	}{
		{"Apache-Spark/4.1.0 Delta-Lake/4.4.0", "WRITE", FullTrust},
		{"Apache-Spark/3.3.0 Delta-Lake/2.1.0", "MERGE", FullTrust},
		{"Apache-Spark/4.1.0 Delta-Lake/4.4.0", "CONVERT", 0},
		{"Apache-Spark/4.1.0 Delta-Lake/4.4.0", "CLONE", 0},
		{"Apache-Spark/4.1.0 Delta-Lake/4.4.0", "RESTORE", 0},
		{"Apache-Spark/3.5.0 XTable/0.2", "WRITE", 0},
		{"Databricks-Runtime/15.4.x-scala2.12", "WRITE", 0},
		{"delta-rs:py-1.6.6", "WRITE", BooleanBounds},
		{"delta-rs:py-1.6.6", "RESTORE", 0},
		{"Trino-Delta Lake/480", "WRITE", 0},
		{"", "", 0},
	} {
		if got := TrustOf(tt.engine, tt.operation); got != tt.want {
			t.Errorf("%s, %s: %b, want %b", tt.engine, tt.operation, got, tt.want)
		}
	}
}

// delta-rs up to 1.6.1 writes the null counts of entries under names that may also be names of columns.
func TestNullCountsOfEntries(t *testing.T) {
	const (
		withMap = `{"name":"m","type":{"type":"map","keyType":"string","valueType":"long",` +
			`"valueContainsNull":true},"nullable":true,"metadata":{}}`
		withList = `{"name":"l","type":{"type":"array","elementType":"long","containsNull":true},"nullable":true,` +
			`"metadata":{}}`
		withStruct = `{"name":"s","type":{"type":"struct","fields":[` + withMap + `]},"nullable":true,"metadata":{}}`
		without    = `{"name":"o","type":"long","nullable":true,"metadata":{}}`
	)
	mapping := map[string]string{"delta.columnMapping.mode": "name"}
	for _, tt := range []struct {
		name, column, other string
		configuration       map[string]string
		own                 bool // the null count is the column's
	}{
		{"the key of a map", "key", withMap, nil, false},
		{"the value of a map", "value", withMap, nil, false},
		{"the element of a list", "element", withList, nil, false},
		{"the item of a list", "item", withList, nil, false},
		{"a map within a struct", "key", withStruct, nil, false},
		{"another name", "id", withMap, nil, true},
		{"another case of letters is another key", "Key", withMap, nil, true},
		{"a table without maps and lists", "key", without, nil, true},
		{"a table that may have dropped a map", "key", without, mapping, false},
		{"a table that may have dropped a map, another name", "id", without, mapping, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			metadata := fmt.Sprintf(`{"delta.columnMapping.id":1,"delta.columnMapping.physicalName":%q}`, tt.column)
			other := strings.ReplaceAll(tt.other, `"metadata":{}`,
				`"metadata":{"delta.columnMapping.id":2,"delta.columnMapping.physicalName":"x"}`)
			table, err := schema.Parse(
				fmt.Sprintf(`{"type":"struct","fields":[{"name":%q,"type":"long","nullable":true,"metadata":%s},%s]}`,
					tt.column, metadata, other), nil, tt.configuration)
			if err != nil {
				t.Fatal(err)
			}
			c, err := table.Lookup(tt.column)
			if err != nil {
				t.Fatal(err)
			}
			layout := &Layout{Table: table, Demands: []Demand{{Column: c, Bounds: true, Nulls: true}}}
			none := strings.ReplaceAll(stats("1", "9"), `"c"`, fmt.Sprintf("%q", tt.column))
			all := strings.ReplaceAll(statsOf("", "", `"numRecords":10`, `"nullCount":{"c":10}`), `"c"`,
				fmt.Sprintf("%q", tt.column))
			more := strings.ReplaceAll(none, `:0}`, `:25}`)
			want := map[string]string{none: "[1, 9]", all: "nothing", more: "[1, 9]"}
			if tt.own {
				want = map[string]string{none: "[1, 9], no NULL", all: "all NULL", more: "nothing"}
			}
			for stats, want := range want {
				if got := describeFile(t, layout, &File{Stats: stats}, Options{})[0]; got != want {
					t.Errorf("%s\nproves %s, want %s", stats, got, want)
				}
			}
			trusted := File{Stats: none, WroteItself: true}
			if got := describeFile(t, layout, &trusted, Options{OwnTrust: OwnNulls})[0]; got != "[1, 9], no NULL" {
				t.Errorf("of a writer that counts the column's own: %s", got)
			}
		})
	}
}

// delta-rs 1.3.0 to 1.6.6 cuts bounds of whole decimals to the range of 64-bit integers.
func TestSaturatedDecimals(t *testing.T) {
	const least, greatest = "-9223372036854775808", "9223372036854775807"
	nines := strings.Repeat("9", 38)
	widened := `{"type":"struct","fields":[{"name":"c","type":"decimal(38,2)","nullable":true,` +
		`"metadata":{"delta.typeChanges":[{"fromType":"decimal(20,0)","toType":"decimal(38,2)"}]}}]}`
	tests := []struct {
		name       string
		layout     *Layout
		lower, max string
		want       string
	}{
		{"a maximum at the end", newLayout(t, "c decimal(38,0)"), "5", greatest, "[5, " + nines + "], no NULL"},
		{"a minimum at the end", newLayout(t, "c decimal(38,0)"), least, "5", "[-" + nines + ", 5], no NULL"},
		{"both", newLayout(t, "c decimal(38,0)"), least, greatest, "no NULL"},
		{"all values beyond: the other bound holds, as rounded", newLayout(t, "c decimal(38,0)"), greatest, greatest,
			"[9223372036854767615, " + nines + "], no NULL"},
		{"all values below", newLayout(t, "c decimal(38,0)"), least, least,
			"[-" + nines + ", -9223372036854767615], no NULL"},
		{"a bound beyond is none of that writer's", newLayout(t, "c decimal(38,0)"), "5", "9300000000000000000",
			"[5, 9300000000000008261], no NULL"},
		{"a type with a scale", newLayout(t, "c decimal(38,2)"), "5", greatest, "[5, 9223372036854783999], no NULL"},
		{"a type that has a scale by now", layoutOf(t, widened), "5", greatest, "[5, " + nines[:36] + ".99], no NULL"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := describeFile(t, tt.layout, &File{Stats: stats(tt.lower, tt.max)}, Options{})[0]; got != tt.want {
				t.Errorf("text: %s, want %s", got, tt.want)
			}
			mem := arrowtest.Allocator(t)
			typ, _ := ArrowType(tt.layout.Demands[0].Column.Type)
			bound := func(v string) arrow.Array { return arrayOf(t, mem, typ, `["`+v+`"]`) }
			raw := &Raw{
				Len: 1, NumRecords: int64s(t, mem, 10),
				Demands: []RawDemand{{Min: bound(tt.lower), Max: bound(tt.max), NullCount: int64s(t, mem, 0)}},
			}
			if diff := cmp.Diff([]string{tt.want},
				describeRaw(t, tt.layout, raw, Options{Allocator: mem})); diff != "" {
				t.Errorf("struct (-want +got)\n%s", diff)
			}
			if got := describeFile(t, tt.layout, &File{Stats: stats(tt.lower, tt.max)},
				Options{Trust: ExactDecimals})[0]; got != "["+tt.lower+", "+tt.max+"], no NULL" {
				t.Errorf("of a writer that is exact: %s", got)
			}
		})
	}
}

// These errors are greater than those that the edge values happen to get.
func TestAllowancesForRoundedDecimals(t *testing.T) {
	power := func(exponent uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), exponent) }
	for _, tt := range []struct {
		name, typ    string
		row, written *big.Int
	}{
		{"the power of ten was rounded, too", "decimal(38,23)", power(47), big.NewInt(1<<47 + 2)},
		{"a multiple with an error above 64 bits", "decimal(35,2)", power(107), new(big.Int).Add(power(115), power(7))},
	} {
		layout := edgeLayout(t, tt.typ)
		leaf, _ := ArrowType(layout.Demands[0].Column.Type)
		bound := leafOf(leaf, []datum{tt.written})
		b := batchOfRaw(t, layout, rawOfBounds(bound, bound))
		defer b.Release()
		if !holdsFor(b.Facts(0), 0, tt.row) {
			t.Errorf("%s: proves %s", tt.name, describe(b.Facts(0), 0))
		}
	}
}

// When Delta on Spark marks deleted rows of a file without statistics, it takes them from the file's footer, and writes
// tightBounds first.
func TestStatisticsFromFooters(t *testing.T) {
	layout := newLayout(t, "c double")
	const members = `"maxValues":{"c":2.0},"numRecords":10,"minValues":{"c":1.0},"nullCount":{"c":0}`
	for _, tt := range []struct{ name, stats, want string }{
		{"bounds are missing", `{"tightBounds":false,` + members + `}`, "no NULL"},
		{"with white space", ` { "tightBounds" : false, ` + members + `}`, "no NULL"},
		{"tight ones too", `{"tightBounds":true,` + members + `}`, "no NULL"},
		{"all NULL", `{"tightBounds":false,"maxValues":{},"numRecords":10,"minValues":{},"nullCount":{"c":10}}`,
			"all NULL"},
		{"other writers end with tightBounds", `{` + members + `,"tightBounds":false}`, "[1, 2], no NULL"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := Options{Allocator: arrowtest.Allocator(t), Trust: FullTrust} // the commit's engine is Spark
			if got := describeFile(t, layout, &File{Stats: tt.stats}, o)[0]; got != tt.want {
				t.Errorf("as text: %s, want %s", got, tt.want)
			}
			b := NewBuilder(layout, o)
			if err := b.AppendLine([]byte(`{"add":{"path":"p","dataChange":true,"stats":`+quoted(tt.stats)+`}}`),
				new(logline.Line)); err != nil {
				t.Fatal(err)
			}
			if got := describeBatch(b.Flush(), 0)[0]; got != tt.want {
				t.Errorf("in a commit: %s, want %s", got, tt.want)
			}
			if got := FromFooter([]byte(tt.stats)); got != (tt.want != "[1, 2], no NULL") {
				t.Errorf("from a footer: %v", got)
			}
		})
	}
	t.Run("null counts of lists include empty ones", func(t *testing.T) {
		table := layoutOf(t,
			`{"type":"struct","fields":[{"name":"c","type":{"type":"array","elementType":"long","containsNull":true},`+
				`"nullable":true,"metadata":{}}]}`)
		for _, nulls := range []string{"0", "10"} {
			stats := `{"tightBounds":false,"numRecords":10,"nullCount":{"c":` + nulls + `}}`
			if got := describeFile(t, table, &File{Stats: stats}, Options{Trust: FullTrust})[0]; got != "nothing" {
				t.Errorf("%s of 10 prove %s", nulls, got)
			}
		}
	})
}

// Lines of several commits share a batch. Each line is trusted as far as its own commit is.
func TestSetTrust(t *testing.T) {
	layout := newLayout(t, "c double")
	b := NewBuilder(layout, Options{Allocator: arrowtest.Allocator(t), OwnTrust: FullTrust})
	var l logline.Line
	line := []byte(`{"add":{"path":"p","dataChange":true,"stats":` + quoted(stats("1", "3")) + `}}`)
	for _, trust := range []Trust{FullTrust, 0, FullTrust, NaNCounts} {
		b.SetTrust(trust)
		if err := b.AppendLine(line, &l); err != nil {
			t.Fatal(err)
		}
	}
	batch := b.Flush()
	defer batch.Release()
	for row, want := range []string{
		"[1, 3], no NULL", "[1, 3], no NULL, NaN?", "[1, 3], no NULL", "[1, 3], no NULL, NaN?",
	} {
		if got := describe(batch.Facts(0), row); got != want {
			t.Errorf("row %d: %s, want %s", row, got, want)
		}
	}
}

// TestDecimalBytes pins which precisions delta-rs stored in fewer than 16 bytes.
func TestDecimalBytes(t *testing.T) {
	for precision, want := range map[int32]int{
		19: 9, 21: 9, 22: 10, 23: 10, 24: 11, 26: 11, 27: 12, 28: 12, 29: 13, 31: 13, 32: 14, 33: 14, 34: 15, 35: 15,
		36: 16, 38: 16,
	} {
		if got := decimalBytes(precision); got != want {
			t.Errorf("precision %d: %d bytes, want %d", precision, got, want)
		}
	}
}
