package faults

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// keepStoppedTimers imitates a busy program. The runtime drops a stopped timer only if it is the next one due, or if a
// quarter of all timers are stopped.
func keepStoppedTimers() (release func()) {
	var timers []*time.Timer
	for range 1000 {
		timers = append(timers, time.AfterFunc(time.Hour, func() {}))
	}
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	return func() {
		close(done)
		for _, t := range timers {
			t.Stop()
		}
	}
}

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
		"a context that outlives the table": func(store logstore.Store, o deltaskip.Options) error {
			lasting, cancel := context.WithTimeout(ctx, time.Hour)
			time.AfterFunc(time.Hour, cancel)
			t := must(deltaskip.Open(lasting, store, o))
			defer t.Close()
			must(t.Append(lasting, spread(5)))
			must(t.Upsert(lasting, spread(1), "id", "p"))
			must((&deltaskip.Collector{Table: t}).Append(lasting, "source", 1, spread(6)))
			must(t.Count(lasting, deltaskip.Query{}))
			must(t.Compact(lasting, deltaskip.CompactOptions{}))
			return nil
		},
		"a committer that is only dropped": func(store logstore.Store, o deltaskip.Options) error {
			c := must(conflict.NewCommitter(ctx, deltalog.Open(store, o.Log), conflict.CommitOptions{}))
			_, err := c.Commit(ctx, filling(c))
			return err
		},
	}
	maps.Copy(jobs, atomicJobs)
	maps.Copy(jobs, splittingJobs)
	shared := conflict.NewSharedLimit(0, 0)
	for i, name := range slices.Sorted(maps.Keys(jobs)) {
		for j, overwritten := range []bool{false, true} { // such a store is a struct, and no pointer
			if !allcases.Includes(2, i+j) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				checkReleased(t, spreadWorld, func(t *testing.T, w *world) {
					w.overwritten = overwritten
					o := quiet
					o.Commit.SharedLimit = shared
					if err := jobs[name](w.connect(), o); err != nil {
						t.Fatal(err)
					}
				})
			})
		}
	}
	runtime.KeepAlive(shared)
}

func TestNothingKeepsTheStoreAfterARefusal(t *testing.T) {
	const limit = 1000
	for name, run := range atomicJobs {
		t.Run(name, func(t *testing.T) {
			checkReleased(t, spreadWorld, func(t *testing.T, w *world) {
				checkRefusal(t, run(w.connect(), limitedTo(limit)), limit)
			})
		})
	}
}

func TestNothingKeepsTheStoreAfterConcurrentCalls(t *testing.T) {
	const calls = 24
	for name, open := range joiningRoutes {
		for _, processes := range []int{1, 6} {
			create := func() *world {
				w := &world{files: &storetest.Mem{}, trip: 20 * time.Millisecond}
				w.properties = map[string]string{conflict.SharedVersionsProperty: fmt.Sprint(processes > 1)}
				w.create()
				return w
			}
			t.Run(fmt.Sprintf("%s/processes=%d", name, processes), func(t *testing.T) {
				checkReleased(t, create, func(t *testing.T, w *world) {
					var running sync.WaitGroup
					for process := range processes {
						write, close := open(w.connect(), quiet)
						defer close()
						for id := int64(process); id < calls; id += int64(processes) {
							running.Go(func() {
								if err := write(id, padding(id, 0)); err != nil {
									t.Error(err)
								}
							})
						}
					}
					running.Wait()
				})
			})
		}
	}
}

// checkReleased fails if the files of a world are still in memory after its use.
func checkReleased(t *testing.T, create func() *world, use func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		defer keepStoppedTimers()()
		w := create()
		files := weak.Make(w.files)
		use(t, w)
		synctest.Wait()
		runtime.GC() // pools take two collections
		runtime.GC()
		if files.Value() != nil {
			t.Error("the store is still alive")
		}
	})
}
