package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// An object is a row or a struct, as JSON has it.
type object = map[string]any

// columnsWith returns the columns of a list such as "a int, b string". rules has the column, key and value of each
// entry of metadata.
func columnsWith(list string, rules ...[3]string) *arrow.Schema {
	fields := must(schema.ToArrow(must(schema.ParseType("struct<" + list + ">")).Nested.Fields)).Fields()
	for _, rule := range rules {
		i := slices.IndexFunc(fields, func(f arrow.Field) bool { return f.Name == rule[0] })
		fields[i].Metadata = arrow.MetadataFrom(map[string]string{rule[1]: rule[2]})
	}
	return arrow.NewSchema(fields, nil)
}

// jsonBatch returns lines of JSON as one batch. It is a slice of a longer one, as if a program had split its input.
func jsonBatch(t *testing.T, s *arrow.Schema, lines ...string) arrow.RecordBatch {
	t.Helper()
	b := must(records.NewJSONBuilder(s, records.JSONOptions{}))
	for _, line := range slices.Concat(lines[len(lines)-1:], lines) {
		if err := b.Add([]byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	whole := b.NewBatch()
	defer whole.Release()
	slice := whole.NewSlice(1, whole.NumRows())
	t.Cleanup(slice.Release)
	return slice
}

func linesOf(objects []object) (lines []string) {
	for _, o := range objects {
		lines = append(lines, string(must(json.Marshal(o))))
	}
	return lines
}

// jsonLines returns the sorted rows of a table, with sorted keys.
func jsonLines(t *testing.T, table *deltaskip.Table) []string {
	t.Helper()
	var text bytes.Buffer
	must(0, records.WriteJSON(&text, table.Scan(t.Context(), deltaskip.Query{})))
	var rows []object
	for line := range strings.Lines(text.String()) {
		var row object
		must(0, json.Unmarshal([]byte(line), &row))
		rows = append(rows, row)
	}
	return slices.Sorted(slices.Values(linesOf(rows)))
}

func tableWith(t *testing.T, s *arrow.Schema, d deltaskip.Definition, lines ...string) *deltaskip.Table {
	t.Helper()
	table := must(deltaskip.InMemory(t.Context(), s, d))
	t.Cleanup(func() { table.Close() })
	if len(lines) > 0 {
		must(table.Append(t.Context(), jsonBatch(t, s, lines...)))
	}
	return table
}

// upsertRoutes are the two ways in which an upsert meets the rows of a table: in their files, and in memory.
var upsertRoutes = []func(*testing.T, *deltaskip.Table, deltaskip.UpsertOptions, arrow.RecordBatch) error{
	func(t *testing.T, table *deltaskip.Table, o deltaskip.UpsertOptions, batch arrow.RecordBatch) error {
		_, err := table.UpsertWith(t.Context(), o, batch)
		return err
	},
	func(t *testing.T, table *deltaskip.Table, o deltaskip.UpsertOptions, batch arrow.RecordBatch) error {
		_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			_, err := tx.UpsertWith(t.Context(), o, batch)
			return err
		})
		return err
	},
}

// personFields are the fields of the rows in TestRandomPatches. A field with fields is a struct.
var personFields = object{
	"name": nil, "state": nil,
	"contact": object{"phone": nil, "place": object{"city": nil, "zip": nil}},
}

func randomPatch(random *rand.Rand, fields object, gaps float64) object {
	patch := object{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		below, isStruct := fields[name].(object)
		switch {
		case random.Float64() < gaps:
		case random.IntN(3) == 0:
			patch[name] = nil
		case isStruct:
			patch[name] = randomPatch(random, below, gaps)
		default:
			patch[name] = []string{"new", "a", "b"}[random.IntN(3)]
		}
	}
	return patch
}

// patched returns a row with the values of a patch, and otherwise those of old. A new row gets NULL or defaults.
func patched(old, patch, fields object) object {
	row := object{}
	for name, below := range fields {
		given, has := patch[name]
		inner, isStruct := given.(object)
		switch {
		case isStruct:
			oldInner, _ := old[name].(object)
			row[name] = patched(oldInner, inner, below.(object))
		case has:
			row[name] = given
		case old == nil && name == "state":
			row[name] = "new"
		default:
			row[name] = old[name]
		}
	}
	return row
}

