package clauses_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	byID   = "MERGE INTO t USING s ON t.id = s.id "
	upsert = byID + "WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *"
)

// withMetadata returns columns of which the last has one entry of metadata.
func withMetadata(ddl, key, value string) *arrow.Schema {
	fields := columnsOf(ddl).Fields()
	fields[len(fields)-1].Metadata = arrow.MetadataFrom(map[string]string{key: value})
	return arrow.NewSchema(fields, nil)
}

func TestResults(t *testing.T) {
	withDefault := withMetadata("id:int,n:int", "CURRENT_DEFAULT", "7")
	generated := withMetadata("id:int,n:int,twice:int", "delta.generationExpression", "n * 2")
	for name, tt := range map[string]struct {
		columns                *arrow.Schema
		old, sql, ddl, changes string
		args                   []any
		want, wantError        string
	}{
		"DEFAULT": {
			columns: withDefault, old: `{"id":1,"n":1}`, ddl: "id:int", changes: `{"id":1} {"id":2}`,
			sql: byID + "WHEN MATCHED THEN UPDATE SET n = DEFAULT " +
				"WHEN NOT MATCHED THEN INSERT (id, n) VALUES (id, DEFAULT)",
			want: `{"id":1,"n":7} {"id":2,"n":7}`,
		},
		"a missing value gets the default, and a NULL stays": {
			columns: withDefault, sql: upsert, ddl: "id:int,n:int", changes: `{"id":1} {"id":2,"n":null}`,
			want: `{"id":1,"n":7} {"id":2}`,
		},
		"* erases no value that a row lacks": {
			columns: withDefault, old: `{"id":1,"n":1}`, sql: upsert, ddl: "id:int,n:int",
			changes: `{"id":2,"n":2} {"id":1}`, wantError: "row 1, column n: the source row lacks the value",
		},
		"* erases no field that a row lacks": {
			columns: columnsOf("id:int,p:struct<x:int,y:int>"), old: `{"id":1,"p":{"x":1,"y":1}}`, sql: upsert,
			ddl: "id:int,p:struct<x:int,y:int>", changes: `{"id":1,"p":{"x":2}}`, wantError: "column p.y",
		},
		"a named value that a row lacks is NULL": {
			columns: withDefault, old: `{"id":1,"n":1}`, ddl: "id:int,n:int", changes: `{"id":1} {"id":2}`,
			sql:  byID + "WHEN MATCHED THEN UPDATE SET n = s.n WHEN NOT MATCHED THEN INSERT (id, n) VALUES (id, n)",
			want: `{"id":1} {"id":2}`,
		},
		"generated columns follow": {
			columns: generated, old: `{"id":1,"n":1,"twice":2}`, sql: upsert, ddl: "id:int,n:int",
			changes: `{"id":1,"n":5} {"id":2,"n":6}`, want: `{"id":1,"n":5,"twice":10} {"id":2,"n":6,"twice":12}`,
		},
		"a wrong generated value": {
			columns: generated, old: `{"id":1,"n":1,"twice":2}`, sql: upsert, ddl: "id:int,n:int,twice:int",
			changes: `{"id":1,"n":5,"twice":11}`, wantError: "twice",
		},
		"a stale generated value": {
			columns: generated, old: `{"id":1,"n":1,"twice":2}`, sql: upsert, ddl: "id:int,n:int,twice:int",
			changes: `{"id":1,"n":5,"twice":2}`, wantError: "twice",
		},
		"a generated value that one row lacks": {
			columns: generated, old: `{"id":1,"n":1,"twice":2} {"id":2,"n":1,"twice":2}`, sql: upsert,
			ddl: "id:int,n:int,twice:int", changes: `{"id":1,"n":5} {"id":2,"n":6,"twice":12}`,
			want: `{"id":1,"n":5,"twice":10} {"id":2,"n":6,"twice":12}`,
		},
		"DEFAULT for a generated column": {
			columns: generated, old: `{"id":1,"n":1,"twice":2}`, ddl: "id:int", changes: `{"id":1}`,
			sql: byID + "WHEN MATCHED THEN UPDATE SET n = 4, twice = DEFAULT", want: `{"id":1,"n":4,"twice":8}`,
		},
		"a short key of a char column": {
			columns: columnsOf("id:char(3),n:int"), old: `{"id":"a  ","n":1}`, ddl: "id:string,n:int",
			changes: `{"id":"a","n":2}`, want: `{"id":"a  ","n":2}`,
			sql: byID + "WHEN MATCHED AND s.id <> t.id THEN DELETE WHEN MATCHED THEN UPDATE SET n = s.n",
		},
		"trailing spaces count in other strings": {
			columns: columnsOf("id:string"), old: `{"id":"a "} {"id":"b"}`, ddl: "id:string", changes: `{"id":"a"}`,
			sql:  "MERGE INTO t USING s ON s.id = t.id OR t.id = s.id WHEN MATCHED THEN DELETE",
			want: `{"id":"a "} {"id":"b"}`,
		},
		"another comparison beside NULLs": {
			columns: columnsOf("id:int"), old: `{"id":0} {"id":1}`, ddl: "id:int", changes: `{"id":1}`,
			sql:  "MERGE INTO t USING s ON t.id < s.id OR t.id IS NULL AND s.id IS NULL WHEN MATCHED THEN DELETE",
			want: `{"id":1}`,
		},
		"a third alternative beside NULLs": {
			columns: columnsOf("id:int"), old: `{"id":0} {"id":1} {"id":2}`, ddl: "id:int", changes: `{"id":1}`,
			sql: byID + "OR t.id IS NULL AND s.id IS NULL OR t.id = 2 WHEN MATCHED THEN DELETE", want: `{"id":0}`,
		},
		"integers that are one double": {
			columns: columnsOf("id:bigint"), old: `{"id":9007199254740992} {"id":9007199254740993} {"id":1}`,
			ddl: "id:double", changes: `{"id":9007199254740992}`, sql: byID + "WHEN MATCHED THEN DELETE",
			want: `{"id":1}`,
		},
		"decimals that are one double": {
			columns: columnsOf("id:decimal(20,2)"), old: `{"id":"9007199254740992.01"} {"id":"1.00"}`,
			ddl: "id:double", changes: `{"id":9007199254740992}`, sql: byID + "WHEN MATCHED THEN DELETE",
			want: `{"id":"1.00"}`,
		},
		"decimals with more digits": {
			columns: columnsOf("id:decimal(5,1)"), old: `{"id":"1.5"} {"id":"2.5"}`, ddl: "id:decimal(9,3)",
			changes: `{"id":"1.500"} {"id":"2.501"}`, sql: byID + "WHEN MATCHED THEN DELETE", want: `{"id":"2.5"}`,
		},
		"floats and doubles": {
			columns: columnsOf("id:float"), old: `{"id":0.5} {"id":0.1}`, ddl: "id:double",
			changes: `{"id":0.5} {"id":0.1}`, sql: byID + "WHEN MATCHED THEN DELETE", want: `{"id":0.1}`,
		},
		"an error in a row without a source": {
			columns: columnsOf("id:int"), old: `{"id":0}`, ddl: "id:int", wantError: "can't be evaluated for id = 0",
			sql: byID + "WHEN NOT MATCHED BY SOURCE AND 1 / id > 0 THEN DELETE",
		},
		"BY SOURCE causes no error in a row that matches": {
			columns: columnsOf("id:int"), old: `{"id":0} {"id":1} {"id":-1}`, ddl: "id:int", changes: `{"id":0}`,
			sql: byID + "WHEN NOT MATCHED BY SOURCE AND 1 / id > 0 THEN DELETE", want: `{"id":0} {"id":-1}`,
		},
		"a column of the source in double quotes": {
			columns: columnsOf("id:int,k:string"), old: `{"id":1,"k":"U"}`, ddl: "id:int,op:string",
			changes: `{"id":1,"op":"U"}`, sql: byID + `WHEN MATCHED AND k <> "op" THEN DELETE`, wantError: "ambiguous",
		},
		"the same in a value": {
			columns: columnsOf("id:int,k:string"), ddl: "id:int,op:string",
			sql: byID + `WHEN MATCHED THEN UPDATE SET k = "op"`, wantError: "ambiguous",
		},
		"the name of the source as a text": {
			columns: columnsOf("id:int,size:string"), old: `{"id":1}`, ddl: "id:int", changes: `{"id":1}`,
			sql: byID + `WHEN MATCHED THEN UPDATE SET size = "S"`, want: `{"id":1,"size":"S"}`,
		},
		"a source that is called default": {
			columns: columnsOf("id:int"), ddl: "id:int", wantError: "default",
			sql: "MERGE INTO t USING default ON t.id = default.id AND default IS NOT NULL WHEN MATCHED THEN DELETE",
		},
		"NULL in ON": {
			columns: columnsOf("id:int"), old: `{"id":1}`, ddl: "id:int", changes: `{"id":1}`,
			sql: byID + "AND NULL WHEN NOT MATCHED THEN INSERT *", want: `{"id":1} {"id":1}`,
		},
		"NULLs that are spelled out": {
			columns: columnsOf("id:int"), old: `{"id":0} {"id":1} {"id":null}`, ddl: "id:int",
			changes: `{"id":null} {"id":1}`, want: `{"id":0}`,
			sql: byID + "OR s.id IS NULL AND t.id IS NULL WHEN MATCHED THEN DELETE",
		},
		"a named struct that lacks a field": {
			columns: columnsOf("id:int,p:struct<x:int,y:int>"), old: `{"id":1,"p":{"x":1,"y":1}}`,
			ddl: "id:int,p:struct<x:int>", changes: `{"id":1,"p":{"x":2}}`, want: `{"id":1,"p":{"x":2,"y":null}}`,
			sql: "MERGE WITH SCHEMA EVOLUTION INTO t USING s ON t.id = s.id WHEN MATCHED THEN UPDATE SET p = s.p",
		},
		"several matches name an array": {
			columns: columnsOf("id:array<int>"), old: `{"id":[1,2]}`, ddl: "id:array<int>",
			changes: `{"id":[1,2]} {"id":[1,2]}`, sql: upsert, wantError: "key s.id = [1,2]",
		},
		"parameters": {
			columns: columnsOf("id:int,day:date,s:string"), old: `{"id":1} {"id":2,"day":"2026-01-31"} {"id":3}`,
			ddl: "id:int", changes: `{"id":1} {"id":2}`,
			sql: "MERGE INTO t USING s ON t.id = s.id AND s.id IN (?) WHEN MATCHED AND day = ? THEN UPDATE SET s = ? " +
				"WHEN NOT MATCHED BY SOURCE AND id > ? THEN DELETE",
			args: []any{[]int{1, 2}, time.Date(2026, 1, 31, 0, 0, 0, 0, time.Local), "' WHEN ?", 2},
			want: `{"id":1} {"id":2,"day":"2026-01-31","s":"' WHEN ?"}`,
		},
		"a guard protects a key of the source": {
			columns: columnsOf("id:int"), old: `{"id":1} {"id":2}`, ddl: "id:string", changes: `{"id":"1"} {"id":"x"}`,
			sql:  "MERGE INTO t USING s ON t.id = int(s.id) AND s.id <> 'x' WHEN MATCHED THEN DELETE",
			want: `{"id":2}`,
		},
		"a key that the column can't hold matches no row": {
			columns: columnsOf("id:int"), old: `{"id":1} {"id":null}`, ddl: "id:bigint", changes: `{"id":4294967297}`,
			sql: "MERGE INTO t USING s ON t.id <=> s.id WHEN MATCHED THEN DELETE", want: `{"id":1} {"id":null}`,
		},
		"zero isn't NULL": {
			columns: columnsOf("id:int"), old: `{"id":0} {"id":null}`, ddl: "id:int", changes: `{"id":null}`,
			sql: "MERGE INTO t USING s ON t.id <=> s.id WHEN MATCHED THEN DELETE", want: `{"id":0}`,
		},
		"an error names the source row": {
			columns: columnsOf("id:int,n:int"), old: `{"id":3,"n":1}`, ddl: "id:int,n:int",
			changes:   `{"id":1,"n":1} {"id":2,"n":1} {"id":3,"n":0}`,
			sql:       byID + "WHEN MATCHED AND t.n / s.n > 1 THEN DELETE WHEN NOT MATCHED THEN INSERT *",
			wantError: "row 2, t.n / s.n > 1 can't be evaluated for n = 1, s.n = 0",
		},
		"several matches name the key": {
			columns: columnsOf("id:int"), old: `{"id":3}`, ddl: "id:int", changes: `{"id":3} {"id":1} {"id":3}`,
			sql: upsert, wantError: "row 2, key s.id = 3: row 0 matches the same row",
		},
	} {
		for _, r := range routes {
			t.Run(name+"/"+r.name, func(t *testing.T) {
				ctx := t.Context()
				table := newTable(t, tt.columns, deltaskip.Definition{}, tt.old)
				o := deltaskip.ChangeOptions{Args: tt.args}
				_, err := r.merge(ctx, table, tt.sql, batchOf(t, tt.ddl, tt.changes), o)
				if (err != nil) != (tt.wantError != "") || !strings.Contains(fmt.Sprint(err), tt.wantError) {
					t.Fatalf("the error is %v, want %q", err, tt.wantError)
				}
				if err != nil {
					tt.want = tt.old
				}
				expectRows(t, table.Scan(ctx, deltaskip.Query{}), tt.want)
			})
		}
	}
}

