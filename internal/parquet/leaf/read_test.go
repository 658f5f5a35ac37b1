package leaf

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

var forms = []Form{Values, Views, Codes, Levels}

// selectiveWriters returns writer settings for all encodings, with page indexes.
func selectiveWriters() map[string][]parquet.WriterProperty {
	ways := writers()
	for _, codec := range []string{"snappy", "gzip", "zstd", "brotli", "lz4_raw"} { // these differ in nothing else
		delete(ways, codec)
	}
	ways["overflow"] = []parquet.WriterProperty{
		parquet.WithDictionaryPageSizeLimit(200), parquet.WithDataPageSize(300), parquet.WithBatchSize(20),
	}
	for name, props := range ways {
		ways[name] = append(slices.Clone(props), parquet.WithPageIndexEnabled(true))
	}
	return ways
}

// A selectiveRead reads some rows of a chunk in several calls.
type selectiveRead struct {
	form    Form
	located bool
	sparse  bool
	rows    []int64
	// callRows are the most rows that each call selects, repeated as needed.
	callRows []int
}

func (r selectiveRead) String() string {
	return fmt.Sprintf("form %d, located %t, sparse %t, %d rows in calls of %v",
		r.form, r.located, r.sparse, len(r.rows), r.callRows)
}

// run returns the entries of the rows. Levels have no values.
func (r selectiveRead) run(f *File, chunk Chunk, mem memory.Allocator) (got []entry, err error) {
	if r.located {
		if err := f.Locate(&chunk); err != nil {
			return nil, err
		}
	}
	c := f.Column(chunk, r.form, mem)
	defer c.Close()
	if r.sparse {
		c.Sparse()
	}
	var e Entries
	defer e.Release()
	rows := r.rows
	for call := 0; len(rows) > 0; call++ {
		some := rows[:min(len(rows), r.callRows[call%len(r.callRows)])]
		entries, ended, err := readOnce(c, r.form, &e, some, mem)
		if err != nil {
			return nil, err
		}
		got = append(got, entries...)
		rows = rows[ended:]
	}
	return got, nil
}

// readOnce returns the entries of the first of some rows, and the number of these rows.
func readOnce(c *Column, form Form, e *Entries, rows []int64, mem memory.Allocator) ([]entry, int, error) {
	if form == Views {
		entries, err := readViews(c, e, rows)
		return entries, len(rows), err
	}
	if err := c.Read(e, Selection{Rows: rows}); err != nil {
		return nil, 0, err
	}
	entries, err := deliveredEntries(c, form, e, mem)
	ended := countRows(entries)
	if err == nil && (ended == 0 || ended > len(rows)) {
		err = fmt.Errorf("a read has delivered %d of %d rows", ended, len(rows))
	}
	return entries, ended, err
}

// readViews reads all of some rows, because a column of Views may stop within a row.
func readViews(c *Column, e *Entries, rows []int64) (entries []entry, err error) {
	var reported []int64
	for {
		if err := c.Read(e, Selection{Rows: rows}); err != nil {
			return nil, err
		}
		if e.Len == 0 {
			break
		}
		if entries, err = appendEntries(entries, e); err != nil {
			return nil, err
		}
		reported = append(reported, e.Rows...)
	}
	if len(reported) != len(entries) || !slices.Equal(slices.Compact(reported), rows) {
		return nil, fmt.Errorf("%d entries have other rows than were selected", len(entries))
	}
	return entries, nil
}

// deliveredEntries returns the entries of a read, with values in place of codes.
func deliveredEntries(c *Column, form Form, e *Entries, mem memory.Allocator) ([]entry, error) {
	if form == Levels {
		return levelsOf(e), nil
	}
	codes := e.Codes()
	if codes == nil {
		return appendEntries(nil, e)
	}
	dictionary, err := c.Dictionary()
	if err != nil {
		return nil, err
	}
	var decoded Entries
	defer decoded.Release()
	if err := dictionary.Decode(&decoded, codes, mem); err != nil {
		return nil, err
	}
	values, err := appendEntries(nil, &decoded)
	if err != nil {
		return nil, err
	}
	entries := levelsOf(e)
	for i := range entries {
		if isNull := int(codes[i]) == dictionary.Len(); isNull == (entries[i].def == e.node.Def) {
			return nil, fmt.Errorf("the code %d has the level %d", codes[i], entries[i].def)
		}
		entries[i].value = values[i].value
	}
	return entries, nil
}

