package table

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An upsert fails, and so does deleting its files. The goroutine that serves all upserts reports the second failure.
func TestOnErrorMayCallTheTable(t *testing.T) {
	for name, tt := range map[string]struct {
		call func(*testing.T, *deltaskip.Table)
		rows string
	}{
		"Upsert": {func(t *testing.T, table *deltaskip.Table) {
			must(table.Upsert(t.Context(), user(t, 2, "reported"), "id"))
		}, "1 a, 2 reported, 3 c"},
		"Close": {func(_ *testing.T, table *deltaskip.Table) { table.Close() }, "1 a, 2 b, 3 c"},
		"panic": {func(*testing.T, *deltaskip.Table) { panic("in OnError") }, "1 a, 2 b, 3 c"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &storetest.Mem{}
				usersTable(t, store, "true").Close()
				var table *deltaskip.Table
				var healthy atomic.Bool
				var reported sync.WaitGroup
				reported.Add(1)
				faulty := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
					if !healthy.Load() && (c.Op == storetest.Delete && strings.HasSuffix(c.Name, ".parquet") ||
						strings.HasSuffix(c.Name, "03.json") && c.Op == storetest.PutIfAbsent) {
						return storetest.Fail(logstore.ErrDenied)
					}
					return nil
				})
				table = must(deltaskip.Open(t.Context(), faulty, deltaskip.Options{OnError: func(error) {
					if !healthy.Swap(true) {
						defer reported.Done()
						tt.call(t, table)
					}
				}}))
				defer table.Close()
				if _, err := table.Upsert(t.Context(), user(t, 1, "x"), "id"); err == nil {
					t.Fatal("the upsert has succeeded")
				}
				reported.Wait()
				if got := strings.Join(contents(t, store), ", "); got != tt.rows {
					t.Errorf("the table has %s", got)
				}
			})
		})
	}
}
