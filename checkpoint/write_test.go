package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// A content is the content of a snapshot in a comparable form.
type content struct {
	Protocol *action.Protocol
	Metadata *action.Metadata
	Txns     map[string]*action.Txn
	Domains  map[string]*action.DomainMetadata
	Adds     []*action.Add
	Removes  []*action.Remove
}

func contentOf(t *testing.T, s *deltalog.Snapshot) *content {
	t.Helper()
	c := &content{Protocol: s.Protocol, Metadata: s.Metadata, Txns: s.Txns, Domains: s.Domains}
	for a, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		a.Rest = action.Rest{} // a checkpoint has no place for unknown fields
		c.Adds = append(c.Adds, a)
	}
	for r, err := range s.Removes(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		r.Rest = action.Rest{}
		r.Stats, r.Tags = "", nil // checkpoints leave these out
		c.Removes = append(c.Removes, r)
	}
	return c
}

// facts describes all files of a snapshot. It reads all statistics by the same rules, because a checkpoint doesn't
// record their writers.
func facts(t *testing.T, s *deltalog.Snapshot, layout *colstats.Layout) []string {
	t.Helper()
	var lines []string
	for b, err := range s.Batches(t.Context(), layout,
		deltalog.BatchOptions{Stats: colstats.Options{Trust: colstats.FullTrust}}) {
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, describe(t, b)...)
	}
	return lines
}

