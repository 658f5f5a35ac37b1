package table

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

func rowsOf(t testing.TB, text string, fields ...arrow.Field) arrow.RecordBatch {
	t.Helper()
	batch, _, err :=
		array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(fields, nil), strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

var idField = arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64}

// TestProgramsCreateAndAppendAtOnce lets several programs create one table and append rows to it, some of them with new
// columns.
func TestProgramsCreateAndAppendAtOnce(t *testing.T) {
	store := &storetest.Mem{}
	const programs, appends = 6, 5
	errs := make([]error, programs)
	var wait sync.WaitGroup
	for p := range programs {
		wait.Go(func() {
			errs[p] = func() error {
				table, err := deltaskip.Create(t.Context(), store, arrow.NewSchema([]arrow.Field{idField}, nil),
					definition.Options{}, deltaskip.Options{})
				if err != nil {
					return err
				}
				defer table.Close()
				for i := range appends {
					id := p*appends + i
					if i%2 == 0 {
						if _, err := table.Append(t.Context(),
							rowsOf(t, fmt.Sprintf(`[{"id": %d}]`, id), idField)); err != nil {
							return err
						}
						continue
					}
					column := arrow.Field{Name: fmt.Sprintf("c%d", p%3), Type: arrow.BinaryTypes.String, Nullable: true}
					batch := rowsOf(t, fmt.Sprintf(`[{"id": %d, "%s": "x"}]`, id, column.Name), idField, column)
					if _, err := table.AppendWith(t.Context(), deltaskip.AppendOptions{AddColumns: true},
						batch); err != nil {
						return err
					}
				}
				return nil
			}()
		})
	}
	wait.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ids := map[string]bool{}
	for a, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		ids[string(colstats.Statistics(a.Stats).Value("minValues", "id"))] = true
	}
	columns, err := s.Table()
	if err != nil {
		t.Fatal(err)
	}
	if len(ids) != programs*appends || len(columns.Fields) != 4 {
		t.Errorf("%d rows, schema %s", len(ids), s.Metadata.SchemaString)
	}
}

func TestAppendRefusesRowsAndBatchesThatWereThere(t *testing.T) {
	table, err := deltaskip.Create(t.Context(), &storetest.Mem{}, arrow.NewSchema([]arrow.Field{idField}, nil),
		definition.Options{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	var bad *datafile.RowError
	nullable := idField
	nullable.Nullable = true
	if _, err := table.Append(t.Context(), rowsOf(t, `[{"id": 1}, {"id": null}]`, nullable)); !errors.As(err, &bad) ||
		bad.Row != 1 || bad.Column != "id" {
		t.Errorf("a NULL in a NOT NULL column: %v", err)
	}
	if committed, err := table.Append(t.Context()); err != nil || committed.Version != 0 {
		t.Errorf("no rows: version %d, %v", committed.Version, err)
	}
	once := deltaskip.AppendOptions{Actions: []action.Action{&action.Txn{AppID: "source", Version: 7}}}
	batch := rowsOf(t, `[{"id": 1}]`, idField)
	if committed, err := table.AppendWith(t.Context(), once, batch); err != nil || committed.Version != 1 {
		t.Errorf("version %d, %v", committed.Version, err)
	}
	if committed, err := table.AppendWith(t.Context(), once, batch); err == nil {
		t.Errorf("the same batch was committed again as version %d", committed.Version)
	}
}

func TestCreateComparesTheDefinitionWithAnExistingTable(t *testing.T) {
	store := &storetest.Mem{}
	create := func(columns string, d definition.Options) error {
		typ, err := schema.ParseType("struct<" + columns + ">")
		if err != nil {
			t.Fatal(err)
		}
		s, err := schema.ToArrow(typ.Nested.Fields)
		if err != nil {
			t.Fatal(err)
		}
		table, err := deltaskip.Create(t.Context(), store, s, d, deltaskip.Options{})
		if err != nil {
			return err
		}
		defer table.Close()
		if v := table.Head().Version; v != 0 {
			t.Errorf("%s: the table is at version %d", columns, v)
		}
		return nil
	}
	const all = "id:bigint not null,day:date,d:decimal(5,2),s:struct<a:int not null,b:int> not null,m:map<string," +
		"array<int>>"
	byDay, none := definition.Options{PartitionBy: []string{"day"}}, definition.Options{}
	for _, tt := range []struct {
		name, columns string
		d             definition.Options
		refusal       string
	}{
		{"new table", all, byDay, ""},
		{"restart", all, byDay, ""},
		{"the table has more columns", "id:bigint,day:date,s:struct<a:int>", byDay, ""},
		{"the program has more columns", all + ",new:string", byDay, ""},
		{"order and letter case", "DAY:date,ID:bigint,S:struct<A:int>",
			definition.Options{PartitionBy: []string{"Day"}}, ""},
		{"properties, and partitions left out", all,
			definition.Options{Properties: map[string]string{"delta.appendOnly": "true"}}, ""},
		{"type", "id:string", none, "column id: the table has bigint, and the schema has string"},
		{"scale", "id:bigint,d:decimal(5,1)", none, "column d: the table has decimal(5,2)"},
		{"key", "id:bigint,s:struct<a:int>,m:map<int,array<int>>", none, "column m.key: the table has string"},
		{"element", "id:bigint,s:struct<a:int>,m:map<string,array<date>>", none,
			"column m.value.element: the table has int"},
		{"required column", "day:date", none, "column id: the schema lacks"},
		{"required field", "id:bigint,s:struct<b:int>", none, "column s.a: the schema lacks"},
		{"unrelated table", "customer:string", none, "none of the schema's columns"},
		{"partitions", all, definition.Options{PartitionBy: []string{"id"}},
			"partitioned by (day), and the definition is partitioned by (id)"},
		{"clustering", all, definition.Options{ClusterBy: []string{"id"}}, "the definition is not partitioned"},
	} {
		switch err := create(tt.columns, tt.d); {
		case tt.refusal == "" && err != nil:
			t.Errorf("%s: %v", tt.name, err)
		case tt.refusal != "" &&
			(!errors.Is(err, definition.ErrMismatch) || !strings.Contains(err.Error(), tt.refusal)):
			t.Errorf("%s: got %v, want %s", tt.name, err, tt.refusal)
		}
	}
}
