package colstats

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

// A namedArray is a field of a struct or record.
type namedArray struct {
	name string
	arrow.Array
}

// An arrayMaker makes arrays that are released when the test ends.
type arrayMaker struct {
	*testing.T
	mem memory.Allocator
}

func newArrayMaker(t *testing.T) arrayMaker { return arrayMaker{t, arrowtest.Allocator(t)} }

// leaf makes an array from JSON. It has an offset.
func (m arrayMaker) leaf(name string, typ arrow.DataType, values string) namedArray {
	return namedArray{name, sliced(m.T, m.mem, arrayOf(m.T, m.mem, typ, values))}
}

func (m arrayMaker) longs(name, values string) namedArray {
	return m.leaf(name, arrow.PrimitiveTypes.Int64, values)
}

// group makes a struct without NULLs.
func (m arrayMaker) group(name string, children ...namedArray) namedArray {
	var fields []arrow.Field
	var data []arrow.ArrayData
	for _, c := range children {
		fields = append(fields, arrow.Field{Name: c.name, Type: c.DataType(), Nullable: true})
		data = append(data, c.Data())
	}
	d := array.NewData(arrow.StructOf(fields...), children[0].Len(), []*memory.Buffer{nil}, data, 0, 0)
	defer d.Release()
	return m.wrap(name, d)
}

func (m arrayMaker) wrap(name string, d arrow.ArrayData) namedArray {
	a := array.MakeFromData(d)
	m.Cleanup(a.Release)
	return namedArray{name, a}
}

// nullIn makes one row of a struct NULL, and leaves the values below it as they are.
func (m arrayMaker) nullIn(row int, s namedArray) namedArray {
	valid := slices.Repeat([]byte{0xff}, s.Len()/8+1)
	valid[row/8] &^= 1 << (row % 8)
	d := array.NewData(s.DataType(), s.Len(), []*memory.Buffer{memory.NewBufferBytes(valid)}, s.Data().Children(), 1, 0)
	defer d.Release()
	return m.wrap(s.name, d)
}

func (m arrayMaker) record(columns ...namedArray) arrow.RecordBatch {
	r := array.RecordFromStructArray(m.group("", columns...).Array.(*array.Struct), nil)
	m.Cleanup(r.Release)
	return r
}

// statistics makes the fields of stats_parsed for one column and one file of ten rows without NULLs.
func (m arrayMaker) statistics(name string, typ arrow.DataType, least, greatest string) []namedArray {
	return []namedArray{
		m.longs("numRecords", "[10]"),
		m.group("minValues", m.leaf(name, typ, "["+least+"]")),
		m.group("maxValues", m.leaf(name, typ, "["+greatest+"]")),
		m.group("nullCount", m.longs(name, "[0]")),
	}
}

// check compares the facts of the first demand in each row, and the gaps.
func (m arrayMaker) check(layout *Layout, record arrow.RecordBatch, want []string, wantGaps ...string) {
	m.Helper()
	var got, gaps []string
	for b, err := range BatchesFromRecord(layout, record, Options{Allocator: m.mem}) {
		if err != nil {
			m.Fatal(err)
		}
		for row := range b.Len() {
			got = append(got, describe(b.Facts(0), row))
		}
	}
	for _, g := range Gaps(layout, record.Schema(), Options{}) {
		gaps = append(gaps, g.String())
	}
	if !slices.Equal(got, want) {
		m.Errorf("facts %q, want %q", got, want)
	}
	if !slices.Equal(gaps, wantGaps) {
		m.Errorf("gaps %q, want %q", gaps, wantGaps)
	}
}

