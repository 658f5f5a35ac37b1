package definition

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// arrowSchema returns the Arrow schema of columns that are written as in SQL.
func arrowSchema(t testing.TB, columns string) *arrow.Schema {
	t.Helper()
	typ, err := schema.ParseType("struct<" + columns + ">")
	if err != nil {
		t.Fatal(err)
	}
	s, err := schema.ToArrow(typ.Nested.Fields)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestInvalidDefinitions(t *testing.T) {
	tests := []struct {
		columns string
		o       Options
		want    string
	}{
		{"id:int", Options{PartitionBy: []string{"id"}}, "nothing would be left"},
		{"id:int", Options{PartitionBy: []string{"p"}}, "column p: the schema has no such column"},
		{"id:int,p:int", Options{PartitionBy: []string{"p", "P"}}, "P appears twice"},
		{"id:int,m:map<string,int>", Options{PartitionBy: []string{"m"}}, "can't be partitioned by a map"},
		{"id:int,p:int", Options{PartitionBy: []string{"p"}, ClusterBy: []string{"id"}},
			"either partitioned or clustered"},
		{"id:int,b:boolean", Options{ClusterBy: []string{"b"}}, "clustering column b"},
		{"id:int", Options{ClusterBy: []string{"x"}}, "no column x"},
		{
			"id:int,x:int", Options{
				ClusterBy: []string{"x"}, Properties: map[string]string{"delta.dataSkippingNumIndexedCols": "1"},
			}, "x has no statistics",
		},
		{"id:int", Options{Properties: map[string]string{"delta.columnMapping.mode": "names"}},
			"not none, name or id"},
		{"id:int", Options{Properties: map[string]string{"delta.minWriterVersion": "5"}}, "leave it out"},
		{"id:int", Options{Features: []string{"deletionVector"}}, "deletionVector is not known"},
	}
	for _, tt := range tests {
		_, err := New(arrowSchema(t, tt.columns), tt.o)
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s, %+v: got %v, want %s", tt.columns, tt.o, err, tt.want)
		}
	}
	if _, err := New(arrow.NewSchema([]arrow.Field{{Name: "u", Type: arrow.PrimitiveTypes.Uint8}}, nil),
		Options{}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "use int16") {
		t.Errorf("an Arrow type that Delta lacks: %v", err)
	}
}

// TestFirstWritersMakeOneTable lets many writers create a table at once. One of them succeeds, and all append to the
// same table. Invariant 1.
func TestFirstWritersMakeOneTable(t *testing.T) {
	store := &storetest.Mem{}
	const writers = 16
	created, errs := make([]bool, writers), make([]error, writers)
	var wait sync.WaitGroup
	for i := range writers {
		wait.Go(func() {
			log := deltalog.Open(store, deltalog.Options{})
			if created[i], errs[i] = Create(t.Context(), log, arrowSchema(t, "id:bigint,w:int"),
				Options{PartitionBy: []string{"w"}}); errs[i] == nil {
				errs[i] = appendRow(t.Context(), store, log, fmt.Sprintf(`[{"id": %d, "w": %d}]`, i, i%3))
			}
		})
	}
	wait.Wait()
	first := 0
	for i := range writers {
		if errs[i] != nil {
			t.Errorf("writer %d: %v", i, errs[i])
		}
		if created[i] {
			first++
		}
	}
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	files := 0
	for _, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		files++
	}
	if first != 1 || s.Version != writers || files != writers {
		t.Errorf("%d writers created the table, which has %d files at version %d", first, files, s.Version)
	}
}

