package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// openTwice stores a file behind a cache, and opens it twice, the second time with what the first has kept.
func openTwice(t rapid.TB, s *Search, data rows.Data, use func(context.Context, *keyFile) error) {
	t.Helper()
	ctx := context.Background()
	add := &action.Add{
		Path:            "00000000-0000-4000-8000-000000000000.parquet",
		PartitionValues: map[string]*string{"tenant": new("7")}, // for a table that has this partition column
	}
	contents, err := io.ReadAll(io.NewSectionReader(data, 0, data.Size()))
	store := &storetest.Mem{}
	if err = errors.Join(err, store.Put(ctx, add.Path, contents)); err != nil {
		t.Fatal(err)
	}
	o := s.o
	o.Cache = filecache.New(budget.New(0, 0).Rows)
	o.Source.Table = o.Cache.Store(store)
	s = NewSearch(s.set, o)
	for range 2 {
		if err := s.withKeys(ctx, add, func(p *keyFile) error { return use(ctx, p) }); err != nil {
			t.Fatal(err)
		}
	}
}

// checkPages searches a file by its pages, with and without jumping to them. It returns the number of their rows.
func checkPages(t rapid.TB, s *Search, data rows.Data, want []Match) (compared int64) {
	t.Helper()
	openTwice(t, s, data, func(ctx context.Context, p *keyFile) error {
		candidates, err := p.candidates(ctx)
		if err != nil {
			return err
		}
		compared = datacolumn.CountRows(candidates)
		for _, sparse := range []bool{true, false} {
			if got, err := p.compare(ctx, candidates, sparse); err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("the pages have %v, %v, want %v", got, err, want)
			}
		}
		return nil
	})
	return compared
}

// An orderedKind is a type of key columns whose values have the order of the numbers that they are made of.
type orderedKind struct {
	sql  string
	file arrow.DataType
	text func(v int) string // nil for timestamps and decimals
}

var orderedKinds = []orderedKind{
	{"long", arrow.PrimitiveTypes.Int64, func(v int) string { return fmt.Sprint(int64(v-2000) << 40) }},
	{"long", arrow.PrimitiveTypes.Int32, func(v int) string { return fmt.Sprint(v - 2000) }},
	{"double", arrow.PrimitiveTypes.Float32, func(v int) string { return fmt.Sprint(float32(v-5) / 4) }},
	{"decimal(12,3)", decimalOf(9, 1), nil},
	{"timestamp", utc(arrow.Millisecond), nil},
	{"string", arrow.BinaryTypes.String, func(v int) string { return fmt.Sprintf("%05d", v) }},
	{"string", arrow.BinaryTypes.String, func(v int) string { return fmt.Sprintf("%080d", v) }},
}

func (k orderedKind) array(t rapid.TB, mem memory.Allocator, values []int) arrow.Array {
	b := array.NewBuilder(mem, k.file)
	defer b.Release()
	for _, v := range values {
		if times, ok := b.(*array.TimestampBuilder); ok {
			times.Append(arrow.Timestamp(v - 2000))
		} else if decimals, ok := b.(*array.Decimal128Builder); ok {
			decimals.Append(decimal128.FromI64(int64(v - 2000)))
		} else if err := b.AppendValueFromString(k.text(v)); err != nil {
			t.Fatal(err)
		}
	}
	return b.NewArray()
}