// erases reports whether a row loses a value if a patch replaces it as a whole.
func erases(old, patch, fields object) bool {
	for name, below := range fields {
		given, has := patch[name]
		inner, isStruct := given.(object)
		oldInner, _ := old[name].(object)
		isDefault := name == "state" && old[name] == "new"
		if !has && old[name] != nil && !isDefault || isStruct && erases(oldInner, inner, below.(object)) {
			return true
		}
	}
	return false
}

// A patchModel applies the lines of one upsert, one after the other.
type patchModel struct {
	o       deltaskip.UpsertOptions
	rows    map[int]object   // the result
	earlier map[int][]object // by id: the stored row and the lines since the last delete
	erasing map[int]bool     // by id: the last line lacks a value that one of those has
}

func newPatchModel(o deltaskip.UpsertOptions, rows map[int]object) *patchModel {
	m := &patchModel{o: o, rows: maps.Clone(rows), earlier: map[int][]object{}, erasing: map[int]bool{}}
	for id, row := range rows {
		m.earlier[id] = []object{row}
	}
	return m
}

func (m *patchModel) apply(id int, patch object) {
	switch {
	case patch["gone"] == true:
		delete(m.rows, id)
		delete(m.earlier, id)
		delete(m.erasing, id)
	case m.o.Partial:
		m.rows[id] = patched(m.rows[id], patch, personFields)
	default:
		loses := func(old object) bool { return erases(old, patch, personFields) }
		m.erasing[id] = !m.o.EraseMissing && slices.ContainsFunc(m.earlier[id], loses)
		m.rows[id] = patched(nil, patch, personFields)
		m.earlier[id] = append(m.earlier[id], m.rows[id])
	}
}

func personLines(rows map[int]object) []string {
	var whole []object
	for id, row := range rows {
		row = maps.Clone(row)
		row["id"] = id
		row["loud"] = nil
		if name, ok := row["name"].(string); ok {
			row["loud"] = strings.ToUpper(name)
		}
		whole = append(whole, row)
	}
	return slices.Sorted(slices.Values(linesOf(whole)))
}

// Without Partial, an upsert fails exactly if the newest line of a key lacks a value that it would replace.
func TestRandomPatches(t *testing.T) {
	const list = "id bigint, name string, state string, " +
		"contact struct<phone:string,place:struct<city:string,zip:string>>"
	stored := columnsWith(list+", loud string",
		[3]string{"state", "CURRENT_DEFAULT", "'new'"}, [3]string{"loud", "delta.generationExpression", "upper(name)"})
	input := columnsWith(list + ", loud string, seq bigint, gone boolean")
	outcomes := map[bool]int{}
	for seed := range allcases.Share[uint64](20, 200) {
		random := rand.New(rand.NewPCG(allcases.Seed(), seed))
		table := tableWith(t, stored, deltaskip.Definition{Keys: []string{"id"}[:seed%2]})
		rows := map[int]object{}
		for range 6 {
			o := deltaskip.UpsertOptions{Keys: []string{"id"}, OrderBy: "seq", Deleted: "gone"}
			o.Partial = random.IntN(3) == 0
			o.EraseMissing = random.IntN(4) == 0
			o.KeepUnchanged = random.IntN(4) == 0
			m := newPatchModel(o, rows)
			gaps := random.Float64() / 2
			patches := make([]object, 1+random.IntN(5))
			for seq := range patches {
				id := random.IntN(4)
				patch := randomPatch(random, personFields, gaps)
				if random.IntN(8) == 0 {
					patch = object{"gone": true}
				}
				m.apply(id, patch)
				patch["id"] = id
				patch["seq"] = seq
				patches[seq] = patch
			}
			random.Shuffle(len(patches), func(i, j int) { patches[i], patches[j] = patches[j], patches[i] })

			err := upsertRoutes[random.IntN(2)](t, table, o, jsonBatch(t, input, linesOf(patches)...))
			call := fmt.Sprintf("seed %d: %+v\nof %s\non %s", seed, o, linesOf(patches), personLines(rows))
			_, isRefusal := errors.AsType[*deltaskip.RowError](err)
			mustFail := slices.Contains(slices.Collect(maps.Values(m.erasing)), true)
			if isRefusal != mustFail || err != nil && !mustFail {
				t.Fatalf("%s\ngot %v, want a refusal: %t", call, err, mustFail)
			}
			if err == nil {
				rows = m.rows
			}
			outcomes[err == nil]++
			if got, want := jsonLines(t, table), personLines(rows); !slices.Equal(got, want) {
				t.Fatalf("%s\ngives %s\nwant  %s", call, got, want)
			}
		}
	}
	if outcomes[true] == 0 || outcomes[false] == 0 {
		t.Errorf("%d upserts passed, and %d failed", outcomes[true], outcomes[false])
	}
}

