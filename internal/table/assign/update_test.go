package assign_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newTable creates a table with the columns in ddl, and a file for each text of JSON objects. It also returns a second
// Table on the same store. Neither has a time zone.
func newTable(t *testing.T, ddl string, properties map[string]string, files ...string) (_, rival *deltaskip.Table) {
	columns := must(schema.ToArrow(must(schema.ParseType("struct<" + ddl + ">")).Nested.Fields))
	return newTableOf(t, columns, properties, files...)
}

func newTableOf(
	t *testing.T, columns *arrow.Schema, properties map[string]string, files ...string,
) (_, rival *deltaskip.Table) {
	store := must(logstore.OpenLocal(t.TempDir()))
	t.Cleanup(func() { _ = store.Close() })
	d := deltaskip.Definition{Properties: properties}
	o := deltaskip.Options{OnError: func(err error) { t.Log(err) }}
	table := must(deltaskip.Create(t.Context(), store, columns, d, o))
	t.Cleanup(func() { table.Close() })
	for _, lines := range files {
		lines = strings.ReplaceAll(lines, "} {", "}\n{")
		batches := records.ReadJSON(strings.NewReader(lines), columns, records.JSONOptions{})
		must(table.AppendStream(t.Context(), deltaskip.AppendOptions{}, batches))
	}
	rival = must(deltaskip.Open(t.Context(), store, o))
	t.Cleanup(func() { rival.Close() })
	return table, rival
}

func expectRows(t *testing.T, table *deltaskip.Table, want int64, where string) {
	t.Helper()
	if got := must(table.Count(t.Context(), deltaskip.Where(where))); got != want {
		t.Errorf("%d rows have %s, want %d", got, where, want)
	}
}

func TestParameters(t *testing.T) {
	const ddl = "id:int,amount:decimal(20,2),f:float,s:string,day:date,at:timestamp,local:timestamp_ntz,l:array<int>"
	lateEvening := time.Date(2026, 1, 31, 23, 30, 0, 0, time.FixedZone("", -5*60*60))
	for _, tt := range []struct {
		set  deltaskip.Assignments
		want string
	}{
		{deltaskip.Assign("amount = amount * ?, s = ?", json.Number("1.1"), "x', id = '7"),
			`amount = 11.06 AND s = "x', id = '7"`},
		{deltaskip.Assign("amount = ?", "123456789012345678.91"), "amount = 123456789012345678.91"},
		{deltaskip.Assign("amount = ?, f = ?", 1.005, 0.1), "amount = 1.01 AND f = 0.1F"},
		{deltaskip.Assign("amount = ?, s = ?", nil, (*string)(nil)), "amount IS NULL AND s IS NULL"},
		{deltaskip.Assign("s = ?", netip.MustParseAddr("10.0.0.1")), "s = '10.0.0.1'"},
		{deltaskip.Assign("l = ?", []int{1, 2}), "l = array(1, 2)"},
		{deltaskip.Assign("s = if(id IN (?), 'in', 'out')", []int{1, 5}), "s = 'in'"},
		{deltaskip.Assign("day = ?, at = ?, local = ?", lateEvening, lateEvening, lateEvening),
			"day = '2026-01-31' AND at = '2026-02-01 04:30:00Z' AND local = TIMESTAMP_NTZ '2026-01-31 23:30:00'"},
	} {
		t.Run(tt.set.SQL, func(t *testing.T) {
			ctx := t.Context()
			table, _ := newTable(t, ddl, nil, `{"id":1,"amount":10.05,"s":"a"} {"id":2} {"id":5,"amount":10.05}`)
			must(table.UpdateExprWith(ctx, "id = ?", tt.set, deltaskip.ChangeOptions{Args: []any{1}}))
			must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, err := tx.UpdateExpr(ctx, "id = ?", tt.set, 5)
				return err
			}))
			expectRows(t, table, 2, "id <> 2 AND "+tt.want)
		})
	}
}

func TestEachRowGetsItsOwnUUID(t *testing.T) {
	const rows = 200 // in each of two files
	lines := strings.Repeat(`{"id":1} `, rows)
	table, _ := newTable(t, "id:int,a:string,b:string", nil, lines, lines)
	must(table.UpdateExpr(t.Context(), "true", deltaskip.Assign("a = uuid(), b = concat(left(uuid(), 36), '')")))
	seen := map[string]bool{}
	type row struct{ A, B string }
	for r, err := range deltaskip.ScanRows[row](t.Context(), table, deltaskip.Query{}) {
		r = must(r, err)
		seen[r.A], seen[r.B] = true, true
	}
	if want := 2 * 2 * rows; len(seen) != want {
		t.Errorf("there are %d values, want %d", len(seen), want)
	}
}

