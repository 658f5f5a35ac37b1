package table

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type ledgerRow struct {
	ID      string
	Balance int64
	Note    string
}

// ledgerKey returns the key of row n. Keys ascend, and compress about as badly as UUIDs.
func ledgerKey(n int) string {
	return fmt.Sprintf("%08x-%016x", n, rand.NewPCG(uint64(n), 1).Uint64())
}

const ledgerFileRows = 150_000 // two row groups

// ledger returns a table of two files that are sorted by the declared key. The balance of row n is n. Tests share the
// files, and get a store of their own.
func ledger(t testing.TB, properties ...string) *storetest.Mem {
	t.Helper()
	original, err := sortedLedger()
	if err != nil {
		t.Fatal(err)
	}
	store := &storetest.Mem{}
	for e, err := range original.Walk(t.Context(), func(string) bool { return false }) {
		var data []byte
		if err == nil {
			data, _, err = original.Get(t.Context(), e.Name, e.Size)
		}
		if err == nil {
			err = store.Put(t.Context(), e.Name, data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	table := openQuiet(t, store, deltaskip.Options{})
	defer table.Close()
	for _, name := range properties {
		if _, err := table.SetProperties(t.Context(), map[string]string{name: "true"}); err != nil {
			t.Fatal(err)
		}
	}
	return store
}

var sortedLedger = sync.OnceValues(func() (*storetest.Mem, error) {
	ctx, store := context.Background(), &storetest.Mem{}
	d := deltaskip.Definition{
		Properties: map[string]string{"deltaskip.keys": "id", "delta.enableDeletionVectors": "true"},
	}
	table, err := deltaskip.CreateFor[ledgerRow](ctx, store, d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return nil, err
	}
	defer table.Close()
	for file := 0; file < 2 && err == nil; file++ {
		var rows []ledgerRow
		for n := file * ledgerFileRows; n < (file+1)*ledgerFileRows; n++ {
			rows = append(rows, ledgerRow{ledgerKey(n), int64(n), fmt.Sprintf("reference %x", uint32(n)*2654435761)})
		}
		_, err = deltaskip.AppendRows(ctx, table, rows)
	}
	return store, err
})

// openQuiet opens a table that makes no requests in the background.
func openQuiet(t testing.TB, store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	t.Helper()
	o.NoMaintenance = true
	o.NoChecksums = true
	o.OnError = func(err error) { t.Error(err) }
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// checkBalance looks up row n.
func checkBalance(t testing.TB, table *deltaskip.Table, n int, want int64) {
	keys, err := records.Batch([]struct{ ID string }{{ledgerKey(n)}})
	if err != nil {
		t.Error(err)
		return
	}
	defer keys.Release()
	var found []int64
	for row, err := range deltaskip.ScanRows[ledgerRow](t.Context(), table, deltaskip.Query{Keys: keys}) {
		if err != nil {
			t.Error(err)
		}
		found = append(found, row.Balance)
	}
	if !slices.Equal(found, []int64{want}) {
		t.Errorf("row %d has the balances %v, want %d", n, found, want)
	}
}

// reads returns the number of requests for bytes of data files, and these bytes.
func reads(sent []storetest.Request) (requests, bytes int) {
	for _, r := range sent {
		if strings.HasSuffix(r.Name, ".parquet") && (r.Op == storetest.ReadAt || r.Op == storetest.Open) {
			requests++
			bytes += int(r.Bytes)
		}
	}
	return requests, bytes
}

func TestOldRowsCostTheirOwnPages(t *testing.T) {
	const keys, bytesOfARow = 8, 32 << 10
	for _, tt := range []struct {
		name, property string
		partial        bool
	}{
		{name: "upsert"},
		{name: "change data", property: "delta.enableChangeDataFeed"},
		{name: "row ids", property: "delta.enableRowTracking"},
		{name: "partial", partial: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			stored := ledger(t, strings.Fields(tt.property)...)
			synctest.Test(t, func(t *testing.T) {
				store := storetest.Distant(stored)
				table := openQuiet(t, store, deltaskip.Options{})
				change := func(offset int) {
					var rows []ledgerRow
					for i := range keys {
						rows = append(rows, ledgerRow{ID: ledgerKey(i*2*ledgerFileRows/keys + offset), Balance: -1})
					}
					batch, err := records.Batch(rows)
					if err != nil {
						t.Fatal(err)
					}
					defer batch.Release()
					given := batch
					if tt.partial {
						s := arrow.NewSchema(batch.Schema().Fields()[:2], nil)
						given = array.NewRecordBatch(s, batch.Columns()[:2], keys)
						defer given.Release()
					}
					o := deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: tt.partial}
					result, err := table.UpsertWith(t.Context(), o, given)
					if err != nil || result.RowsUpdated != keys {
						t.Fatal(result, err)
					}
				}
				change(20_000)
				trips, sent := store.Trips(func() { change(30_000) })
				if _, bytes := reads(sent); bytes > keys*bytesOfARow || trips > 4 {
					t.Errorf("%d bytes in %d round trips", bytes, trips)
				}
				checkBalance(t, table, 30_000, -1)
				checkBalance(t, table, 30_001, 30_001)
			})
		})
	}
}

func TestRowsWithListsCostTheirOwnPages(t *testing.T) {
	type item struct{ Price, Count int64 }
	type order struct {
		ID     int64
		Tags   []int64
		Items  []item
		Totals map[string]int64
	}
	stored := &storetest.Mem{}
	d := deltaskip.Definition{Properties: map[string]string{
		"deltaskip.keys": "id", "delta.enableDeletionVectors": "true", "delta.enableChangeDataFeed": "true",
	}}
	writer, err := deltaskip.CreateFor[order](t.Context(), stored, d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	random := rand.New(rand.NewPCG(1, 2))
	orders := make([]order, 60_000) // 7 MB
	for n := range orders {
		orders[n] = order{ID: int64(n), Items: []item{{random.Int64(), 1}}, Totals: map[string]int64{"net": int64(n)}}
		for range 10 {
			orders[n].Tags = append(orders[n].Tags, random.Int64())
		}
	}
	if _, err := deltaskip.AppendRows(t.Context(), writer, orders); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{})
		find := func(q deltaskip.Query, n int) {
			var found []order
			for row, err := range deltaskip.ScanRows[order](t.Context(), table, q) {
				if err != nil {
					t.Fatal(err)
				}
				found = append(found, row)
			}
			if !reflect.DeepEqual(found, orders[n:n+1]) {
				t.Errorf("row %d: %v", n, found)
			}
		}
		lookUp := func(n int) {
			keys, err := records.Batch([]struct{ ID int64 }{{int64(n)}})
			if err != nil {
				t.Fatal(err)
			}
			defer keys.Release()
			find(deltaskip.Query{Keys: keys}, n)
		}
		scan := func(n int) { find(deltaskip.Query{Where: fmt.Sprint("id = ", n)}, n) }
		upsert := func(n int) {
			result, err := deltaskip.UpsertRows(t.Context(), table, []order{{ID: int64(n)}}, "id")
			if err != nil || result.RowsUpdated != 1 {
				t.Fatal(result, err)
			}
		}
		upsert(10_000)
		lookUp(15_000)
		const sectionBytes, leaves = 128 << 10, 6
		for _, tt := range []struct {
			name       string
			call       func(n int)
			row, trips int
		}{
			{name: "lookup", call: lookUp, row: 50_000, trips: 2},
			{name: "upsert", call: upsert, row: 40_000, trips: 4},
			{name: "scan", call: scan, row: 30_000, trips: 2},
		} {
			trips, sent := store.Trips(func() { tt.call(tt.row) })
			requests, bytes := reads(sent)
			if trips > tt.trips || requests > leaves || bytes > sectionBytes {
				t.Errorf("%s: %d round trips, %d requests, %d bytes", tt.name, trips, requests, bytes)
			}
		}
		for range 3 { // a page is kept once it has been wanted repeatedly
			lookUp(50_001)
		}
		_, sent := store.Trips(func() { lookUp(50_002) })
		if requests, _ := reads(sent); requests > 0 {
			t.Errorf("%d requests for pages that were read before", requests)
		}
	})
}