// TestPagesOfASortedFileHaveAllMatches searches by (tenant, id) and by (id, tenant). The two columns have pages of
// different lengths, some keys repeat across pages, and some are missing.
func TestPagesOfASortedFileHaveAllMatches(t *testing.T) {
	mem := arrowtest.Allocator(t)
	rapid.Check(t, func(t *rapid.T) {
		const n = 6000
		perTenant := rapid.SampledFrom([]int{7, 500, n}).Draw(t, "rows of a tenant")
		keyOf := func(row int) [2]int { return [2]int{row / perTenant, row % perTenant / 3 * 2} }
		var keys [][2]int
		for _, row := range rapid.SliceOfN(rapid.IntRange(0, n-1), 1, 4).Draw(t, "rows") {
			key := keyOf(row)
			key[1] += rapid.IntRange(0, 1).Draw(t, "miss")
			keys = append(keys, key)
		}
		var fields []arrow.Field
		var definitions []string
		var data, given []arrow.Array
		defer func() { releaseAll(data); releaseAll(given) }()
		names := []string{"tenant", "id"}
		for c, name := range names {
			kind := rapid.SampledFrom(orderedKinds).Draw(t, "kind")
			var inFile, wanted []int
			for row := range n {
				inFile = append(inFile, keyOf(row)[c])
			}
			for _, key := range keys {
				wanted = append(wanted, key[c])
			}
			fields = append(fields, arrow.Field{Name: name, Type: kind.file, Nullable: true})
			definitions = append(definitions,
				fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, name, kind.sql))
			data = append(data, kind.array(t, mem, inFile))
			given = append(given, kind.array(t, mem, wanted))
		}
		table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(definitions, ",")+`]}`, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if rapid.Bool().Draw(t, "reversed") {
			slices.Reverse(names)
			slices.Reverse(given)
		}
		s, numbers := searchFor(t, table, names, given, mem)
		var want []Match
		for row := range n {
			if i := slices.Index(keys, keyOf(row)); i >= 0 {
				want = append(want, Match{int64(row), numbers[i]})
			}
		}
		if compared := checkPages(t, s, writeParquet(t, fields, data), want); compared > n/4 {
			t.Errorf("%d rows were compared", compared)
		}
	})
}

// The offset index lets the third page begin with row 33 instead of 32, which contradicts only the pages themselves.
func TestKeysThatAWrongIndexLeftOutAreFound(t *testing.T) {
	mem := arrowtest.Allocator(t)
	sorted := make([]int, 60)
	for i := range sorted {
		sorted[i] = i
	}
	kind := orderedKinds[0]
	arrays := []arrow.Array{kind.array(t, mem, sorted), kind.array(t, mem, []int{32})}
	defer releaseAll(arrays)
	data, err := io.ReadAll(writeParquet(t, []arrow.Field{{Name: "id", Type: kind.file}}, arrays[:1]))
	firstRow := []byte{0x16, 2 * 32, 0} // the last field of a PageLocation
	if err != nil || bytes.Count(data, firstRow) != 1 {
		t.Fatalf("the first row is in the file %d times: %v", bytes.Count(data, firstRow), err)
	}
	data = bytes.Replace(data, firstRow, []byte{0x16, 2 * 33, 0}, 1)
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := searchFor(t, table, []string{"id"}, arrays[1:], mem)
	if compared := checkPages(t, s, bytes.NewReader(data), []Match{{Row: 32}}); compared != 15 {
		t.Errorf("the index has chosen %d rows", compared)
	}
}

func TestNeitherNaNNorNullsKeepPagesFromBeingExcluded(t *testing.T) {
	mem := arrowtest.Allocator(t)
	parse := func(values ...string) arrow.Array {
		b := array.NewFloat64Builder(mem)
		defer b.Release()
		for _, v := range values {
			if err := b.AppendValueFromString(v); err != nil {
				t.Fatal(err)
			}
		}
		return b.NewArray()
	}
	ids := slices.Repeat([]string{array.NullValueStr}, 6000)
	weights := slices.Repeat([]string{"1"}, len(ids))
	for i := range 1000 {
		ids[i] = fmt.Sprint(i)
	}
	weights[500] = "NaN"
	data, given := []arrow.Array{parse(weights...), parse(ids...)}, []arrow.Array{parse("NaN"), parse("500")}
	defer releaseAll(slices.Concat(data, given))
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"weight","type":"double","nullable":true},`+
		`{"name":"id","type":"double","nullable":true}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	double := arrow.PrimitiveTypes.Float64
	fields := []arrow.Field{{Name: "weight", Type: double}, {Name: "id", Type: double, Nullable: true}}
	s, _ := searchFor(t, table, []string{"weight", "id"}, given, mem)
	if compared := checkPages(t, s, writeParquet(t, fields, data), []Match{{Row: 500}}); compared > 16 {
		t.Errorf("%d rows were compared", compared)
	}
}

