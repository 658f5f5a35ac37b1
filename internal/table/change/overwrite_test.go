package change_test

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// streamOf returns a stream that fails the test if it is read twice. Each item is a batch, an error, or a function that
// is called when its turn comes.
func streamOf(t *testing.T, items ...any) iter.Seq2[arrow.RecordBatch, error] {
	read := false
	return func(yield func(arrow.RecordBatch, error) bool) {
		if read {
			t.Error("the stream is read twice")
		}
		read = true
		for _, item := range items {
			batch, _ := item.(arrow.RecordBatch)
			err, _ := item.(error)
			if f, ok := item.(func()); ok {
				f()
			} else if !yield(batch, err) {
				return
			}
		}
	}
}

func wantRows(t *testing.T, store logstore.Store, table *deltaskip.Table, want ...row) {
	t.Helper()
	if got := allRows(t, store, table); !slices.Equal(got, want) {
		t.Errorf("the table has %v, want %v", got, want)
	}
}

func commitOf(t *testing.T, store logstore.Store, version int64) *deltalog.Commit {
	t.Helper()
	commit, err := deltalog.Open(store, deltalog.Options{}).Commit(t.Context(), version)
	if err != nil {
		t.Fatal(err)
	}
	return commit
}

// redefine commits a change of the table's metadata.
func redefine(t *testing.T, table *deltaskip.Table, edit func(*action.Metadata)) {
	t.Helper()
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	m := *txn.Metadata
	m.Configuration = map[string]string{}
	maps.Copy(m.Configuration, txn.Metadata.Configuration)
	edit(&m)
	p, err := feature.ProtocolFor(&m, txn.Protocol)
	if err == nil {
		txn.Actions = []action.Action{p, &m}
		_, err = table.Commit(t.Context(), txn)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestOverwriteReplacesWhatItIsTold(t *testing.T) {
	for _, c := range []struct {
		name       string
		o          deltaskip.OverwriteOptions
		want       []row
		parameters string
	}{
		{
			"all", deltaskip.OverwriteOptions{}, []row{{7, 1, 7}, {8, 4, 8}},
			`{"mode":"Overwrite","partitionBy":"[\"k\"]"}`,
		},
		{
			"where", deltaskip.OverwriteOptions{Where: "x > ?", Args: []any{1}}, []row{{1, 1, 1}, {7, 1, 7}, {8, 4, 8}},
			`{"mode":"Overwrite","partitionBy":"[\"k\"]","predicate":"x > 1"}`,
		},
		{
			"partitions", deltaskip.OverwriteOptions{Partitions: true}, []row{{3, 2, 3}, {7, 1, 7}, {8, 4, 8}},
			`{"isDynamicPartitionOverwrite":"true","mode":"Overwrite","partitionBy":"[\"k\"]"}`,
		},
	} {
		for name, way := range ways {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				store := strictStore{&storetest.Mem{}}
				way.PartitionBy = []string{"k"}
				table := create(t, store, with(way, "delta.enableRowTracking", "true"))
				appendRows(t, table, row{1, 1, 1}, row{2, 1, 2}, row{3, 2, 3})
				before := trackingOf(t, store, table)
				c.o.Files.Allocator = arrowtest.Allocator(t)
				result, err := table.Overwrite(t.Context(), c.o,
					streamOf(t, batchOf(row{7, 1, 7}), batchOf(row{8, 4, 8})))
				if err != nil || result.Version != 2 || result.RowsInserted != 2 ||
					result.RowsDeleted != int64(5-len(c.want)) {
					t.Fatalf("%+v, %v", result, err)
				}
				wantRows(t, store, table, c.want...)
				for id, now := range trackingOf(t, store, table) {
					if was, old := before[id]; old && now != was {
						t.Errorf("row %d had %v, and has %v", id, was, now)
					}
				}
				info := commitOf(t, store, 2).Info
				if got := string(info.Get("operationParameters")); info.Operation() != "WRITE" || got != c.parameters {
					t.Errorf("%s %s", info.Operation(), got)
				}
				checkMetrics(t, store, 2, map[string]string{"numOutputRows": fmt.Sprint(2 + result.RowsCopied)})
				checkFiles(t, store)
			})
		}
	}
}

