package encoder

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/pierrec/lz4/v4"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// encode writes batches as a file.
func encode(t testing.TB, fields []arrow.Field, o Options, batches ...[]arrow.Array) ([]byte, *Writer) {
	t.Helper()
	var out bytes.Buffer
	w := must(NewFormat(fields, o)).NewWriter(&out)
	for _, columns := range batches {
		if err := w.Write(columns, columns[0].Len()); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes(), w
}

// textsOf spells out all values of arrays.
func textsOf(arrays ...arrow.Array) (texts []string) {
	for _, a := range arrays {
		for i := range a.Len() {
			texts = append(texts, textOf(a, i))
		}
	}
	return texts
}

// checkValues reads a file with Arrow's reader, and compares it with the batches.
func checkValues(t *testing.T, data []byte, fields []arrow.Field, batches ...[]arrow.Array) {
	t.Helper()
	table, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{},
		memory.DefaultAllocator)
	if err != nil {
		t.Fatalf("%v\n%v", err, fields)
	}
	defer table.Release()
	for i, f := range fields {
		var want []string
		for _, columns := range batches {
			want = append(want, textsOf(columns[i])...)
		}
		got := textsOf(table.Column(i).Data().Chunks()...)
		if read := table.Schema().Field(i); read.Type.Fingerprint() != f.Type.Fingerprint() ||
			read.Nullable != f.Nullable {
			t.Fatalf("read %v, want %v", read, f)
		}
		if len(got) != len(want) {
			t.Fatalf("%v: read %d rows, want %d", f, len(got), len(want))
		}
		for row := range want {
			if got[row] != want[row] {
				t.Fatalf("%v: row %d is %s, want %s", f, row, got[row], want[row])
			}
		}
	}
}

func (g generator) batches(fields []arrow.Field) [][]arrow.Array {
	batches := make([][]arrow.Array, 1+g.IntN(3))
	for i := range batches {
		batches[i] = g.batch(fields, oneOf(g, 0, 1, 9, 64, 300))
	}
	return batches
}

// Invariant 1.
func TestArrowReadsRandomFilesBack(t *testing.T) {
	for seed := range allcases.Share(60, 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := newGenerator(seed)
			fields := g.fields(3)
			batches := g.batches(fields)
			data, _ := encode(t, fields, g.options(), batches...)
			checkValues(t, data, fields, batches...)
		})
	}
}

// Invariant 1.
func TestRowsAtPositionsAreReadBack(t *testing.T) {
	for seed := range allcases.Share(25, 100) {
		g := newGenerator(seed)
		fields, n := g.fields(3), oneOf(g, 1, 9, 9, 64, 300, 300, 2*scatteredRows)
		columns, want, positions := g.batch(fields, n), [][]arrow.Array{}, g.Perm(n)[g.IntN(n)/2:]
		for _, at := range positions {
			row := slices.Clone(columns)
			for i, a := range row {
				row[i] = array.NewSlice(a, int64(at), int64(at+1))
			}
			want = append(want, row)
		}
		var out bytes.Buffer
		w := must(NewFormat(fields, g.options())).NewWriter(&out)
		if err := cmp.Or(w.WriteSome(columns, n, positions), w.Close()); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		checkValues(t, out.Bytes(), fields, want...)
	}
}

// Invariant 3.
func TestLargeFilesAreTheSameOnAnyNumberOfCores(t *testing.T) {
	g := newGenerator(1)
	fields := []arrow.Field{g.field("nested", 2)}
	for i, typ := range leafTypes {
		fields = append(fields, arrow.Field{Name: fmt.Sprint("c", i), Type: typ, Nullable: true})
	}
	batch := g.batch(fields, 3000)
	batches := slices.Repeat([][]arrow.Array{batch}, 9)
	o := Options{Column: Column{Codec: leaf.CodecZstd}, RowGroupRows: 25_000}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	one, _ := encode(t, fields, o, batches...)
	runtime.GOMAXPROCS(8)
	if many, _ := encode(t, fields, o, batches...); !bytes.Equal(one, many) {
		t.Error("the files differ")
	}
	checkValues(t, one, fields, batches...)
}