func TestFieldsThatSingleElementsLack(t *testing.T) {
	const item = "struct<a:bigint,b:bigint>"
	s := columnsWith("id bigint, s struct<items:array<" + item + ">>, byName map<string," + item + ">")
	const old = `{"id":1,"s":{"items":[{"a":1,"b":2},{"a":3}]},"byName":{"x":{"a":1,"b":2},"y":{"a":3}}}`
	for _, c := range []struct{ from, to, lost string }{
		{"", "", ""},
		{`{"a":3}]`, `{"a":3},{"a":4}]`, ""},
		{`[{"a":1,"b":2},{"a":3}]`, `[{"a":5,"b":null}]`, ""},
		{`[{"a":1,"b":2},`, `[{"a":1,"b":5},`, ""},
		{`[{"a":1,"b":2},{"a":3}]`, `[{"a":1},{"a":3,"b":4}]`, "s.items.element.b"},
		{`"y":{"a":3}`, `"y":{"a":4}`, ""},
		{`"x":{"a":1,"b":2},"y":{"a":3}`, `"y":{"a":3,"b":4},"x":{"a":1}`, "byName.value.b"},
	} {
		for _, upsert := range upsertRoutes {
			for _, partial := range []bool{false, true} {
				table := tableWith(t, s, deltaskip.Definition{}, old)
				o := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: partial}
				other := `{"id":2,"s":{"items":[{"b":7}]},"byName":{"x":{"b":7}}}`
				err := upsert(t, table, o, jsonBatch(t, s, other, strings.Replace(old, c.from, c.to, 1)))
				bad, _ := errors.AsType[*deltaskip.RowError](err)
				if c.lost == "" && err != nil || c.lost != "" && (bad == nil || bad.Row != 1 || bad.Column != c.lost) {
					t.Errorf("%s, partial %t: got %v, want a loss of %q", c.to, partial, err, c.lost)
				}
			}
		}
	}
}

// The second line inherits the list, so the third would erase a value of the table's row.
func TestLossInAListThatWasInherited(t *testing.T) {
	const list = "id bigint, s struct<n:bigint,items:array<struct<a:bigint,b:bigint>>>"
	table := tableWith(t, columnsWith(list), deltaskip.Definition{}, `{"id":1,"s":{"items":[{"a":1,"b":2}]}}`)
	batch := jsonBatch(t, columnsWith(list+", seq bigint"),
		`{"id":1,"seq":1,"s":{"n":1}}`, `{"id":1,"seq":2,"s":{"items":[{"a":1}]}}`)
	for _, upsert := range upsertRoutes {
		err := upsert(t, table, deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true, OrderBy: "seq"}, batch)
		if bad, _ := errors.AsType[*deltaskip.RowError](err); bad == nil || bad.Column != "s.items.element.b" {
			t.Errorf("got %v", err)
		}
	}
}

func TestMissingValuesOutlastANewBatch(t *testing.T) {
	s := columnsWith("id bigint, name string, email string")
	table := tableWith(t, s, deltaskip.Definition{}, `{"id":1,"name":"Ann","email":"ann@example.com"}`)
	read := jsonBatch(t, columnsWith("id bigint, mail string, note string"),
		`{"id":1}`, `{"id":2,"mail":"bo@example.com"}`)
	renamed := array.NewRecordBatch(columnsWith("id bigint, email string"), read.Columns()[:2], read.NumRows())
	defer renamed.Release()
	must(table.UpsertWith(t.Context(), deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true}, renamed))
	want := []string{`{"email":"ann@example.com","id":1,"name":"Ann"}`, `{"email":"bo@example.com","id":2,"name":null}`}
	if got := jsonLines(t, table); !slices.Equal(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestStoredRowsLackNothing(t *testing.T) {
	s := columnsWith("id bigint, s struct<a:bigint,b:bigint>, n bigint")
	table := tableWith(t, s, deltaskip.Definition{}, `{"id":1,"s":{"a":1,"b":1},"n":1}`)
	source := tableWith(t, s, deltaskip.Definition{})
	must(source.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		must(0, tx.Append(t.Context(), jsonBatch(t, s, `{"id":1,"s":{"a":2}}`)))
		for batch, err := range tx.Scan(t.Context(), deltaskip.Query{}) {
			must(table.Upsert(t.Context(), must(batch, err), "id"))
		}
		return nil
	}))
	if got := jsonLines(t, table); !slices.Equal(got, []string{`{"id":1,"n":null,"s":{"a":2,"b":null}}`}) {
		t.Errorf("got %s", got)
	}
}