func TestANewProcessFindsAKeyWithFewBytes(t *testing.T) {
	stored := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{})
		_, sent := store.Trips(func() { checkBalance(t, table, 77_777, 77_777) })
		if requests, bytes := reads(sent); requests == 0 || requests > 6 || bytes > 256<<10 {
			t.Errorf("%d bytes in %d requests", bytes, requests)
		}
	})
}

func TestALookupInALargeFileGetsTheKeyAndTheRowTogether(t *testing.T) {
	stored := &storetest.Mem{}
	d := deltaskip.Definition{Properties: map[string]string{"deltaskip.keys": "id"}}
	writer, err := deltaskip.CreateFor[ledgerRow](t.Context(), stored, d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	random := rand.NewChaCha8([32]byte{})
	rows := make([]ledgerRow, 150_000) // 17 MB
	for n := range rows {
		var note [110]byte
		_, _ = random.Read(note[:])
		rows[n] = ledgerRow{ledgerKey(n), int64(n), base64.StdEncoding.EncodeToString(note[:])}
	}
	if _, err := deltaskip.AppendRows(t.Context(), writer, rows); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{})
		checkBalance(t, table, 0, 0)
		trips, sent := store.Trips(func() { checkBalance(t, table, 9000, 9000) })
		if requests, _ := reads(sent); trips != 1 || requests > 3 {
			t.Errorf("a lookup takes %d round trips: %v", trips, sent)
		}
		_, sent = store.Trips(func() {
			found, _, err := balances(t.Context(), table, deltaskip.Query{Columns: []string{"balance"}}, idsOf(20_000))
			if err != nil || len(found) != 1 {
				t.Errorf("found %v and %v", found, err)
			}
		})
		if requests, _ := reads(sent); requests != 2 {
			t.Errorf("a lookup of one column makes the requests %v", sent)
		}
	})
}

