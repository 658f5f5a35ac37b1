package table

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A process may have only 256 file descriptors.
func TestAnUpsertOpensFewLocalFilesAtOnce(t *testing.T) {
	const files, mostAtOnce = 100, 64
	type row struct{ ID, Day int64 }
	var rows []row
	for i := range int64(files) {
		rows = append(rows, row{i, i})
	}
	synctest.Test(t, func(t *testing.T) {
		local, err := logstore.OpenLocal(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		var opening atomic.Int64
		store := storetest.Faulty(local, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.Open || !strings.HasSuffix(c.Name, ".parquet") {
				return nil
			}
			return func(_ context.Context, do func() error) error {
				defer opening.Add(-1)
				if opening.Add(1) == mostAtOnce+1 {
					t.Errorf("more than %d files are opened at once", mostAtOnce)
				}
				time.Sleep(time.Millisecond)
				return do()
			}
		})
		d := deltaskip.Definition{Keys: []string{"ID"}, PartitionBy: []string{"Day"}}
		for range 2 { // the second table has nothing in its cache
			table, err := deltaskip.CreateFor[row](t.Context(), store, d, deltaskip.Options{NoMaintenance: true})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := deltaskip.UpsertRows(t.Context(), table, rows, "ID"); err != nil {
				t.Error(err)
			}
			table.Close()
		}
	})
}
