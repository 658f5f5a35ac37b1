package change_test

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// noise makes a file large enough to be patched.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// addLarge writes new rows to one file, with a last column that has noise in the first row. It returns the version.
func addLarge(t testing.TB, table *deltaskip.Table, batch arrow.RecordBatch) int64 {
	t.Helper()
	b := array.NewBinaryBuilder(memory.DefaultAllocator, arrow.BinaryTypes.Binary)
	b.Append(noise())
	b.AppendNulls(int(batch.NumRows()) - 1)
	fields := append(batch.Schema().Fields(), arrow.Field{Name: "noise", Type: b.Type(), Nullable: true})
	batch = array.NewRecordBatch(arrow.NewSchema(fields, nil), append(slices.Clone(batch.Columns()), b.NewArray()), -1)
	result, err := table.UpsertWith(t.Context(), change.UpsertOptions{Keys: []string{"id"}, AddColumns: true}, batch)
	if err != nil || result.FilesAdded != 1 || result.RowsDeleted > 0 {
		t.Fatalf("%+v, %v", result, err)
	}
	return result.Version
}

func appendLarge(t testing.TB, table *deltaskip.Table, list ...row) int64 {
	t.Helper()
	return addLarge(t, table, batchOf(list...))
}

// layout returns the positive ids of each file in their order, such as "1 2 | 3".
func layout(t *testing.T, store logstore.Store, table *deltaskip.Table) string {
	t.Helper()
	ids := map[string]string{}
	readFiles(t, store, table, func(path string, batch *datafile.Rows) {
		for _, id := range batch.Column(0).(*array.Int64).Values() {
			if id > 0 {
				ids[path] += fmt.Sprint(id, " ")
			}
		}
	})
	return strings.TrimSpace(strings.Join(slices.Sorted(maps.Values(ids)), "| "))
}

// twoLargeFiles makes a table whose rows 1 to 3 have k = 1, and whose rows 4 to 6 have k = 2.
func twoLargeFiles(t *testing.T, d definition.Options) (logstore.Store, *deltaskip.Table, map[int64]row) {
	store := &storetest.Mem{}
	table := create(t, store, d)
	appendLarge(t, table, row{-1, 1, 0}, row{1, 1, 0}, row{2, 1, 0}, row{3, 1, 0})
	appendLarge(t, table, row{-2, 2, 0}, row{4, 2, 0}, row{5, 2, 0}, row{6, 2, 0})
	return store, table, contents(t, store, table)
}

// Invariant 9.
func TestWhereNewRowsAreWritten(t *testing.T) {
	plain := ways["rewriting"]
	const inPlace, apart = "1 2 3 | 4 5 6 | 7", "2 3 | 4 6 | 5 7 1"
	for name, tt := range map[string]struct {
		d    definition.Options
		o    change.UpsertOptions
		rows []row
		want string
	}{
		"plain":          {want: inPlace},
		"change data":    {d: with(plain, "delta.enableChangeDataFeed", "true"), want: inPlace},
		"mapped columns": {d: with(plain, "delta.columnMapping.mode", "name"), want: inPlace},
		"partial":        {o: change.UpsertOptions{Partial: true}, want: inPlace},
		"row tracking":   {d: with(plain, "delta.enableRowTracking", "true"), want: apart},
		"vectors":        {d: ways["vectors"], want: apart},
		"a file that can't be patched gets them last": {
			o:    change.UpsertOptions{Options: change.Options{Files: datafile.Options{RowGroupBytes: 1 << 30}}},
			want: "2 3 1 | 4 6 5 | 7",
		},
		"a row moves to another partition": {
			d: definition.Options{PartitionBy: []string{"k"}}, rows: []row{{5, 1, 5}, {7, 1, 7}, {1, 1, 1}},
			want: "1 2 3 | 4 6 | 5 7",
		},
	} {
		t.Run(name, func(t *testing.T) {
			store, table, want := twoLargeFiles(t, tt.d)
			if tt.rows == nil {
				tt.rows = []row{{5, 2, 5}, {7, 1, 7}, {1, 1, 1}}
			}
			var progress []change.Progress
			tt.o.Keys, tt.o.Files.Allocator = []string{"id"}, arrowtest.Allocator(t)
			tt.o.Progress = func(p change.Progress) { progress = append(progress, p) }
			result, err := table.UpsertWith(t.Context(), tt.o, batchOf(tt.rows...))
			if err != nil || result.RowsDeleted != 2 || result.RowsInserted != 3 || result.RowsUpdated != 2 ||
				result.RowsReplaced != 0 || result.RowsCopied != 3*int64(result.FilesRewritten) ||
				result.FilesSearched != 2 {
				t.Fatalf("%+v, %v", result, err)
			}
			done := change.Progress{Attempt: 1, Files: 2, FilesDone: 2, RowsDeleted: 2}
			if len(progress) != 3 || progress[2] != done {
				t.Errorf("%+v", progress)
			}
			for _, r := range tt.rows {
				want[r.id] = r
			}
			if got := contents(t, store, table); !maps.Equal(got, want) || layout(t, store, table) != tt.want {
				t.Errorf("%v in the files %s, want %v in %s", got, layout(t, store, table), want, tt.want)
			}
			checkMetrics(t, store, result.Version, map[string]string{
				"numTargetRowsInserted": "1", "numTargetRowsUpdated": "2", "numTargetRowsDeleted": "0",
				"numOutputRows": fmt.Sprint(3 + result.RowsCopied),
			})
			if name == "change data" {
				changes := []string{
					"insert 7 1 7", "update_postimage 1 1 1", "update_postimage 5 2 5", "update_preimage 1 1 0",
					"update_preimage 5 2 0",
				}
				if got := changesOf(t, store, result.Version); !slices.Equal(got, changes) {
					t.Errorf("%q, want %q", got, changes)
				}
			}
			checkFiles(t, store)
		})
	}
}

