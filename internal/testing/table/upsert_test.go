package table

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// userRows is the schema of the tables in these tests.
var userRows = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
	{Name: "name", Type: arrow.BinaryTypes.String, Nullable: true},
}, nil)

// contents returns the live rows of a table as text, sorted.
func contents(t testing.TB, store logstore.Store) (list []string) {
	t.Helper()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	txn, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
	if err != nil {
		t.Fatal(err)
	}
	reader, err := datafile.NewTable(txn.Protocol, txn.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for read, err := range reader.Read(t.Context(), rows.Source{Table: store}, f.Add, datafile.ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			for i := range int(read.NumRows()) {
				var values []string
				for _, c := range read.Columns() {
					values = append(values, c.ValueStr(i))
				}
				list = append(list, strings.Join(values, " "))
			}
		}
	}
	slices.Sort(list)
	return list
}

func TestUpsert(t *testing.T) {
	withOrder := arrow.NewSchema(append(userRows.Fields(),
		arrow.Field{Name: "lsn", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
		arrow.Field{Name: "gone", Type: arrow.FixedWidthTypes.Boolean, Nullable: true}), nil)
	byID := change.UpsertOptions{Keys: []string{"id"}}
	feed := change.UpsertOptions{Keys: []string{"id"}, OrderBy: "lsn", Deleted: "gone"}
	byName := change.UpsertOptions{
		Keys: []string{"id"}, OrderBy: "name", CompareText: deltaskip.CompareBytes, KeepNewer: true,
	}
	feedByName := byName
	feedByName.Deleted = "gone"
	for _, tt := range []struct {
		name   string
		o      change.UpsertOptions
		schema *arrow.Schema
		rows   string
		want   string
		fails  string
	}{
		{"replaces and inserts", byID, userRows, `[{"id":2,"name":"two"},{"id":9,"name":"nine"}]`,
			"1 a, 2 two, 3 c, 9 nine", ""},
		{"names of columns in any case", change.UpsertOptions{Keys: []string{"ID"}}, userRows, `[{"id":2}]`,
			"1 a, 2 (null), 3 c", ""},
		{"two keys", change.UpsertOptions{Keys: []string{"id", "name"}}, userRows,
			`[{"id":1,"name":"a"},{"id":2,"name":"a"}]`, "1 a, 2 a, 2 b, 3 c", ""},
		{"no rows", byID, userRows, `[]`, "1 a, 2 b, 3 c", ""},
		{"the latest row of a key counts", feed, withOrder,
			`[{"id":1,"name":"new","lsn":7},{"id":1,"name":"old","lsn":6},{"id":1,"name":"none"}]`,
			"1 new, 2 b, 3 c", ""},
		{"of two latest rows, the last counts", feed, withOrder,
			`[{"id":1,"name":"x","lsn":7},{"id":1,"name":"y","lsn":7}]`, "1 y, 2 b, 3 c", ""},
		{"deletes", feed, withOrder,
			`[{"id":1,"lsn":1,"gone":true},{"id":2,"name":"again","lsn":3,"gone":false},{"id":2,"lsn":2,"gone":true},` +
				`{"id":8,"gone":true}]`, "2 again, 3 c", ""},
		{"one key twice", byID, userRows, `[{"id":5},{"id":6},{"id":5}]`, "",
			"row 2, key id = 5: row 0 has the same key"},
		{"a NULL key", byID, userRows, `[{"id":5},{"name":"x"}]`, "", "row 1, key id = NULL"},
		{"a NULL key is inserted", change.UpsertOptions{Keys: []string{"id"}, InsertNullKeys: true}, userRows,
			`[{"name":"x"},{"name":"x"}]`, "(null) x, (null) x, 1 a, 2 b, 3 c", ""},
		{"newer rows stay", byName, userRows,
			`[{"id":1,"name":"Z"},{"id":2,"name":"z"},{"id":3},{"id":4,"name":"d"}]`, "1 a, 2 z, 3 c, 4 d", ""},
		{"newer rows are not deleted", feedByName, withOrder,
			`[{"id":1,"name":"Z","gone":true},{"id":2,"name":"z","gone":true}]`, "1 a, 3 c", ""},
		{"rows that don't change stay", change.UpsertOptions{Keys: []string{"id"}, KeepUnchanged: true}, userRows,
			`[{"id":1,"name":"a"},{"id":2,"name":"x"},{"id":3},{"id":4,"name":"d"}]`, "1 a, 2 x, 3 (null), 4 d", ""},
		{"no such key", change.UpsertOptions{Keys: []string{"key"}}, userRows, `[{"id":5}]`, "",
			"the batch has no column key"},
		{"no keys", change.UpsertOptions{}, userRows, `[{"id":5}]`, "", "needs key columns"},
	} {
		for _, vectors := range []string{"true", "false"} {
			t.Run(tt.name+"/vectors="+vectors, func(t *testing.T) {
				store := &storetest.Mem{}
				table := usersTable(t, store, vectors)
				result, err := table.UpsertWith(t.Context(), tt.o, rowsOf(t, tt.rows, tt.schema.Fields()...))
				if tt.fails != "" {
					if err == nil || !strings.Contains(err.Error(), tt.fails) || table.Head().Version != 2 {
						t.Errorf("%v", err)
					}
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				if got := strings.Join(contents(t, store), ", "); got != tt.want {
					t.Errorf("the table has %s, want %s (%+v)", got, tt.want, result)
				}
			})
		}
	}
}

// usersTable makes a table with rows in two files.
func usersTable(t testing.TB, store logstore.Store, vectors string) *deltaskip.Table {
	t.Helper()
	o := definition.Options{Properties: map[string]string{"delta.enableDeletionVectors": vectors}}
	table, err := deltaskip.Create(t.Context(), store, userRows, o, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	for _, rows := range []string{`[{"id":1,"name":"a"},{"id":2,"name":"b"}]`, `[{"id":3,"name":"c"}]`} {
		if _, err := table.Append(t.Context(), rowsOf(t, rows, userRows.Fields()...)); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

// TestRowsThatDontChangeStay: an upsert of rows that the table has already commits nothing.
func TestRowsThatDontChangeStay(t *testing.T) {
	table := usersTable(t, &storetest.Mem{}, "true")
	o := change.UpsertOptions{Keys: []string{"id"}, KeepUnchanged: true}
	result, err := table.UpsertWith(t.Context(), o,
		rowsOf(t, `[{"id":3,"name":"c"},{"id":1,"name":"a"}]`, userRows.Fields()...))
	if err != nil || result.Version != 2 || table.Head().Version != 2 {
		t.Errorf("%+v, %v", result, err)
	}
	if result, err = table.UpsertWith(t.Context(), o, rowsOf(t, `[{"id":3,"name":"c"},{"id":1,"name":"x"}]`,
		userRows.Fields()...)); err != nil || result.RowsDeleted != 1 || result.RowsInserted != 1 {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestDeleteKeys(t *testing.T) {
	store := &storetest.Mem{}
	table := usersTable(t, store, "true")
	keys := rowsOf(t, `[{"id":1},{"id":1},{"id":3},{"id":7},{}]`, userRows.Field(0))
	result, err := table.DeleteKeys(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(contents(t, store), ", "); got != "2 b" || result.RowsDeleted != 2 {
		t.Errorf("the table has %s, %+v", got, result)
	}
}

// TestRacingUpserts has another writer commit between the work of an upsert and its commit.
func TestRacingUpserts(t *testing.T) {
	upsert := func(rows string) func(t *testing.T, other *deltaskip.Table) {
		return func(t *testing.T, other *deltaskip.Table) {
			if _, err := other.Upsert(t.Context(), rowsOf(t, rows, userRows.Fields()...), "id"); err != nil {
				t.Error(err)
			}
		}
	}
	for _, tt := range []struct {
		name      string
		rows      string
		meanwhile func(t *testing.T, other *deltaskip.Table)
		attempts  int
		want      string
	}{
		{"other keys of the same file", `[{"id":1,"name":"x"}]`, upsert(`[{"id":2,"name":"y"}]`), 1, "1 x, 2 y, 3 c"},
		{"other new keys, between ours", `[{"id":10,"name":"x"},{"id":30,"name":"x"}]`,
			upsert(`[{"id":20,"name":"y"}]`), 1, "1 a, 10 x, 2 b, 20 y, 3 c, 30 x"},
		{"the same key", `[{"id":1,"name":"x"}]`, upsert(`[{"id":1,"name":"y"}]`), 2, "1 x, 2 b, 3 c"},
		{"the same new key", `[{"id":9,"name":"x"}]`, upsert(`[{"id":9,"name":"y"}]`), 2, "1 a, 2 b, 3 c, 9 x"},
		{"a delete of the same key", `[{"id":1,"name":"x"}]`, func(t *testing.T, other *deltaskip.Table) {
			if _, err := other.DeleteKeys(t.Context(), rowsOf(t, `[{"id":1}]`, userRows.Field(0))); err != nil {
				t.Error(err)
			}
		}, 2, "1 x, 2 b, 3 c"},
		{"a delete of a row that was to stay", `[{"id":1,"name":"a"},{"id":3,"name":"x"}]`,
			func(t *testing.T, other *deltaskip.Table) {
				if _, err := other.DeleteKeys(t.Context(), rowsOf(t, `[{"id":1}]`, userRows.Field(0))); err != nil {
					t.Error(err)
				}
			}, 2, "1 a, 2 b, 3 x"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			store := &storetest.Mem{}
			table := usersTable(t, store, "true")
			other, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			var once sync.Once
			o := change.UpsertOptions{
				Keys:          []string{"id"},
				KeepUnchanged: strings.Contains(tt.name, "stay"),
				Progress: func(p change.Progress) {
					if p.FilesDone == p.Files {
						once.Do(func() { tt.meanwhile(t, other) })
					}
				},
			}
			result, err := table.UpsertWith(t.Context(), o, rowsOf(t, tt.rows, userRows.Fields()...))
			if err != nil {
				t.Fatal(err)
			}
			if result.Attempts != tt.attempts {
				t.Errorf("%d attempts, because of %v", result.Attempts, result.Conflicts)
			}
			if got := strings.Join(contents(t, store), ", "); got != tt.want {
				t.Errorf("the table has %s, want %s", got, tt.want)
			}
		})
	}
}

// A hastyClock doesn't wait for long between attempts.
type hastyClock struct{}

func (hastyClock) Now() time.Time { return time.Now() }

func (hastyClock) Sleep(ctx context.Context, _ time.Duration) error {
	time.Sleep(time.Millisecond)
	return ctx.Err()
}

// TestConcurrentUpserts lets writers that don't know of each other upsert and delete overlapping keys, and compact the
// table. Then it applies the same changes to a map, in the order of their versions. The table has to have the same
// rows.
func TestConcurrentUpserts(t *testing.T) {
	seeds := allcases.Share(8, 25)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			store := &storetest.Mem{}
			vectors := []string{"true", "false"}[r.IntN(2)]
			first := usersTable(t, store, vectors)
			type step struct {
				version int64
				ids     []int
				name    string // empty for a delete
			}
			var mu sync.Mutex
			var steps []step
			var writers sync.WaitGroup
			for w := range 4 {
				r := rand.New(rand.NewPCG(uint64(seed), uint64(w+2)))
				table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
				if err != nil {
					t.Fatal(err)
				}
				defer table.Close()
				writers.Go(func() {
					for range 6 {
						if r.IntN(6) == 0 {
							if _, err := table.Compact(t.Context(), deltaskip.CompactOptions{}); err != nil &&
								!errors.Is(err, conflict.ErrConflict) {
								t.Errorf("writer %d: %v", w, err)
							}
							continue
						}
						s := step{ids: r.Perm(12)[:1+r.IntN(4)]}
						if r.IntN(4) > 0 {
							s.name = fmt.Sprintf("v%d", r.IntN(4))
						}
						var rows []string
						for _, id := range s.ids {
							rows = append(rows, fmt.Sprintf(`{"id":%d,"name":"%s","gone":%t}`,
								id, s.name, s.name == ""))
						}
						o := change.UpsertOptions{
							Keys: []string{"id"}, Deleted: "gone", KeepUnchanged: r.IntN(3) == 0,
							Clock: hastyClock{},
						}
						batch := rowsOf(t, "["+strings.Join(rows, ",")+"]", append(userRows.Fields(),
							arrow.Field{Name: "gone", Type: arrow.FixedWidthTypes.Boolean})...)
						result, err := table.UpsertWith(t.Context(), o, batch)
						if err != nil {
							t.Errorf("writer %d: %v", w, err)
							return
						}
						if result.Committed.Version == 0 {
							continue // a delete of keys that the table didn't have
						}
						s.version = result.Version
						mu.Lock()
						steps = append(steps, s)
						mu.Unlock()
					}
				})
			}
			writers.Wait()
			first.Close()
			slices.SortFunc(steps, func(a, b step) int { return int(a.version - b.version) })
			rows := map[int]string{1: "a", 2: "b", 3: "c"}
			for _, s := range steps {
				for _, id := range s.ids {
					if delete(rows, id); s.name != "" {
						rows[id] = s.name
					}
				}
			}
			var want []string
			for id, name := range maps.All(rows) {
				want = append(want, fmt.Sprintf("%d %s", id, name))
			}
			slices.Sort(want)
			if got := contents(t, store); !slices.Equal(got, want) {
				t.Errorf("vectors=%s: the table has\n%s\nwant\n%s\nafter %+v",
					vectors, strings.Join(got, ", "), strings.Join(want, ", "), steps)
			}
		})
	}
}