func TestRecordTypes(t *testing.T) {
	decimal := func(scale int32) arrow.DataType { return &arrow.Decimal128Type{Precision: 12, Scale: scale} }
	const noon = `"2020-01-01T12:00:00Z"`
	tests := []struct {
		name, column, from string // from is the type before widening
		leaf               arrow.DataType
		least, greatest    string
		want               string // bounds; empty if the type is a gap
	}{
		{"narrower integers", "long", "", arrow.PrimitiveTypes.Int16, "1", "9", "[1, 9], no NULL"},
		{"text for integers", "long", "", arrow.BinaryTypes.String, `"1"`, `"9"`, ""},
		{"integers for dates", "date", "", arrow.PrimitiveTypes.Int32, "1", "9", ""},
		{"floats may be rounded doubles", "double", "", arrow.PrimitiveTypes.Float32, "1", "9", ""},
		{"floats before widening", "double", "float", arrow.PrimitiveTypes.Float32, "1", "9", "[1, 9], no NULL, NaN?"},
		{"integers may be rounded doubles", "double", "", arrow.PrimitiveTypes.Int32, "1", "9", ""},
		{"a NaN maximum", "double", "", arrow.PrimitiveTypes.Float64, "1", `"NaN"`, "[1, +Inf], no NULL, NaN?"},
		{"too few digits", "decimal(12,3)", "", decimal(2), `"1.23"`, `"1.23"`, ""},
		{"digits before widening", "decimal(12,3)", "decimal(9,2)", decimal(2), `"1.23"`, `"1.23"`,
			"[1.23, 1.23], no NULL"},
		{"more digits", "decimal(12,1)", "", decimal(2), `"1.23"`, `"1.23"`, "[1.2, 1.3], no NULL"},
		{"seconds are cut", "timestamp", "", arrow.FixedWidthTypes.Timestamp_s, noon, noon,
			"[2020-01-01T12:00:00Z, 2020-01-01T12:00:01Z], no NULL"},
		{"seconds before 1970 may be raised", "timestamp", "", arrow.FixedWidthTypes.Timestamp_s, "-5", "-5",
			"[1969-12-31T23:59:54Z, 1969-12-31T23:59:56Z], no NULL"},
		{"milliseconds before 1970 may be raised", "timestamp", "", arrow.FixedWidthTypes.Timestamp_ms, "-5", "-5",
			"[1969-12-31T23:59:59.994Z, 1969-12-31T23:59:59.996Z], no NULL"},
		{"nanoseconds were milliseconds", "timestamp", "", arrow.FixedWidthTypes.Timestamp_ns, noon, noon,
			"[2020-01-01T12:00:00Z, 2020-01-01T12:00:00.001Z], no NULL"},
		{"local times for instants", "timestamp", "", &arrow.TimestampType{Unit: arrow.Microsecond}, "0", "0", ""},
		{"instants for local times", "timestamp_ntz", "", arrow.FixedWidthTypes.Timestamp_us, noon, noon, ""},
		{"a cut string", "string", "", arrow.BinaryTypes.LargeString, `"a"`, `"b\ufffd"`, `[a, b\xff], no NULL`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			metadata := ""
			if tt.from != "" {
				metadata = fmt.Sprintf(`"delta.typeChanges":[{"fromType":%q,"toType":%q}]`, tt.from, tt.column)
			}
			layout := layoutOf(t, fmt.Sprintf(
				`{"type":"struct","fields":[{"name":"c","type":%q,"nullable":true,"metadata":{%s}}]}`,
				tt.column, metadata))
			m := newArrayMaker(t)
			record := m.record(m.statistics("c", tt.leaf, tt.least, tt.greatest)...)
			if tt.want != "" {
				m.check(layout, record, []string{tt.want})
				return
			}
			best, _ := ArrowType(layout.Demands[0].Column.Type)
			problem := fmt.Sprintf(" has the type %s, but must have a type such as %s", tt.leaf, best)
			m.check(layout, record, []string{"no NULL"}, "c: minValues.c"+problem, "c: maxValues.c"+problem)
		})
	}
}