func TestALookupDoesNotReadALargeCommitAgain(t *testing.T) {
	stored := ledger(t)
	large := map[string]string{"note": strings.Repeat("x", 300<<10)}
	if _, err := openQuiet(t, stored, deltaskip.Options{}).SetProperties(t.Context(), large); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{})
		checkBalance(t, table, 5, 5)
		_, sent := store.Trips(func() { checkBalance(t, table, 6, 6) })
		if slices.ContainsFunc(sent, func(r storetest.Request) bool { return r.Bytes > 1<<10 }) {
			t.Error(sent)
		}
	})
}

func TestLookupsThatWaitTogetherShareRequests(t *testing.T) {
	stored := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{})
		checkBalance(t, table, 0, 0)
		_, sent := store.Trips(func() {
			var callers sync.WaitGroup
			for n := 51_200; n < 51_400; n++ { // in one page of each column
				callers.Go(func() { checkBalance(t, table, n, int64(n)) })
			}
			callers.Wait()
		})
		ofLog := slices.DeleteFunc(slices.Clone(sent), func(r storetest.Request) bool {
			return strings.HasSuffix(r.Name, ".parquet")
		})
		if requests, _ := reads(sent); requests > 3 || len(ofLog) > 4 {
			t.Errorf("%d requests for pages, and for the log %v", requests, ofLog)
		}
	})
}

// TestALookupSeesACommitThatItsPollMayHaveMissed commits while another caller's poll of the log is on its way back.
func TestALookupSeesACommitThatItsPollMayHaveMissed(t *testing.T) {
	stored := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		var late chan struct{}
		table := openQuiet(t, storetest.Faulty(stored, func(c storetest.Call) storetest.Fault {
			if answer := late; answer != nil && strings.HasPrefix(c.Name, "_delta_log") {
				return func(_ context.Context, do func() error) error {
					defer func() { <-answer }()
					return do()
				}
			}
			return nil
		}), deltaskip.Options{})
		checkBalance(t, table, 1, 1)
		late = make(chan struct{})
		var callers sync.WaitGroup
		callers.Go(func() { checkBalance(t, table, 1, 1) })
		synctest.Wait()
		other := openQuiet(t, stored, deltaskip.Options{})
		changed := []ledgerRow{{ID: ledgerKey(2), Balance: -1}}
		if _, err := deltaskip.UpsertRows(t.Context(), other, changed, "id"); err != nil {
			t.Fatal(err)
		}
		callers.Go(func() { checkBalance(t, table, 2, -1) })
		synctest.Wait()
		close(late)
		callers.Wait()
	})
}