func tables(t *testing.T, dir string) []string {
	var tables []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == "_delta_log" {
			tables = append(tables, filepath.Dir(path))
			return filepath.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tables
}

func snapshot(t *testing.T, store logstore.Store) *deltalog.Snapshot {
	t.Helper()
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// TestRoundTrip writes each snapshot as a checkpoint of each shape, and reads it back from the checkpoint alone.
func TestRoundTrip(t *testing.T) {
	known, lost := 0, 0
	defer func() {
		t.Logf("structs lost %d of %d facts of text", lost, known)
		if lost*50 > known {
			t.Error("structs should hold nearly all facts")
		}
	}()
	for name, dir := range corpus.Each(t, "golden", "skipping") {
		for i, root := range tables(t, dir) {
			rel, _ := filepath.Rel(dir, root)
			forms := []checkpoint.StatsForm{checkpoint.StatsAsBoth, checkpoint.StatsAsStruct}
			if i%7 == 0 {
				forms = append(forms, checkpoint.StatsAsJSON) // the same as Both without the struct
			} else if !allcases.Wanted() && name == "golden" { // the share of lost facts needs more than a few tables
				continue
			}
			t.Run(name+"/"+rel, func(t *testing.T) {
				before, table := openNewest(t, root)
				if before == nil {
					return
				}
				want := contentOf(t, before)
				layout := layoutOfTable(table)
				gathered := table.StatisticsColumns()
				layout.Demands = slices.DeleteFunc(layout.Demands, func(d colstats.Demand) bool {
					return !d.Column.Partition && !slices.Contains(gathered, d.Column)
				})
				wantFacts := facts(t, before, layout)
				for _, form := range forms {
					for _, v2 := range []bool{false, true} {
						if v2 && !slices.Contains(before.Protocol.ReaderFeatures, "v2Checkpoint") {
							continue
						}
						t.Run(fmt.Sprintf("stats=%d,v2=%t", form, v2), func(t *testing.T) {
							state, err := before.State(t.Context())
							if err != nil {
								t.Fatal(err)
							}
							copied := &storetest.Mem{}
							o := checkpoint.WriteOptions{
								Allocator: arrowtest.Allocator(t), V2: v2, Stats: form,
								RowGroupRows: 3 + len(want.Adds)/3, SidecarRows: 5 + len(want.Adds)/2,
							}
							last, err := checkpoint.Write(t.Context(), copied, state, o)
							if err != nil {
								t.Fatal(err)
							}
							if last.NumAdds != int64(len(want.Adds)) {
								t.Errorf("%d adds written of %d", last.NumAdds, len(want.Adds))
							}
							after := snapshot(t, copied)
							got := contentOf(t, after)
							if form == checkpoint.StatsAsStruct {
								checkWeaker(t, wantFacts, facts(t, after, layout), &known, &lost)
								for i := range got.Adds {
									got.Adds[i].Stats = want.Adds[i].Stats
								}
							}
							if diff := cmp.Diff(want, got); diff != "" {
								t.Errorf("-before +after:\n%s", diff)
							}
						})
					}
				}
			})
		}
	}
}

// checkWeaker checks that facts read from a struct are the same or fewer: values that the struct can't hold exactly are
// missing.
func checkWeaker(t *testing.T, before, after []string, known, lost *int) {
	t.Helper()
	if len(before) != len(after) {
		t.Errorf("%d files, were %d", len(after), len(before))
		return
	}
	for i := range before {
		b, a := strings.Split(before[i], "; "), strings.Split(after[i], "; ")
		for j := range b {
			*known++
			b, a := strings.TrimSpace(b[j]), strings.TrimSpace(a[j])
			if a == b {
				continue
			}
			*lost++
			if !weaker(b, a) {
				t.Errorf("%s\nbecame\n%s", b, a)
			}
		}
	}
}

// weaker reports whether facts, as written by describe, prove less than before: a bit was cleared, or a bound was
// replaced by the least or greatest value of the type.
func weaker(was, is string) bool {
	extremes := []string{"-9223372036854775808", "-2147483648", "-32768", "-128", "", "-Inf", "-5877641-06-23",
		"9223372036854775807",
		"2147483647", "32767", "127", "+Inf", "5881580-07-11"}
	was, wasBounds, _ := strings.Cut(was, " [")
	is, isBounds, bounded := strings.Cut(is, " [")
	w, i := strings.Fields(was), strings.Fields(is)
	if len(w) != len(i) || w[0] != i[0] {
		return false
	}
	for n := 1; n <= 2; n++ { // NoNull and AllNull; MayNaN only matters beside bounds, and stays there
		if i[n] == "true" && w[n] != "true" {
			return false
		}
	}
	if !bounded || i[3] != w[3] {
		return !bounded
	}
	w, i = strings.Split(strings.Trim(wasBounds, "]"), ","), strings.Split(strings.Trim(isBounds, "]"), ",")
	return len(w) == 2 && len(i) == 2 &&
		(w[0] == i[0] || slices.Contains(extremes, i[0])) && (w[1] == i[1] || slices.Contains(extremes, i[1]))
}

// TestParts writes a multi-part checkpoint to a store that accepts streamed files.
// If the adds fail, no file is left behind.
func TestParts(t *testing.T) {
	table, m := testTable(t)
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 100)
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	state := &checkpoint.State{
		Version: 3, Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
		Adds: each(adds), Removes: each([]*action.Remove{{Path: "old"}}),
		Others: []action.Action{&action.Txn{AppID: "app", Version: 1}},
	}
	last, err := checkpoint.Write(t.Context(), store, state,
		checkpoint.WriteOptions{Allocator: arrowtest.Allocator(t), Parts: 3, RowGroupRows: 7})
	if err != nil {
		t.Fatal(err)
	}
	if last.Parts != 3 || last.NumAdds != 100 || last.Size != 104 {
		t.Errorf("last checkpoint %+v", last)
	}
	s := snapshot(t, store)
	got := contentOf(t, s)
	slices.SortFunc(got.Adds, func(a, b *action.Add) int { return strings.Compare(a.Path, b.Path) })
	if diff := cmp.Diff(adds, got.Adds); diff != "" || len(got.Removes) != 1 || len(got.Txns) != 1 {
		t.Errorf("%d removes, %d txns, adds -want +got:\n%s", len(got.Removes), len(got.Txns), diff)
	}
	if names := topLevels(t, store); len(names) != 3 ||
		!strings.HasSuffix(names[1], "3.checkpoint.0000000002.0000000003.parquet") {
		t.Errorf("files %v", names)
	}

	broken := errors.New("broken")
	state.Version, state.Adds = 4, func(yield func(*action.Add, error) bool) {
		for _, a := range adds[:50] {
			if !yield(a, nil) {
				return
			}
		}
		yield(nil, broken)
	}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{
		Allocator: arrowtest.Allocator(t), Parts: 3, RowGroupRows: 7,
	}); !errors.Is(err, broken) {
		t.Errorf("writing broken adds: %v", err)
	}
	if files, err := filepath.Glob(dir + "/_delta_log/*4*"); err != nil || len(files) > 0 {
		t.Errorf("left behind: %v, %v", files, err)
	}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{Parts: -1}); err == nil {
		t.Error("-1 parts pass")
	}

	ctx, cancel := context.WithCancel(t.Context())
	state.Adds = func(yield func(*action.Add, error) bool) {
		cancel()
		each(adds)(yield)
	}
	_, err = checkpoint.Write(ctx, store, state, checkpoint.WriteOptions{
		Allocator: arrowtest.Allocator(t), RowGroupRows: 7,
	})
	if !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "unknown") {
		t.Errorf("writing to a store that fails: %v", err)
	}
}