// TestPlacedRowsAfterAConflict lets another writer commit after both files were rewritten. Invariants 1, 3 and 9.
func TestPlacedRowsAfterAConflict(t *testing.T) {
	for name, tt := range map[string]struct {
		other      func(*testing.T, *deltaskip.Table) error
		repeatsKey bool
		kept       int
		want       string
	}{
		"it changes one of the files": {func(t *testing.T, other *deltaskip.Table) error {
			_, err := other.Update(t.Context(), "id = 5", plus(1))
			return err
		}, false, 1, "1 2 3 | 4 5 6 | 7"},
		"it deletes a replaced row": {func(t *testing.T, other *deltaskip.Table) error {
			_, err := other.Delete(t.Context(), "id = 5")
			return err
		}, false, 1, "1 2 3 | 4 6 | 5 7"},
		"it adds a second row with a key": {func(t *testing.T, other *deltaskip.Table) error {
			_, err := other.Append(t.Context(), batchOf(row{1, 9, 9}))
			return err
		}, true, 2, "2 3 | 4 5 6 | 7 1"},
	} {
		t.Run(name, func(t *testing.T) {
			store, table, want := twoLargeFiles(t, ways["rewriting"])
			other, list := create(t, store, ways["rewriting"]), []row{{5, 2, 5}, {7, 1, 7}, {1, 1, 1}}
			var last change.Progress
			o := change.UpsertOptions{
				Keys:              []string{"id"},
				ReplaceAllMatches: tt.repeatsKey,
				Progress: func(p change.Progress) {
					if last = p; p.Attempt == 1 && p.FilesDone == 2 {
						if err := tt.other(t, other); err != nil {
							t.Error(err)
						}
					}
				},
			}
			result, err := table.UpsertWith(t.Context(), o, batchOf(list...))
			if err != nil || result.Attempts != 2 || result.FilesKept != tt.kept || result.RowsInserted != 3 ||
				last.FilesDone != last.Files || last.RowsDeleted != result.RowsDeleted {
				t.Fatalf("%+v, %+v, %v", result, last, err)
			}
			for _, r := range list {
				want[r.id] = r
			}
			if got := contents(t, store, table); !maps.Equal(got, want) || layout(t, store, table) != tt.want {
				t.Errorf("%v in the files %s, want %v in %s", got, layout(t, store, table), want, tt.want)
			}
			checkFiles(t, store)
		})
	}
}