// appendRow appends rows, given as JSON, and adds the columns that the table lacks.
func appendRow(ctx context.Context, store logstore.Store, log *deltalog.Log, text string, more ...arrow.Field) error {
	committer, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{})
	if err != nil {
		return err
	}
	for {
		s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{})
		if err != nil {
			return err
		}
		defer s.Close()
		txn := &conflict.Transaction{}
		if err := txn.ReadFrom(s); err != nil {
			return err
		}
		table, err := datafile.NewTable(s.Protocol, s.Metadata)
		if err != nil {
			return err
		}
		rows := table.ArrowSchema()
		if len(more) > 0 {
			rows = arrow.NewSchema(append([]arrow.Field{rows.Field(0)}, more...), nil)
			if txn.Actions, err = AddColumns(s.Protocol, s.Metadata, rows); err != nil {
				return err
			}
			protocol, metadata := s.Protocol, s.Metadata
			for _, a := range txn.Actions {
				switch a := a.(type) {
				case *action.Protocol:
					protocol = a
				case *action.Metadata:
					metadata = a
				}
			}
			if table, err = datafile.NewTable(protocol, metadata); err != nil {
				return err
			}
		}
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, rows, strings.NewReader(text))
		if err != nil {
			return err
		}
		adds, err := table.Write(ctx, store, datafile.Options{},
			func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) })
		if err != nil {
			return err
		}
		for _, a := range adds {
			txn.Actions = append(txn.Actions, a)
		}
		_, err = committer.Commit(ctx, txn)
		if errors.Is(err, conflict.ErrConflict) && len(more) > 0 {
			if err := datafile.Delete(ctx, store, adds...); err != nil {
				return err
			}
			continue
		}
		return err
	}
}

// TestWritersAddColumnsAtOnce lets writers bring new columns at the same time. Each column is added once.
func TestWritersAddColumnsAtOnce(t *testing.T) {
	for _, mode := range []string{"none", "name", "id"} {
		t.Run("mode="+mode, func(t *testing.T) {
			store := &storetest.Mem{}
			log := deltalog.Open(store, deltalog.Options{})
			if _, err := Create(t.Context(), log, arrowSchema(t, "id:bigint"),
				Options{Properties: map[string]string{mappingMode: mode}}); err != nil {
				t.Fatal(err)
			}
			errs := make([]error, 6)
			var wait sync.WaitGroup
			for i := range errs {
				wait.Go(func() {
					name := fmt.Sprintf("c%d", i%3)
					errs[i] = appendRow(t.Context(), store, log,
						fmt.Sprintf(`[{"id": %d, "%s": "2026-01-01T00:00:00"}]`, i, name),
						arrow.Field{Name: name, Type: &arrow.TimestampType{Unit: arrow.Microsecond}, Nullable: false})
				})
			}
			wait.Wait()
			if err := errors.Join(errs...); err != nil {
				t.Fatal(err)
			}
			s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			table, err := s.Table()
			if err != nil {
				t.Fatal(err)
			}
			ids := map[int]bool{}
			for _, f := range table.Fields {
				ids[f.ID] = true
				if !f.Nullable {
					t.Errorf("column %s is NOT NULL, and files lack it", f.Name)
				}
			}
			if len(table.Fields) != 4 || mode != "none" && len(ids) != 4 || s.Protocol.MinReaderVersion != 3 {
				t.Errorf("schema %s, protocol %+v", s.Metadata.SchemaString, s.Protocol)
			}
		})
	}
}

func TestAddColumnsInsideOfStructs(t *testing.T) {
	actions, err := New(arrowSchema(t, "id:bigint,s:struct<a:int,l:array<struct<x:int>>>"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	p, m := actions[0].(*action.Protocol), actions[1].(*action.Metadata)
	before := m.SchemaString
	more, err := AddColumns(p, m,
		arrowSchema(t, "S:struct<l:array<struct<x:int,y:date not null>>,b:string>,new:double"))
	if err != nil {
		t.Fatal(err)
	}
	table, err := schema.Parse(more[0].(*action.Metadata).SchemaString, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	want := "struct<id:bigint,s:struct<a:int,l:array<struct<x:int,y:date>>,b:string>,new:double>"
	if got := (schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: table.Fields}}).String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if m.SchemaString != before || len(more) != 1 {
		t.Errorf("%d actions; the old metadata has %s", len(more), m.SchemaString)
	}
	if more, err := AddColumns(p, m, arrowSchema(t, "id:bigint")); len(more) > 0 || err != nil {
		t.Errorf("nothing is new, but %d actions, %v", len(more), err)
	}
	if _, err := AddColumns(p, m, arrowSchema(t, "s:struct<a:string>")); err == nil ||
		!strings.Contains(err.Error(), "column s.a: the table has int, and the rows have string") {
		t.Errorf("another type: %v", err)
	}
}
