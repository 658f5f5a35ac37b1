package change_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// structOf returns a struct type whose fields may be NULL.
func structOf(namesAndTypes ...any) *arrow.StructType {
	var fields []arrow.Field
	for pair := range slices.Chunk(namesAndTypes, 2) {
		fields = append(fields, arrow.Field{Name: pair[0].(string), Type: pair[1].(arrow.DataType), Nullable: true})
	}
	return arrow.StructOf(fields...)
}

// An object is a row, a struct or a map, as package json has it.
type object = map[string]any

// drawValue returns a value of a type. Many are NULL, so that many upserts lose nothing.
func drawValue(r *rapid.T, t arrow.DataType) any {
	if rapid.IntRange(0, 2).Draw(r, "null") == 0 {
		return nil
	}
	o := object{}
	switch t := t.(type) {
	case *arrow.StructType:
		for _, f := range t.Fields() {
			o[f.Name] = drawValue(r, f.Type)
		}
	case *arrow.MapType:
		for _, key := range rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b"}), 0, 2).Draw(r, "keys") {
			o[key] = drawValue(r, t.ItemType())
		}
	case *arrow.ListType:
		list := []any{}
		for range rapid.IntRange(0, 2).Draw(r, "length") {
			list = append(list, drawValue(r, t.Elem()))
		}
		return list
	default:
		return rapid.IntRange(1, 2).Draw(r, "number")
	}
	return o
}

// drawNarrower returns a type that may lack some fields. Each struct keeps one.
func drawNarrower(r *rapid.T, t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.StructType:
		var fields []arrow.Field
		for i, f := range rapid.Permutation(t.Fields()).Draw(r, "order") {
			if i == 0 || rapid.IntRange(0, 3).Draw(r, "lacks") < 3 {
				f.Type = drawNarrower(r, f.Type)
				fields = append(fields, f)
			}
		}
		return arrow.StructOf(fields...)
	case *arrow.MapType:
		return arrow.MapOf(t.KeyType(), drawNarrower(r, t.ItemType()))
	case *arrow.ListType:
		return arrow.ListOf(drawNarrower(r, t.Elem()))
	}
	return t
}

// lostPaths returns where an old value has something that the next one says nothing about.
func lostPaths(t arrow.DataType, old, next any, path string) (lost []string) {
	if old == nil || next == nil {
		return nil
	}
	switch t := t.(type) {
	case *arrow.StructType:
		for _, f := range t.Fields() {
			before := old.(object)[f.Name]
			after, given := next.(object)[f.Name]
			if !given && before != nil {
				lost = append(lost, path+f.Name)
			}
			lost = append(lost, lostPaths(f.Type, before, after, path+f.Name+".")...)
		}
	case *arrow.MapType:
		for key, before := range old.(object) {
			lost = append(lost, lostPaths(t.ItemType(), before, next.(object)[key], path+"value.")...)
		}
	case *arrow.ListType:
		for _, before := range old.([]any) {
			for _, after := range next.([]any) {
				lost = append(lost, lostPaths(t.Elem(), before, after, path+"element.")...)
			}
		}
	}
	return lost
}

// patched returns the next value, with the old one's fields in the structs that lack them.
func patched(t arrow.DataType, old, next any) any {
	s, isStruct := t.(*arrow.StructType)
	if !isStruct || old == nil || next == nil {
		return next
	}
	result := maps.Clone(next.(object))
	for _, f := range s.Fields() {
		value := old.(object)[f.Name]
		if given, ok := result[f.Name]; ok {
			value = patched(f.Type, value, given)
		}
		result[f.Name] = value
	}
	return result
}