// TestSameBytes writes a V2 checkpoint twice with the same names and times.
func TestSameBytes(t *testing.T) {
	table, m := testTable(t)
	write := func() map[string]string {
		store := &storetest.Mem{}
		features := []string{"v2Checkpoint"}
		state := &checkpoint.State{
			Version: 3, Protocol: &action.Protocol{
				MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
			},
			Metadata: m, Table: table, Adds: each(testAdds(rand.New(rand.NewPCG(1, 2)), 100)),
			Removes: each[*action.Remove](nil),
		}
		n := 0
		id := func() string { n++; return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }
		o := checkpoint.WriteOptions{
			V2: true, Stats: checkpoint.StatsAsBoth, SidecarRows: 40, NewID: id, Now: time.UnixMilli(1e12),
		}
		if _, err := checkpoint.Write(t.Context(), store, state, o); err != nil {
			t.Fatal(err)
		}
		files := map[string]string{}
		for _, dir := range []string{"_delta_log", "_delta_log/_sidecars"} {
			for e, err := range store.List(t.Context(), dir, "") {
				if err != nil {
					t.Fatal(err)
				}
				data, _, err := store.Get(t.Context(), e.Name, 1<<30)
				if err != nil {
					t.Fatal(err)
				}
				files[e.Name] = string(data)
			}
		}
		return files
	}
	one, two := write(), write()
	if len(one) != 5 || !maps.Equal(one, two) {
		t.Errorf("%d files, which differ", len(one))
	}
}

