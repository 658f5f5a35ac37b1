package table

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
)

// tableOfAnotherWriter returns a table of 1,000 rows. Its metadata has a property as it is given, valid or not.
func tableOfAnotherWriter(t *testing.T, key, value string) *deltaskip.Table {
	t.Helper()
	rows := make([]string, 1000)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"id":%d,"day":"d%d","tags":[%[2]d,7]}`, i, i%10)
	}
	batch := rowsOf(t, "["+strings.Join(rows, ",")+"]",
		arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		arrow.Field{Name: "day", Type: arrow.BinaryTypes.String},
		arrow.Field{Name: "tags", Type: arrow.ListOf(arrow.PrimitiveTypes.Int32)})
	defer batch.Release()
	mapped := definition.Options{Properties: map[string]string{"delta.columnMapping.mode": "id"}}
	actions, err := definition.New(batch.Schema(), mapped)
	if err != nil {
		t.Fatal(err)
	}
	actions[1].(*action.Metadata).Configuration[key] = value
	var commit []byte
	for _, a := range actions {
		commit = append(action.Append(commit, a), '\n')
	}
	store := &storetest.Mem{}
	if err := store.Put(t.Context(), deltalog.CommitName(0), commit); err != nil {
		t.Fatal(err)
	}
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { table.Close() })
	if _, err := table.Append(t.Context(), batch); err != nil {
		t.Fatal(err)
	}
	return table
}

func TestDeleteFollowsThePropertiesOfAnotherWriter(t *testing.T) {
	done, err := tableOfAnotherWriter(t, "delta.columnMapping.mode", "ID").Delete(t.Context(), "id < 5")
	if err != nil || done.RowsDeleted != 5 {
		t.Errorf("a mode in capitals: %+v, %v", done, err)
	}
	for _, value := range []string{"yes", "TRUE"} {
		table := tableOfAnotherWriter(t, "delta.appendOnly", value)
		_, err := table.Delete(t.Context(), "id < 5")
		if err == nil || !strings.Contains(err.Error(), "delta.appendOnly") {
			t.Errorf("delta.appendOnly = %s: %v", value, err)
		}
	}
}

func TestDeleteRefusesColumnsInDoubleQuotes(t *testing.T) {
	table := tableOfAnotherWriter(t, "a", "b")
	for _, where := range []string{`"day" >= 'd3'`, `"day" < 'd3'`} { // TRUE for all rows, and for none
		if _, err := table.Delete(t.Context(), where); !errors.Is(err, predicate.ErrAmbiguousQuotes) {
			t.Errorf("%s: %v", where, err)
		}
	}
}

func TestDeleteByListsAndContents(t *testing.T) {
	list := func(n int, format, between string) string {
		keys := make([]string, n)
		for i := range keys {
			keys[i] = fmt.Sprintf(format, 2*i, 2*i%4)
		}
		return strings.Join(keys, between)
	}
	pairs := allcases.Share(1000, 10_000)
	for where, want := range map[string]int64{
		"id IN (" + list(allcases.Share(10_000, 100_000), "%[1]d", ",") + ")": 500,
		list(pairs, "id = %d AND day = 'd%d'", " OR "):                        100,
		"(id, day) IN (" + list(pairs, "(%dL, 'd%d')", ",") + ")":             100,
		"(id, day) NOT IN (" + list(200, "(%dL, 'd%d')", ",") + ")":           960,
		"tags[0] = 3 AND size(tags) = 2":                                      100,
		"array_contains(tags, 2) OR forall(tags, x -> x = id % 10)":           200,
	} {
		done, err := tableOfAnotherWriter(t, "a", "b").Delete(t.Context(), where)
		if err != nil || done.RowsDeleted != want {
			t.Errorf("%.50s: %d rows, want %d: %.200v", where, done.RowsDeleted, want, err)
		}
	}
}
