package datafile

import (
	"fmt"
	"testing"
)

// delta-rs stores a name in double quotes, and Spark a text.
func TestStoredRulesWithDoubleQuotes(t *testing.T) {
	const columns = "Name:string,Age:int,s:string"
	for _, tt := range []struct{ rule, good, bad, reason string }{
		{`"Name" IS NOT NULL`, `{"Name": "Ann"}`, `{}`, "violates"},
		{`"Name" = 'Ann' AND "Age" > 0`, `{"Name": "Ann", "Age": 1}`, `{"Name": "Ann", "Age": 0}`, "violates"},
		{`s <> "new"`, `{"s": "old"}`, `{"s": "new"}`, "violates"},
		{`s <> "Name"`, `{"Name": "Ann", "s": "x"}`, `{"Name": "Ann", "s": "Ann"}`, "rows must meet both"},
		{`s <> "Name"`, `{"Name": "Ann", "s": "x"}`, `{"Name": "Ann", "s": "Name"}`, "rows must meet both"},
	} {
		rows := laxBatch(t, columns, "["+tt.good+","+tt.bad+"]")
		_, err := definition{columns: columns, check: tt.rule}.table(t).Conform(rows, nil)
		wantRefusal(t, err, 1, "", tt.reason)
		invariant := fmt.Sprintf(`{"expression":{"expression":%q}}`, tt.rule)
		metadata := map[string]map[string]any{"s": {"delta.invariants": invariant}}
		_, err = definition{columns: columns, metadata: metadata}.table(t).Conform(rows, nil)
		wantRefusal(t, err, 1, "s", tt.reason)
	}
}

func TestGeneratedColumnsWithDoubleQuotes(t *testing.T) {
	generated := func(sql string) *Table {
		metadata := map[string]map[string]any{"g": {generationKey: sql}}
		return definition{columns: "Name:string,n:int,g:string", metadata: metadata}.table(t)
	}
	const sources = "Name:string,n:int"
	loud := generated(`upper("Name")`)
	got, err := loud.Conform(laxBatch(t, sources, `[{"Name": "Ann"}]`), nil)
	wantRows(t, got, err, `[{"Name": "Ann", "g": "ANN"}]`)
	old := laxBatch(t, sources+",g:string", `[{"Name": "Ann", "g": "ANN"}]`)
	got, err = loud.Updated(old, laxBatch(t, "Name:string", `[{"Name": "Bo"}]`), nil)
	wantRows(t, got, err, `[{"Name": "Bo", "g": "BO"}]`)
	_, err = loud.Conform(laxBatch(t, sources+",g:string", `[{"Name": "Ann", "g": "NAME"}]`), nil)
	wantRefusal(t, err, 0, "g", "violates")

	either := generated(`if(n > 0, "Name", "other")`)
	got, err = either.Conform(laxBatch(t, sources, `[{"Name": "Ann", "n": 0}]`), nil)
	wantRows(t, got, err, `[{"Name": "Ann", "n": 0, "g": "other"}]`)
	_, err = either.Conform(laxBatch(t, sources, `[{"Name": "Ann", "n": 0}, {"Name": "Ann", "n": 1}]`), nil)
	wantRefusal(t, err, 1, "g", "rows must meet both")
}