// Invariant 4.
func TestRefusalsNeedNoRow(t *testing.T) {
	columns := columnsOf("id:int,at:timestamp,p:struct<x:int>")
	table := must(deltaskip.InMemory(t.Context(), columns, deltaskip.Definition{}))
	defer table.Close()
	source := batchOf(t, "id:int,op:string", "")
	const deleting = " WHEN MATCHED THEN DELETE"
	for sql, says := range map[string]string{
		"MERGE INTO t USING (SELECT 1 AS id) s ON t.id = s.id" + deleting:           "run the query first",
		"WITH s AS (SELECT 1 AS id) MERGE INTO t USING s ON t.id = s.id" + deleting: "run the query first",
		byID + "AND t.id IN (SELECT id FROM other)" + deleting:                      "subquery",
		"MERGE INTO t USING s ON id = id" + deleting:                                "write t.id or s.id",
		"MERGE INTO t USING s ON t.id = s.idd" + deleting:                           "in the source",
		byID + "AND at < '2026-01-01'" + deleting:                                   "time zone",
		byID + `AND "op" = 'D'` + deleting:                                          "write `op` for the column",
		byID + "AND string(t.id) = concat(op, uuid())" + deleting:                   "the same result each time",
		byID + "AND rand() < 0.5" + deleting:                                        "rand()",
		byID + "WHEN MATCHED THEN UPDATE SET *":                                     "the source lacks at",
		byID + "WHEN MATCHED THEN UPDATE SET op = 'x'":                              "only set columns of the target",
		byID + "WHEN NOT MATCHED THEN INSERT (id) VALUES (t.id)":                    "no row of the target",
		byID + "WHEN NOT MATCHED THEN INSERT (p.x) VALUES (1)":                      "named_struct",
		byID + "WHEN NOT MATCHED BY SOURCE AND op = 'D' THEN DELETE":                "no row of the source",
		byID + "WHEN NOT MATCHED THEN INSERT *" + deleting:                          "must come before",
		byID + deleting + deleting:                                                  "no row gets here",
	} {
		if _, err := table.Merge(t.Context(), sql, source); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: the error is %v, want %q", sql, err, says)
		}
	}
}