func TestEachAppendedRowGetsItsDefault(t *testing.T) {
	const list = "id bigint, state string"
	table := tableWith(t, columnsWith(list, [3]string{"state", "CURRENT_DEFAULT", "'new'"}), deltaskip.Definition{})
	must(table.Append(t.Context(), jsonBatch(t, columnsWith(list), `{"id":1}`, `{"id":2,"state":null}`)))
	if got := jsonLines(t, table); !slices.Equal(got, []string{`{"id":1,"state":"new"}`, `{"id":2,"state":null}`}) {
		t.Errorf("got %s", got)
	}
}

func TestUpdateByJSONThatLacksValues(t *testing.T) {
	s := columnsWith("id bigint, n bigint, s struct<a:bigint,b:bigint>")
	table := tableWith(t, s, deltaskip.Definition{}, `{"id":1,"n":1,"s":{"a":1,"b":1}}`, `{"id":2,"n":2,"s":{"a":2}}`)
	update := func(lines ...string) error {
		_, err := table.Update(t.Context(), "true", func(arrow.RecordBatch) (arrow.RecordBatch, error) {
			batch := jsonBatch(t, s, lines...)
			batch.Retain()
			return batch, nil
		})
		return err
	}
	if err := update(`{"s":{"a":3}}`, `{"s":{"a":4,"b":4}}`); err == nil || !strings.Contains(err.Error(), "s.b") {
		t.Errorf("got %v", err)
	}
	must(0, update(`{"n":null}`, `{"s":{"a":4}}`))
	want := []string{`{"id":1,"n":null,"s":{"a":1,"b":1}}`, `{"id":2,"n":2,"s":{"a":4,"b":null}}`}
	if got := jsonLines(t, table); !slices.Equal(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestRowsThatLackWhatDecidesTheirPlace(t *testing.T) {
	const list = "id bigint, seq bigint"
	table := tableWith(t, columnsWith(list, [3]string{"id", "CURRENT_DEFAULT", "1"}), deltaskip.Definition{})
	for want, lines := range map[string][]string{
		"lacks the key column id":       {`{"id":1,"seq":1}`, `{"seq":2}`},
		"lacks the column of OrderBy":   {`{"id":1,"seq":1}`, `{"id":1}`},
		"competes with a row that has ": {`{"id":1}`, `{"id":1,"seq":1}`},
	} {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, OrderBy: "seq", InsertNullKeys: true}
		_, err := table.UpsertWith(t.Context(), o, jsonBatch(t, columnsWith(list), lines...))
		if bad, _ := errors.AsType[*deltaskip.KeyError](err); bad == nil || !strings.Contains(bad.Reason, want) {
			t.Errorf("%s: got %v", lines, err)
		}
	}
}

func TestSupersededLineNeedNotBeValid(t *testing.T) {
	s := columnsWith("id bigint, n bigint, note string, twice bigint",
		[3]string{"twice", "delta.generationExpression", "n * 2"})
	table := tableWith(t, s, deltaskip.Definition{})
	must(table.AddConstraint(t.Context(), "positive", "n > 0"))
	batch := jsonBatch(t, columnsWith("id bigint, n bigint, note string, seq bigint"),
		`{"id":1,"n":-1,"seq":1}`, `{"id":1,"n":1,"seq":2}`)
	must(table.UpsertWith(t.Context(), deltaskip.UpsertOptions{Keys: []string{"id"}, OrderBy: "seq"}, batch))
	if got := jsonLines(t, table); !slices.Equal(got, []string{`{"id":1,"n":1,"note":null,"twice":2}`}) {
		t.Errorf("got %s", got)
	}
}
