package lifecycle

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// In each round, another writer makes some commits, and then a job makes one call.
func TestCommitsThatNumberedBatchesRead(t *testing.T) {
	const (
		between = 40 // commits in a round
		few     = 12 // those after the last checksum file, and the job's own
		all     = 1000
	)
	for name, c := range map[string]struct {
		spark        conflict.SparkPolicy
		safe         bool // the store doesn't let Spark overwrite commits
		applications int  // besides the job
		calls        string
		most         []int64 // reads of commits in each round, apart from a few
	}{
		"batches":      {calls: "batch batch batch", most: []int64{all, between, between}},
		"lookups":      {calls: "lookup lookup lookup", most: []int64{all, between, between}},
		"with polls":   {calls: "batch poll batch", most: []int64{all, between, between}},
		"no batches":   {calls: "poll poll", most: []int64{0, 0}},
		"one batch":    {calls: "batch poll poll poll poll", most: []int64{all, between, between, 0, 0}},
		"trusted":      {spark: conflict.TrustSpark, calls: "batch lookup batch", most: []int64{0, 0, 0}},
		"a safe store": {safe: true, calls: "batch lookup batch", most: []int64{0, 0, 0}},
		"unlisted":     {safe: true, applications: 110, calls: "batch batch batch", most: []int64{all, all, between}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				mem := &storetest.Mem{}
				columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
				d := deltaskip.Definition{Properties: map[string]string{"delta.checkpointInterval": "140"}}
				other, err := deltaskip.Create(ctx, mem, columns, d, deltaskip.Options{})
				if err != nil {
					t.Fatal(err)
				}
				defer other.Close()
				first := []deltaskip.Action{logonly.File(0)}
				for i := range c.applications {
					first = append(first, &deltaskip.Txn{AppID: fmt.Sprint(i)})
				}
				mustCommit(t, other, first...)

				var store logstore.Store = sparkMayOverwrite{mem}
				if c.safe {
					store = mem
				}
				var reads atomic.Int64
				store = storetest.Faulty(store, func(call storetest.Call) storetest.Fault {
					if call.Op == storetest.Get && strings.HasSuffix(call.Name, ".json") {
						reads.Add(1)
					}
					return nil
				})
				var job *deltaskip.Table
				var number int64
				for round, call := range strings.Fields(c.calls) {
					for range between {
						number++
						mustCommit(t, other, &deltaskip.Txn{AppID: "other", Version: number})
						time.Sleep(time.Second) // for its checksum file
					}
					time.Sleep(2 * time.Minute)
					reads.Store(0)
					if job == nil {
						var o deltaskip.Options
						o.Commit.Spark = c.spark
						if job, err = deltaskip.Open(ctx, store, o); err != nil {
							t.Fatal(err)
						}
						defer job.Close()
					}
					switch call {
					case "batch":
						mustCommit(t, job, &deltaskip.Txn{AppID: "job", Version: number})
					case "lookup":
						if last, err := job.LastBatch(ctx, "other"); err != nil || last.Version != number {
							t.Fatalf("the last batch is %+v: %v", last, err)
						}
					default:
						if err := job.Refresh(ctx); err != nil {
							t.Fatal(err)
						}
					}
					if n := reads.Load(); n > c.most[round]+few {
						t.Errorf("round %d read %d commits", round, n)
					}
				}
			})
		})
	}
}

func mustCommit(t *testing.T, table *deltaskip.Table, actions ...deltaskip.Action) {
	t.Helper()
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = actions
	if _, err := table.Commit(t.Context(), txn); err != nil {
		t.Fatal(err)
	}
}
