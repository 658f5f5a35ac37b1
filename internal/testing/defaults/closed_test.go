package defaults

import (
	"maps"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestNothingKeepsTheStoreOfAClosedTable(t *testing.T) {
	jobs := map[string]job{
		"Scan": tableJob(func(t *deltaskip.Table) (any, error) {
			for _, err := range t.Scan(ctx, deltaskip.Where("id = 1")) {
				if err != nil {
					return nil, err
				}
			}
			return nil, nil
		}),
		"sorting": tableJob(func(t *deltaskip.Table) (any, error) {
			must(t.SetProperties(ctx, map[string]string{"deltaskip.keys": "id"}))
			return t.Compact(ctx, deltaskip.CompactOptions{})
		}),
		"a committer that is only dropped": func(store logstore.Store, o deltaskip.Options) error {
			c := must(conflict.NewCommitter(ctx, deltalog.Open(store, o.Log), conflict.CommitOptions{}))
			_, err := c.Commit(ctx, filling(c))
			return err
		},
	}
	maps.Copy(jobs, atomicJobs)
	maps.Copy(jobs, splittingJobs)
	shared := conflict.NewSharedLimit(0, 0)
	for name, run := range jobs {
		for _, overwritten := range []bool{false, true} { // such a store is a struct, and no pointer
			t.Run(name, func(t *testing.T) {
				var files weak.Pointer[storetest.Mem]
				synctest.Test(t, func(t *testing.T) {
					w := spreadWorld()
					w.overwritten = overwritten
					files = weak.Make(w.files)
					o := quiet
					o.Commit.SharedLimit = shared
					if err := run(w.connect(), o); err != nil {
						t.Fatal(err)
					}
					w = nil
					synctest.Wait()
					runtime.GC() // pools take two collections
					runtime.GC()
					if files.Value() != nil {
						t.Error("the store is still alive")
					}
				})
			})
		}
	}
	runtime.KeepAlive(shared)
}