func TestPartitionsOfEveryTypeAreTold(t *testing.T) {
	for _, c := range []struct {
		typ            arrow.DataType
		replaced, kept string
	}{
		{varchar, `"it's"`, `"IT'S"`}, {varchar, `""`, `"null"`}, {bigint, `null`, `0`},
		{arrow.PrimitiveTypes.Float64, `"NaN"`, `0.1`}, {arrow.PrimitiveTypes.Float32, `0.1`, `0.2`},
		{arrow.FixedWidthTypes.Boolean, `true`, `false`},
		{arrow.FixedWidthTypes.Date32, `"2026-01-31"`, `"2026-02-01"`},
		{&arrow.Decimal128Type{Precision: 9, Scale: 2}, `"1.50"`, `"1.51"`},
		{arrow.FixedWidthTypes.Timestamp_us, `"2026-01-31T00:00:00.000001Z"`, `"2026-01-31T00:00:00Z"`},
		{&arrow.TimestampType{Unit: arrow.Microsecond}, `"2026-01-31 00:00:00.000001"`, `"2026-01-31 00:00:00"`},
	} {
		for _, by := range [][]string{{"p", "q"}, {"q", "p"}} {
			rows := func(text string) arrow.RecordBatch {
				return parse(t, fmt.Sprintf(text, c.replaced, c.kept), "id", bigint, "p", c.typ, "q", bigint)
			}
			table := tableOf(t, rows(`[{"p":%[1]s,"q":1},{"p":%[1]s,"q":2},{"p":%[2]s,"q":1},{"p":%[2]s,"q":2}]`),
				definition.Options{PartitionBy: by})
			result, err := table.Overwrite(t.Context(), deltaskip.OverwriteOptions{Partitions: true},
				streamOf(t, rows(`[{"p":%[1]s,"q":1},{"p":%[2]s,"q":3}]`)))
			if err != nil || result.RowsDeleted != 1 {
				t.Errorf("%s %s by %s: %+v, %v", c.typ, c.replaced, by, result, err)
			}
		}
	}
}

// Invariant 3.
func TestRefusedOverwriteLeavesNothing(t *testing.T) {
	broken := errors.New("the source broke")
	unread := func() { t.Error("the stream is read") }
	good := batchOf(row{7, 1, 7})
	type options = deltaskip.OverwriteOptions
	for _, c := range []struct {
		o     options
		items []any
		want  string
	}{
		{options{Where: "k = 1"}, []any{good, batchOf(row{8, 1, 8}, row{9, 2, 9})},
			"record batch 1, after 1 rows: row 1, the row violates the predicate of the overwrite: k = 1"},
		{options{Where: "k = 1"}, []any{parse(t, `[{"id":1}]`, "id", bigint)}, "violates"},
		{options{}, []any{good, broken}, "the source broke"},
		{options{}, []any{good, func() { panic("in the stream") }}, "in the stream"},
		{options{}, []any{good, nil}, "is nil"},
		{options{}, []any{fmt.Errorf("elsewhere: %w", &conflict.Conflict{Kind: conflict.ConcurrentTransaction})},
			"elsewhere"},
		{options{Confirm: func(r deltaskip.ChangeResult) error { return fmt.Errorf("not %d", r.RowsDeleted) }},
			[]any{good}, "not 1"},
		{options{Confirm: func(deltaskip.ChangeResult) error {
			return fmt.Errorf("elsewhere: %w", &conflict.Conflict{Kind: conflict.ConcurrentAppend})
		}}, []any{good}, "elsewhere"},
		{options{Confirm: func(deltaskip.ChangeResult) error {
			return fmt.Errorf("elsewhere: %w", conflict.ErrOutcomeUnknown)
		}}, []any{good}, "elsewhere"},
		{options{Partitions: true}, []any{unread}, "no partitions"},
		{options{Where: "k = 1", Partitions: true}, []any{unread}, "not both"},
		{options{Args: []any{1}}, []any{unread}, "no predicate"},
		{options{Where: "k = ?"}, []any{unread}, "number of values"},
		{options{Where: "y = 1"}, []any{unread}, "y"},
		{options{Where: "k < unix_seconds(current_timestamp())"}, []any{unread}, "current time"},
		{options{Where: "my_function(k)"}, []any{unread}, "can't be checked"},
	} {
		store := &storetest.Mem{}
		table := create(t, store, ways["vectors"])
		appendRows(t, table, row{1, 1, 1})
		c.o.Files = deltaskip.FileOptions{Allocator: arrowtest.Allocator(t), FileBytes: 1}
		if _, err := table.Overwrite(t.Context(), c.o, streamOf(t, c.items...)); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
		wantRows(t, store, table, row{1, 1, 1})
		checkFiles(t, store)
	}
	table := create(t, &storetest.Mem{}, with(ways["vectors"], "delta.appendOnly", "true"))
	if _, err := table.Overwrite(t.Context(), options{}, streamOf(t, unread)); err == nil ||
		!strings.Contains(err.Error(), "delta.appendOnly") {
		t.Errorf("%v", err)
	}
}

