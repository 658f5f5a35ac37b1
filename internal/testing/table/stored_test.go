package table

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// storedRows returns rows of the tables in testdata/stored, given their ids and notes.
func storedRows(t *testing.T, table *deltaskip.Table, notes map[int]string) arrow.RecordBatch {
	t.Helper()
	const values = `,"code":"c%[1]d","flag":%[2]t,"tiny":-%[1]d,"small":%[1]d00,"n":%[1]d000,"f":%[1]d.5,` +
		`"d":-%[1]d.25,"price":"%[1]d.99","big":"12345678901234567890%[1]d.0001","day":"2026-01-%02[1]d",` +
		`"at":"2026-01-31T12:00:%02[1]d.000001Z","local":"2026-01-31T08:%02[1]d:00","bytes":"AP8=",` +
		`"tags":["a",null,""],"counts":[{"key":"k","value":%[1]d}],"place":{"city":"Zürich","zip":80%02[1]d}`
	var rows []string
	for _, id := range slices.Sorted(maps.Keys(notes)) {
		site := []string{`"north"`, `"süd/ost"`, `null`}[id%3]
		row := fmt.Sprintf(`{"id":%d,"site":%s,"twice":%d,"note":%s`, id, site, 2*id, notes[id])
		if id%5 != 0 {
			row += fmt.Sprintf(values, id, id%2 == 0)
		}
		rows = append(rows, row+"}")
	}
	snapshot, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	if err := snapshot.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	columns, err := snapshot.Table()
	if err != nil {
		t.Fatal(err)
	}
	s, err := schema.ToArrow(columns.Fields)
	if err != nil {
		t.Fatal(err)
	}
	return rowsOf(t, "["+strings.Join(rows, ",")+"]", s.Fields()...)
}

// Tables that an earlier release wrote open whole, and can be changed.
func TestTablesOfEarlierReleases(t *testing.T) {
	for _, name := range []string{"8696056/clustered", "8696056/partitioned"} {
		t.Run(name, func(t *testing.T) {
			ctx, dir := t.Context(), t.TempDir()
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(nil, os.CopyFS(dir, os.DirFS(filepath.Join(root, "testdata/stored", name))))
			store, err := logstore.OpenLocal(dir)
			must(nil, err)
			defer store.Close()
			table, err := deltaskip.Open(ctx, store, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
			must(nil, err)
			defer table.Close()
			notes := map[int]string{
				1: "null", 3: `"upserted"`, 4: "null", 5: "null", 6: "null", 7: `"updated"`, 9: "null",
				10: `"added"`, 11: `"added"`, 12: `"upserted"`,
			}
			compare := func() {
				t.Helper()
				rows := storedRows(t, table, notes)
				want := make([]string, rows.NumRows())
				for i := range want {
					var values []string
					for _, c := range rows.Columns() {
						values = append(values, c.ValueStr(i))
					}
					want[i] = strings.Join(values, " ")
				}
				slices.Sort(want)
				if got := contents(t, store); !slices.Equal(got, want) {
					t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
			}
			compare()
			if last, err := table.LastBatch(ctx, "feed"); err != nil || last == nil || last.Version != 7 {
				t.Errorf("last batch: %v, %v", last, err)
			}

			notes[13], notes[4] = `"new"`, `"replaced"`
			delete(notes, 9)
			must(table.Append(ctx, storedRows(t, table, map[int]string{13: notes[13]})))
			must(table.Upsert(ctx, storedRows(t, table, map[int]string{4: notes[4]}), "id"))
			must(table.Delete(ctx, "id = 9"))
			must(table.Compact(ctx, deltaskip.CompactOptions{}))
			table.Close() // version 12 is due for a checkpoint
			table, err = deltaskip.Open(ctx, store, deltaskip.Options{})
			must(nil, err)
			defer table.Close()
			compare()
		})
	}
}

// A tenantRow is a row of testdata/stored/587e6f43/keyed.
type tenantRow struct {
	Tenant  []byte
	ID      string
	Balance int64
}

func tenantRowOf(n int) tenantRow {
	return tenantRow{[]byte{byte(n % 3), 0xff}, fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, n))), int64(n)}
}