// compareValues orders two values like Spark: NaN is the greatest number.
func compareValues(a arrow.Array, i int, b arrow.Array, j int) int {
	float := func(x, y float64) int { return -cmp.Compare(-x, -y) }
	switch a := a.(type) {
	case *array.Boolean:
		return strings.Compare(a.ValueStr(i), b.ValueStr(j))
	case *array.Float32:
		return float(float64(a.Value(i)), float64(b.(*array.Float32).Value(j)))
	case *array.Float64:
		return float(a.Value(i), b.(*array.Float64).Value(j))
	case *array.String:
		return strings.Compare(a.Value(i), b.(*array.String).Value(j))
	case *array.Binary:
		return bytes.Compare(a.Value(i), b.(*array.Binary).Value(j))
	}
	number := func(a arrow.Array, i int) decimal128.Num {
		return must(decimal128.FromString(strings.Trim(textOf(a, i), `"`), 38, 0))
	}
	return number(a, i).Cmp(number(b, j))
}

// Invariant 2.
func TestBoundsEncloseTheValues(t *testing.T) {
	for seed := range allcases.Share(60, 300) {
		g := newGenerator(seed)
		fields := []arrow.Field{g.field("x", 0)}
		data, w := encode(t, fields, g.options(), g.batches(fields)...)
		f := must(leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{}))
		extremes := w.Extremes(0)
		reached := make([]bool, extremes.Len())
		check := func(values arrow.Array, nulls int64, lo, hi []byte) {
			bounds := leaf.Bounds(f.Leaves[0], [][]byte{lo, hi}, memory.DefaultAllocator)
			if int(nulls) != values.NullN() {
				t.Fatalf("seed %d: %d NULLs, want %d", seed, nulls, values.NullN())
			}
			for i := range values.Len() {
				if values.IsNull(i) {
					continue
				}
				if lo != nil && (compareValues(values, i, bounds, 0) < 0 || compareValues(values, i, bounds, 1) > 0) {
					t.Fatalf("seed %d: %s is outside %v", seed, textOf(values, i), textsOf(bounds))
				}
				if compareValues(values, i, extremes, 0) < 0 ||
					compareValues(values, i, extremes, extremes.Len()-1) > 0 {
					t.Fatalf("seed %d: %s is outside the extremes %v", seed, textOf(values, i), textsOf(extremes))
				}
				for j := range reached {
					reached[j] = reached[j] || compareValues(values, i, extremes, j) == 0
				}
			}
			plain := !arrow.IsFloating(values.DataType().ID()) && !arrow.IsBaseBinary(values.DataType().ID())
			if plain && lo == nil && values.NullN() < values.Len() {
				t.Fatalf("seed %d: no bounds", seed)
			}
		}
		for group := range f.RowGroups() {
			chunk := must(f.Chunks(group, f.Leaves[0]))[0]
			column := f.Column(chunk, leaf.Values, memory.DefaultAllocator)
			values, err := readArray(column, int(chunk.Entries))
			if column.Close(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			check(values, chunk.Nulls, chunk.Min, chunk.Max)
			for _, p := range must(f.Pages(&chunk)) {
				check(array.NewSlice(values, p.First, p.First+p.Rows), p.Nulls, p.Min, p.Max)
			}
			if err := f.Locate(&chunk); err != nil || !chunk.Located() {
				t.Fatalf("seed %d: the offset index doesn't match the pages: %v", seed, err)
			}
		}
		if slices.Contains(reached, false) {
			t.Fatalf("seed %d: the extremes %v are not all values", seed, textsOf(extremes))
		}
	}
}

// column returns a single nullable field with its array.
func column(typ arrow.DataType, json string) ([]arrow.Field, []arrow.Array) {
	a, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader(json))
	return []arrow.Field{{Name: "x", Type: typ, Nullable: true}}, []arrow.Array{must(a, err)}
}

