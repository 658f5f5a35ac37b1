package table

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

func openFor[T any](t *testing.T, store deltaskip.Store, d deltaskip.Definition) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.CreateFor[T](t.Context(), store, d, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func structsOf[T any](t *testing.T, table *deltaskip.Table, q deltaskip.Query) (rows []T) {
	t.Helper()
	for row, err := range deltaskip.ScanRows[T](t.Context(), table, q) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, row)
	}
	return rows
}

func TestStructsGoInAndOut(t *testing.T) {
	type line struct {
		Item  string
		Price string `delta:",decimal(9,2)"`
		Extra any
	}
	type order struct {
		OrderID int64
		Day     time.Time `delta:",date"`
		Odd     *string   `delta:"a.b"`
		Lines   []line
		Gift    *line
		Labels  map[string]any
	}
	table := openFor[order](t, &storetest.Mem{}, deltaskip.Definition{PartitionBy: []string{"day"}})
	day := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	want := []order{
		{1, day, new("x"), []line{{"tea", "1.50", []any{true}}, {"cup", "0.00", nil}}, nil, map[string]any{"k": "v"}},
		{2, day, nil, []line{}, &line{"card", "0.10", "red"}, nil},
	}
	if _, err := deltaskip.AppendRows(t.Context(), table, []order{want[0], {OrderID: 2, Day: day}}); err != nil {
		t.Fatal(err)
	}
	if _, err := deltaskip.UpsertRows(t.Context(), table, []*order{&want[1]}, "order_id"); err != nil {
		t.Fatal(err)
	}
	got := structsOf[order](t, table, deltaskip.Query{})
	slices.SortFunc(got, func(a, b order) int { return int(a.OrderID - b.OrderID) })
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	type id struct{ OrderID int8 }
	if got := structsOf[*id](t, table, deltaskip.Where("gift.item = ?", "card")); len(got) != 1 || got[0].OrderID != 2 {
		t.Errorf("got %+v", got)
	}

	// JSON lines carry the rows to another table.
	var lines strings.Builder
	if err := records.WriteJSON(&lines, table.Scan(t.Context(), deltaskip.Where("order_id = 1"))); err != nil {
		t.Fatal(err)
	}
	const text = `{"order_id":1,"day":"2026-01-31","a.b":"x","lines":[{"item":"tea","price":1.50,"extra":[true]},` +
		`{"item":"cup","price":0.00}],"gift":null,"labels":{"k":"v"}}` + "\n"
	other := openFor[order](t, &storetest.Mem{}, deltaskip.Definition{})
	s, err := other.Schema()
	if err != nil || lines.String() != text {
		t.Fatal(lines.String(), err)
	}
	batches := records.ReadJSON(strings.NewReader(text), s, records.JSONOptions{})
	if _, err := other.AppendStream(t.Context(), deltaskip.AppendOptions{}, batches); err != nil {
		t.Fatal(err)
	}
	if got := structsOf[order](t, other, deltaskip.Query{}); !reflect.DeepEqual(got, want[:1]) {
		t.Errorf("got %+v", got)
	}
}

