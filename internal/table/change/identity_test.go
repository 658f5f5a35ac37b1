package change_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// identityTable creates a table with the columns id, which is GENERATED ALWAYS and NOT NULL, k and x.
func identityTable(t *testing.T, store logstore.Store, start, step int64, d deltaskip.Definition) *deltaskip.Table {
	t.Helper()
	id := arrow.Field{Name: "id", Type: bigint, Metadata: arrow.MetadataFrom(map[string]string{
		"delta.identity.start": fmt.Sprint(start), "delta.identity.step": fmt.Sprint(step),
		"delta.identity.allowExplicitInsert": "false",
	})}
	s := arrow.NewSchema([]arrow.Field{id, {Name: "k", Type: bigint}, {Name: "x", Type: bigint, Nullable: true}}, nil)
	table, err := deltaskip.Create(t.Context(), store, s, d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// keyed returns rows that have only the column k.
func keyed(t *testing.T, keys ...int64) arrow.RecordBatch {
	var rows []string
	for _, k := range keys {
		rows = append(rows, fmt.Sprintf(`{"k":%d}`, k))
	}
	return parse(t, "["+strings.Join(rows, ",")+"]", "k", bigint)
}

// streamThen yields a batch, and then calls after.
func streamThen(batch arrow.RecordBatch, after func()) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		if yield(batch, nil) {
			after()
		}
	}
}

var markInSchema = regexp.MustCompile(`"delta.identity.highWaterMark":(-?\d+)`)

// identities returns the ids by k. It checks that they differ, and that the mark covers them.
func identities(t *testing.T, table *deltaskip.Table, step int64) map[int64]int64 {
	t.Helper()
	ids := map[int64]int64{}
	taken := map[int64]bool{}
	for r, err := range deltaskip.ScanRows[struct{ ID, K int64 }](t.Context(), table, deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		mark, _ := strconv.ParseInt(markInSchema.FindStringSubmatch(table.Head().Metadata.SchemaString)[1], 10, 64)
		if taken[r.ID] || r.ID != mark && r.ID > mark == (step > 0) {
			t.Errorf("id %d is repeated, or beyond the mark %d", r.ID, mark)
		}
		ids[r.K] = r.ID
		taken[r.ID] = true
	}
	return ids
}

type insertRoute = func(context.Context, *deltaskip.Table, arrow.RecordBatch) error

func errorOf[T any](_ T, err error) error { return err }

func insertInTransaction(o deltaskip.ChangeOptions, upserts bool) insertRoute {
	return func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf(table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
			if upserts {
				return errorOf(tx.Upsert(ctx, rows, "k"))
			}
			return tx.Append(ctx, rows)
		}))
	}
}

var insertRoutes = map[string]insertRoute{
	"append": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf(table.Append(ctx, rows))
	},
	"stream": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf(table.AppendStream(ctx, deltaskip.AppendOptions{}, streamThen(rows, func() {})))
	},
	"collector": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf((&deltaskip.Collector{Table: table, MaxDelay: -1}).Append(ctx, "", 0, rows))
	},
	"upsert": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf(table.Upsert(ctx, rows, "k"))
	},
	"insert only": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		return errorOf(table.UpsertWith(ctx, deltaskip.UpsertOptions{Keys: []string{"k"}, InsertOnly: true}, rows))
	},
	"overwrite": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		k := rows.Column(int(rows.NumCols()) - 1)
		where := fmt.Sprintf("k IN (%s, %s)", k.ValueStr(0), k.ValueStr(k.Len()-1))
		return errorOf(table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: where}, streamThen(rows, func() {})))
	},
	"merge": func(ctx context.Context, table *deltaskip.Table, rows arrow.RecordBatch) error {
		sql := "MERGE INTO t USING s ON t.k = s.k WHEN NOT MATCHED THEN INSERT "
		if rows.Schema().HasField("id") {
			return errorOf(table.Merge(ctx, sql+"(id, k) VALUES (s.id, s.k)", rows))
		}
		return errorOf(table.Merge(ctx, sql+"(k) VALUES (s.k)", rows))
	},
	"append in a transaction": insertInTransaction(deltaskip.ChangeOptions{}, false),
	"upsert in a transaction": insertInTransaction(deltaskip.ChangeOptions{}, true),
	"append in a sandbox":     insertInTransaction(inFiles, false),
	"upsert in a sandbox":     insertInTransaction(inFiles, true),
}