func TestSchemaEvolution(t *testing.T) {
	ctx := t.Context()
	table := newTable(t, columnsOf("id:int,kept:string,p:struct<x:int,y:int>"), deltaskip.Definition{},
		`{"id":1,"kept":"a","p":{"x":1,"y":1}} {"id":2,"p":{"x":2,"y":2}} {"id":3}`)
	source := batchOf(t, "id:bigint,p:struct<z:int,x:bigint>,added:date",
		`{"id":1,"p":{"x":5,"z":6},"added":"2026-01-31"} {"id":2,"p":null,"added":null} `+
			`{"id":3,"p":null,"added":null} {"id":4,"p":{"x":7,"z":8},"added":null}`)
	must(table.Merge(ctx, strings.Replace(upsert, "INTO", "WITH SCHEMA EVOLUTION INTO", 1), source))
	expectRows(t, table.Scan(ctx, deltaskip.Query{}),
		`{"id":1,"kept":"a","p":{"x":5,"y":1,"z":6},"added":"2026-01-31"} {"id":2,"p":{"y":2}} {"id":3} `+
			`{"id":4,"p":{"x":7,"z":8}}`)
}

func TestEvolutionAddsFieldsAtAnyDepth(t *testing.T) {
	const ddl = "id:int,p:struct<#>,l:array<struct<#>>,m:map<string,struct<#>>"
	const row = `{"id":1,"p":{"x":1,"y":2},"l":[{"x":3,"y":4}],"m":{"k":{"x":5,"y":6}}}`
	table := newTable(t, columnsOf(strings.ReplaceAll(ddl, "#", "x:int")), deltaskip.Definition{}, `{"id":1}`)
	source := batchOf(t, strings.ReplaceAll(ddl, "#", "x:int,y:int"), row)
	must(table.Merge(t.Context(), strings.Replace(upsert, "MERGE", "MERGE WITH SCHEMA EVOLUTION", 1), source))
	expectRows(t, table.Scan(t.Context(), deltaskip.Query{}), row)
}

