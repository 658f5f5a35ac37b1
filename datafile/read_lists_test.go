package datafile

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// A listFile is a data file with lists or maps.
type listFile struct {
	table *Table
	data  []byte
}

const listRows = 2500

// randomLists writes a list, a map, and a list of structs. Some of the lists are larger than a small page.
func randomLists(t *testing.T, random randomrows.Source, o Options) listFile {
	t.Helper()
	columns := "variant"
	for strings.Contains(columns, "variant") { // the other writers lack the type
		columns = fmt.Sprintf("l:array<%s>,m:map<int,%s>,s:struct<n:int,l:array<struct<a:string,b:array<int>>>>,n:int",
			random.Type(0), random.Type(1))
	}
	columns = strings.ReplaceAll(columns, "void", "int")
	table := tableOf(t, columns, nil, map[string]string{"deltaskip.keys": "n"}) // for small pages

	const distinct = 60 // random representations of more rows take long to build
	var fields []arrow.Field
	var arrays []arrow.Array
	for i, f := range table.schema.Fields {
		values := random.Values(f.Type, distinct)
		if i == 0 {
			values[0] = slices.Repeat(random.Values(f.Type.Nested.Elem, 10), 200)
		}
		arrays = append(arrays, random.Array(f.Type, values))
		fields = append(fields, nullable(f.Name, arrays[i].DataType()))
	}
	drawn := written(t, table, Options{}, array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, distinct)).whole(t)
	picks := make([]int, listRows)
	for row := range picks {
		picks[row] = 1 + random.IntN(distinct-1)
	}
	for _, row := range []int{0, 1023, random.IntN(listRows), listRows - 1} {
		picks[row] = 0
	}
	for i, values := range drawn.Columns() {
		var err error
		if arrays[i], err = datacolumn.Take(values, picks, memory.DefaultAllocator); err != nil {
			t.Fatal(err)
		}
	}
	return written(t, table, o, array.NewRecordBatch(drawn.Schema(), arrays, listRows))
}

func written(t *testing.T, table *Table, o Options, batch arrow.RecordBatch) listFile {
	t.Helper()
	store := &storetest.Mem{}
	adds, err := table.Write(t.Context(), store, o, seq(batch))
	if err != nil {
		t.Fatal(err)
	}
	return storedFile(t, table, store, adds[0])
}

func storedFile(t testing.TB, table *Table, store *storetest.Mem, add *action.Add) listFile {
	t.Helper()
	data, _, err := store.Get(t.Context(), add.Path, add.Size)
	if err != nil {
		t.Fatal(err)
	}
	return listFile{table, data}
}

func (f listFile) source(t testing.TB) (rows.Source, *action.Add) {
	t.Helper()
	store := &storetest.Mem{}
	if err := store.Put(t.Context(), "lists", f.data); err != nil {
		t.Fatal(err)
	}
	return rows.Source{Table: store}, &action.Add{Path: "lists", Size: int64(len(f.data))}
}