// TestBoundsOfNumbersAreWrittenAsTheyAre checks the encoding of a file: bounds of numbers are plain and cheap to read,
// everything else is compressed.
func TestBoundsOfNumbersAreWrittenAsTheyAre(t *testing.T) {
	c, _, store := written(t, arrowtest.Allocator(t), testAdds(rand.New(rand.NewPCG(1, 2)), 50),
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
	defer c.Close()
	data, _, err := store.Get(t.Context(), topLevel(t, store), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	f, err := file.NewParquetReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	asTheyAre := 0
	group := f.MetaData().RowGroup(0)
	for i := range group.NumColumns() {
		chunk, err := group.ColumnChunk(i)
		if err != nil {
			t.Fatal(err)
		}
		path := chunk.PathInSchema().String()
		number := strings.Contains(path, ".minValues.") || strings.Contains(path, ".maxValues.")
		number = number && f.MetaData().Schema.Column(i).PhysicalType() != parquet.Types.ByteArray
		if number {
			asTheyAre++
		}
		if plain := chunk.Compression() == compress.Codecs.Uncompressed; plain != number {
			t.Errorf("%s: compression %s", path, chunk.Compression())
		}
		if number && chunk.HasDictionaryPage() {
			t.Errorf("%s has a dictionary", path)
		}
	}
	if asTheyAre < 4 {
		t.Errorf("only %d bounds of numbers", asTheyAre)
	}
}

// TestPartitionTextIsWrittenAsItIs reads the typed partition values like other readers, which compare them with what
// Delta would have written.
func TestPartitionTextIsWrittenAsItIs(t *testing.T) {
	m := &action.Metadata{PartitionColumns: []string{"c", "s"},
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},
		{"name":"c","type":"string","nullable":true,"metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(3)"}},{"name":"s","type":"string","nullable":true,"metadata":{}}]}`}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, nil)
	if err != nil {
		t.Fatal(err)
	}
	char, long := "x", strings.Repeat("long ", 10_000)
	adds := []*action.Add{
		{Path: "a", PartitionValues: map[string]*string{"c": &char, "s": &long}}, {Path: "b",
			PartitionValues: map[string]*string{"c": nil}},
	}
	store := &storetest.Mem{}
	state := &checkpoint.State{
		Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
		Adds: each(adds),
	}
	if _, err := checkpoint.Write(t.Context(), store, state,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct}); err != nil {
		t.Fatal(err)
	}
	rows := readByArrow(t, store)
	var got []string
	reader := array.NewTableReader(rows, 0)
	defer reader.Release()
	for reader.Next() {
		text, err := reader.RecordBatch().MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		var batch []struct {
			Add *struct {
				Parsed struct{ C, S *string } `json:"partitionValues_parsed"`
			}
		}
		if err := json.Unmarshal(text, &batch); err != nil {
			t.Fatal(err)
		}
		for _, row := range batch {
			if row.Add != nil {
				for _, v := range []*string{row.Add.Parsed.C, row.Add.Parsed.S} {
					if v == nil {
						got = append(got, "NULL")
					} else {
						got = append(got, *v)
					}
				}
			}
		}
	}
	if want := []string{char, long, "NULL", "NULL"}; !slices.Equal(got, want) {
		t.Errorf("partition values %.100q, want %.100q", got, want)
	}
}

// TestPartitionValuesThatMayBeTwo reads back a partition value that may have been a float when it was written.
func TestPartitionValuesThatMayBeTwo(t *testing.T) {
	m := &action.Metadata{PartitionColumns: []string{"d"},
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},
		{"name":"d","type":"double","nullable":true,"metadata":{"delta.typeChanges":[{"fromType":"float","toType":"double"}]}}]}`}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, nil)
	if err != nil {
		t.Fatal(err)
	}
	d, err := table.Lookup("d")
	if err != nil {
		t.Fatal(err)
	}
	text, store := "0.7", &storetest.Mem{}
	state := &checkpoint.State{
		Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
		Adds: each([]*action.Add{{Path: "a", PartitionValues: map[string]*string{"d": &text}}}),
	}
	if _, err := checkpoint.Write(t.Context(), store, state,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct}); err != nil {
		t.Fatal(err)
	}
	c, err := checkpoint.Open(t.Context(), store, []string{topLevel(t, store)},
		checkpoint.Options{Allocator: arrowtest.Allocator(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	layout := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: d, Bounds: true}}}
	files := 0
	for b, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: layout}) {
		if err != nil {
			t.Fatal(err)
		}
		files += b.Len()
		lower, upper := b.Facts(0).Lower.(*array.Float64).Value(0), b.Facts(0).Upper.(*array.Float64).Value(0)
		if lower != float64(float32(0.7)) || upper != 0.7 {
			t.Errorf("from %v to %v", lower, upper)
		}
	}
	if files != 1 {
		t.Errorf("%d files", files)
	}
}

