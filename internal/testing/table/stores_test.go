package table

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type plainWrapper struct{ logstore.Store }

func (w plainWrapper) Unwrap() logstore.Store { return w.Store }

func TestWrappedFolderNoticesAnotherTable(t *testing.T) {
	type before struct{ ID int64 }
	type after struct{ Name string }
	ctx := t.Context()
	dir := t.TempDir()
	folder := must(logstore.OpenLocal(dir))
	defer folder.Close()
	o := deltaskip.Options{NoMaintenance: true, NoChecksums: true}
	old := must(deltaskip.CreateFor[before](ctx, plainWrapper{folder}, deltaskip.Definition{}, o))
	defer old.Close()
	if err := os.RemoveAll(filepath.Join(dir, "_delta_log")); err != nil {
		t.Fatal(err)
	}
	must(deltaskip.CreateFor[after](ctx, folder, deltaskip.Definition{}, o)).Close()
	if c, err := deltaskip.AppendRows(ctx, old, []before{{1}}); err == nil {
		t.Errorf("the old table's rows are version %d of the new one", c.Version)
	}
}

func TestCountersShowRequestsAndRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type row struct{ ID int64 }
		ctx := t.Context()
		var swallowed atomic.Bool
		store := storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
			if strings.HasSuffix(c.Name, ".parquet") && !swallowed.Swap(true) {
				return storetest.Delay(nil)
			}
			return nil
		})
		var counters deltaskip.Counters
		o := deltaskip.Options{NoMaintenance: true, NoChecksums: true}
		o.Commit.Observer = &counters
		table := must(deltaskip.CreateFor[row](ctx, store, deltaskip.Definition{}, o))
		defer table.Close()
		if table.Store() != deltaskip.Store(store) {
			t.Errorf("the table's store is a %T", table.Store())
		}
		if log := deltalog.Open(store, deltalog.Options{}); log.Store() != deltaskip.Store(store) {
			t.Errorf("the log's store is a %T", log.Store())
		}
		calls, requests := store.Calls(), counters.Requests.Load()
		must(deltaskip.AppendRows(ctx, table, []row{{1}}))
		counted := counters.Requests.Load() - requests
		if counted != store.Calls()-calls || counters.Repeats.Load() != 1 || counters.Timeouts.Load() != 0 {
			t.Errorf("%d requests of %d were counted: %s", counted, store.Calls()-calls, &counters)
		}
	})
}