// The file lacks the column tenant. Either the log has its value, or it is NULL.
func TestPagesOfAFileThatLacksAKeyColumn(t *testing.T) {
	mem := arrowtest.Allocator(t)
	longs := func(values ...int64) arrow.Array {
		b := array.NewInt64Builder(mem)
		defer b.Release()
		b.AppendValues(values, nil)
		return b.NewArray()
	}
	ids := make([]int64, 100)
	for i := range ids {
		ids[i] = int64(i)
	}
	data := []arrow.Array{longs(ids...)}
	given := []arrow.Array{longs(7, 8), longs(20, 90)}
	defer releaseAll(slices.Concat(data, given))
	file := writeParquet(t, []arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, data)
	for _, tt := range []struct {
		partitions []string
		want       []Match
	}{{[]string{"tenant"}, []Match{{Row: 20}}}, {nil, nil}} {
		table, err := schema.Parse(`{"type":"struct","fields":[{"name":"tenant","type":"long","nullable":true},`+
			`{"name":"id","type":"long","nullable":true}]}`, tt.partitions, nil)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := searchFor(t, table, []string{"tenant", "id"}, given, mem)
		if compared := checkPages(t, s, file, tt.want); tt.partitions != nil && compared > 16 {
			t.Errorf("%d rows were compared", compared)
		}
	}
}

func TestMissingBoundsExcludeNoKey(t *testing.T) {
	mem := memory.NewGoAllocator()
	for _, kind := range keyKinds {
		columns := columnsOf(t, kind.sql)
		dataType := kind.files[0]
		null := arrayOf(mem, dataType, []int{-1})
		for v := range values {
			key := arrayOf(mem, dataType, []int{v})
			set := NewSet(columns, 1)
			set.Add([]arrow.Array{key})
			bounds := []arrow.Array{nil, null, key}
			for _, least := range bounds {
				for _, greatest := range bounds {
					if !set.newBox().narrow(0, newExtents(columns[0], 1, least, greatest).at(0)) {
						t.Errorf("%s: the bounds %v and %v exclude %v", kind.sql, least, greatest, key)
					}
				}
			}
		}
	}
}

func TestBoundsOfFloats(t *testing.T) {
	one := func(v float64) arrow.Array {
		b := array.NewFloat64Builder(memory.NewGoAllocator())
		b.Append(v)
		return b.NewArray()
	}
	all := []float64{math.Inf(-1), -2, -1, math.Copysign(0, -1), 0, 5e-324, 1, math.Inf(1), math.NaN()}
	for _, key := range all {
		set := NewSet(columnsOf(t, "double"), 1)
		set.Add([]arrow.Array{one(key)})
		_, bounded := set.boundedColumns()
		ordered := len(bounded) > 0
		if ordered == math.IsNaN(key) {
			t.Fatalf("%v has an order: %t", key, ordered)
		}
		for _, least := range all {
			for _, greatest := range all {
				x := newExtents(set.columns[0], 1, one(least), one(greatest))
				got := set.newBox().narrow(0, x.at(0))
				want := least <= key && key <= greatest || math.IsNaN(least) || math.IsNaN(greatest)
				if ordered && got != want {
					t.Errorf("%v may be between %v and %v: %t", key, least, greatest, got)
				}
			}
		}
	}
}

func TestAMaximumThatWasCutOffCoversLongerKeys(t *testing.T) {
	for key, want := range map[string]bool{"a": false, "ab": true, "cd": true, "cdzz": true, "ce": false} {
		b := array.NewStringBuilder(memory.NewGoAllocator())
		b.Append(key)
		set := NewSet(columnsOf(t, "string"), 1)
		set.Add([]arrow.Array{b.NewArray()})
		if some := set.newBox().narrow(0, extent{"ab", "cd"}); some != want {
			t.Errorf("%q: %t", key, some)
		}
		if !set.newBox().narrow(0, extent{}) {
			t.Errorf("missing bounds exclude %q", key)
		}
	}
}

