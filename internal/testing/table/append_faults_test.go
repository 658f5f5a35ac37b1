package table

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An append deletes its files after it has failed. The log must not have them then, whatever became of its requests.
func TestFailedAppendsDeleteNoFileOfTheTable(t *testing.T) {
	errNetwork := errors.New("the network failed")
	errLost := fmt.Errorf("%w: %w", errNetwork, logstore.ErrOutcomeUnknown)
	failed := 0
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			mem := &storetest.Mem{}
			s := arrow.NewSchema([]arrow.Field{idField}, nil)
			if _, err := definition.Create(t.Context(), deltalog.Open(mem, deltalog.Options{}), s,
				definition.Options{}); err != nil {
				t.Fatal(err)
			}
			var mu sync.Mutex
			r := rand.New(rand.NewPCG(seed, 0))
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				mu.Lock()
				defer mu.Unlock()
				if !strings.HasPrefix(c.Name, deltalog.Dir) || !strings.HasSuffix(c.Name, ".json") || r.IntN(3) > 0 {
					return nil
				}
				return []storetest.Fault{
					storetest.Fail(errNetwork), storetest.LoseAnswer(errLost), storetest.Retry(),
				}[r.IntN(3)]
			})
			var programs sync.WaitGroup
			for p := range 2 {
				programs.Go(func() {
					o := deltaskip.Options{NoChecksums: true, NoMaintenance: true, Commit: conflict.GroupOptions{}}
					o.Commit.Budget = time.Second
					table, err := deltaskip.Open(t.Context(), store, o)
					if err != nil {
						return // by a fault
					}
					defer table.Close()
					for i := range 6 {
						ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
						once := deltaskip.AppendOptions{
							Actions: []action.Action{&action.Txn{AppID: fmt.Sprint(p), Version: int64(i / 2)}},
						}
						if _, err := table.AppendWith(ctx, once, rowsOf(t, `[{"id": 1}]`, idField)); err != nil {
							mu.Lock()
							failed++
							mu.Unlock()
						}
						cancel()
					}
				})
			}
			programs.Wait()
			snapshot, err := deltalog.Open(mem, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer snapshot.Close()
			for add, err := range snapshot.Adds(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				if _, _, err := mem.Get(t.Context(), add.Path, 1<<20); err != nil {
					t.Errorf("seed %d: %s is in the table, and gone: %v", seed, add.Path, err)
				}
			}
		})
	}
	if failed == 0 {
		t.Error("no append has failed")
	}
}