// Invariant 2.
func TestBothZerosAreFound(t *testing.T) {
	negative := math.Copysign(0, -1)
	for _, zero := range []float64{0, negative} {
		b := array.NewFloat64Builder(memory.DefaultAllocator)
		b.AppendValues(slices.Repeat([]float64{zero}, 100), nil)
		o := Options{Column: Column{Bloom: BloomFilter{FalsePositives: 0.001}}}
		data, _ := encode(t, []arrow.Field{{Name: "x", Type: b.Type()}}, o, []arrow.Array{b.NewArray()})
		r := must(file.NewParquetReader(bytes.NewReader(data)))
		stats := must(must(r.MetaData().RowGroup(0).ColumnChunk(0)).Statistics())
		lo, hi := arrow.GetBytes([]uint64{1 << 63}), make([]byte, 8)
		if !bytes.Equal(stats.EncodeMin(), lo) || !bytes.Equal(stats.EncodeMax(), hi) {
			t.Errorf("%v: the bounds are %x and %x", zero, stats.EncodeMin(), stats.EncodeMax())
		}
		dictionary := must(must(r.RowGroup(0).GetColumnPageReader(0)).GetDictionaryPage())
		if got := arrow.GetData[uint64](dictionary.Data()); !slices.Contains(got, 0) || !slices.Contains(got, 1<<63) {
			t.Errorf("%v: the dictionary has %x", zero, got)
		}
		filter := must(must(r.GetBloomFilterReader().RowGroup(0)).GetColumnBloomFilter(0))
		has := func(v []byte) bool { return filter.CheckHash(filter.Hasher().Sum64(v)) }
		if !has(lo) || !has(hi) || has([]byte("12345678")) {
			t.Errorf("%v: the Bloom filter has -0.0: %t, 0.0: %t, another value: %t",
				zero, has(lo), has(hi), has([]byte("12345678")))
		}
	}
}

func TestEveryCodecIsReadBack(t *testing.T) {
	long := strings.Repeat("several blocks ", 3*hadoopBlockBytes/15)
	fields, columns := column(arrow.BinaryTypes.String, `["", null, "`+long+`", "b"]`)
	for _, codec := range []leaf.Codec{leaf.CodecUncompressed, leaf.CodecSnappy, leaf.CodecGzip, leaf.CodecBrotli, leaf.CodecLZ4Hadoop, leaf.CodecZstd, leaf.CodecLZ4Raw} {
		for _, o := range []Options{
			{}, {PagesV2: true}, {PagesV2: true, PageBytes: 1, Column: Column{Dictionary: NoDictionary}},
		} {
			o.Column.Codec = codec
			data, _ := encode(t, fields, o, columns)
			if compressed := len(data) < len(long)/2; compressed != (codec != leaf.CodecUncompressed) {
				t.Errorf("codec %d: the file has %d bytes", codec, len(data))
			}
			f := must(leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{}))
			c := f.Column(must(f.Chunks(0, f.Leaves[0]))[0], leaf.Values, memory.DefaultAllocator)
			if got, err := readArray(c, 4); err != nil || !array.Equal(got, columns[0]) {
				t.Errorf("codec %d: read other values: %v", codec, err)
			}
			c.Close()
		}
	}
}

// delta-rs fails on other pages.
func TestBlocksOfHadoopAreSmallerThanTheLaterOnes(t *testing.T) {
	page := make([]byte, 3*hadoopBlockBytes+10)
	rand.NewChaCha8([32]byte{}).Read(page[:2*hadoopBlockBytes])
	var got []byte
	for rest := must(appendHadoopLZ4(nil, page)); len(rest) > 0; {
		block, size := make([]byte, binary.BigEndian.Uint32(rest)), int(binary.BigEndian.Uint32(rest[4:]))
		got = append(got, block[:must(lz4.UncompressBlock(rest[8:8+size], block))]...)
		if rest = rest[8+size:]; len(rest) > 0 && len(rest) <= size || size > 256<<10 {
			t.Errorf("%d bytes follow a block of %d", len(rest), size)
		}
	}
	if !bytes.Equal(got, page) {
		t.Error("the blocks have other bytes than the page")
	}
}