func TestTransactionsAddNoColumns(t *testing.T) {
	sql := strings.Replace(upsert, "INTO", "WITH SCHEMA EVOLUTION INTO", 1)
	for _, r := range routes[1:] {
		table := newTable(t, columnsOf("id:int"), deltaskip.Definition{})
		_, err := r.merge(t.Context(), table, sql, batchOf(t, "id:int,n:int", `{"id":1}`), deltaskip.ChangeOptions{})
		if !strings.Contains(fmt.Sprint(err), "add columns before it") {
			t.Errorf("%s: the error is %v", r.name, err)
		}
		must(r.merge(t.Context(), table, sql, batchOf(t, "id:int", `{"id":1}`), deltaskip.ChangeOptions{}))
	}
}

func TestAppendOnlyTablesTakeOnlyInserts(t *testing.T) {
	for _, r := range routes {
		d := deltaskip.Definition{Properties: map[string]string{"delta.appendOnly": "true"}}
		table := newTable(t, columnsOf("id:int"), d, `{"id":1}`)
		must(r.merge(t.Context(), table, upsert, batchOf(t, "id:int", `{"id":2}`), deltaskip.ChangeOptions{}))
		_, err := r.merge(t.Context(), table, upsert, batchOf(t, "id:int", `{"id":1}`), deltaskip.ChangeOptions{})
		if !errors.Is(err, deltaskip.ErrAppendOnly) {
			t.Errorf("%s: the error is %v", r.name, err)
		}
	}
}

