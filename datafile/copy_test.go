package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// largeGroups writes a file with three large row groups of four rows each. The second one has the given float.
func largeGroups(t *testing.T, float string) (*Table, *storetest.Mem, *action.Add) {
	table := tableOf(t, "b:binary,i:byte,x:float,d:decimal(20,2),r:struct<s:string,l:array<long>>,m:map<string,long>",
		nil, nil)
	noise := make([]byte, largeGroupBytes*3/2)
	rand.NewChaCha8([32]byte{}).Read(noise)
	var batches []arrow.RecordBatch
	for i, x := range []string{`1.5`, float, `-2.5`} {
		batch := batchOf(t, table.ArrowSchema(), fmt.Sprintf(`[{}, {"r": {"l": []}, "m": []},
			{"i": %d, "x": %s, "d": "-%[1]d.25", "r": {"s": "%[1]d%[3]s", "l": [null, 1]},
				"m": [{"key": "k", "value": 1}]},
			{"i": -%[1]d, "x": 1, "d": "%[1]d.00", "r": {}}]`, i+1, x, strings.Repeat("long", 100)))
		b := array.NewBinaryBuilder(arrowtest.Allocator(t), arrow.BinaryTypes.Binary)
		b.AppendValues([][]byte{noise, nil, nil, nil}, nil)
		large := b.NewArray()
		defer large.Release()
		b.Release()
		batch, err := batch.SetColumn(0, large)
		if err != nil {
			t.Fatal(err)
		}
		defer batch.Release()
		batches = append(batches, batch)
	}
	store := &storetest.Mem{}
	w := table.NewWriter(t.Context(), store, Options{RowGroupBytes: 1})
	for _, batch := range batches {
		if err := w.Write(batch); err != nil {
			t.Fatal(err)
		}
	}
	adds, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	return table, store, adds[0]
}

func TestCopiedRowGroupsGiveTheSameRowsAndStatistics(t *testing.T) {
	table, store, add := largeGroups(t, `"NaN"`)
	source := rows.Source{Table: store}
	copied := func(o Options, among *deletionvector.Vector) (stats string, texts []string, groups []int64) {
		w := table.NewMover(t.Context(), store, o, add)
		n, err := w.CopyRows(source, add, ReadOptions{Among: among, Allocator: arrowtest.Allocator(t)})
		adds, closing := w.Close()
		if err != nil || closing != nil || n != among.Cardinality() {
			t.Fatal(n, err, closing)
		}
		for r, err := range table.Read(t.Context(), source, adds[0], ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			for i := range int(r.NumRows()) {
				for _, c := range r.Columns() {
					texts = append(texts, c.ValueStr(i))
				}
			}
		}
		data, _, _ := store.Get(t.Context(), adds[0].Path, 1<<30)
		file, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		for g := range file.RowGroups() {
			groups = append(groups, file.GroupRows(g))
		}
		return adds[0].Stats, texts, groups
	}
	// Rows that pass through Arrow, as those with NaN do, share a row group. So do those of small row groups.
	for _, tt := range []struct {
		among  *deletionvector.Vector
		groups []int64
	}{
		{deletionvector.Range(0, 12), []int64{4, 4, 4}},
		{deletionvector.Range(1, 12), []int64{3, 4, 4}},
		{deletionvector.Range(0, 11), []int64{4, 4, 3}},
		{deletionvector.Of(1, 2, 4, 5, 8, 11), []int64{6}},
		{deletionvector.Of(0, 3, 9, 10, 11), []int64{2, 3}},
		{deletionvector.Range(8, 12), []int64{4}},
	} {
		stats, texts, groups := copied(Options{}, tt.among)
		wantStats, wantTexts, merged := copied(Options{RowGroupBytes: 1 << 30}, tt.among)
		if stats != wantStats || !slices.Equal(texts, wantTexts) || !slices.Equal(groups, tt.groups) ||
			len(merged) != 1 {
			t.Errorf("row groups %v and %v, want %v; statistics\n%s, want\n%s",
				groups, merged, tt.groups, stats, wantStats)
		}
	}
}