// whole reads all rows, which needs no index.
func (f listFile) whole(t testing.TB) arrow.RecordBatch {
	t.Helper()
	source, add := f.source(t)
	batch, _, err := readAll(t, f.table, source, add, ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

// firstChunk returns the first chunk of the file, which is located if possible.
func (f listFile) firstChunk(t testing.TB) *leaf.Chunk {
	t.Helper()
	file, err := leaf.Open(bytes.NewReader(f.data), int64(len(f.data)), leaf.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := file.Chunks(0, file.Leaves[0])
	if err == nil {
		err = file.Locate(&chunks[0])
	}
	if err != nil {
		t.Fatal(err)
	}
	return &chunks[0]
}

// check compares some rows with those of the whole file. It reports whether the reader has given up the index.
func (f listFile) check(t *testing.T, whole arrow.RecordBatch, among ...int64) (gaveUp bool) {
	t.Helper()
	source, add := f.source(t)
	o := ReadOptions{Allocator: arrowtest.Allocator(t), Among: deletionvector.Of(among...), Positions: true}
	var read int64
	compare := func(got *Rows) bool {
		for i, row := range got.Positions.Int64Values() {
			for c, values := range got.Columns() {
				text := randomrows.Text(randomrows.At(values, i))
				if want := randomrows.Text(randomrows.At(whole.Column(c), int(row))); text != want {
					t.Errorf("row %d of %s: got %.200s, want %.200s", row, values.DataType(), text, want)
				}
			}
		}
		read += got.NumRows()
		return !t.Failed()
	}
	err := f.table.read(t.Context(), source, add, o, func(r *fileReader, group int, all datacolumn.Run) error {
		defer func() { gaveUp = r.NoIndex }()
		return r.readGroup(group, all, compare)
	})
	if err != nil || read != o.Among.Cardinality() {
		t.Fatalf("%d rows of %d: %v", read, o.Among.Cardinality(), err)
	}
	return gaveUp
}

// checkByIndex reads rows at the ends of pages, and random rows. The index must hold for all of them.
func (f listFile) checkByIndex(t *testing.T, random randomrows.Source) {
	t.Helper()
	whole := f.whole(t)
	n := whole.NumRows()
	chunk := f.firstChunk(t)
	if chunk.Pages() < 2 {
		t.Fatal("the list has no pages that can be found")
	}
	end := chunk.PageEnd(1)
	sets := [][]int64{{0}, {end - 1}, {end}, {end - 1, end}, {n - 1}, {0, n - 1}}
	for _, size := range []int{1, 1, 3, 6, 40, 400} {
		var some []int64
		for range size {
			some = append(some, random.Int64N(n))
		}
		slices.Sort(some)
		sets = append(sets, slices.Compact(some))
	}
	for _, among := range sets {
		if f.check(t, whole, among...) {
			t.Errorf("the index is wrong about one of %d rows from %d on", len(among), among[0])
		}
	}
}

// smallPages returns properties of a writer that makes many pages.
func smallPages(seed uint64) []parquet.WriterProperty {
	versions := []parquet.DataPageVersion{parquet.DataPageV1, parquet.DataPageV2}
	return []parquet.WriterProperty{
		parquet.WithDataPageSize(512), parquet.WithBatchSize(50), parquet.WithMaxRowGroupLength(2000),
		parquet.WithDataPageVersion(versions[seed%2]), parquet.WithDictionaryDefault(seed/2%2 == 0),
		parquet.WithDictionaryPageSizeLimit(256), parquet.WithPageIndexEnabled(true),
	}
}

// writtenByArrow writes rows with arrow-go.
func writtenByArrow(t testing.TB, table *Table, batch arrow.RecordBatch, p ...parquet.WriterProperty) listFile {
	t.Helper()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(batch.Schema(), &out, parquet.NewWriterProperties(p...),
		pqarrow.DefaultWriterProps())
	if err == nil {
		err = w.Write(batch)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return listFile{table, out.Bytes()}
}

// copied copies the rows of a file without Arrow arrays, except for a few.
func (f listFile) copied(t *testing.T) listFile {
	t.Helper()
	source, add := f.source(t)
	store := &storetest.Mem{}
	w := f.table.NewMover(t.Context(), store, Options{}, add)
	var among []int64
	for row := range int64(listRows) {
		if row%97 != 5 {
			among = append(among, row)
		}
	}
	if _, err := w.CopyRows(source, add, ReadOptions{Among: deletionvector.Of(among...)}); err != nil {
		t.Fatal(err)
	}
	adds, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	return storedFile(t, f.table, store, adds[0])
}

func TestListsAreFoundByThePageIndex(t *testing.T) {
	for seed := range allcases.Share[uint64](2, 8) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random := randomrows.New(seed)
			own := randomLists(t, random, Options{})
			for _, f := range []listFile{own, own.copied(t)} {
				if end := f.firstChunk(t).PageEnd(1); end > 1024 {
					t.Errorf("a page of %d rows", end)
				}
				f.checkByIndex(t, random)
			}
			randomLists(t, random, Options{Parquet: smallPages(seed)}).checkByIndex(t, random)
			writtenByArrow(t, own.table, own.whole(t), smallPages(seed)...).checkByIndex(t, random)
		})
	}
}

const rewriteWithPyArrow = `
import sys, pyarrow.parquet as pq
for i, name in enumerate(sys.argv[1:]):
    pq.write_table(pq.ParquetFile(name).read(), name, write_page_index=True, data_page_size=512, write_batch_size=50,
        row_group_size=2000, data_page_version=["1.0", "2.0"][i % 2], use_dictionary=i < 2,
        dictionary_pagesize_limit=256)
`

func TestListsOfPyArrowAreFoundByThePageIndex(t *testing.T) {
	python := os.Getenv("DELTASKIP_PYTHON")
	if python == "" {
		t.Skip("NOT TESTED: lists that PyArrow wrote. Set DELTASKIP_PYTHON to a Python that has it.")
	}
	random := randomrows.New(1)
	var files []listFile
	var names []string
	for i := range 4 {
		files = append(files, randomLists(t, random, Options{}))
		names = append(names, filepath.Join(t.TempDir(), "lists.parquet"))
		if err := os.WriteFile(names[i], files[i].data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := exec.CommandContext(t.Context(), python, append([]string{"-c", rewriteWithPyArrow}, names...)...)
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, f := range files {
		data, err := os.ReadFile(names[i])
		if err != nil {
			t.Fatal(err)
		}
		listFile{f.table, data}.checkByIndex(t, random)
	}
}

const pairRows = 240

// pairs returns a file from arrow-go whose lists have two elements each, in several pages without compression.
func pairs(t testing.TB, table *Table, createdBy string) listFile {
	t.Helper()
	b := array.NewListBuilder(memory.DefaultAllocator, arrow.PrimitiveTypes.Int32)
	for row := range int32(pairRows) {
		b.Append(true)
		b.ValueBuilder().(*array.Int32Builder).AppendValues([]int32{2 * row, 2*row + 1}, nil)
	}
	lists := b.NewArray()
	fields := []arrow.Field{nullable("l", lists.DataType())}
	batch := array.NewRecordBatch(arrow.NewSchema(fields, nil), []arrow.Array{lists}, pairRows)
	return writtenByArrow(t, table, batch, parquet.WithPageIndexEnabled(true), parquet.WithDictionaryDefault(false),
		parquet.WithDataPageSize(256), parquet.WithBatchSize(80), parquet.WithCreatedBy(createdBy))
}

// TestListsSurviveIndexesOfFaultyWriters changes the first repetition levels of some pages, so that the file is like
// those of writers that split rows or miscount them.
func TestListsSurviveIndexesOfFaultyWriters(t *testing.T) {
	const ( // eight levels, from right to left
		unchanged   = 0b10101010
		insideARow  = 0b10101001
		oneRowMore  = 0b10101000
		oneRowFewer = 0b10101110
	)
	split := map[int]byte{2: insideARow}
	shifted := map[int]byte{0: oneRowFewer, 5: oneRowMore} // the pages between them have the right number of rows
	miscounted := map[int]byte{2: oneRowMore, 3: oneRowFewer}
	table := tableOf(t, "l:array<int>", nil, nil)
	for _, tt := range []struct {
		createdBy string
		levels    map[int]byte // by page
		located   bool
	}{
		{createdBy: "parquet-go version 18.4.0", levels: split, located: true},
		{createdBy: "parquet-rs version 39.0.0", levels: split, located: true},
		{createdBy: "parquet-cpp-arrow version 12.0.0", levels: split, located: true},
		{createdBy: "parquet-mr version 1.15.2", levels: miscounted, located: true},
		{createdBy: "parquet-go version latest", levels: shifted},
		{createdBy: "ClickHouse version 25.6.1", levels: shifted},
		{createdBy: "unknown", levels: split},
	} {
		t.Run(tt.createdBy, func(t *testing.T) {
			f := pairs(t, table, tt.createdBy)
			chunk := pairs(t, table, parquet.DefaultCreatedBy).firstChunk(t)
			if chunk.Pages() != 6 || f.firstChunk(t).Located() != tt.located {
				t.Fatalf("%d pages, located: %t", chunk.Pages(), f.firstChunk(t).Located())
			}
			var row int64
			for page := range chunk.Pages() {
				if levels, ok := tt.levels[page]; ok {
					data := f.data[chunk.Ranges(nil, row, row+1)[0].Offset:]
					data[bytes.Index(data, []byte{unchanged, unchanged, unchanged})] = levels
				}
				row = chunk.PageEnd(row + 1)
			}
			whole := f.whole(t)
			var gaveUp int
			for row := range int64(pairRows) {
				if f.check(t, whole, row) {
					gaveUp++
				}
			}
			if tt.located && (gaveUp == 0 || gaveUp == pairRows) {
				t.Errorf("the index was given up for %d rows", gaveUp)
			}
		})
	}
}