func TestSourcesMayHaveTheTypesOfAnAppend(t *testing.T) {
	s := arrow.NewSchema([]arrow.Field{
		{Name: "ID", Type: arrow.PrimitiveTypes.Uint64},
		{Name: "s", Type: &arrow.DictionaryType{
			IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String,
		}},
		{Name: "n", Type: arrow.Null, Nullable: true},
		{Name: "l", Type: arrow.LargeListOf(arrow.PrimitiveTypes.Uint8)},
		{Name: "unused", Type: arrow.FixedWidthTypes.Timestamp_ns},
	}, nil)
	const rows = `[{"ID":1,"s":"a","l":[200],"unused":1}, {"ID":2,"s":"b","l":[],"unused":1}]`
	source, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}
	table := newTable(t, columnsOf("id:int,s:string,n:date,l:array<int>"), deltaskip.Definition{},
		`{"id":1,"n":"2026-01-31"}`)
	must(table.Merge(t.Context(), upsert, source))
	expectRows(t, table.Scan(t.Context(), deltaskip.Query{}), `{"id":1,"s":"a","l":[200]} {"id":2,"s":"b","l":[]}`)
}

func TestOnlyUsedColumnsNeedATypeOfDelta(t *testing.T) {
	columns := arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int32}, {Name: "took", Type: arrow.FixedWidthTypes.Duration_s},
	}, nil)
	source, _, err := array.RecordFromJSON(memory.DefaultAllocator, columns, strings.NewReader(`[{"id":1,"took":2}]`))
	defer must(source, err).Release()
	table := newTable(t, columnsOf("id:int"), deltaskip.Definition{})
	must(table.Merge(t.Context(), upsert, source))
	wider := newTable(t, columnsOf("id:int,took:bigint"), deltaskip.Definition{})
	for _, clause := range []string{
		"AND s.took IS NULL THEN DELETE", "THEN UPDATE SET id = s.took", "THEN UPDATE SET *",
	} {
		_, err = wider.Merge(t.Context(), byID+"WHEN MATCHED "+clause, source)
		if !strings.Contains(fmt.Sprint(err), "column took of the source") {
			t.Errorf("%s: the error is %v", clause, err)
		}
	}
	expectRows(t, table.Scan(t.Context(), deltaskip.Query{}), `{"id":1}`)
}