// TestDoubtfulBoundsStayText writes bounds that are doubtful, as only their text shows. A struct would hide the doubt,
// and so would the footer of a row group with other files.
func TestDoubtfulBoundsStayText(t *testing.T) {
	const types = `{"name":"i","type":"integer","nullable":true,"metadata":{}},{"name":"d","type":"date","nullable":true,"metadata":{}},
		{"name":"s","type":"string","nullable":true,"metadata":{}},{"name":"n","type":"decimal(9,2)","nullable":true,"metadata":{}}`
	m := &action.Metadata{SchemaString: `{"type":"struct","fields":[` + types + `]}`}
	table, err := schema.Parse(m.SchemaString, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	const low, high = `{"i":1,"d":"2020-01-01","s":"a","n":1.5}`, `{"i":9,"d":"2020-01-09","s":"i","n":9.5}`
	const some, all = `{"i":0,"d":0,"s":0,"n":0}`, `{"i":5,"d":5,"s":5,"n":5}`
	adds := []*action.Add{
		{Path: "fine",
			Stats: `{"numRecords":5,"minValues":` + low + `,"maxValues":` + high + `,"nullCount":` + some + `}`},
		{Path: "inverted",
			Stats: `{"numRecords":5,"minValues":` + high + `,"maxValues":` + low + `,"nullCount":` + some + `}`},
		{Path: "inverted and all NULL",
			Stats: `{"numRecords":5,"minValues":` + high + `,"maxValues":` + low + `,"nullCount":` + all + `}`},
		{
			Path: "from a footer", Stats: `{"tightBounds":false,"maxValues":` + high + `,"numRecords":5,"minValues":` +
				low + `,"nullCount":` + some + `}`,
		},
		{Path: "from a footer and all NULL",
			Stats: `{"tightBounds":false,"maxValues":` + high + `,"numRecords":5,"minValues":` + low +
				`,"nullCount":` + all + `}`},
	}
	for _, form := range []checkpoint.StatsForm{
		checkpoint.StatsAsStruct, checkpoint.StatsAsJSON, checkpoint.StatsAsBoth,
	} {
		store := &storetest.Mem{}
		state := &checkpoint.State{
			Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
			Adds: each(adds),
		}
		if _, err := checkpoint.Write(t.Context(), store, state,
			checkpoint.WriteOptions{Stats: form, RowGroupRows: 10}); err != nil {
			t.Fatal(err)
		}
		c, err := checkpoint.Open(t.Context(), store, topLevels(t, store),
			checkpoint.Options{Allocator: arrowtest.Allocator(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for where, want := range map[string][]string{
			"i = 5": {
				"fine", "inverted", "inverted and all NULL", "from a footer", "from a footer and all NULL",
			},
			"i > 100": {
				"inverted", "inverted and all NULL", "from a footer", "from a footer and all NULL",
			},
			"d > DATE '2021-01-01'": {
				"inverted", "inverted and all NULL", "from a footer", "from a footer and all NULL",
			},
			"s > 'x'": {
				"inverted", "inverted and all NULL", "from a footer", "from a footer and all NULL",
			},
			"n < 0": {
				"inverted", "inverted and all NULL", "from a footer", "from a footer and all NULL",
			},
		} {
			p := compile(t, table, where)
			if got := survivors(t, c, p, checkpoint.Scan{Prune: p.Prune()}); !slices.Equal(got, want) {
				t.Errorf("form %d: %s keeps %q, want %q", form, where, got, want)
			}
		}
	}
}

// readByArrow reads a checkpoint of one file with Arrow's own reader. The table is released when the test ends.
func readByArrow(t *testing.T, store *storetest.Mem) arrow.Table {
	t.Helper()
	data, _, err := store.Get(t.Context(), topLevel(t, store), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	mem := zeroed.Allocator(arrowtest.Allocator(t)) // Arrow's reader relies on zeros
	rows, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(data), parquet.NewReaderProperties(mem),
		pqarrow.ArrowReadProperties{}, mem)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(rows.Release)
	return rows
}

// TestPartitionTimesOfAnUnknownZone checks the typed partition values by which other readers skip files. A local time
// is an instant only if its zone is known.
func TestPartitionTimesOfAnUnknownZone(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, typ string
		zone      *time.Location
		want      string // the typed value; empty if the column must be absent
	}{
		{"unknown", "timestamp", nil, ""},
		{"said to be unknown", "timestamp", civil.UnknownZone, ""},
		{"known", "timestamp", berlin, "2020-06-30T22:00:00Z"},
		{"needless", "timestamp_ntz", nil, "2020-07-01T00:00:00"},
		{"bytes, of which none may be NULL", "binary", nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := &action.Metadata{
				PartitionColumns: []string{"p"}, SchemaString: `{"type":"struct","fields":[{"name":"p","type":"` +
					tt.typ + `","nullable":true,"metadata":{}}]}`,
			}
			table, err := schema.Parse(m.SchemaString, m.PartitionColumns, nil)
			if err != nil {
				t.Fatal(err)
			}
			text, store := "2020-07-01 00:00:00", &storetest.Mem{}
			state := &checkpoint.State{
				Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
				Adds: each([]*action.Add{{Path: "a", PartitionValues: map[string]*string{"p": &text}}}),
			}
			if _, err := checkpoint.Write(t.Context(), store, state,
				checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct, Zone: tt.zone}); err != nil {
				t.Fatal(err)
			}
			rows := readByArrow(t, store)
			got := ""
			for _, chunk := range rows.Column(rows.Schema().FieldIndices("add")[0]).Data().Chunks() {
				adds := chunk.(*array.Struct)
				i, there := adds.DataType().(*arrow.StructType).FieldIdx("partitionValues_parsed")
				for row := range adds.Len() {
					if there && adds.IsValid(row) {
						got = adds.Field(i).(*array.Struct).Field(0).ValueStr(row)
					}
				}
			}
			if got != tt.want {
				t.Errorf("the typed value is %q, want %q", got, tt.want)
			}
		})
	}
}

// TestNoFiles writes a state without adds and removes: both are optional.
func TestNoFiles(t *testing.T) {
	store, err := logstore.OpenLocal("../testdata/tables/events")
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	state, err := snapshot(t, store).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state.Adds, state.Removes = nil, nil
	last, err := checkpoint.Write(t.Context(), &storetest.Mem{}, state, checkpoint.WriteOptions{})
	if err != nil || last.NumAdds != 0 {
		t.Errorf("%+v, %v", last, err)
	}
}

// Several processes may write a checkpoint of one version. The first one counts, because somebody may be reading it.
func TestIfAbsentLeavesCheckpointsAlone(t *testing.T) {
	local, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	for _, store := range []logstore.Store{local, &storetest.Mem{}} {
		write := func(version int64) error {
			table, m := testTable(t)
			_, err := checkpoint.Write(t.Context(), store, &checkpoint.State{
				Version: version, Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
				Metadata: m, Table: table,
			}, checkpoint.WriteOptions{IfAbsent: true, Allocator: arrowtest.Allocator(t)})
			return err
		}
		if err := errors.Join(write(20), write(10)); err != nil {
			t.Fatal(err)
		}
		if err := write(20); !errors.Is(err, logstore.ErrExists) {
			t.Errorf("the second checkpoint of version 20: %v", err)
		}
		hint, _, err := store.Get(t.Context(), "_delta_log/_last_checkpoint", 1<<20)
		if err != nil || !strings.HasPrefix(string(hint), `{"version":20,`) {
			t.Errorf("_last_checkpoint is %s, %v", hint, err)
		}
	}
}

// peakAllocator records how many bytes were in use at most.
type peakAllocator struct {
	*memory.CheckedAllocator
	mu   sync.Mutex
	peak int
}

func (a *peakAllocator) Allocate(size int) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.peak = max(a.peak, a.CurrentAlloc()+size)
	return a.CheckedAllocator.Allocate(size)
}