func TestEachRouteGeneratesIdentities(t *testing.T) {
	for name, insert := range insertRoutes {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			table := identityTable(t, &storetest.Mem{}, 10, -5, ways["vectors"])
			withNulls := parse(t, `[{"k":3},{"k":4}]`, "id", bigint, "k", bigint)
			err := errors.Join(
				insert(ctx, table, keyed(t, 1, 2)), insert(ctx, table, withNulls), insert(ctx, table, keyed(t, 5)))
			if err != nil {
				t.Fatal(err)
			}
			err = insert(ctx, table, parse(t, `[{"k":6},{"id":77,"k":7}]`, "id", bigint, "k", bigint))
			if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Row != 1 || bad.Column != "id" {
				t.Errorf("a row has brought its own value: %v", err)
			}
			ids := identities(t, table, -5)
			for k := int64(1); k <= 5; k++ {
				if id, found := ids[k]; !found || id%5 != 0 || id > 10 || k > 1 && id >= ids[k-1] {
					t.Fatalf("the ids are %v", ids)
				}
			}
		})
	}
}

func TestIdentitiesOverflowWithAnError(t *testing.T) {
	for _, step := range []int64{2, -2} {
		start := int64(math.MaxInt64) * (step / 2)
		table := identityTable(t, &storetest.Mem{}, start-2*step, step, deltaskip.Definition{})
		for _, tt := range []struct {
			keys []int64
			fits bool
		}{{[]int64{1, 2, 3, 4}, false}, {[]int64{1, 2}, true}, {[]int64{3}, true}, {[]int64{4}, false}} {
			_, err := table.Append(t.Context(), keyed(t, tt.keys...))
			if (err == nil) != tt.fits || err != nil && !strings.Contains(err.Error(), "overflow") {
				t.Errorf("step %d, keys %v: %v", step, tt.keys, err)
			}
		}
		if ids := identities(t, table, step); ids[3] != start {
			t.Errorf("step %d: the ids are %v", step, ids)
		}
	}
}