// Invariant 2, the other way round: files that can't have a row of the statement aren't searched.
func TestReadsFollowTheSource(t *testing.T) {
	var files []string
	for id := range 10 {
		files = append(files, fmt.Sprintf(`{"id":%d,"p":{"x":%d},"day":"200%d-01-01"}`, 10*id, 10*id, id))
	}
	const updating = " WHEN MATCHED THEN UPDATE SET day = day"
	for rest, want := range map[string]int{
		"t.id = s.id" + updating:                             2,
		"t.id = s.id AND t.day > '2005-01-01'" + updating:    1,
		"t.id = s.id AND s.id > 50" + updating:               1,
		"t.id <=> s.id" + updating:                           2,
		"(t.id, t.p.x) = (int(s.id), int(s.id))" + updating:  2,
		"t.p.x = s.id" + updating:                            2,
		"t.id + 10 = s.id" + updating:                        2,
		"t.id BETWEEN s.id AND s.id + 10" + updating:         4,
		"t.id = s.id OR t.p.x = s.id + 10" + updating:        4,
		"false" + updating:                                   0,
		"t.id = s.id WHEN NOT MATCHED BY SOURCE THEN DELETE": 10,

		"t.id = s.id WHEN NOT MATCHED BY SOURCE AND id < 10 THEN DELETE":                     3,
		"t.id = s.id WHEN NOT MATCHED BY SOURCE AND day > current_date() - 1000 THEN DELETE": 2,
	} {
		table := newTable(t, columnsOf("id:int,p:struct<x:int>,day:date"), deltaskip.Definition{}, files...)
		source := batchOf(t, "id:bigint", `{"id":20} {"id":70} {"id":null}`)
		result := must(table.Merge(t.Context(), "MERGE INTO t USING s ON "+rest, source))
		if got := result.Change.FilesSearched; got != want {
			t.Errorf("ON %s: %d files were searched, want %d", rest, got, want)
		}
	}
}

type counter struct{ ID, N int64 }

const counting = byID + "WHEN MATCHED THEN UPDATE SET n = t.n + s.n WHEN NOT MATCHED THEN INSERT *"

func TestSmallMergesShareVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 100
		ctx := t.Context()
		store := storetest.Faulty(&storetest.Mem{}, func(storetest.Call) storetest.Fault {
			time.Sleep(20 * time.Millisecond)
			return nil
		})
		table := must(deltaskip.CreateFor[counter](ctx, store, deltaskip.Definition{Keys: []string{"id"}}, inUTC))
		defer table.Close()
		results := make([]deltaskip.MergeResult, calls)
		var callers sync.WaitGroup
		for i := range results {
			callers.Go(func() {
				results[i] = must(table.MergeRows(ctx, counting, []counter{{0, 1}, {int64(1 + i%2), 2}}))
			})
		}
		callers.Wait()
		expectRows(t, table.Scan(ctx, deltaskip.Query{}), `{"id":0,"n":100} {"id":1,"n":100} {"id":2,"n":100}`)
		var inserted int64
		for _, r := range results {
			inserted += r.RowsInserted
			info := r.Change.Committed.Written.Info
			if r.RowsInserted+r.RowsUpdated != 2 || info.Operation() != "MERGE" {
				t.Errorf("the result is %+v, of a %s", r, info.Operation())
			}
		}
		if versions := table.Head().Version; inserted != 3 || versions > calls/10 {
			t.Errorf("%d rows were inserted, in %d versions", inserted, versions)
		}
	})
}