func batchOfObjects(t *testing.T, fields []arrow.Field, rows ...object) arrow.RecordBatch {
	b, err := records.NewJSONBuilder(arrow.NewSchema(fields, nil), records.JSONOptions{})
	for _, row := range rows {
		line, _ := json.Marshal(row) // it has only numbers, lists and maps
		err = errors.Join(err, b.Add(line))
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.NewBatch()
}

// upsertRoutes are the ways in which an upsert reaches a table.
var upsertRoutes = map[string]func(*testing.T, *deltaskip.Table, deltaskip.UpsertOptions, arrow.RecordBatch) error{
	"queue": func(t *testing.T, table *deltaskip.Table, o deltaskip.UpsertOptions, b arrow.RecordBatch) error {
		_, err := table.UpsertWith(t.Context(), o, b)
		return err
	},
	"alone": func(t *testing.T, table *deltaskip.Table, o deltaskip.UpsertOptions, b arrow.RecordBatch) error {
		o.OwnVersion = true
		_, err := table.UpsertWith(t.Context(), o, b)
		return err
	},
	"memory":  upsertIn(deltaskip.ChangeOptions{}),
	"sandbox": upsertIn(deltaskip.ChangeOptions{OwnVersion: true}),
}

func upsertIn(
	options deltaskip.ChangeOptions,
) func(*testing.T, *deltaskip.Table, deltaskip.UpsertOptions, arrow.RecordBatch) error {
	return func(t *testing.T, table *deltaskip.Table, o deltaskip.UpsertOptions, b arrow.RecordBatch) error {
		_, err := table.TransactWith(t.Context(), options, func(tx *deltaskip.Tx) error {
			_, err := tx.UpsertWith(t.Context(), o, b)
			return err
		})
		return err
	}
}

// lostColumn returns the column of the error about an erased value. It returns "" for no error, and the text of others.
func lostColumn(err error) string {
	bad, ok := errors.AsType[*deltaskip.RowError](err)
	switch {
	case err == nil:
		return ""
	case ok && strings.Contains(bad.Reason, "Partial") && strings.Contains(bad.Reason, "to erase"):
		return bad.Column
	}
	return err.Error()
}

// Invariant 11.
func TestUpsertFailsExactlyIfARowLosesAValue(t *testing.T) {
	point := structOf("p", bigint, "q", bigint)
	values := structOf("n", bigint, "s", structOf("p", bigint, "inner", point), "l", arrow.ListOf(point),
		"m", arrow.MapOf(varchar, structOf("p", bigint, "l", arrow.ListOf(point))))
	withID := func(s *arrow.StructType) []arrow.Field { return append(s.Fields(), columns.Field(0)) }
	drawRow := func(r *rapid.T, s *arrow.StructType, id int) object {
		row := object{"id": id}
		for _, f := range s.Fields() {
			row[f.Name] = drawValue(r, f.Type)
		}
		return row
	}
	seen := map[bool]int{} // upserts that replace rows and lack something, by whether they must fail
	rapid.Check(t, func(r *rapid.T) {
		d := ways[rapid.SampledFrom([]string{"vectors", "rewriting"}).Draw(r, "way")]
		d = with(d, "delta.columnMapping.mode", rapid.SampledFrom([]string{"none", "name"}).Draw(r, "mapping"))
		model := []object{drawRow(r, values, 0), drawRow(r, values, 1), drawRow(r, values, 2)}
		table := tableOf(t, batchOfObjects(t, withID(values), model...), d)
		defer table.Close()
		for range 4 {
			given := drawNarrower(r, values).(*arrow.StructType)
			o := deltaskip.UpsertOptions{Keys: byID, Partial: rapid.Bool().Draw(r, "partial")}
			o.EraseMissing = rapid.IntRange(0, 5).Draw(r, "erases") == 5
			o.Files.Allocator = arrowtest.Allocator(t)
			id := rapid.IntRange(0, len(model)).Draw(r, "id")
			row := drawRow(r, given, id)
			o.KeepUnchanged = rapid.Bool().Draw(r, "keeps unchanged")
			next := row
			if id < len(model) && o.Partial {
				next = patched(values, model[id], row).(object)
			}
			var lost []string
			if id < len(model) && !o.EraseMissing {
				lost = lostPaths(values, model[id], next, "")
				seen[len(lost) > 0]++
			}

			route := rapid.SampledFrom(slices.Sorted(maps.Keys(upsertRoutes))).Draw(r, "route")
			before := table.Head().Version
			got := lostColumn(upsertRoutes[route](t, table, o, batchOfObjects(t, withID(given), row)))
			switch {
			case len(lost) > 0 && (!slices.Contains(lost, got) || table.Head().Version != before):
				r.Fatalf("%v over %v: got %q, want an error about one of %q", row, model[id], got, lost)
			case len(lost) > 0:
			case got != "":
				r.Fatalf("%v loses nothing in %v: %s", row, model, got)
			case id < len(model):
				model[id] = next
			default:
				model = append(model, next)
			}
		}
		var got, want strings.Builder
		modeled := func(yield func(arrow.RecordBatch, error) bool) {
			yield(batchOfObjects(t, withID(values), model...), nil)
		}
		scanned := table.Scan(t.Context(), deltaskip.Query{})
		if err := errors.Join(records.WriteJSON(&got, scanned), records.WriteJSON(&want, modeled)); err != nil {
			r.Fatal(err)
		}
		if !slices.Equal(slices.Sorted(strings.Lines(got.String())), slices.Sorted(strings.Lines(want.String()))) {
			r.Fatalf("the table has\n%swant\n%s", &got, &want)
		}
		table.Close()
		checkFiles(t, table.Store())
	})
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("%d upserts had to fail, and %d to pass", seen[true], seen[false])
	}
}