// Invariant 3.
func TestRefusalsNeedNoRow(t *testing.T) {
	table, _ := newTable(t, "id:int,day:date,at:timestamp,s:string,l:array<timestamp>,m:map<string,int>", nil)
	for set, says := range map[string]string{
		"day = at":                     "Options.Zone",
		"at = '2026-01-31 12:00:00'":   "Options.Zone",
		"day = current_date()":         "Options.Zone",
		"s = string(hour(at))":         "Options.Zone",
		"m = map('hour', hour(at))":    "Options.Zone",
		"l = array(day)":               "Options.Zone",
		"id = ?":                       "the number of values is 0",
		"id = cbrt(id)":                "last digits",
		"s = uuid(1)":                  "can't evaluate uuid(1)",
		"id = 1 + sum(id)":             "from each row, so it can't use sum(id)",
		"id = explode(array(1))":       "from each row, so it can't use explode",
		"id = rank() OVER ()":          "from each row, so it can't use a window function",
		"id = day - DATE '2026-01-01'": "use datediff",
		"_metadata.file_name = 'name'": "_metadata",
	} {
		_, err := table.UpdateExpr(t.Context(), "false", deltaskip.Assign(set))
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: the error is %v, want one with %q", set, err, says)
		}
	}
	must(table.UpdateExpr(t.Context(), "true", deltaskip.Assign("at = now(), day = day + 1, m = m, l = array(at)")))
}

func TestErrorInOneFileCommitsNothing(t *testing.T) {
	table, _ := newTable(t, "id:int,n:int", nil, `{"id":1,"n":1}`, `{"id":2,"n":2} {"id":3,"n":0}`, `{"id":4,"n":4}`)
	_, err := table.UpdateExpr(t.Context(), "true", deltaskip.Assign("n = 8 div n"))
	refusal, ok := errors.AsType[*deltaskip.RowError](err)
	if !ok || refusal.Row != 1 || refusal.Column != "n" || predicate.ErrorClass(err) != "DIVIDE_BY_ZERO" {
		t.Errorf("the error is %v, want a division by zero in row 1 of n", err)
	}
	expectRows(t, table, 3, "n = id")
}

// interfering returns options that call f once, before the update commits.
func interfering(f func()) deltaskip.ChangeOptions {
	once := sync.OnceFunc(f)
	return deltaskip.ChangeOptions{Progress: func(deltaskip.ChangeProgress) { once() }}
}

// Invariant 4.
func TestRetrySeesNewRowsAndKeepsItsTime(t *testing.T) {
	ctx := t.Context()
	table, rival := newTable(t, "id:int,n:int,at:timestamp", nil, `{"id":1,"n":1}`, `{"id":2,"n":1}`)
	o := interfering(func() {
		must(rival.UpdateExpr(ctx, "id = 2", deltaskip.Assign("n = n * 10")))
		time.Sleep(20 * time.Millisecond) // some clocks are coarse
	})
	result := must(table.UpdateExprWith(ctx, "true", deltaskip.Assign("n = n + 1, at = current_timestamp"), o))
	if result.Attempts != 2 {
		t.Errorf("the update took %d attempts, want 2", result.Attempts)
	}
	expectRows(t, table, 2, "(id, n) IN ((1, 2), (2, 11))")
	var times []time.Time
	for row, err := range deltaskip.ScanRows[struct{ At time.Time }](ctx, table, deltaskip.Query{}) {
		times = append(times, must(row, err).At)
	}
	if len(slices.CompactFunc(times, time.Time.Equal)) != 1 {
		t.Errorf("the rows have different times: %v", times)
	}
}

func TestRetryFollowsTheSchema(t *testing.T) {
	ctx := t.Context()
	mapped := map[string]string{"delta.columnMapping.mode": "name"}
	table, rival := newTable(t, "a:int,b:int,c:int", mapped, `{"a":1,"b":2,"c":3}`)
	o := interfering(func() { must(rival.DropColumns(ctx, "a")) })
	must(table.UpdateExprWith(ctx, "true", deltaskip.Assign("b = b + c"), o))
	expectRows(t, table, 1, "b = 5 AND c = 3")

	o = interfering(func() { must(rival.RenameColumn(ctx, "c", "d")) })
	_, err := table.UpdateExprWith(ctx, "true", deltaskip.Assign("b = b + c"), o)
	if !strings.HasPrefix(predicate.ErrorClass(err), "UNRESOLVED_COLUMN") {
		t.Errorf("after a rename, the error is %v", err)
	}

	// The Table hasn't seen this name yet.
	must(rival.RenameColumn(ctx, "d", "e"))
	must(table.UpdateExpr(ctx, "true", deltaskip.Assign("b = b + e")))
	expectRows(t, table, 1, "b = 8")
}

