package compaction_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestFilesThatOthersHaveClusteredAreLeftToThem(t *testing.T) {
	for _, key := range []string{"", "id"} {
		t.Run("key="+key, func(t *testing.T) {
			ctx := t.Context()
			d := definition.Options{
				ClusterBy: []string{"id"}, Properties: map[string]string{"delta.enableDeletionVectors": "true"},
			}
			if key != "" {
				d.Properties["deltaskip.keys"] = key
			}
			table := appendMany(t, &storetest.Mem{}, d, 6)
			txn := must(table.Begin(ctx))
			for _, add := range filesOf(t, table)[:3] {
				add.ClusteringProvider = new("liquid")
				txn.Actions = append(txn.Actions, add)
			}
			must(table.Commit(ctx, txn))
			compact := func(o deltaskip.CompactOptions, wantTheirs, wantAll int) {
				t.Helper()
				must(table.Compact(ctx, o))
				files := filesOf(t, table)
				theirs := 0
				for _, f := range files {
					if f.ClusteringProvider != nil {
						theirs++
					}
				}
				if theirs != wantTheirs || len(files) != wantAll {
					t.Fatalf("%d of %d files are theirs", theirs, len(files))
				}
			}
			compact(deltaskip.CompactOptions{}, 3, 4)
			must(table.Delete(ctx, fmt.Sprint("id = ", firstID(t, table))))
			compact(deltaskip.CompactOptions{KeepOrder: true}, 3, 4)
			compact(deltaskip.CompactOptions{Purge: true}, 2, 3)
			must(table.ClusterBy(ctx))
			compact(deltaskip.CompactOptions{}, 0, 1)
		})
	}
}

// firstID returns the least id of a file that another program has clustered.
func firstID(t *testing.T, table *deltaskip.Table) (id int) {
	for _, f := range filesOf(t, table) {
		if _, bounds, _ := strings.Cut(f.Stats, `"minValues":{"id":`); f.ClusteringProvider != nil {
			must(fmt.Sscanf(bounds, "%d", &id))
		}
	}
	return id
}

func TestAKeyThatContradictsTheClusteringIsReported(t *testing.T) {
	for _, c := range []struct {
		key, clusterBy string
		reports        int64
	}{
		{"name", "name", 0}, {"name,tenant", "name", 0}, {"name,tenant", "tenant,name", 0},
		{"name", "serial", 1}, {"name", "name,serial", 1}, {"tenant,name", "name", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			table, reports := createAutomatic(t, &storetest.Mem{}, "64mb", "clustering columns")
			expect := func(when string) {
				t.Helper()
				synctest.Wait()
				if reports.Swap(0) != c.reports {
					t.Errorf("%+v: %s", c, when)
				}
			}
			quiet := must(deltaskip.Open(t.Context(), table.Store(), deltaskip.Options{
				NoMaintenance: true, OnError: func(error) { reports.Add(1) },
			}))
			defer quiet.Close()
			must(quiet.SetProperties(t.Context(), map[string]string{"deltaskip.keys": c.key}))
			must(quiet.ClusterBy(t.Context(), strings.Split(c.clusterBy, ",")...))
			must(quiet.SetProperties(t.Context(), map[string]string{"team": "a"}))
			expect("when it is set")
			appendEachMinute(t, table, 30)
			expect("in the background")
			must(quiet.Compact(t.Context(), deltaskip.CompactOptions{}))
			expect("by Compact")
		})
	}
}