func TestStructsFitAnExistingTable(t *testing.T) {
	store := &storetest.Mem{}
	first, err := deltaskip.Create(t.Context(), store, arrow.NewSchema([]arrow.Field{
		{Name: "CustomerID", Type: arrow.PrimitiveTypes.Int32},
		{Name: "total", Type: &arrow.Decimal128Type{Precision: 9, Scale: 2}},
		{Name: "note", Type: arrow.BinaryTypes.String, Nullable: true},
	}, nil), deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	type sale struct {
		CustomerID int
		Total      float64
	}
	table := openFor[sale](t, store, deltaskip.Definition{})
	for _, n := range []int{2, 100_000} {
		rows := slices.Repeat([]sale{{7, 19.99}}, n)
		rows[n-1].Total = 0.001
		_, err = deltaskip.AppendRows(t.Context(), table, rows)
		if e, ok := errors.AsType[*deltaskip.RowError](err); !ok || e.Row != int64(n-1) || e.Column != "total" {
			t.Errorf("%d rows: got %v", n, err)
		}
		before := len(structsOf[sale](t, table, deltaskip.Query{}))
		if _, err := deltaskip.AppendRows(t.Context(), table, rows[:n-1]); err != nil {
			t.Fatal(err)
		}
		if got := structsOf[sale](t, table, deltaskip.Query{}); len(got) != before+n-1 || got[0] != rows[0] {
			t.Errorf("got %d rows, such as %v", len(got), got[0])
		}
	}
	type wrong struct {
		CustomerID int
		Total      bool
	}
	_, err = deltaskip.CreateFor[wrong](t.Context(), store, deltaskip.Definition{}, deltaskip.Options{})
	if !errors.Is(err, deltaskip.ErrMismatch) || !strings.Contains(err.Error(), "total") {
		t.Errorf("got %v", err)
	}
}

func TestColumnsThatAppearLateInJSONLines(t *testing.T) {
	table := openFor[struct{ ID int }](t, &storetest.Mem{}, deltaskip.Definition{})
	s, err := table.Schema()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.NewReader(`{"id":1,"at":null}` + "\n" + `{"id":2,"at":{"x":1}}` + "\n" + `{"id":3,"at":{"y":0.5}}`)
	batches := records.ReadJSON(lines, s, records.JSONOptions{AddColumns: true, BatchRows: 1})
	if _, err := table.AppendStream(t.Context(), deltaskip.AppendOptions{AddColumns: true}, batches); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err = records.WriteJSON(&out, table.Scan(t.Context(), deltaskip.Query{}))
	want := []string{`{"id":1,"at":null}`, `{"id":2,"at":{"x":1,"y":null}}`, `{"id":3,"at":{"x":null,"y":0.5}}`}
	if got := slices.Sorted(strings.FieldsSeq(out.String())); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestStructGainsAField(t *testing.T) {
	type old struct{ ID int }
	type wider struct {
		ID  int
		Zip *string
	}
	ctx, table := t.Context(), openFor[old](t, &storetest.Mem{}, deltaskip.Definition{})
	_, err1 := deltaskip.AppendRows(ctx, table, []old{{1}})
	s, err2 := records.Schema[wider]()
	_, err3 := table.AddColumns(ctx, s.Fields()...)
	_, err4 := deltaskip.AppendRows(ctx, table, []wider{{2, new("x")}})
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	got := structsOf[wider](t, table, deltaskip.Query{})
	slices.SortFunc(got, func(a, b wider) int { return a.ID - b.ID })
	if !reflect.DeepEqual(got, []wider{{1, nil}, {2, new("x")}}) {
		t.Errorf("got %+v", got)
	}
}

func TestLineThatNestsTooDeeplyIsSetAside(t *testing.T) {
	table := openFor[struct{ ID int }](t, &storetest.Mem{}, deltaskip.Definition{})
	line := func(column string, arrays int) string {
		return `{"id":1,"` + column + `":` + strings.Repeat("[", arrays) + "1" + strings.Repeat("]", arrays) + "}\n"
	}
	var bad []int64
	o := records.JSONOptions{OnBadLine: func(e *records.LineError) error { bad = append(bad, e.Line); return nil }}
	batches := records.ReadJSON(strings.NewReader(line("a", 31)+line("b", 32)), nil, o)
	_, err := table.AppendStream(t.Context(), deltaskip.AppendOptions{AddColumns: true}, batches)
	var out strings.Builder
	err = errors.Join(err, records.WriteJSON(&out, table.Scan(t.Context(), deltaskip.Query{})))
	if err != nil || out.String() != line("a", 31) || !slices.Equal(bad, []int64{2}) {
		t.Errorf("got %s, bad lines %v, %v", &out, bad, err)
	}
}
