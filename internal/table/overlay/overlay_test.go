package overlay

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

var columns = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "s", Type: arrow.StructOf(arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int64, Nullable: true}),
		Nullable: true},
}, nil)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func table() *schema.Table {
	return must(schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"string","nullable":true,"metadata":{}},
		{"name":"s","nullable":true,"metadata":{},"type":{"type":"struct","fields":[
		{"name":"n","type":"long","nullable":true,"metadata":{}}]}}]}`, nil, nil))
}

func batchOf(rows string) arrow.RecordBatch {
	batch, _, err := array.RecordFromJSON(Memory, columns, strings.NewReader(rows))
	return must(batch, err)
}

func byKeys(rows string) *Selector {
	return must(ByKeys([]*schema.Column{must(table().Lookup("id"))}, batchOf(rows).Columns()[:1]))
}

func where(sql string) *Selector {
	parsed := must(predicate.Parse(sql, predicate.ParseOptions{}))
	return ByPredicate(parsed, must(predicate.Bind(parsed, table(), predicate.Env{})))
}

func textOf(t *testing.T, rows []*Row) string {
	batch := must(Batch(columns, rows, arrowtest.Allocator(t)))
	defer batch.Release()
	var texts []string
	for i := range rows {
		texts = append(texts, batch.Column(0).ValueStr(i)+batch.Column(1).ValueStr(i))
	}
	slices.Sort(texts)
	return fmt.Sprint(texts)
}

// Invariants 1 and 2.
func TestOverlay(t *testing.T) {
	stored := must(Copy(batchOf(`[{"id":"a","s":{"n":1}},{"id":"","s":{"n":2}},{"id":null,"s":{"n":3}},{"id":"d"}]`)))
	var o Overlay
	write := func(s *Selector, rows string) {
		old := must(o.View(s, must(s.Filter(stored))))
		o.Apply(Edit{Removes: s, Old: old, New: must(Copy(batchOf(rows)))})
	}
	write(byKeys(`[{"id":"a"},{"id":null}]`), `[{"id":"a","s":{"n":10}},{"id":"e","s":{"n":20}}]`)
	write(where("s.n IN (2, 20)"), `[{"id":"f","s":{"n":2}}]`)
	for _, c := range []struct {
		name    string
		chosen  *Selector
		touched bool
		rows    string
	}{
		{"a replaced key", byKeys(`[{"id":"a"}]`), true, `[a{"n":10}]`},
		{"the empty string is a key", byKeys(`[{"id":""}]`), true, `[]`},
		{"NULL is no key", byKeys(`[{"id":null}]`), false, `[]`},
		{"a row that came and went", byKeys(`[{"id":"e"}]`), false, `[]`},
		{"the old value", where("s.n = 1"), true, `[]`},
		{"a new row that an earlier delete would match", where("s.n = 2"), true, `[f{"n":2}]`},
		{"a field of NULL", where("s.n IS NULL"), false, `[d(null)]`},
	} {
		rows := textOf(t, must(o.View(c.chosen, must(c.chosen.Filter(stored)))))
		if touched := o.Touches(c.chosen); touched != c.touched || rows != c.rows {
			t.Errorf("%s: touched is %v, and the rows are %s", c.name, touched, rows)
		}
	}
	if !o.Touches(where("100 / (s.n - 10) = 1234")) {
		t.Error("a predicate that fails for a changed row proves nothing")
	}
}

// A group of lookups hands out slices of its batches.
func TestCopyJoinsSlicesOfNestedColumns(t *testing.T) {
	long := arrow.PrimitiveTypes.Int64
	inner := arrow.StructOf(
		arrow.Field{Name: "flag", Type: arrow.FixedWidthTypes.Boolean, Nullable: true},
		arrow.Field{Name: "list", Type: arrow.ListOf(arrow.BinaryTypes.String), Nullable: true})
	nested := arrow.NewSchema([]arrow.Field{
		{Name: "s", Type: inner, Nullable: true},
		{Name: "l", Type: arrow.ListOf(inner), Nullable: true},
		{Name: "m", Type: arrow.MapOf(long, inner), Nullable: true},
	}, nil)
	whole, _, err := array.RecordFromJSON(Memory, nested, strings.NewReader(`[
		{"s": {"flag": true, "list": ["a"]}, "l": [{"flag": false}, null], "m": [{"key": 1, "value": {"list": []}}]},
		{},
		{"s": {"list": [null, "bc"]}, "l": [], "m": [{"key": 2}, {"key": 3, "value": {"flag": true}}]},
		{"s": {"flag": false}, "l": [{"list": ["d", ""]}], "m": []}]`))
	whole = must(whole, err)
	for first := range int64(4) {
		for second := range int64(4) {
			pieces := []arrow.RecordBatch{whole.NewSlice(first, first+1), whole.NewSlice(second, 4)}
			rows := must(Copy(pieces...))
			for _, want := range pieces {
				got := must(Batch(nested, rows[:want.NumRows()], Memory))
				if !array.RecordEqual(got, want) {
					t.Errorf("rows %d and %d: got %v, want %v", first, second, got, want)
				}
				rows = rows[want.NumRows():]
			}
		}
	}
}
