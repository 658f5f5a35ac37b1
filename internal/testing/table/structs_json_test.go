package table

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type twoFields struct{ A, B *string }

// nestedRow has a struct at each kind of place.
type nestedRow struct {
	ID    int64
	S     *twoFields
	L     []twoFields
	M     map[string]twoFields
	Outer *struct{ Inner *twoFields }
}

// jsonRow has the columns of nestedRow. Its JSON begins at several depths.
type jsonRow struct {
	ID    int64
	S     json.RawMessage
	L     []any
	M     map[string]json.RawMessage
	Outer *struct{ Inner any }
}

// nestedTable returns a table whose row 1 has values in all fields, and whose row 2 has none.
func nestedTable(t *testing.T) *deltaskip.Table {
	t.Helper()
	store := &storetest.Mem{}
	table, err := deltaskip.CreateFor[nestedRow](t.Context(), store, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	full := twoFields{new("x"), new("kept")}
	rows := []nestedRow{
		{1, &full, []twoFields{full}, map[string]twoFields{"k": full}, &struct{ Inner *twoFields }{&full}},
		{ID: 2, S: &twoFields{}},
	}
	if _, err := deltaskip.AppendRows(t.Context(), table, rows); err != nil {
		t.Fatal(err)
	}
	return table
}

func TestJSONValuesEraseOnlyWithNull(t *testing.T) {
	type object = map[string]any
	type raws = map[string]json.RawMessage
	onlyA := json.RawMessage(`{"a":"new"}`)
	tests := []struct {
		name string
		row  jsonRow
		lost string // empty if the change must pass
	}{
		{"struct lacks a field", jsonRow{ID: 1, S: onlyA}, "s.b"},
		{"empty object lacks all fields", jsonRow{ID: 1, S: []byte(`{}`)}, "s.a"},
		{"element lacks a field", jsonRow{ID: 1, L: []any{object{"A": "new"}}}, "l.element.b"},
		{"value of a map lacks a field", jsonRow{ID: 1, M: raws{"k": onlyA}}, "m.value.b"},
		{"inner struct lacks a field", jsonRow{ID: 1, Outer: &struct{ Inner any }{object{}}}, "outer.inner.a"},
		{"null erases a field", jsonRow{ID: 1, S: []byte(`{"a":"new","b":null}`)}, ""},
		{"null erases a struct", jsonRow{ID: 1, S: []byte(`null`)}, ""},
		{"another key replaces an entry", jsonRow{ID: 1, M: raws{"other": onlyA}}, ""},
		{"row loses nothing", jsonRow{ID: 2, S: onlyA, L: []any{object{}}}, ""},
		{"row is new", jsonRow{ID: 3, S: []byte(`{}`)}, ""},
	}
	ctx := t.Context()
	byID := deltaskip.UpsertOptions{Keys: []string{"id"}, AddColumns: true}
	routes := map[string]func(*deltaskip.Table, jsonRow) error{
		"UpsertRows": func(table *deltaskip.Table, row jsonRow) error {
			_, err := deltaskip.UpsertRows(ctx, table, []jsonRow{row}, "id")
			return err
		},
		"UpsertRowsIn": func(table *deltaskip.Table, row jsonRow) error {
			_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := deltaskip.UpsertRowsIn(ctx, tx, deltaskip.UpsertOptions{Keys: byID.Keys}, []jsonRow{row})
				return err
			})
			return err
		},
		"AddColumns": func(table *deltaskip.Table, row jsonRow) error {
			_, err := deltaskip.UpsertRowsWith(ctx, table, byID, []*jsonRow{&row})
			return err
		},
		"Set": func(table *deltaskip.Table, row jsonRow) error {
			_, err := table.Update(ctx, fmt.Sprint("id = ", row.ID), deltaskip.Set(row))
			return err
		},
	}
	for route, change := range routes {
		for _, tt := range tests {
			t.Run(route+"/"+tt.name, func(t *testing.T) {
				err := change(nestedTable(t), tt.row)
				refusal, refused := errors.AsType[*deltaskip.RowError](err)
				switch {
				case tt.lost == "" && err != nil:
					t.Errorf("a harmless change fails: %v", err)
				case tt.lost != "" && (!refused || refusal.Column != tt.lost):
					t.Errorf("got %v, want an error about %s", err, tt.lost)
				}
			})
		}
	}
}

// The calls share their writers, so the fields of one call must not count in the next.
func TestJSONFieldsCountForOneCall(t *testing.T) {
	ctx := t.Context()
	table := nestedTable(t)
	upsert := func(value string, erase bool) error {
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, EraseMissing: erase}
		_, err := deltaskip.UpsertRowsWith(ctx, table, o, []jsonRow{{ID: 1, S: []byte(value)}})
		return err
	}
	if err := upsert(`{"a":"1","b":"2"}`, false); err != nil {
		t.Fatal(err)
	}
	if err := upsert(`{"b":"3"}`, false); err == nil {
		t.Error("the upsert has erased s.a")
	}
	if err := upsert(`{"b":"3"}`, true); err != nil {
		t.Fatal(err)
	}
	if _, err := deltaskip.AppendRows(ctx, table, []jsonRow{{ID: 3, S: []byte(`{"a":"4"}`)}}); err != nil {
		t.Fatal(err)
	}
	got := map[int64]string{}
	for row, err := range deltaskip.ScanRows[nestedRow](ctx, table, deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(row.S)
		got[row.ID] = string(text)
	}
	if got[1] != `{"A":null,"B":"3"}` || got[3] != `{"A":"4","B":null}` {
		t.Errorf("got %v", got)
	}
}