// Invariants 1 and 7.
func TestPatchedFileEqualsOneThatIsWrittenAnew(t *testing.T) {
	table, store, add := largeGroups(t, `0.5`)
	source, schema := rows.Source{Table: store}, table.ArrowSchema()
	old, _, err := readAll(t, table, source, add, ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	positions, changed := []int64{0, 2, 3, 10}, batchOf(t, schema, `[
		{"i": 100, "x": "NaN", "r": {"s": "new", "l": [7, 8]}, "m": [{"key": "a", "value": 2}, {"key": "b"}]},
		{}, {"d": "77.00", "r": {"l": [9]}, "m": []}, {"x": -7, "m": [{"key": "c", "value": 3}]}]`)
	first, rest := changed.NewSlice(0, 1), changed.NewSlice(1, 4)
	defer first.Release()
	defer rest.Release()
	columns := [][]string{nil, {"i"}, {"m", "x"}, {"d", "r"}, {"i", "x", "d", "r", "m"}}
	for _, names := range allcases.Sample(3, columns) {
		w := table.NewMover(t.Context(), store, Options{Allocator: arrowtest.Allocator(t)}, add)
		patch := datacolumn.Patch{
			Positions: deletionvector.Of(positions...),
			Columns:   names,
			Rows:      []arrow.RecordBatch{first, rest},
		}
		written, err := w.Patch(source, add, patch)
		adds, closing := w.Close()
		if err != nil || closing != nil || !written {
			t.Fatal(names, written, err, closing)
		}
		got, _, err := readAll(t, table, source, adds[0], ReadOptions{})
		if err != nil || got.NumRows() != old.NumRows() {
			t.Fatal(names, err)
		}
		for c, values := range got.Columns() {
			for row := range values.Len() {
				want := old.Column(c).ValueStr(row)
				if i := slices.Index(positions, int64(row)); i >= 0 && slices.Contains(names, got.ColumnName(c)) {
					want = changed.Column(c).ValueStr(i)
				}
				if values.ValueStr(row) != want {
					t.Errorf("%v: row %d, column %d is %.99s, want %.99s", names, row, c, values.ValueStr(row), want)
				}
			}
		}
		anew, err := table.Write(t.Context(), store, Options{}, seq(got))
		if err != nil || adds[0].Stats != anew[0].Stats {
			t.Errorf("%v: %v, statistics\n%s, want\n%s", names, err, adds[0].Stats, anew[0].Stats)
		}
	}
}

func TestPatchEncodesOnlyWhatChanges(t *testing.T) {
	table, store, add := largeGroups(t, `0`)
	long := strings.Repeat("long", 100)
	// Rows 1 and 2 stay as they are. Row 6 gets the other zero, and row 11 a NULL in place of a struct of NULLs.
	batch := batchOf(t, table.ArrowSchema(), fmt.Sprintf(`[{"r": {"l": []}, "m": []},
		{"i": 1, "x": 1.5, "d": "-1.25", "r": {"s": "1%[1]s", "l": [null, 1]}, "m": [{"key": "k", "value": 1}]},
		{"r": {"l": []}, "m": []},
		{"i": 2, "x": -0.0, "d": "-2.25", "r": {"s": "2%[1]s", "l": [null, 1]}, "m": [{"key": "k", "value": 1}]},
		{"r": {"l": []}}, {"i": -3, "x": 1, "d": "3.00"}]`, long))
	names := []string{"i", "x", "d", "r", "m"}
	p := &patcher{w: table.NewMover(t.Context(), store, Options{}, add), positions: []int64{1, 2, 5, 6, 9, 11}}
	if err := p.prepare(datacolumn.Patch{Columns: names, Rows: []arrow.RecordBatch{batch}}); err != nil {
		t.Fatal(err)
	}
	var got []string
	o := ReadOptions{Allocator: arrowtest.Allocator(t), Columns: names}
	source := rows.Source{Table: store}
	err := table.read(t.Context(), source, add, o, func(r *fileReader, group int, all datacolumn.Run) error {
		changed, err := p.changed(r, group, all)
		for _, c := range changed {
			got = append(got, fmt.Sprint(group, names[c]))
		}
		p.done += 2
		return err
	})
	if want := []string{"1x", "2m", "2r"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("row groups and columns %v, want %v; %v", got, want, err)
	}
}

func TestFileWithNaNIsNotPatched(t *testing.T) {
	table, store, add := largeGroups(t, `"NaN"`)
	w := table.NewMover(t.Context(), store, Options{}, add)
	written, err := w.Patch(rows.Source{Table: store}, add, datacolumn.Patch{})
	if adds, closing := w.Close(); written || err != nil || closing != nil || len(adds) > 0 {
		t.Error(written, err, adds, closing)
	}
}

func TestDamagedRowGroupsAreNotCopied(t *testing.T) {
	table, store, add := largeGroups(t, `"NaN"`)
	data, _, _ := store.Get(t.Context(), add.Path, 1<<30)
	for name, at := range map[string]int{
		"a value": 1000, "a bound in the footer": bytes.LastIndex(data, []byte("3long")),
	} {
		damaged := bytes.Clone(data)
		damaged[at]-- // a minimum stays below its maximum
		if err := store.Put(t.Context(), add.Path, damaged); err != nil {
			t.Fatal(err)
		}
		_, err := table.NewMover(t.Context(), store, Options{}, add).CopyRows(rows.Source{Table: store}, add,
			ReadOptions{})
		if !errors.Is(err, leaf.ErrCorrupt) || !strings.Contains(err.Error(), add.Path) {
			t.Errorf("%s is damaged: %v", name, err)
		}
	}
}

// The file is from a release without checksums of pages. It has another recipe than the table, so its rows are decoded.
func TestDamageInOldFilesIsNotMadePermanent(t *testing.T) {
	data, err := os.ReadFile("../internal/parquet/encoder/testdata/no-checksums.parquet")
	if err != nil {
		t.Fatal(err)
	}
	table, store, add := tableOf(t, "x:long", nil, nil), &storetest.Mem{}, &action.Add{Path: "f"}
	damaged := bytes.Clone(data)
	damaged[bytes.Index(data, []byte{3, 0, 0, 0, 0, 0, 0, 0})] ^= 1
	for _, o := range []Options{{}, {MemoryBytes: 1}} {
		for want, contents := range map[error][]byte{nil: data, leaf.ErrCorrupt: damaged} {
			if err := store.Put(t.Context(), add.Path, contents); err != nil {
				t.Fatal(err)
			}
			w := table.NewMover(t.Context(), store, o, add)
			if n, err := w.CopyRows(rows.Source{Table: store}, add, ReadOptions{}); !errors.Is(err, want) {
				t.Errorf("%d rows, %v; want %v", n, err, want)
			}
			w.Close()
		}
	}
}