func TestOverwriteByLocalTimeNeedsAZone(t *testing.T) {
	batch := parse(t, `[{"at":"2026-01-31T01:00:00Z"}]`, "at", arrow.FixedWidthTypes.Timestamp_us)
	table := tableOf(t, batch, definition.Options{})
	o := deltaskip.OverwriteOptions{Where: "at >= '2026-01-31'"}
	if _, err := table.Overwrite(t.Context(), o, streamOf(t, batch)); err == nil ||
		!strings.Contains(err.Error(), "Options.Zone") {
		t.Errorf("%v", err)
	}
	o.Where, o.Args = "at >= ?", []any{time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)}
	if result, err := table.Overwrite(t.Context(), o, streamOf(t, batch)); err != nil || result.RowsDeleted != 1 {
		t.Errorf("%+v, %v", result, err)
	}
}

// Invariant 1.
func TestOverwriteReplacesRowsThatArriveMeanwhile(t *testing.T) {
	store := strictStore{&storetest.Mem{}}
	d := with(ways["rewriting"], "delta.enableChangeDataFeed", "true")
	table, other := create(t, store, d), create(t, store, d)
	var confirmed []int64
	o := deltaskip.OverwriteOptions{Where: "k = 1", ReplaceConcurrent: true}
	o.Confirm = func(r deltaskip.ChangeResult) error {
		if confirmed = append(confirmed, r.RowsDeleted); len(confirmed) == 1 {
			appendRows(t, other, row{2, 1, 2}, row{3, 2, 3})
		}
		return nil
	}
	result, err := table.Overwrite(t.Context(), o,
		streamOf(t, batchOf(row{7, 1, 7}), func() { appendRows(t, other, row{1, 1, 1}) }))
	if err != nil || result.Attempts != 2 || !slices.Equal(confirmed, []int64{1, 2}) {
		t.Fatalf("%+v, %v, %v", result, confirmed, err)
	}
	wantRows(t, store, table, row{3, 2, 3}, row{7, 1, 7})
	want := []string{"delete 1 1 1", "delete 2 1 2", "insert 7 1 7"}
	if got := changesOf(t, store, 3); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	checkFiles(t, store)
}

// streamers write a stream to an empty table.
var streamers = map[string]func(*testing.T, *deltaskip.Table, ...any) error{
	"append": func(t *testing.T, table *deltaskip.Table, items ...any) error {
		o := deltaskip.AppendOptions{AddColumns: true, Files: deltaskip.FileOptions{Allocator: arrowtest.Allocator(t)}}
		_, err := table.AppendStream(t.Context(), o, streamOf(t, items...))
		return err
	},
	"overwrite": func(t *testing.T, table *deltaskip.Table, items ...any) error {
		o := deltaskip.OverwriteOptions{AddColumns: true, Where: "id > 0"}
		o.Files.Allocator = arrowtest.Allocator(t)
		_, err := table.Overwrite(t.Context(), o, streamOf(t, items...))
		return err
	},
}