func TestBoundsOfCharValuesHoldWithoutTheirSpaces(t *testing.T) {
	texts := []string{""}
	for i := 0; len(texts[i]) < 4; i++ {
		for _, c := range []string{"\t", " ", "a", "\xc3"} {
			texts = append(texts, texts[i]+c)
		}
	}
	for _, bound := range texts {
		for _, value := range texts {
			key := strings.TrimRight(value, " ")
			e := extent{withoutPadding(bound), bound}
			if value >= bound && e.below(key) || value <= bound && e.above(key) {
				t.Fatalf("the bound %q excludes %q", bound, value)
			}
		}
	}
	if got := withoutPadding("a b  "); got != "a b" {
		t.Errorf("an ordinary bound becomes %q", got)
	}
}

func TestPaddedBoundsIncludeTheirKeys(t *testing.T) {
	one := func(text string) arrow.Array {
		b := array.NewStringBuilder(memory.NewGoAllocator())
		b.Append(text)
		return b.NewArray()
	}
	for key, want := range map[string]bool{"a": false, "b": true, "b ": true, "c": true, "d": false} {
		set := NewSet(columnsOf(t, "char"), 1)
		set.Add([]arrow.Array{one(key)})
		x := newExtents(set.columns[0], 1, one("b  "), one("c  "))
		if some := set.newBox().narrow(0, x.at(0)); some != want {
			t.Errorf("a page may have %q: %t", key, some)
		}
		file := &action.Add{Path: "codes.parquet"}
		declared.TagBounds(file, set.columns[0], "b  ", "c  ")
		if some := !NewSearch(set, SearchOptions{}).excludes(file); some != want {
			t.Errorf("a file may have %q: %t", key, some)
		}
	}
}

// A change searches hundreds of files at once, and only the budget keeps them from all reading ahead.
func TestOthersWaitForTheMemoryOfASearch(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	mem := arrowtest.Allocator(t)
	ids := []arrow.Array{arrayOf(mem, arrow.PrimitiveTypes.Int64, []int{130})}
	defer releaseAll(ids)
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true}]}`, nil, nil)
	must(err)
	contents, err := io.ReadAll(writeParquet(t, []arrow.Field{{Name: "id", Type: ids[0].DataType()}}, ids))
	must(err)
	cache := filecache.New(budget.New(0, 0).Rows)
	store := cache.Store(&storetest.Mem{})
	must(store.Put(t.Context(), "ids.parquet", contents))
	data, err := store.Open(t.Context(), "ids.parquet")
	must(err)
	defer data.Close()
	s, _ := searchFor(t, table, []string{"id"}, ids, mem)
	matcher, err := s.matcher()
	must(err)

	defer cache.Work().Charge(cache.Work().Spare()).Release() // no caller waits for spare memory
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	var waited []bool
	reserveAll := func() {
		lease, err := cache.Work().Reserve(impatient, budget.Lookup, budget.Default)
		lease.Release()
		waited = append(waited, err != nil)
	}
	s.o.Source.Table = store
	must(s.withKeys(t.Context(), &action.Add{Path: "ids.parquet"}, func(p *keyFile) error {
		plans, err := p.plan(t.Context(), p.file.AllGroups(), false)
		must(err)
		d := p.decoder(plans)
		defer d.Cursor.Close()
		return d.Decode(t.Context(), p.file.AllGroups(), func(*datacolumn.Batch) error {
			reserveAll()
			return nil
		})
	}))
	for _, err := range matcher.All(t.Context(), &rows.File{Data: data}) {
		must(err)
		reserveAll()
	}
	reserveAll()
	if !slices.Equal(waited, []bool{true, true, false}) {
		t.Errorf("waited for a search by keys, for one by a predicate, and after both: %v", waited)
	}
}