func TestHistory(t *testing.T) {
	table := newTable(t, columnsOf("id:int,n:int"), deltaskip.Definition{}, `{"id":1} {"id":2} {"id":3} {"id":4}`)
	sql := byID + "WHEN MATCHED AND s.id < ? THEN DELETE WHEN MATCHED THEN UPDATE SET n = 1 " +
		"WHEN NOT MATCHED BY SOURCE THEN UPDATE SET n = 2"
	result := must(table.Merge(t.Context(), sql, batchOf(t, "id:int", `{"id":1} {"id":2} {"id":9}`), 2))
	info := result.Change.Committed.Written.Info
	for name, want := range map[string]string{
		"predicate":                    `["t.id = s.id"]`,
		"matchedPredicates":            `[{"actionType":"delete","predicate":"s.id < (2)"},{"actionType":"update"}]`,
		"notMatchedPredicates":         `[]`,
		"notMatchedBySourcePredicates": `[{"actionType":"update"}]`,

		"numSourceRows": "3", "numTargetRowsInserted": "0", "numTargetRowsUpdated": "3", "numTargetRowsDeleted": "1",
		"numTargetRowsMatchedUpdated": "1", "numTargetRowsNotMatchedBySourceUpdated": "2",
		"numTargetRowsMatchedDeleted": "1", "numTargetRowsNotMatchedBySourceDeleted": "0",
	} {
		if got := info.OperationParameters()[name] + info.OperationMetrics()[name]; got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

func counters(n int64, id func(int64) int64) []counter {
	rows := make([]counter, n)
	for i := range n {
		rows[i] = counter{id(i), i}
	}
	return rows
}

func tableOf[T any](t *testing.T, rows []T) *deltaskip.Table {
	table := must(deltaskip.CreateFor[T](t.Context(), memstore.New(), deltaskip.Definition{}, inUTC))
	t.Cleanup(table.Close)
	must(deltaskip.AppendRows(t.Context(), table, rows))
	return table
}

func TestLongComparisonsReportAndStop(t *testing.T) {
	rows := counters(50_000, func(i int64) int64 { return i })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var reports []int64
	o := deltaskip.ChangeOptions{Progress: func(p deltaskip.ChangeProgress) {
		if p.PairsCompared > 0 {
			reports = append(reports, p.PairsCompared)
			cancel()
		}
	}}
	const sql = "MERGE INTO t USING s ON t.id + s.id < 0 WHEN MATCHED THEN DELETE"
	_, err := tableOf(t, rows).MergeRowsWith(ctx, sql, rows, o)
	if !errors.Is(err, context.Canceled) || len(reports) != 1 {
		t.Errorf("the error is %v, after the reports %v", err, reports)
	}
}

// Invariant 5.
func TestEqualKeysOnBothSidesAreNotPaired(t *testing.T) {
	rows := counters(100_000, func(int64) int64 { return 1 })
	o := deltaskip.ChangeOptions{Progress: func(p deltaskip.ChangeProgress) {
		if p.PairsCompared > 0 {
			t.Errorf("%d pairs were compared", p.PairsCompared)
		}
	}}
	sql := byID + "AND t.n > 0 AND s.n > 0 WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT *"
	result := must(tableOf(t, rows).MergeRowsWith(t.Context(), sql, rows, o))
	if result.RowsDeleted != 99_999 || result.RowsInserted != 1 {
		t.Errorf("the result is %+v", result)
	}
}

// The file has many batches, and is large enough to be patched.
func TestLargeFiles(t *testing.T) {
	const size = 400_000
	old := counters(size, func(i int64) int64 { return i })
	for i := range old {
		old[i].N = old[i].ID * old[i].ID * 2654435761 >> 4 // so that it doesn't compress
	}
	source := counters(size/3, func(i int64) int64 { return (i * 7919) % (size + size/4) })
	for _, deletes := range []bool{false, true} {
		table := tableOf(t, old)
		sql := byID + "WHEN MATCHED AND s.n % 3 = 0 THEN UPDATE SET n = s.n " +
			"WHEN MATCHED AND s.n % 3 = 1 THEN UPDATE SET n = t.n + 1 WHEN MATCHED AND ? THEN DELETE " +
			"WHEN NOT MATCHED THEN INSERT * WHEN NOT MATCHED BY SOURCE AND id % 100 = 0 THEN UPDATE SET n = -1"
		must(table.MergeRows(t.Context(), sql, source, deletes))
		want := slices.Clone(old)
		for id := 0; id < size; id += 100 {
			want[id].N = -1
		}
		for _, s := range source {
			switch {
			case s.ID >= size:
				want = append(want, s)
			case s.N%3 == 0:
				want[s.ID].N = s.N
			case s.N%3 == 1:
				want[s.ID].N = old[s.ID].N + 1
			case deletes:
				want[s.ID].ID = -1
			default:
				want[s.ID].N = old[s.ID].N
			}
		}
		want = slices.DeleteFunc(want, func(c counter) bool { return c.ID < 0 })
		var got []counter
		for c, err := range deltaskip.ScanRows[counter](t.Context(), table, deltaskip.Query{}) {
			got = append(got, must(c, err))
		}
		byIDs := func(a, b counter) int { return int(a.ID - b.ID) }
		slices.SortFunc(got, byIDs)
		slices.SortFunc(want, byIDs)
		if !slices.Equal(got, want) {
			t.Errorf("with deletes %t, the %d rows differ from the %d of the model", deletes, len(got), len(want))
		}
	}
}