// keyedBalances are the balances of some rows of that table. It has the rows 0 to 4500, except 8.
var keyedBalances = map[int][]int64{1: {1}, 7: {-7}, 8: nil, 2000: {2000}, 4500: {4500}}

// storedKeyed copies that table into a store, whose files get the ETags that the stored cache knows.
func storedKeyed(t *testing.T) *storetest.Mem { return storedTable(t, "587e6f43/keyed") }

// storedTable copies a table of testdata/stored into a store.
func storedTable(t *testing.T, name string) *storetest.Mem {
	store, files := &storetest.Mem{}, os.DirFS(root+"/testdata/stored/"+name)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return store.Put(t.Context(), name, data)
	})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func checkKeyed(t *testing.T, table *deltaskip.Table, balances map[int][]int64) {
	t.Helper()
	type key struct {
		Tenant []byte
		ID     string
	}
	for n, want := range balances {
		row := tenantRowOf(n)
		keys, err := records.Batch([]key{{row.Tenant, row.ID}})
		if err != nil {
			t.Fatal(err)
		}
		var got []int64
		for row, err := range deltaskip.ScanRows[tenantRow](t.Context(), table, deltaskip.Query{Keys: keys}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, row.Balance)
		}
		keys.Release()
		if !slices.Equal(got, want) {
			t.Errorf("row %d has the balances %v, want %v", n, got, want)
		}
	}
}

// The pause and the claims of an earlier release hold a writer until their leases end, and its sorted files take
// upserts.
func TestKeysAndClaimsOfAnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), storedKeyed(t)
		time.Sleep(time.Until(time.UnixMicro(1798372393222934))) // the name of the last claim
		began := time.Now()
		table := openQuiet(t, store, deltaskip.Options{})
		checkKeyed(t, table, keyedBalances)

		changed := tenantRowOf(2000)
		changed.Balance = 5
		rows := []tenantRow{changed, tenantRowOf(8)}
		if _, err := deltaskip.UpsertRows(ctx, table, rows, "tenant", "id"); err != nil {
			t.Fatal(err)
		}
		if waited := time.Since(began); waited < 20*time.Second || waited > time.Minute {
			t.Errorf("the upsert waited for %s, and the pause had a lease of 20 s", waited)
		}
		for e, err := range store.List(ctx, claims.Dir, "") {
			t.Errorf("the claim %s is left, %v", e.Name, err)
		}
		if _, err := table.Compact(ctx, deltaskip.CompactOptions{Purge: true}); err != nil {
			t.Fatal(err)
		}
		checkKeyed(t, table, map[int][]int64{7: {-7}, 8: {8}, 2000: {5}, 4499: {4499}})
		if n := len(contents(t, store)); n != 4501 {
			t.Errorf("%d rows", n)
		}
	})
}

func TestDiskCacheOfAnEarlierRelease(t *testing.T) {
	// read returns the requests for Parquet files that the lookups of a new process make.
	read := func(dir string) (ofLog, ofRows int) {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(storedKeyed(t))
			cached, err := diskcache.New(store, filepath.Join(dir, "log"), diskcache.Options{Table: "keyed"})
			if err != nil {
				t.Fatal(err)
			}
			defer cached.Close()
			_, sent := store.Trips(func() {
				table := openQuiet(t, cached, deltaskip.Options{CacheDir: filepath.Join(dir, "rows")})
				defer table.Close()
				checkKeyed(t, table, keyedBalances)
			})
			for _, r := range sent {
				if strings.HasSuffix(r.Name, ".checkpoint.parquet") {
					ofLog++
				} else if strings.HasSuffix(r.Name, ".parquet") {
					ofRows++
				}
			}
		})
		return ofLog, ofRows
	}
	stored := t.TempDir()
	if err := os.CopyFS(stored, os.DirFS(root+"/testdata/stored/587e6f43/cache")); err != nil {
		t.Fatal(err)
	}
	coldLog, coldRows := read(t.TempDir())
	if ofLog, ofRows := read(stored); ofLog >= coldLog || ofRows >= coldRows {
		t.Errorf("%d requests for the checkpoint and %d for rows; with an empty cache %d and %d",
			ofLog, ofRows, coldLog, coldRows)
	}
}
