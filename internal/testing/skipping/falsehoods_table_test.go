package skipping

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

const fileRows = 20

// A row has values that ascend with its id. A change sets Mark.
type row struct {
	ID    int64
	Part  int64
	Label string
	Score float64
	Inner struct{ Amount int64 }
	Note  *string
	Mark  int64
}

func rowOf(id, mark int64) row {
	r := row{ID: id, Part: id / (2 * fileRows), Label: fmt.Sprintf("%03d", id), Score: float64(id), Mark: mark}
	r.Inner.Amount = id
	if id%4 != 0 {
		r.Note = new("note")
	}
	return r
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// create returns a table whose files have consecutive ids.
func create(t testing.TB, d deltaskip.Definition, files int64) (*deltaskip.Table, logstore.Store) {
	store := new(storetest.Mem)
	table, err := deltaskip.CreateFor[row](t.Context(), store, d, deltaskip.Options{})
	check(t, err)
	t.Cleanup(table.Close)
	for file := range files {
		var rows []row
		for i := range int64(fileRows) {
			rows = append(rows, rowOf(file*fileRows+i, 0))
		}
		_, err := deltaskip.AppendRows(t.Context(), table, rows)
		check(t, err)
	}
	return table, store
}

func open(t testing.TB, store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	table, err := deltaskip.Open(t.Context(), store, o)
	check(t, err)
	t.Cleanup(table.Close)
	return table
}

// firstFile returns the file with the lowest ids, as long as its statistics are true.
func firstFile(t testing.TB, table *deltaskip.Table) *deltaskip.Add {
	_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "id = 0"})
	check(t, err)
	return files[0].Add
}

// edits has new values for statistics, such as "maxValues". nil removes one.
type edits map[string]any

// falsify commits other statistics for the first file, as another writer would, and closes the table. Without a column,
// the edits are about the whole file.
func falsify(t *testing.T, table *deltaskip.Table, store logstore.Store, e edits, column ...string) *deltaskip.Add {
	add := *firstFile(t, table)
	head := table.Head()
	table.Close()
	var physical []string
	if len(column) > 0 {
		m := head.Metadata
		columns, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
		check(t, err)
		c, err := columns.Lookup(column...)
		check(t, err)
		physical = c.Physical
	}
	var stats map[string]any
	check(t, json.Unmarshal([]byte(add.Stats), &stats))
	for key, value := range e {
		object := stats
		for _, name := range physical {
			object = object[key].(map[string]any)
			key = name
		}
		object[key] = value
		if value == nil {
			delete(object, key)
		}
	}
	text, err := json.Marshal(stats)
	check(t, err)
	add.Stats = string(text)
	add.DataChange = false
	line := action.Append(nil, &add)
	check(t, store.PutIfAbsent(t.Context(), fmt.Sprintf("_delta_log/%020d.json", head.Version+1), line))
	return &add
}

// unchanged returns the ids of the rows that no change has taken. It checks their values.
func unchanged(t *testing.T, table *deltaskip.Table) map[int64]bool {
	ids := map[int64]bool{}
	for r, err := range deltaskip.ScanRows[row](t.Context(), table, deltaskip.Query{}) {
		check(t, err)
		if r.Mark != 0 {
			continue
		}
		if ids[r.ID] || !reflect.DeepEqual(r, rowOf(r.ID, 0)) {
			t.Errorf("the row %+v is wrong, or there twice", r)
		}
		ids[r.ID] = true
	}
	return ids
}
