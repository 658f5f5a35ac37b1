package table

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
)

// The log holds an empty partition value as NULL, also if an expression has generated it.
func TestAGeneratedPartitionValueMayBeEmpty(t *testing.T) {
	generated := arrow.MetadataFrom(map[string]string{"delta.generationExpression": "substring(name, 3)"})
	s := arrow.NewSchema([]arrow.Field{
		{Name: "name", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "rest", Type: arrow.BinaryTypes.String, Nullable: true, Metadata: generated},
	}, nil)
	table, err := deltaskip.InMemory(t.Context(), s, deltaskip.Definition{PartitionBy: []string{"rest"}})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if _, err := deltaskip.AppendRows(t.Context(), table, []struct{ Name string }{{"ab"}, {"abc"}}); err != nil {
		t.Fatal(err)
	}
	if n, err := table.Count(t.Context(), deltaskip.Where("rest IS NULL AND name = 'ab'")); n != 1 || err != nil {
		t.Errorf("%d rows, %v", n, err)
	}
	wrong := []struct{ Name, Rest string }{{"abc", ""}}
	if _, err := deltaskip.AppendRows(t.Context(), table, wrong); err == nil {
		t.Error("an empty value was taken where the expression gives another")
	}
}

// The table's first writer is in Berlin, where the row's day has already begun.
func TestGeneratedDayOfAnotherZoneStays(t *testing.T) {
	const list = "id bigint, at timestamp, note string"
	s := columnsWith(list+", day date", [3]string{"day", "delta.generationExpression", "CAST(at AS DATE)"})
	partial := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true}
	upsert := func(route int, columns *arrow.Schema, lines ...string) func(*deltaskip.Table) error {
		return func(table *deltaskip.Table) error {
			return upsertRoutes[route](t, table, partial, jsonBatch(t, columns, lines...))
		}
	}
	update := func(set string) func(*deltaskip.Table) error {
		return func(table *deltaskip.Table) error {
			_, err := table.UpdateExpr(t.Context(), "id = 1", deltaskip.Assign(set))
			return err
		}
	}
	const sameTime = `{"id":1,"note":"new","at":"2026-01-31T23:30:00Z"}`
	const otherTime = `{"id":1,"at":"2026-03-31T23:30:00Z"}`
	for i, c := range []struct {
		change  func(*deltaskip.Table) error
		refused bool
	}{
		{change: update("note = 'new'")},
		{change: upsert(0, s, `{"id":1,"note":"new"}`)},
		{change: upsert(1, s, `{"id":1,"note":"new"}`)},
		{change: upsert(0, columnsWith(list), sameTime)},
		{change: upsert(1, columnsWith(list), sameTime)},
		{change: upsert(0, columnsWith(list+", day date"), `{"id":1,"note":"new"}`, `{"id":2,"day":null}`)},
		{change: update("at = TIMESTAMP '2026-03-31 12:00:00Z'"), refused: true},
		{change: upsert(0, s, otherTime), refused: true},
		{change: upsert(1, s, otherTime), refused: true},
	} {
		for _, d := range []deltaskip.Definition{{}, {PartitionBy: []string{"day"}, Keys: []string{"id"}}} {
			table := tableWith(t, s, d)
			o := deltaskip.Options{Zone: time.FixedZone("", 3600)}
			berlin := must(deltaskip.Open(t.Context(), table.Store(), o))
			must(berlin.Append(t.Context(), jsonBatch(t, s, `{"id":1,"note":"old","at":"2026-01-31T23:30:00Z"}`)))
			berlin.Close()
			must(0, table.Refresh(t.Context()))

			err := c.change(table)
			if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "set the zone") {
				t.Errorf("change %d: got %v", i, err)
			}
			note := map[bool]string{false: "new", true: "old"}[c.refused]
			if must(table.Count(t.Context(), deltaskip.Where("day = DATE '2026-02-01' AND note = ?", note))) != 1 {
				t.Errorf("change %d: got %s", i, jsonLines(t, table))
			}
		}
	}
}

func TestColumnGeneratedFromChar(t *testing.T) {
	s := columnsWith("id bigint, code string, n bigint, label string",
		[3]string{"code", "__CHAR_VARCHAR_TYPE_STRING", "char(5)"},
		[3]string{"label", "delta.generationExpression", "concat(code, '|')"})
	table := tableWith(t, s, deltaskip.Definition{}, `{"id":1,"code":"ab"}`)
	// Writers have stored the value with and without the padding.
	must(table.Append(t.Context(), jsonBatch(t, s,
		`{"id":2,"code":"ab","label":"ab|"}`,
		`{"id":3,"code":"ab","label":"ab   |"}`,
		`{"id":4,"code":"ab","label":"ab   |"}`)))
	if _, err := table.Append(t.Context(), jsonBatch(t, s, `{"id":5,"code":"ab","label":"ab |"}`)); err == nil {
		t.Error("a wrong label was taken")
	}
	must(table.UpdateExpr(t.Context(), "true", deltaskip.Assign("n = 5")))
	must(table.UpdateExpr(t.Context(), "id IN (2, 4)", deltaskip.Assign("code = 'cd'")))
	want := []string{
		`{"code":"ab","id":1,"label":"ab|","n":5}`, `{"code":"ab","id":3,"label":"ab   |","n":5}`,
		`{"code":"cd","id":2,"label":"cd|","n":5}`, `{"code":"cd","id":4,"label":"cd|","n":5}`,
	}
	if got := jsonLines(t, table); !slices.Equal(got, want) {
		t.Errorf("got %s", got)
	}
}