// Only a few blocks of a large row group are held as Arrow arrays, and it is read back as it was written.
func TestWriterHoldsFewRows(t *testing.T) {
	const files, statsBytes = 2100, 2100
	want := &content{
		Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
		Metadata: &action.Metadata{
			ID:           "x",
			SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		},
		Txns: map[string]*action.Txn{},
	}
	table, err := schema.Parse(want.Metadata.SchemaString, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	state := &checkpoint.State{Protocol: want.Protocol, Metadata: want.Metadata, Table: table}
	for i := range 3 * files {
		name := fmt.Sprint(i)
		want.Txns[name] = &action.Txn{AppID: name, Version: int64(i)}
		state.Others = append(state.Others, want.Txns[name])
		want.Adds = append(want.Adds, &action.Add{
			Path: name, PartitionValues: map[string]*string{},
			Stats: fmt.Sprintf(`{"numRecords":%*d}`, statsBytes+i%files/1024*300, i),
		})
	}
	state.Adds = each(want.Adds)
	store, mem := &storetest.Mem{}, &peakAllocator{CheckedAllocator: arrowtest.Allocator(t)}
	if _, err := checkpoint.Write(t.Context(), store, state,
		checkpoint.WriteOptions{Allocator: mem, RowGroupRows: 3 * files}); err != nil {
		t.Fatal(err)
	}
	if mem.peak > 2*files*statsBytes {
		t.Errorf("%d bytes of Arrow buffers for %d bytes of statistics", mem.peak, 3*files*statsBytes)
	}
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	got := contentOf(t, s)
	if !slices.EqualFunc(got.Adds, want.Adds, func(a, b *action.Add) bool {
		return a.Path == b.Path && a.Stats == b.Stats
	}) {
		t.Error("the adds differ")
	}
	if !maps.EqualFunc(got.Txns, want.Txns, func(a, b *action.Txn) bool { return a.Version == b.Version }) {
		t.Error("the txn actions differ")
	}
}