func TestRerunOfTransactionFollowsTheSchema(t *testing.T) {
	ctx := t.Context()
	mapped := map[string]string{"delta.columnMapping.mode": "name"}
	table, rival := newTable(t, "a:int,b:int,c:int", mapped, `{"a":1,"b":2,"c":3}`)
	must(rival.RenameColumn(ctx, "c", "d")) // the Table hasn't seen this name yet
	interfere := sync.OnceFunc(func() {
		must(rival.DropColumns(ctx, "a"))
		must(rival.UpdateExpr(ctx, "true", deltaskip.Assign("d = 30")))
	})
	must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
		defer interfere()
		_, err := tx.UpdateExpr(ctx, "true", deltaskip.Assign("b = b + d"))
		return err
	}))
	expectRows(t, table, 1, "b = 32 AND d = 30")

	// Beside a transaction, an update runs as one, too.
	must(rival.RenameColumn(ctx, "d", "e"))
	must(table.Transact(ctx, func(*deltaskip.Tx) error {
		_, err := table.UpdateExpr(ctx, "true", deltaskip.Assign("b = b + e"))
		return err
	}))
	expectRows(t, table, 1, "b = 62")
}

// Invariant 4.
func TestSetterKeepsItsTimeForAnotherSchema(t *testing.T) {
	table, _ := newTable(t, "at:timestamp", nil, "{}")
	set := assign.New("at = now()", nil)
	for _, seconds := range []int64{1, 2} {
		columns := must(schema.Parse(table.Head().Metadata.SchemaString, nil, nil))
		if err := set.Prepare(columns, predicate.Env{Now: time.Unix(seconds, 0)}); err != nil {
			t.Fatal(err)
		}
	}
	for old, err := range table.Scan(t.Context(), deltaskip.Query{}) {
		changed := must(set.Set(t.Context(), must(old, err), nil))
		defer changed.Release()
		if got := changed.Column(0).ValueStr(0); !strings.Contains(got, "00:00:01") {
			t.Errorf("the time is %s, want that of the first schema", got)
		}
	}
}

func TestConcurrentIncrementsAddUp(t *testing.T) {
	const callers = 12
	ctx := t.Context()
	table, rival := newTable(t, "id:int,n:int", nil, `{"id":1,"n":0} {"id":2,"n":0}`)
	set := deltaskip.Assign("n = n + ?", 1)
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			table := []*deltaskip.Table{table, rival}[i%2]
			_, alone := table.UpdateExpr(ctx, "id = 1", set)
			_, twice := table.Transact(ctx, func(tx *deltaskip.Tx) error {
				_, first := tx.UpdateExpr(ctx, "id = 1", set)
				_, second := tx.UpdateExpr(ctx, "true", set)
				return errors.Join(first, second)
			})
			if err := errors.Join(alone, twice); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	expectRows(t, table, 2, fmt.Sprintf("(id, n) IN ((1, %d), (2, %d))", 3*callers, callers))
}

func TestChangeData(t *testing.T) {
	ctx := t.Context()
	table, _ := newTable(t, "id:int,n:int", map[string]string{"delta.enableChangeDataFeed": "true"},
		`{"id":1,"n":3} {"id":2,"n":4}`)
	result := must(table.UpdateExpr(ctx, "id = 1", deltaskip.Assign("n = n * n")))
	type change struct {
		N    int32
		Type string `delta:"_change_type"`
	}
	var got []string
	for c, err := range records.Structs[change](table.Changes(ctx, deltaskip.ChangeQuery{From: result.Version})) {
		got = append(got, fmt.Sprint(must(c, err)))
	}
	slices.Sort(got)
	if want := []string{"{3 update_preimage}", "{9 update_postimage}"}; !slices.Equal(got, want) {
		t.Errorf("the changes are %v, want %v", got, want)
	}
}

func TestVariantsAreKeptCopiedOrErased(t *testing.T) {
	ctx := t.Context()
	v := arrow.Field{Name: "v", Type: extensions.NewDefaultVariantType(), Nullable: true}
	n := arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int32, Nullable: true}
	s := arrow.Field{Name: "s", Type: arrow.StructOf(n, v), Nullable: true}
	table, _ := newTableOf(t, arrow.NewSchema([]arrow.Field{v, s}, nil), nil, `{"v":[1],"s":{"n":1,"v":{"a":2}}}`)
	for _, set := range []string{"v = 1", "v = coalesce(v, s.v)"} {
		_, err := table.UpdateExpr(ctx, "true", deltaskip.Assign(set))
		if err == nil || !strings.Contains(err.Error(), "variant") {
			t.Errorf("%s: the error is %v", set, err)
		}
	}
	must(table.UpdateExpr(ctx, "true", deltaskip.Assign("v = s.v, s = s")))
	for batch, err := range table.Scan(ctx, deltaskip.Query{}) {
		copied := must(batch, err).Column(0)
		if original := batch.Column(1).(*array.Struct).Field(1); !array.Equal(copied, original) {
			t.Errorf("the copy is %v, want %v", copied, original)
		}
	}
	must(table.UpdateExpr(ctx, "true", deltaskip.Assign("v = NULL, s.n = if(v IS NULL, 0, 2)")))
	expectRows(t, table, 1, "v IS NULL AND s.n = 2 AND s.v IS NOT NULL")
}
