package views

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Each of these keeps all paths.
var harmlessWriters = map[string]checkpointWriter{
	"deltaskip":      {},
	"Spark":          {library: sparkLibrary},
	"Spark in parts": {library: sparkLibrary, form: checkpoint.WriteOptions{Parts: 3}},
	"Spark with V2":  {library: sparkLibrary, form: checkpoint.WriteOptions{V2: true}},
	"delta-rs 1.0":   {library: "parquet-rs version 55.0.0"},
}

const (
	sparkLibrary = "parquet-mr version 1.16.0"
	newDeltaRS   = `"clientVersion":"delta-rs.0.27.0"` // the crate of the time of 1.1
)

// tableFor is like [tableWithSpace], for a form of checkpoints.
func tableFor(t *testing.T, w checkpointWriter) logstore.Store {
	if !w.form.V2 {
		return tableWithSpace(t)
	}
	store := &storetest.Mem{}
	d := deltaskip.Definition{Properties: map[string]string{"delta.checkpointPolicy": "v2"}}
	must(deltaskip.CreateFor[row](t.Context(), store, d, deltaskip.Options{})).Close()
	writeCommit(t, store, 1, unknown, withSpace, row{1}, row{2})
	return store
}

func TestHarmlessCheckpointRerunsNoTransaction(t *testing.T) {
	for name, w := range harmlessWriters {
		run(t, name, func(t *testing.T) {
			ctx := t.Context()
			store := tableFor(t, w)
			table := open(t, store)
			runs := 0
			must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
				must(tx.Delete(ctx, "ID = 1"))
				runs++
				for version := int64(2); version <= 3 && runs == 1; version++ {
					writeCommit(t, store, version, newDeltaRS, "plain", row{version + 6})
					w.write(t, store, version)
					check(table.Refresh(ctx))
				}
				return nil
			}))
			if runs != 1 {
				t.Errorf("%d runs", runs)
			}
			wantIDs(t, open(t, store), 2, 8, 9)
		})
	}
}

// All callers share one read of a footer. A reload of the index, or a lookup of paths, would open the file again.
func TestHarmlessCheckpointCostsOneFooter(t *testing.T) {
	for name, w := range harmlessWriters {
		run(t, name, func(t *testing.T) {
			store := tableFor(t, w)
			var mu sync.Mutex
			opened := map[string]int{}
			g := openCommitter(t, storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
				mu.Lock()
				defer mu.Unlock()
				if c.Op == storetest.Open && strings.HasSuffix(c.Name, ".parquet") {
					opened[c.Name]++
				}
				return nil
			}))
			txn := removal(t, g.Index(), "ID <= 2")
			const checkpoints = 3
			for i := range int64(checkpoints) {
				writeCommit(t, store, 2+i, newDeltaRS, "plain", row{7 + i})
				w.write(t, store, 2+i)
				time.Sleep(time.Second)
				var callers sync.WaitGroup
				for range 4 {
					callers.Go(func() { removal(t, g.Index(), "ID <= 2") })
				}
				callers.Wait()
			}
			must(g.Commit(t.Context(), txn))
			g.Close()
			for name, times := range opened {
				if times > 1 || len(opened) > checkpoints {
					t.Errorf("%s is one of %d files, and was opened %d times", name, len(opened), times)
				}
			}
			wantIDs(t, open(t, store), 7, 8, 9)
		})
	}
}

// An old delta-rs writes only a checkpoint, and later ones copy its paths. The table has seen some of them.
func TestRespellingIsInherited(t *testing.T) {
	for seed := range uint64(12) {
		run(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			ctx := t.Context()
			random := rand.New(rand.NewPCG(seed, 0))
			store := tableWithSpace(t)
			table := open(t, store)
			wantIDs(t, table, 1, 2)
			respelled := 2 + random.Int64N(3)
			for version := int64(2); version <= 5; version++ {
				writeCommit(t, store, version, unknown, "plain", row{version + 4})
				if random.IntN(2) == 0 {
					must(table.Count(ctx, deltaskip.Where("ID = 1")))
				}
				if version == respelled {
					respell(t, store, version)
				} else {
					harmlessWriters["Spark"].write(t, store, version)
				}
			}
			time.Sleep(noticed)
			must(table.Delete(ctx, "ID = 1"))
			wantIDs(t, open(t, store), 2, 6, 7, 8, 9)
		})
	}
}

func TestRespellingCheckpointIsCleanedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := tableWithSpace(t)
		table := open(t, store)
		wantIDs(t, table, 1, 2)
		writeCommit(t, store, 2, unknown, "plain", row{8})
		writeCommit(t, store, 3, unknown, "plain", row{9})
		check(table.Refresh(ctx))
		respell(t, store, 2)
		harmlessWriters["Spark"].write(t, store, 3)
		for e, err := range store.List(ctx, deltalog.Dir, "") {
			if must(e, err).Name < strings.TrimSuffix(deltalog.CommitName(3), ".json") {
				check(store.Delete(ctx, e.Name))
			}
		}
		must(table.Delete(ctx, "ID = 1"))
		wantIDs(t, open(t, store), 2, 8, 9)
	})
}