// Invariant 11.
func TestUpsertComparesWithWhatTheRowWouldGet(t *testing.T) {
	type options = deltaskip.UpsertOptions
	flags := arrow.FixedWidthTypes.Boolean
	only := func(rows string) arrow.RecordBatch { return parse(t, rows, "id", bigint, "at", bigint) }
	feed := func(rows string) arrow.RecordBatch { return parse(t, rows, "id", bigint, "at", bigint, "gone", flags) }
	explicit := parse(t, `[{"id":2}]`, "id", bigint, "D", arrow.Null, "at", bigint)
	for name, c := range map[string]struct {
		o     options
		batch arrow.RecordBatch
		lost  string
	}{
		"the value is the default": {options{}, only(`[{"id":1}]`), ""},
		"the value is another":     {options{}, only(`[{"id":1},{"id":2}]`), "d"},
		"NULL gets the default":    {options{}, only(`[{"id":3}]`), ""},
		"one of two rows of a key": {options{}, only(`[{"id":4}]`), "d"},
		"an explicit NULL":         {options{}, explicit, ""},
		"only inserts":             {options{InsertOnly: true}, only(`[{"id":2}]`), ""},
		"the old row is newer":     {options{OrderBy: "at", KeepNewer: true}, only(`[{"id":2,"at":4}]`), ""},
		"the old row is older":     {options{OrderBy: "at", KeepNewer: true}, only(`[{"id":2,"at":6}]`), "d"},
		"a delete":                 {options{Deleted: "gone"}, feed(`[{"id":2,"gone":true},{"id":1}]`), ""},
		"an insert after a delete": {
			options{Deleted: "gone", OrderBy: "at"}, feed(`[{"id":2,"at":7},{"id":2,"at":6,"gone":true}]`), "",
		},
		"an update after a delete that is too late": {
			options{Deleted: "gone", OrderBy: "at", KeepNewer: true},
			feed(`[{"id":2,"at":7},{"id":2,"at":4,"gone":true}]`), "d",
		},
		"the newer of two deletes is in time": {
			options{Deleted: "gone", OrderBy: "at", KeepNewer: true},
			feed(`[{"id":2,"at":7},{"id":2,"at":6,"gone":true},{"id":2,"at":4,"gone":true}]`), "",
		},
		"the newer of two deletes comes last": {
			options{Deleted: "gone", OrderBy: "at", KeepNewer: true},
			feed(`[{"id":2,"at":7},{"id":2,"at":4,"gone":true},{"id":2,"at":6,"gone":true}]`), "",
		},
		"the column stays unchanged": {
			options{Unchanged: "same"},
			parse(t, `[{"id":2,"same":["d"]},{"id":1}]`, "id", bigint, "at", bigint, "same", arrow.ListOf(varchar)), "",
		},
	} {
		for route, upsert := range upsertRoutes {
			table := foreignTable(t, deltaskip.Options{}, true, field("id", `"long"`, ""), field("at", `"long"`, ""),
				field("d", `"long"`, `"CURRENT_DEFAULT":"7"`),
				field("twice", `"long"`, `"delta.generationExpression":"2 * at"`))
			const old = `[{"id":1,"at":5,"d":7},{"id":2,"at":5,"d":8},{"id":3},{"id":4},{"id":4,"d":8}]`
			if _, err := table.Append(t.Context(), parse(t, old, "id", bigint, "at", bigint, "d", bigint)); err != nil {
				t.Fatal(err)
			}
			c.o.Keys = byID
			if got := lostColumn(upsert(t, table, c.o, c.batch)); got != c.lost {
				t.Errorf("%s, %s: got %q, want %q", name, route, got, c.lost)
			}
		}
	}
}

// geometryTable returns a table with one file. Row 1 has a value in the geometry column place, and row 2 has NULL.
func geometryTable(t *testing.T) *deltaskip.Table {
	old := parse(t, `[{"id":1,"place":"AQE="},{"id":2}]`, "id", bigint, "place", arrow.BinaryTypes.Binary)
	table := tableOf(t, old, ways["vectors"])
	first, _, err := table.Store().Get(t.Context(), deltalog.CommitName(0), 1<<20)
	for line := range strings.Lines(string(first)) {
		if strings.HasPrefix(line, `{"metaData"`) { // only other engines make such a column
			line = strings.Replace(line, "binary", "geometry(OGC:CRS84)", 1)
			err = table.Store().PutIfAbsent(t.Context(), deltalog.CommitName(2), []byte(line))
		}
	}
	if err = errors.Join(err, table.Refresh(t.Context())); err != nil {
		t.Fatal(err)
	}
	return table
}