func TestStreamsGrowAndFollowTheDefinition(t *testing.T) {
	point := func(names ...string) arrow.DataType {
		var fields []arrow.Field
		for _, name := range names {
			fields = append(fields, arrow.Field{Name: name, Type: bigint, Nullable: true})
		}
		return arrow.StructOf(fields...)
	}
	for name, write := range streamers {
		for _, mode := range []string{"none", "name"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				store := strictStore{&storetest.Mem{}}
				d := with(definition.Options{PartitionBy: []string{"k"}}, "delta.columnMapping.mode", mode)
				table, other := create(t, store, d), create(t, store, d)
				err := write(t, table, parse(t, `[{"id":1,"k":1}]`, "id", bigint, "k", bigint),
					parse(t, `[{"id":2,"s":{"a":2}}]`, "id", bigint, "s", point("a")),
					func() { // the columns' ids, and their order, are no longer those of the files
						o, batch := deltaskip.AppendOptions{AddColumns: true}, parse(t, `[]`, "t", varchar)
						if _, err := other.AppendWith(t.Context(), o, batch); err != nil {
							t.Error(err)
						}
					},
					parse(t, `[{"ID":3,"s":{"b":3}}]`, "ID", bigint, "s", point("b")))
				if err != nil || table.Head().Version != 2 {
					t.Fatalf("version %d, %v", table.Head().Version, err)
				}
				checkRows(t, table, "1 1 (null) (null) (null)", `2 (null) (null) (null) {"a":2,"b":null}`,
					`3 (null) (null) (null) {"a":null,"b":3}`)
				checkFiles(t, store)
			})
		}
	}
}

func TestStreamsMeetAConstraintThatArrivesMeanwhile(t *testing.T) {
	for name, write := range streamers {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			table, other := create(t, store, ways["vectors"]), create(t, store, ways["vectors"])
			err := write(t, table, batchOf(row{1, 1, 50}), func() {
				redefine(t, other, func(m *action.Metadata) { m.Configuration["delta.constraints.small"] = "x < 10" })
			})
			if _, ok := errors.AsType[*deltaskip.RowError](err); !ok || !strings.Contains(err.Error(), "x < 10") {
				t.Errorf("%v", err)
			}
			wantRows(t, store, table)
			checkFiles(t, store)
		})
	}
}

// A stream that is a hundred times the limit of memory is written as it comes.
func TestStreamsTakeBoundedMemory(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, definition.Options{PartitionBy: []string{"k"}})
	mem := arrowtest.Allocator(t)
	const limit, batches, each = 256 << 10, 256, 4096
	o := deltaskip.AppendOptions{Files: deltaskip.FileOptions{Allocator: mem, MemoryBytes: limit}}
	list, most := make([]row, each), 0
	committed, err := table.AppendStream(t.Context(), o, func(yield func(arrow.RecordBatch, error) bool) {
		for n := range int64(batches) {
			for i := range list {
				list[i] = row{n*each + int64(i), int64(i % 3), n}
			}
			if most = max(most, mem.CurrentAlloc()); !yield(batchOf(list...), nil) {
				return
			}
		}
	})
	if err != nil || committed.Version != 1 || most > 4*limit {
		t.Errorf("version %d, at most %d bytes, %v", committed.Version, most, err)
	}
	checkMetrics(t, store, 1, map[string]string{"numOutputRows": fmt.Sprint(batches * each)})
}

func TestEveryChangeTakesABatchNumber(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, ways["vectors"])
	appendRows(t, table, row{1, 1, 0}, row{2, 2, 0}, row{3, 3, 0})
	ctx := t.Context()
	for i, call := range []func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error){
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			o.Args = []any{1}
			return table.DeleteWith(ctx, "id = ?", o)
		},
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			return table.DeleteWith(ctx, "id = 99", o)
		},
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			o.Args = []any{[]int{2, 3}}
			return table.UpdateWith(ctx, "id IN (?)", plus(1), o)
		},
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			return table.DeleteKeysWith(ctx, parse(t, `[{"id":2}]`, "id", bigint), o)
		},
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			return table.UpsertWith(ctx, deltaskip.UpsertOptions{Keys: byID, Options: o}, batchOf(row{4, 4, 4}))
		},
		func(o deltaskip.ChangeOptions) (deltaskip.ChangeResult, error) {
			return table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "id = 5", Actions: o.Actions},
				streamOf(t, batchOf(row{5, 5, 5})))
		},
	} {
		o := deltaskip.ChangeOptions{Actions: []action.Action{&action.Txn{AppID: "source", Version: int64(i)}}}
		if result, err := call(o); err != nil || result.Version != int64(2+i) {
			t.Errorf("call %d: %+v, %v", i, result, err)
		}
		if _, err := call(o); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("call %d again: %v", i, err)
		}
	}
	wantRows(t, store, table, row{3, 3, 1}, row{4, 4, 4}, row{5, 5, 5})
	checkFiles(t, store)
}