func TestReplacedRowsKeepTheirIdentity(t *testing.T) {
	ctx := t.Context()
	table := identityTable(t, &storetest.Mem{}, 1, 1, ways["vectors"])
	upsert := func(key, rows string) error {
		o := deltaskip.UpsertOptions{Keys: []string{key}}
		o.Files.Allocator = arrowtest.Allocator(t)
		return errorOf(table.UpsertWith(ctx, o, parse(t, rows, "id", bigint, "k", bigint, "x", bigint)))
	}
	err := errors.Join(
		errorOf(table.Append(ctx, keyed(t, 11, 12, 13, 14))),
		upsert("k", `[{"k":11,"x":1},{"id":2,"k":12,"x":2}]`),
		upsert("id", `[{"id":3,"k":23,"x":3}]`),
		errorOf(table.UpdateExpr(ctx, "k = 14", deltaskip.Assign("x = 4"))),
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{upsert("k", `[{"id":2,"k":11}]`), upsert("id", `[{"id":9,"k":9}]`)} {
		if err == nil || !strings.Contains(err.Error(), "GENERATED ALWAYS") {
			t.Errorf("a row has brought a new value: %v", err)
		}
	}
	checkRows(t, table, "1 11 1", "2 12 2", "3 23 3", "4 14 4")
}

func TestRacingWritersGiveNoIdentityTwice(t *testing.T) {
	const handles, rounds = 3, 3
	for _, shared := range []string{"false", "true"} {
		store := &storetest.Mem{}
		d := with(ways["vectors"], conflict.SharedVersionsProperty, shared)
		var table *deltaskip.Table
		var writers sync.WaitGroup
		var total int64
		for range handles {
			table = identityTable(t, store, 1, 3, d)
			for name, insert := range insertRoutes {
				own, first := table, total
				total += 2 * rounds
				writers.Go(func() {
					for k := first; k < first+2*rounds; k += 2 {
						if err := insert(t.Context(), own, keyed(t, k, k+1)); err != nil {
							t.Errorf("%s: %v", name, err)
						}
					}
				})
			}
		}
		writers.Wait()
		if ids := identities(t, table, 3); int64(len(ids)) != total {
			t.Errorf("%d rows, want %d", len(ids), total)
		}
	}
}

func TestReservationsGetRareAndDisturbNoWriter(t *testing.T) {
	const appends = 64
	ctx := t.Context()
	store := &storetest.Mem{}
	table := identityTable(t, store, 1, 1, deltaskip.Definition{})
	other := identityTable(t, store, 1, 1, deltaskip.Definition{})
	rival := func() {
		for k := range int64(appends) {
			if _, err := other.Append(ctx, keyed(t, k)); err != nil {
				t.Error(err)
			}
		}
	}
	// The new column is derived from metadata whose mark is out of date by the time of the commit.
	wider := parse(t, `[{"k":-1,"y":1}]`, "k", bigint, "y", bigint)
	done, err := table.AppendStream(ctx, deltaskip.AppendOptions{AddColumns: true}, streamThen(wider, rival))
	if err != nil || done.Version > appends+10 {
		t.Fatalf("version %d, %v", done.Version, err)
	}
	if ids := identities(t, table, 1); ids[-1] != 1 || ids[appends-1] != appends+1 {
		t.Errorf("the ids are %v", ids)
	}
}

// takeMarkBack commits another mark, as Spark's SYNC IDENTITY may.
func takeMarkBack(t *testing.T, store logstore.Store, to int64) {
	head, err := deltalog.Open(store, deltalog.Options{}).Head(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	m := *head.Metadata
	m.SchemaString = markInSchema.ReplaceAllString(m.SchemaString, fmt.Sprint(`"delta.identity.highWaterMark":`, to))
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(head.Version+1), action.Append(nil, &m)); err != nil {
		t.Fatal(err)
	}
}

func TestReservedIdentitiesEndIfTheMarkGoesBack(t *testing.T) {
	for name, insert := range insertRoutes {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			store := &storetest.Mem{}
			table := identityTable(t, store, 1, 1, ways["vectors"])
			err := errors.Join(errorOf(table.Append(ctx, keyed(t, 1, 2))), errorOf(table.Append(ctx, keyed(t, 3))))
			takeMarkBack(t, store, 3) // the table has reserved 4 and 5
			other := identityTable(t, store, 1, 1, ways["vectors"])
			err = errors.Join(err, errorOf(other.Append(ctx, keyed(t, 4, 5, 6))), insert(ctx, table, keyed(t, 7, 8)))
			if ids := identities(t, table, 1); err != nil || len(ids) != 8 {
				t.Errorf("%v, %v", ids, err)
			}
		})
	}
}

// The mark goes back to where it was when the append began.
func TestRowsAreRedoneIfTheirReservationIsUndone(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table := identityTable(t, store, 1, 1, deltaskip.Definition{})
	_, err := table.Append(ctx, keyed(t, 1))
	stream := streamThen(keyed(t, 2), func() { takeMarkBack(t, store, 1) })
	err = errors.Join(err, errorOf(table.AppendStream(ctx, deltaskip.AppendOptions{}, stream)))
	if ids := identities(t, table, 1); err != nil || len(ids) != 2 {
		t.Errorf("%v, %v", ids, err)
	}
}

func TestIdentitiesAreReservedDuringAPause(t *testing.T) {
	for name, insert := range insertRoutes {
		if name == "append" || name == "overwrite" {
			table := identityTable(t, &storetest.Mem{}, 1, 1, deltaskip.Definition{})
			err := table.Pause(t.Context(), func(ctx context.Context) error { return insert(ctx, table, keyed(t, 1)) })
			if ids := identities(t, table, 1); err != nil || ids[1] != 1 {
				t.Errorf("%s: %v, %v", name, ids, err)
			}
		}
	}
}