// Invariant 11.
func TestUpsertKeepsValuesOfTypesThatArrowLacks(t *testing.T) {
	table := geometryTable(t)
	for route, upsert := range upsertRoutes {
		for id, want := range map[int]string{1: "place", 2: "", 3: ""} {
			batch := parse(t, fmt.Sprintf(`[{"id":%d}]`, id), "id", bigint)
			if got := lostColumn(upsert(t, table, deltaskip.UpsertOptions{Keys: byID}, batch)); got != want {
				t.Errorf("%s, row %d: got %q, want %q", route, id, got, want)
			}
		}
	}
}

// Invariants 7 and 11.
func TestUpsertSeesAColumnThatIsAddedWhileItRuns(t *testing.T) {
	for route, upsert := range upsertRoutes {
		for id, want := range map[int64]string{1: "email", 2: ""} {
			store := &storetest.Mem{}
			other := create(t, store, ways["vectors"])
			appendRows(t, other, row{1, 1, 1}, row{2, 2, 2})
			table := create(t, beforeCommit(store, func() {
				o := deltaskip.UpsertOptions{Keys: byID, Partial: true, AddColumns: true}
				batch := parse(t, `[{"id":1,"email":"a"}]`, "id", bigint, "email", varchar)
				if _, err := other.UpsertWith(t.Context(), o, batch); err != nil {
					t.Error(err)
				}
			}), ways["vectors"])
			err := upsert(t, table, deltaskip.UpsertOptions{Keys: byID}, batchOf(row{id, 9, 9}))
			if got := lostColumn(err); got != want {
				t.Errorf("%s, row %d: got %q, want %q", route, id, got, want)
			}
		}
	}
}

// Invariants 6 and 11.
func TestUpsertThatWouldEraseFailsAloneInItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2)
		var callers sync.WaitGroup
		for i, c := range []struct {
			batch arrow.RecordBatch
			lost  string
		}{
			{batchOf(row{9, 9, 9}), ""}, // it keeps the queue busy
			{batchOf(row{5, 5, 5}), ""},
			{parse(t, `[{"id":5,"k":6}]`, "id", bigint, "k", bigint), "x"}, // the call before it writes that value
			{parse(t, `[{"id":1,"k":1}]`, "id", bigint, "k", bigint, "x", bigint), ""},
			{parse(t, `[{"id":1,"k":2}]`, "id", bigint, "k", bigint), ""}, // the call before it sets NULL
			{parse(t, `[{"id":0,"k":3}]`, "id", bigint, "k", bigint), "x"},
			{parse(t, `[{"id":7,"k":7}]`, "id", bigint, "k", bigint), ""},
		} {
			callers.Go(func() {
				if _, err := d.Upsert(t.Context(), c.batch, "id"); lostColumn(err) != c.lost {
					t.Errorf("call %d: %v, want an error about %q", i, err, c.lost)
				}
			})
			time.Sleep(time.Microsecond)
		}
		callers.Wait()
		checkRows(t, d.Table, "0 0 0", "1 2 (null)", "5 5 5", "7 7 (null)", "9 9 9")
	})
}

// Invariant 11.
func TestUpdateErasesNoFieldThatItLacks(t *testing.T) {
	type older struct{ S struct{ A int64 } }
	type newer struct {
		S struct {
			A int64
			B *int64
		}
	}
	ctx := t.Context()
	for _, inTransaction := range []bool{false, true} {
		rows := parse(t, `[{"id":1,"s":{"a":1,"b":2}},{"id":2,"s":{"a":1}},{"id":3}]`,
			"id", bigint, "s", structOf("a", bigint, "b", bigint))
		table := tableOf(t, rows, ways["vectors"])
		update := func(where string, set func(arrow.RecordBatch) (arrow.RecordBatch, error)) (err error) {
			if !inTransaction {
				_, err = table.Update(ctx, where, set)
				return err
			}
			_, err = table.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := tx.Update(ctx, where, set)
				return err
			})
			return err
		}
		err := update("true", deltaskip.Set(older{}))
		if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Column != "s.b" {
			t.Errorf("a row with a value in the field: %v", err)
		}
		if err := update("id > 1", deltaskip.Set(older{})); err != nil {
			t.Errorf("rows that lose nothing: %v", err)
		}
		if err := update("id = 1", deltaskip.Set(newer{})); err != nil {
			t.Errorf("an explicit NULL: %v", err)
		}
	}
}