// levelsOf returns entries without their values.
func levelsOf(e *Entries) []entry {
	entries := slices.Repeat([]entry{{def: e.node.Def}}, e.Len)
	for i, level := range e.Def {
		entries[i].def = level
	}
	for i, level := range e.Rep {
		entries[i].rep = level
	}
	return entries
}

func countRows(entries []entry) (rows int) {
	for _, x := range entries {
		if x.rep == 0 {
			rows++
		}
	}
	return rows
}

// expected returns what run must return, given all entries of the chunk.
func (r selectiveRead) expected(all []entry) (want []entry) {
	row := int64(-1)
	for _, x := range all {
		if x.rep == 0 {
			row++
		}
		if r.form == Levels {
			x.value = ""
		}
		if _, selected := slices.BinarySearch(r.rows, row); selected {
			want = append(want, x)
		}
	}
	return want
}

// drawRows returns from one of n rows to all, scattered or in ranges.
func drawRows(random *rand.Rand, n int64) (rows []int64) {
	gap := []int64{1, 2, 5, 70, 5000}[random.IntN(5)]
	length := []int64{1, 1, 3, 200}[random.IntN(4)]
	for row := random.Int64N(min(gap, n)); row < n; row += random.Int64N(gap) {
		for end := min(n, row+1+random.Int64N(length)); row < end; row++ {
			rows = append(rows, row)
		}
	}
	return rows
}

func drawRead(random *rand.Rand, form Form, groupRows int64) selectiveRead {
	r := selectiveRead{form: form, located: random.IntN(2) == 0, sparse: random.IntN(2) == 0}
	r.rows = drawRows(random, groupRows)
	for range 3 {
		r.callRows = append(r.callRows, []int{1, 2, 64, 1000, len(r.rows)}[random.IntN(5)])
	}
	return r
}

func TestReadsOfRandomRowsEqualWholeReads(t *testing.T) {
	ways := selectiveWriters()
	for number, name := range slices.Sorted(maps.Keys(ways)) {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(allcases.Seed(), uint64(number)))
			for range allcases.Share(1, 10) {
				for _, rows := range []int{1 + random.IntN(300), 2*runEntries + random.IntN(1000)} {
					nulls := []float64{0, 0.002, 0.3, 0.3, 0.9}[random.IntN(5)]
					compareSelectiveReads(t, random, oddFile(t, rows, nulls, ways[name]...))
				}
			}
		})
	}
}

// compareSelectiveReads reads each leaf of the largest row group in each form.
func compareSelectiveReads(t *testing.T, random *rand.Rand, data []byte) {
	mem := arrowtest.Allocator(t)
	whole, _ := firstChunks(t, data)
	group := largestGroup(whole)
	for leaf := range whole.Leaves {
		all, err := readOurs(whole, group, leaf, 1000, mem)
		if err != nil {
			t.Fatal(err)
		}
		for _, form := range forms {
			limits := Limits{RunBytes: []int{1, 100, 5000, 0}[random.IntN(4)]}
			f, err := Open(bytes.NewReader(data), int64(len(data)), limits)
			if err != nil {
				t.Fatal(err)
			}
			chunks, err := f.Chunks(group, f.Leaves[leaf])
			if err != nil {
				t.Fatal(err)
			}
			read := drawRead(random, form, f.GroupRows(group))
			got, err := read.run(f, chunks[0], mem)
			if want := read.expected(all); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s, %v, RunBytes %d: %d entries, want %d: %v",
					f.Leaves[leaf], read, limits.RunBytes, len(got), len(want), err)
			}
		}
	}
}

func largestGroup(f *File) (largest int) {
	for group := range f.RowGroups() {
		if f.GroupRows(group) > f.GroupRows(largest) {
			largest = group
		}
	}
	return largest
}