func TestRecordNames(t *testing.T) {
	m := newArrayMaker(t)
	long := arrow.PrimitiveTypes.Int64
	x, bounded, nothing := newLayout(t, "x long"), []string{"[1, 9], no NULL"}, []string{"nothing"}
	fields := m.statistics("x", long, "1", "9")
	m.check(x, m.record(fields...), bounded)
	m.check(x, m.record(m.group("stats_parsed", fields...)), bounded)
	m.check(x, m.record(m.group("add", m.group("stats_parsed", fields...))), bounded)
	m.check(x, m.record(fields[1:]...), []string{"no NULL"}, "x: numRecords is missing")
	m.check(x, m.record(m.group("stats_parsed", fields[:3]...)), nothing, "x: stats_parsed.nullCount.x is missing")
	m.check(x, m.record(append(fields[:4:4], fields[1])...), nothing, "x: minValues.x "+isAmbiguous)
	noValues := m.group("minValues", namedArray{"x", array.NewNull(1)})
	m.check(x, m.record(fields[0], noValues, fields[2], fields[3]),
		[]string{"[-9223372036854775808, 9], no NULL"}, "x: minValues.x is missing")

	t.Log("bounds of an unfit type contradict the claim that all rows are NULL")
	unfit := m.statistics("x", arrow.BinaryTypes.String, `"1"`, `"9"`)
	onlyNulls := &Layout{Table: x.Table, Demands: []Demand{{Column: x.Demands[0].Column, Nulls: true}}}
	allNull := m.group("nullCount", m.longs("x", "[10]"))
	m.check(onlyNulls, m.record(unfit[0], unfit[1], unfit[2], allNull), nothing)
	m.check(onlyNulls, m.record(unfit[0], allNull), []string{"all NULL"})

	t.Log("a logical name may be the old name of another column")
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"x","type":"long","nullable":true,"metadata":`+
		`{"delta.columnMapping.id":1,"delta.columnMapping.physicalName":"col-1"}}]}`,
		nil, map[string]string{"delta.columnMapping.mode": "name"})
	if err != nil {
		t.Fatal(err)
	}
	column, err := table.Lookup("x")
	if err != nil {
		t.Fatal(err)
	}
	mapped := &Layout{Table: table, Demands: []Demand{{Column: column, Bounds: true, Nulls: true}}}
	m.check(mapped, m.record(m.statistics("col-1", long, "1", "9")...), bounded)
	const hint = ".col-1 is missing (statistics go by the physical names of columns)"
	m.check(mapped, m.record(fields...), nothing, "x: minValues"+hint, "x: maxValues"+hint, "x: nullCount"+hint)

	t.Log("a dotted name may stand for a nested field")
	dotted := layoutOf(t, `{"type":"struct","fields":[{"name":"a.b","type":"long","nullable":true,"metadata":{}},`+
		`{"name":"a","type":{"type":"struct","fields":[{"name":"b","type":"long","nullable":true,"metadata":{}}]},`+
		`"nullable":true,"metadata":{}}]}`)
	dotted.Demands = dotted.Demands[:1]
	m.check(dotted, m.record(m.statistics("a.b", long, "1", "9")...), nothing,
		"`a.b`: nullCount.a.b may belong to a field of a: some writers join nested names with dots")
}

// Values below a NULL struct are garbage, at every level and at any offset.
func TestRecordNullParents(t *testing.T) {
	m := newArrayMaker(t)
	nested := func(name, values string) namedArray { return m.group(name, m.group("s", m.longs("x", values))) }
	record := m.record(m.nullIn(1, m.group("add", m.nullIn(2, m.group("stats_parsed",
		m.longs("numRecords", "[9,9,9,9,9,9,9]"),
		m.nullIn(3, nested("minValues", "[1,1,1,1,1,1,1]")),
		m.group("maxValues", m.nullIn(4, m.group("s", m.longs("x", "[5,5,5,5,5,5,7]")))),
		m.nullIn(5, nested("nullCount", "[0,0,0,0,0,0,0]")),
	)))))
	want := []string{
		"[1, 5], no NULL", "nothing", "nothing", "[-9223372036854775808, 5], no NULL",
		"[1, 9223372036854775807], no NULL", "nothing", "[1, 7], no NULL",
	}
	for from := range want {
		for to := from; to <= len(want); to++ {
			part := record.NewSlice(int64(from), int64(to))
			m.check(newLayout(t, "s.x long"), part, want[from:to])
			part.Release()
		}
	}
}

func TestRecordNullInDictionary(t *testing.T) {
	m := newArrayMaker(t)
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String}
	maxima := array.NewDictionaryArray(typ,
		arrayOf(t, m.mem, typ.IndexType, "[0, 1]"), arrayOf(t, m.mem, typ.ValueType, `["b", null]`))
	defer maxima.Release()
	record := m.record(m.longs("numRecords", "[9, 9]"), m.group("nullCount", m.longs("s", "[0, 0]")),
		m.group("minValues", m.leaf("s", typ.ValueType, `["", ""]`)), m.group("maxValues", namedArray{"s", maxima}))
	m.check(newLayout(t, "s string"), record, []string{"[, b], no NULL", `[, \xff], no NULL`})
}

func TestRecordWithText(t *testing.T) {
	m := newArrayMaker(t)
	const members = `"numRecords":9,"minValues":{"x":2},"maxValues":{"x":3},"nullCount":{"x":0}}`
	plain, fromFooter := quoted("{"+members), quoted(`{"tightBounds":false,`+members)
	stats := m.leaf("stats", arrow.BinaryTypes.String, "["+plain+","+plain+","+fromFooter+",null]")
	parsed := m.nullIn(1, m.group("stats_parsed", m.longs("numRecords", "[9,9,9,9]"),
		m.group("minValues", m.longs("x", "[1,1,1,1]")), m.group("maxValues", m.longs("x", "[5,5,5,5]")),
		m.group("nullCount", m.longs("x", "[0,0,0,0]"))))
	layout := newLayout(t, "x long")
	m.check(layout, m.record(stats, parsed),
		[]string{"[1, 5], no NULL", "[2, 3], no NULL", "no NULL", "[1, 5], no NULL"})
	m.check(layout, m.record(stats), []string{"[2, 3], no NULL", "[2, 3], no NULL", "no NULL", "nothing"})
}

func TestRecordPartitionValues(t *testing.T) {
	m := newArrayMaker(t)
	textMap := arrow.MapOf(arrow.BinaryTypes.String, arrow.BinaryTypes.String)
	const seven = `{"key":"p","value":"7"}`
	texts := m.leaf("partitionValues", textMap,
		`[[`+seven+`], [{"key":"p","value":null}], [{"key":"q","value":"7"}], [`+seven+`,`+seven+`], null]`)
	typed := m.group("partitionValues_parsed", m.leaf("p", arrow.PrimitiveTypes.Int32, "[7, null, null, null, 8]"))
	layout := newLayout(t, "p integer, x long", "p")
	layout.Demands = layout.Demands[:1]
	fromTexts := []string{"[7, 7], no NULL", "all NULL", "nothing", "nothing", "nothing"}
	m.check(layout, m.record(texts), fromTexts)
	m.check(layout, m.record(m.group("fileConstantValues", texts)), fromTexts)
	m.check(layout, m.record(m.nullIn(1, m.group("add", texts))),
		slices.Replace(slices.Clone(fromTexts), 1, 2, "nothing"))
	m.check(layout, m.record(texts, typed), append(fromTexts[:4:4], "[8, 8], no NULL"))
	m.check(layout, m.record(typed), []string{"[7, 7], no NULL", "nothing", "nothing", "nothing", "[8, 8], no NULL"})
	m.check(layout, m.record(m.longs("p", "[7]")), []string{"nothing"}, "p: partitionValues_parsed.p is missing")

	layout = newLayout(t, "p timestamp, x long", "p")
	layout.Demands = layout.Demands[:1]
	parsedAs := func(typ arrow.DataType) namedArray {
		return m.group("partitionValues_parsed", m.leaf("p", typ, "[0]"))
	}
	local := m.leaf("partitionValues", textMap, `[[{"key":"p","value":"1970-01-01 00:00:00"}]]`)
	m.check(layout, m.record(local, parsedAs(arrow.FixedWidthTypes.Timestamp_us)),
		[]string{"[1969-12-31T06:00:00Z, 1970-01-01T18:00:00Z], no NULL"})
	m.check(layout, m.record(parsedAs(arrow.FixedWidthTypes.Timestamp_ms)), []string{"nothing"},
		"p: partitionValues_parsed.p has the type timestamp[ms, tz=UTC], "+
			"but must have a type such as timestamp[us, tz=UTC]")
}

// The bounds of a batch are the record's memory, also in a record of several batches with a NULL struct.
func TestRecordSharesBuffers(t *testing.T) {
	const rows = MaxBatchLen + 3
	m := newArrayMaker(t)
	repeated := func(name string, typ arrow.DataType, value string) namedArray {
		return namedArray{name, arrayOf(t, m.mem, typ, "["+strings.Repeat(value+",", rows-1)+value+"]")}
	}
	layout := newLayout(t, "x long, i integer, d double, day date, s string, p integer", "p")
	var values, counts []namedArray
	zeros := repeated("", arrow.PrimitiveTypes.Int64, "0")
	for i, value := range []string{"1", "1", "1.5", `"2020-01-01"`, `"text"`, "7"} {
		c := layout.Demands[i].Column
		typ, _ := ArrowType(c.Type)
		values = append(values, repeated(c.Physical[0], typ, value))
		counts = append(counts, namedArray{c.Physical[0], zeros.Array})
	}
	record := m.record(m.group("partitionValues_parsed", values[5]), m.nullIn(rows-1, m.group("stats_parsed",
		repeated("numRecords", arrow.PrimitiveTypes.Int64, "9"),
		m.group("minValues", values...), m.group("maxValues", values...), m.group("nullCount", counts...))))
	from := 0
	for b, err := range BatchesFromRecord(layout, record, Options{Allocator: m.mem}) {
		if err != nil {
			t.Fatal(err)
		}
		for i, given := range values {
			f := b.Facts(i)
			for _, bound := range []arrow.Array{f.Lower, f.Upper} {
				shared := slices.Equal(bound.Data().Buffers()[1:], given.Data().Buffers()[1:])
				if !shared || bound.Data().Offset() != from {
					t.Errorf("the bounds of %s are a copy, from row %d on", given.name, from)
				}
			}
			if want := from == 0 || f.Column.Partition; IsSet(f.Bounded, b.Len()-1) != want {
				t.Errorf("%s: the bounds of row %d are known: %t", given.name, from+b.Len()-1, !want)
			}
		}
		from += b.Len()
	}
	if from != rows {
		t.Errorf("%d rows, want %d", from, rows)
	}
}

func TestInvalidRecord(t *testing.T) {
	m := newArrayMaker(t)
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String}
	beyond := array.NewDictionaryArray(typ,
		arrayOf(t, m.mem, typ.IndexType, "[100]"), arrayOf(t, m.mem, typ.ValueType, `["{}"]`))
	defer beyond.Release()
	for _, record := range []arrow.RecordBatch{nil, m.record(namedArray{"stats", beyond})} {
		var errs []error
		for _, err := range BatchesFromRecord(newLayout(t, "x long"), record, Options{Allocator: m.mem}) {
			errs = append(errs, err)
		}
		if len(errs) != 1 || errs[0] == nil {
			t.Errorf("results %v, want one error", errs)
		}
	}
}