func TestTheDiskSavesRequestsAndChangesNoAnswer(t *testing.T) {
	stored := ledger(t)
	dir := filepath.Join(t.TempDir(), "pages")
	// reads looks up rows in a new process, and returns its requests for bytes of data files.
	reads := func(o deltaskip.Options) (requests int) {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(stored)
			table := openQuiet(t, store, o)
			_, sent := store.Trips(func() {
				for n := 0; n < 2*ledgerFileRows; n += 29_000 {
					checkBalance(t, table, n, int64(n))
				}
			})
			requests, _ = reads(sent)
		})
		return requests
	}
	cold := reads(deltaskip.Options{CacheDir: dir})
	// A new process asks once for each file whether it is still the same.
	if warm := reads(deltaskip.Options{CacheDir: dir}); warm != 2 || cold < 10 {
		t.Errorf("%d requests at first, and %d after a restart", cold, warm)
	}
	kept, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(kept) == 0 {
		t.Fatal(kept, err)
	}
	for i, name := range kept {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for at := i; at < len(data); at += 5000 {
			data[at]++
		}
		if err := os.WriteFile(name, data[:len(data)-i%2*len(data)/3], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if damaged := reads(deltaskip.Options{CacheDir: dir}); damaged < 10 {
		t.Errorf("%d requests with a damaged disk", damaged)
	}
	for i := range kept[1:] { // sound segments under the names of others
		if err := errors.Join(os.Rename(kept[i], dir+".swap"), os.Rename(kept[i+1], kept[i]),
			os.Rename(dir+".swap", kept[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	reads(deltaskip.Options{CacheDir: dir})
	reads(deltaskip.Options{CacheDir: dir, MaxDiskBytes: 1, MaxCacheBytes: -1})
}

// Files of two tables may agree in name, size and time, and many stores tell nothing else about them.
func TestTablesThatShareADiskShareNoPages(t *testing.T) {
	stored := ledger(t)
	o := deltaskip.Options{CacheDir: t.TempDir()}
	var id string
	reads := func() (requests int) {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(stored)
			table := openQuiet(t, store, o)
			id = table.Head().Metadata.ID
			_, sent := store.Trips(func() { checkBalance(t, table, 77_777, 77_777) })
			requests, _ = reads(sent)
		})
		return requests
	}
	reads()
	warm := reads()
	for e, err := range stored.List(t.Context(), "_delta_log", "") {
		var data []byte
		if err == nil {
			data, _, err = stored.Get(t.Context(), e.Name, e.Size)
		}
		if err == nil {
			err = stored.Put(t.Context(), e.Name, bytes.ReplaceAll(data, []byte(id), []byte("another")))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if other := reads(); other <= warm {
		t.Errorf("%d requests for the table that has filled the disk, and %d for another", warm, other)
	}
}

func TestATableThatHasOutgrownItsCacheSaysSoOnce(t *testing.T) {
	var said bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&said, nil)))
	for _, declared := range []bool{true, false} {
		table := openQuiet(t, ledger(t), deltaskip.Options{MaxCacheBytes: 2 << 20})
		if !declared {
			if _, err := table.UnsetProperties(t.Context(), "deltaskip.keys"); err != nil {
				t.Fatal(err)
			}
		}
		for range 3 { // no file is sorted by the note
			rows := []ledgerRow{{Note: "reference 5"}}
			if _, err := deltaskip.UpsertRows(t.Context(), table, rows, "note"); err != nil {
				t.Fatal(err)
			}
		}
		if n := strings.Count(said.String(), "deltaskip.keys"); n != 1 && !declared || n != 0 && declared {
			t.Errorf("declared: %t, and the log has %q", declared, said.String())
		}
	}
}

// BenchmarkLookup finds random keys in sorted files whose pages don't fit into the cache.
func BenchmarkLookup(b *testing.B) {
	table := openQuiet(b, ledger(b), deltaskip.Options{MaxCacheBytes: 8 << 20})
	random := rand.New(rand.NewPCG(1, 2))
	b.ReportAllocs()
	for b.Loop() {
		n := random.IntN(2 * ledgerFileRows)
		checkBalance(b, table, n, int64(n))
	}
}

// BenchmarkSmallUpsert replaces one row again and again.
func BenchmarkSmallUpsert(b *testing.B) {
	table := openQuiet(b, ledger(b), deltaskip.Options{})
	b.ReportAllocs()
	for b.Loop() {
		if _, err := deltaskip.UpsertRows(b.Context(), table, []ledgerRow{{ID: ledgerKey(7)}}, "id"); err != nil {
			b.Fatal(err)
		}
	}
}

func TestALookupReadsOnlyItsVectorOfAFileThatTheCacheCannotHold(t *testing.T) {
	stored := ledger(t)
	if result, err := openQuiet(t, stored, deltaskip.Options{}).Delete(t.Context(), "balance % 3 = 1"); err != nil {
		t.Fatal(result, err)
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table := openQuiet(t, store, deltaskip.Options{MaxCacheBytes: 512 << 10})
		checkBalance(t, table, 0, 0)
		_, sent := store.Trips(func() { checkBalance(t, table, 3, 3) })
		var read int64
		for _, r := range sent {
			if strings.HasSuffix(r.Name, ".bin") {
				read += r.Bytes
			}
		}
		const vectorBytes = 3 * 8 << 10 // a bitmap for each 65,536 rows
		if read < vectorBytes || read > vectorBytes+1<<10 {
			t.Errorf("%d bytes for one of two vectors: %v", read, sent)
		}
	})
}