func TestDictionaryIsKeptOnlyWhereItPays(t *testing.T) {
	for _, tt := range []struct {
		rows, distinct int
		want           bool
	}{{1, 1, false}, {100, 2, true}, {100, 1 << 30, false}, {60_000, 15_000, true}, {60_000, 1 << 30, false}} {
		g, b := newGenerator(1), array.NewStringBuilder(memory.DefaultAllocator)
		for range tt.rows {
			b.Append(fmt.Sprintf("customer %020d", g.IntN(tt.distinct)))
		}
		data, _ := encode(t, []arrow.Field{{Name: "x", Type: b.Type()}}, Options{}, []arrow.Array{b.NewArray()})
		chunk := must(must(file.NewParquetReader(bytes.NewReader(data))).MetaData().RowGroup(0).ColumnChunk(0))
		if chunk.HasDictionaryPage() != tt.want {
			t.Errorf("%+v: dictionary: %t", tt, chunk.HasDictionaryPage())
		}
	}
}

// Invariant 1.
func TestValuesThatDoNotFitAreRefused(t *testing.T) {
	_, longs := column(arrow.PrimitiveTypes.Int64, `[1, null]`)
	decimal := func(precision int32, v decimal128.Num) arrow.Array {
		b := array.NewDecimal128Builder(memory.DefaultAllocator, &arrow.Decimal128Type{Precision: precision})
		b.Append(v)
		return b.NewArray()
	}
	short := array.NewData(arrow.PrimitiveTypes.Int64, 100,
		[]*memory.Buffer{nil, memory.NewBufferBytes(make([]byte, 8))}, nil, 0, 0)
	for _, tt := range []struct {
		typ    arrow.DataType // nil means that of the values
		values arrow.Array
		want   string
	}{
		{nil, longs[0], "column x has a NULL, but is NOT NULL"},
		{arrow.PrimitiveTypes.Int32, longs[0], "column x has the type int64, not int32"},
		{nil, decimal(9, decimal128.FromI64(1<<31)), "more than 9 digits"},
		{nil, decimal(18, decimal128.FromU64(1<<63)), "more than 18 digits"},
		{nil, decimal(19, decimal128.New(1<<7, 0)), "more than 19 digits"},
		{nil, uncheckedArray{longs[0], short}, "invalid Arrow array"},
	} {
		w := must(NewFormat([]arrow.Field{{Name: "x", Type: cmp.Or(tt.typ, tt.values.DataType())}}, Options{})).
			NewWriter(&bytes.Buffer{})
		err := w.Write([]arrow.Array{tt.values}, tt.values.Len())
		if err == nil || !strings.Contains(err.Error(), tt.want) || w.Close() != err {
			t.Errorf("got %v, want %q from all calls", err, tt.want)
		}
	}
}

// An uncheckedArray has data that Arrow's constructors would refuse.
type uncheckedArray struct {
	arrow.Array
	data arrow.ArrayData
}

func (a uncheckedArray) Data() arrow.ArrayData { return a.data }
func (a uncheckedArray) Len() int              { return a.data.Len() }

// A fullDisk fails after some bytes.
type fullDisk struct{ room int }

var errFull = errors.New("the disk is full")

func (d *fullDisk) Write(p []byte) (int, error) {
	if d.room -= len(p); d.room < 0 {
		return 0, errFull
	}
	return len(p), nil
}