// TestPlacingRowsOnAFailingStore fails one request after the other. Invariant 3.
func TestPlacingRowsOnAFailingStore(t *testing.T) {
	broken := errors.New("broken")
	store := &storetest.Mem{}
	table := create(t, store, ways["rewriting"])
	appendLarge(t, table, row{1, 1, 0}, row{2, 1, 0})
	want := contents(t, store, table)
	for n, failed := int64(1), true; failed; n++ {
		faulty, reached := failingAt(t, store, n, broken)
		_, err := faulty.Upsert(t.Context(), batchOf(row{2, 1, n}, row{7, 1, n}), "id")
		faulty.Close()
		if failed = reached() && n < 100; err == nil {
			want[2], want[7] = row{2, 1, n}, row{7, 1, n}
		} else if !errors.Is(err, broken) {
			t.Errorf("request %d: %v", n, err)
		}
		if err := table.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := contents(t, store, table); !maps.Equal(got, want) {
			t.Errorf("request %d: %v, want %v", n, got, want)
		}
	}
	checkFiles(t, store)
}

// TestNearlyEqualValuesAreNotTakenForUnchanged upserts rows that differ from the old ones in one column, by values that
// are easily confused. Invariants 1 and 9.
func TestNearlyEqualValuesAreNotTakenForUnchanged(t *testing.T) {
	double := arrow.PrimitiveTypes.Float64
	inner := arrow.StructOf(arrow.Field{Name: "f", Type: double, Nullable: true})
	kinds := []any{
		"id", bigint, "f", double, "s", varchar, "d", &arrow.Decimal128Type{Precision: 20, Scale: 2},
		"b", arrow.FixedWidthTypes.Boolean, "r", inner, "l", arrow.ListOf(inner), "m", arrow.MapOf(varchar, double),
		"p", double,
	}
	values := [][]string{
		1: {`null`, `0.0`, `-0.0`}, 2: {`null`, `""`, `" "`, `"\u0000"`}, 3: {`null`, `"0.00"`, `"0.01"`},
		4: {`null`, `false`, `true`}, 5: {`null`, `{}`, `{"f":0.0}`, `{"f":-0.0}`},
		6: {`null`, `[]`, `[null]`, `[{}]`, `[{"f":0.0}]`, `[{"f":-0.0}]`, `[{},{}]`},
		7: {
			`null`, `[]`, `[{"key":"a"}]`, `[{"key":"a","value":-0.0}]`, `[{"key":"a","value":0.0}]`,
			`[{"key":"a"},{"key":"b"}]`, `[{"key":"b"},{"key":"a"}]`,
		},
		8: {`0.0`},
	}
	batch := func(list ...[]string) arrow.RecordBatch {
		var objects []string
		for _, r := range list {
			var members []string
			for c, value := range r {
				members = append(members, fmt.Sprintf("%q:%s", kinds[2*c], value))
			}
			objects = append(objects, "{"+strings.Join(members, ",")+"}")
		}
		return parse(t, "["+strings.Join(objects, ",")+"]", kinds...)
	}
	texts := func(b arrow.RecordBatch) (list []string) {
		for row := range int(b.NumRows()) {
			var cells []string
			for _, a := range b.Columns()[:len(values)] {
				cells = append(cells, a.ValueStr(row))
			}
			list = append(list, fmt.Sprintf("%q", cells))
		}
		return list
	}
	random, model := rand.New(rand.NewPCG(3, 4)), make([][]string, 260) // one or two new rows count as sparse
	for id := range model {
		model[id] = []string{fmt.Sprint(id)}
		for _, some := range values[1:] {
			model[id] = append(model[id], some[random.IntN(len(some))])
		}
	}
	store := &storetest.Mem{}
	table, err := deltaskip.Create(t.Context(), store, batch().Schema(), definition.Options{PartitionBy: []string{"p"}},
		deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	addLarge(t, table, batch(model...))
	upsert := func(list ...[]string) (got []string) {
		o := change.UpsertOptions{Keys: []string{"id"}, Partial: random.IntN(2) == 0}
		o.Files.Allocator = arrowtest.Allocator(t)
		if _, err := table.UpsertWith(t.Context(), o, batch(list...)); err != nil {
			t.Fatal(err)
		}
		readFiles(t, store, table, func(_ string, b *datafile.Rows) { got = append(got, texts(b)...) })
		return got
	}
	steps := allcases.Share(25, 100)
	for step := range steps {
		var list [][]string
		for _, i := range random.Perm(5)[:1+random.IntN(3)] {
			r, c := model[[]int{1, 2, 100, 258, 259}[i]], 1+random.IntN(len(values)-1)
			r[c], list = values[c][random.IntN(len(values[c]))], append(list, r)
		}
		if got, want := upsert(list...), texts(batch(model...)); !slices.Equal(got, want) { // also in their order
			t.Fatalf("step %d: the table has\n%v, want\n%v", step, got, want)
		}
	}
	model[1][8] = `-0.0` // another partition
	if got, want := upsert(model[1]), texts(batch(model...)); len(got) != len(want) || len(without(want, got)) > 0 {
		t.Errorf("the table has\n%v, want\n%v", got, want)
	}
}

// Invariant 9.
func TestPlacedRowsGiveTheStatisticsOfANewFile(t *testing.T) {
	random, list := rand.New(rand.NewPCG(1, 1)), make([]row, 150_000)
	for i := range list {
		list[i] = row{int64(i), random.Int64N(1 << 62), random.Int64N(1 << 62)}
	}
	store := &storetest.Mem{}
	table := create(t, store, ways["rewriting"])
	appendRows(t, table, list...)
	var changes []row
	for _, id := range []int{149_999, 0, 8191, 8192, 8193, 70_000} { // batches have 8,192 rows
		list[id].x = -int64(id)
		changes = append(changes, list[id])
	}
	if _, err := table.Upsert(t.Context(), batchOf(changes...), "id"); err != nil {
		t.Fatal(err)
	}
	var got []row
	readFiles(t, store, table, func(_ string, b *datafile.Rows) { got = append(got, rowsOf(b)...) })
	appendRows(t, table, list...)
	_, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
	if err != nil || !slices.Equal(got, list) || len(files) != 2 || files[0].Stats != files[1].Stats {
		t.Errorf("%v; the rows are equal: %t; %v", err, slices.Equal(got, list), files)
	}
}

// Invariant 9.
func TestZerosAndNaNsKeepTheirBits(t *testing.T) {
	batch := func(bits uint64) arrow.RecordBatch {
		b := parse(t, `[{"id":0,"f":2},{"id":1,"f":0}]`, "id", bigint, "f", arrow.PrimitiveTypes.Float64)
		b.Column(1).(*array.Float64).Values()[1] = math.Float64frombits(bits)
		return b
	}
	store := &storetest.Mem{}
	table, err := deltaskip.Create(t.Context(), store, batch(0).Schema(), definition.Options{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	addLarge(t, table, batch(0))
	for i, bits := range []uint64{1 << 63, 0x7ff8000000000001, 0xfff8000000000002} { // -0.0 equals the key 0.0
		if _, err := table.Upsert(t.Context(), batch(bits).NewSlice(1, 2), []string{"f", "id"}[i%2]); err != nil {
			t.Fatal(err)
		}
		var got []uint64
		readFiles(t, store, table, func(_ string, b *datafile.Rows) {
			for _, f := range b.Column(1).(*array.Float64).Values() {
				got = append(got, math.Float64bits(f))
			}
		})
		if !slices.Equal(got, []uint64{math.Float64bits(2), bits}) {
			t.Errorf("%x, want %x in the second row", got, bits)
		}
	}
}

// TestTransactionKeepsNewRowsApart has change data that depends on which files have new rows. Invariant 8.
func TestTransactionKeepsNewRowsApart(t *testing.T) {
	store, table, _ := twoLargeFiles(t, with(ways["rewriting"], "delta.enableChangeDataFeed", "true"))
	before := allRows(t, store, table)
	result, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		_, first := tx.Upsert(t.Context(), batchOf(row{2, 1, 1}), "id")
		_, second := tx.Upsert(t.Context(), batchOf(row{2, 1, 2}), "id")
		return errors.Join(first, second)
	})
	if err != nil {
		t.Fatal(err)
	}
	checkChangeData(t, changesOf(t, store, result.Version), before, allRows(t, store, table))
}
