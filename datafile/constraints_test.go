package datafile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// TestRowsThatViolateConstraintsAreRefused upholds invariant 5.
func TestRowsThatViolateConstraintsAreRefused(t *testing.T) {
	typ, err := schema.ParseType("struct<id:bigint,s:struct<a:int>,at:timestamp,day:date,l:array<int>,p:string>")
	if err != nil {
		t.Fatal(err)
	}
	fields := typ.Nested.Fields
	fields[1].Type.Nested.Fields[0].Metadata = map[string]any{
		"delta.invariants": `{"expression":{"expression":"s.a IS NULL OR s.a > 3"}}`,
	}
	fields[3].Metadata = map[string]any{"delta.generationExpression": "CAST(at AS DATE)"}
	table := newTable(t, fields, []string{"p"}, map[string]string{
		"delta.constraints.small": "id < 100 AND p <> 'x'", "delta.constraints.listed": "l IS NOT NULL",
	})
	const good = `{"id": 1, "s": {"a": 4}, "at": "2026-01-31T23:00:00Z", "day": "2026-01-31", "l": [], "p": "y"}`
	for _, tt := range []struct{ row, column, reason string }{
		{good, "", ""},
		{strings.Replace(good, `{"a": 4}`, "null", 1), "", ""},
		{strings.Replace(good, `"id": 1`, `"id": 100`, 1), "", "the row violates the CHECK constraint small: id < 100"},
		{strings.Replace(good, `"id": 1`, `"id": null`, 1), "", "small"},
		{strings.Replace(good, `"p": "y"`, `"p": "x"`, 1), "", "small"},
		{strings.Replace(good, `[]`, `null`, 1), "", "listed"},
		{strings.Replace(good, `"a": 4`, `"a": 3`, 1), "s.a", "the column's invariant: s.a IS NULL OR s.a > 3"},
		{strings.Replace(good, `"2026-01-31"`, `"2026-02-01"`, 1), "day",
			"the generated column's expression: day <=> (CAST(at AS DATE))"},
	} {
		mem := arrowtest.Allocator(t)
		store, _ := newStore(t)
		batch := batchOf(t, table.ArrowSchema(), "["+good+","+good+","+tt.row+"]")
		adds, err := table.Write(t.Context(), store, Options{Allocator: mem}, seq(batch.NewSlice(1, 3)))
		if tt.reason == "" {
			if err != nil {
				t.Errorf("%s: %v", tt.row, err)
				continue
			}
			name, err := action.FileName(adds[0].Path)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := table.AddFile(t.Context(), store, name, FileOptions{Allocator: mem}); err != nil {
				t.Errorf("%s: %v", tt.row, err)
			}
			continue
		}
		if e, ok := errors.AsType[*RowError](err); !ok || e.Row != 1 || e.Column != tt.column ||
			!strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s: got %v, want column %q: %s", tt.row, err, tt.column, tt.reason)
		}
		// The same rows in a file of another writer, which doesn't know the constraints.
		lax := *table
		lax.rules = nil
		if adds, err = lax.Write(t.Context(), store, Options{}, seq(batch.NewSlice(2, 3))); err != nil {
			t.Fatal(err)
		}
		name, err := action.FileName(adds[0].Path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := table.AddFile(t.Context(), store, name, FileOptions{FooterOnly: true}); err == nil ||
			!strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s: read from a file: %v", tt.row, err)
		}
	}
}

func TestConstraintsThatCannotBeCheckedAreRefused(t *testing.T) {
	for _, tt := range []struct {
		metadata, configuration map[string]any
		want                    string
	}{
		{configuration: map[string]any{"delta.constraints.c": "my_function(id) > 0"},
			want: "the CHECK constraint c: my_function(id) > 0"},
		{configuration: map[string]any{"delta.constraints.c": "other > 0"}, want: "other"},
		{metadata: map[string]any{"delta.identity.start": 1}, want: "id is an identity column"},
		{metadata: map[string]any{"delta.invariants": "{}"}, want: "an invariant of an unknown form"},
	} {
		configuration := map[string]string{}
		for name, value := range tt.configuration {
			configuration[name] = fmt.Sprint(value)
		}
		text, err := schema.Format([]*schema.Field{
			{Name: "id", Type: schema.Type{Kind: schema.Long}, Nullable: true, Metadata: tt.metadata},
		})
		if err != nil {
			t.Fatal(err)
		}
		_, err = NewTable(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 6},
			&action.Metadata{SchemaString: text, Configuration: configuration})
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%v %v: got %v, want %s", tt.metadata, tt.configuration, err, tt.want)
		}
	}
}

// TestConstraintsAreEvaluatedRowByRow compares the check of random batches with the slow evaluator.
func TestConstraintsAreEvaluatedRowByRow(t *testing.T) {
	const condition = "a > -5 AND (s.x <= 10 OR s.x IS NULL) AND NOT (b = 'a') AND f < 1000"
	table := tableOf(t, "a:int,s:struct<x:bigint>,b:string,f:double", nil,
		map[string]string{"delta.constraints.c": condition})
	expr, err := predicate.Parse(condition, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	holds, err := predicate.Bind(expr, table.schema, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(1, 6).Draw(rt, "rows")
		columns := make([]arrow.Array, 4)
		for i, f := range table.ArrowSchema().Fields() {
			columns[i] = drawArray(rt, memory.DefaultAllocator, f, n)
		}
		batch := array.NewRecordBatch(table.ArrowSchema(), columns, int64(n)).NewSlice(
			int64(rapid.IntRange(0, n-1).Draw(rt, "from")), int64(n))
		lax := *table
		lax.rules = nil
		r, err := lax.conform(batch, memory.DefaultAllocator)
		if err != nil {
			rt.Fatal(err)
		}
		want := -1
		row := lax.row(r, holds.Columns(), 0, r.len)
		for ; row.Index < r.len && want < 0; row.Index++ {
			if v, err := holds.Eval(row); err != nil || v.Null || v.I == 0 {
				want = row.Index
			}
		}
		err = table.checkConstraints(r, table.rules)
		e, violated := errors.AsType[*RowError](err)
		if violated != (want >= 0) || violated && e.Row != int64(want) {
			rt.Errorf("got %v, want an error about row %d", err, want)
		}
	})
}