// Invariant 4.
func TestErrorsOfTheOutputAreReported(t *testing.T) {
	b := array.NewInt64Builder(memory.DefaultAllocator)
	for i := range 100_000 {
		b.Append(int64(i))
	}
	fields, columns := []arrow.Field{{Name: "x", Type: b.Type()}}, []arrow.Array{b.NewArray()}
	o := Options{RowGroupRows: 30_000}
	data, _ := encode(t, fields, o, columns)
	for _, room := range []int{0, len(data) / 2, len(data) - 1} {
		w := must(NewFormat(fields, o)).NewWriter(&fullDisk{room})
		if err := cmp.Or(w.Write(columns, columns[0].Len()), w.Close()); !errors.Is(err, errFull) {
			t.Errorf("room for %d bytes: %v", room, err)
		}
	}
}

// Invariant 4.
func TestArraysAreNotKept(t *testing.T) {
	b := array.NewStringBuilder(arrowtest.Allocator(t))
	defer b.Release()
	b.AppendValues([]string{"kept"}, nil)
	a := b.NewStringArray()
	fields, want := column(a.DataType(), `["kept"]`)
	var out bytes.Buffer
	w := must(NewFormat(fields, Options{})).NewWriter(&out)
	err := w.Write([]arrow.Array{a}, 1)
	clear(a.ValueBytes())
	if a.Release(); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	checkValues(t, out.Bytes(), fields, want)
}

// Invariant 1.
func TestDictionaryOutgrowsItsDirectTable(t *testing.T) {
	g, b := newGenerator(1), array.NewInt64Builder(memory.DefaultAllocator)
	for _, spread := range []int64{1, 8, 9, 1000, maxDirect / 2, maxDirect, 1 << 40, 8} {
		for range maxPageRows {
			b.Append(spread * (g.Int64N(201) - 100) / 100)
		}
	}
	fields, columns := []arrow.Field{{Name: "x", Type: b.Type()}}, []arrow.Array{b.NewArray()}
	data, _ := encode(t, fields, Options{}, columns)
	if checkValues(t, data, fields, columns); len(data) > 2*columns[0].Len() {
		t.Errorf("%d values take %d bytes", columns[0].Len(), len(data))
	}
}

// Invariant 1. The strings differ only in their length or their last byte, and some are too long for a short key.
func TestFewStringsAreReadBack(t *testing.T) {
	for seed := range 10 {
		g, b := newGenerator(seed), array.NewStringBuilder(memory.DefaultAllocator)
		for i := range 30_000 {
			last := oneOf(g, "", "a")
			if i > 25_000 && g.IntN(10) == 0 { // the dictionary grows in the middle of a page
				last = string(rune('b' + g.IntN(20)))
			}
			b.Append(strings.Repeat("\x00", g.IntN(3*seed+1)) + last)
		}
		fields, columns := []arrow.Field{{Name: "s", Type: arrow.BinaryTypes.String}}, []arrow.Array{b.NewArray()}
		data, _ := encode(t, fields, Options{}, columns)
		checkValues(t, data, fields, columns)
	}
}

// Held doesn't count bounds, so a row group may not keep two whole strings for each of its pages.
func TestPagesKeepNoLongStrings(t *testing.T) {
	const n = 20
	long := func(i int) string { return strings.Repeat("é", 100<<10) + fmt.Sprint(100+i*7%n) }
	var texts []string
	for i := range n {
		texts = append(texts, strconv.Quote(long(i)))
	}
	fields, columns := column(arrow.BinaryTypes.String, "["+strings.Join(texts, ",")+"]")
	w := must(NewFormat(fields, Options{})).NewWriter(io.Discard)
	defer w.Abort()
	if err := w.Write(columns, n); err != nil {
		t.Fatal(err)
	}
	pages := w.group.chunks[0].pages
	if err := w.Close(); err != nil || len(pages) != n {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	for i, p := range pages {
		if kept := cap(p.bounds.minString) + cap(p.bounds.maxString); kept > 1<<10 {
			t.Errorf("page %d keeps %d bytes of bounds", i, kept)
		}
	}
	if got := w.Extremes(0).(*array.String); got.Value(0) != long(0) || got.Value(1) != long(17) {
		t.Error("the extremes are not exact")
	}
}
