package faults

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// noticed is the time after which every view has been compared with the log.
const noticed = 65 * time.Second

func overwrite(t *testing.T, store logstore.Store, version, id int64) {
	info := fmt.Sprintf(`"timestamp":1,"engineInfo":"Apache-Spark/4.1.0 Delta-Lake/4.1.0","txnId":"%d"`, id)
	writeCommit(t, store, version, info, "spark", row{id})
}

// Replicas write, read or idle, while Spark overwrites recent commits. All of them end up with the table as it is.
func TestReplicasDropOverwrittenCommits(t *testing.T) {
	for seed := range allcases.Share[uint64](1, 3) {
		inStores(t, fmt.Sprint("seed ", seed), func(t *testing.T, store logstore.Store) {
			random := rand.New(rand.NewPCG(seed, 0))
			replicas := []*deltaskip.Table{open(t, store), open(t, store), open(t, store)}
			ids := map[int64]int64{} // by version
			compare := func() {
				for _, table := range replicas {
					wantIDs(t, table, slices.Sorted(maps.Values(ids))...)
				}
			}
			var version int64
			for range 3 {
				for range 3 {
					version++
					ids[version] = version
					upsert(t, replicas[random.IntN(2)], version)
					time.Sleep(time.Duration(random.IntN(40)) * time.Second)
				}
				replicas = append(replicas, open(t, store))
				compare()
				lost := version - random.Int64N(3)
				ids[lost] += 100
				overwrite(t, store, lost, ids[lost])
				time.Sleep(noticed + time.Duration(random.IntN(2))*time.Hour)
				compare()
			}
		})
	}
}

func TestEngineDropsAnOverwrittenCommit(t *testing.T) {
	inStores(t, "committer", func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		overwrite(t, store, 1, 10)
		upsert(t, open(t, store), 2)
		g := openCommitter(t, store)
		old := removalWhere(t, g.Index(), "ID >= 10")
		overwrite(t, store, 1, 500)
		for range noticed / time.Second {
			time.Sleep(time.Second)
			must(g.Index().Begin(ctx))
		}
		if _, err := g.Commit(ctx, old); !errors.Is(err, conflict.ErrCleanedUp) {
			t.Errorf("a transaction that has read the lost commit: %v", err)
		}
		must(g.Commit(ctx, removalWhere(t, g.Index(), "ID >= 10")))
		wantIDs(t, open(t, store), 2)
	})
}

func TestTransactionRunsAgainAfterAnOverwrite(t *testing.T) {
	inStores(t, "table", func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		table := open(t, store)
		upsert(t, open(t, store), 1)
		upsert(t, table, 2)
		runs := 0
		must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
			found := must(tx.Count(ctx, deltaskip.Where("ID = 50")))
			runs++
			if runs == 1 {
				overwrite(t, store, 1, 50)
				time.Sleep(noticed)
			}
			return deltaskip.AppendRowsIn(ctx, tx, []row{{50 + found}})
		}))
		wantIDs(t, open(t, store), 2, 50, 51)
	})
}

func TestCopiedCommitContradictsNothing(t *testing.T) {
	inStores(t, "committer", func(t *testing.T, store logstore.Store) {
		table := open(t, store)
		upsert(t, table, 1)
		upsert(t, table, 2)
		g := openCommitter(t, store)
		txn := removalWhere(t, g.Index(), "ID = 1")
		time.Sleep(noticed)
		text, _, err := store.Get(t.Context(), deltalog.CommitName(1), 1<<20)
		check(err)
		check(store.Put(t.Context(), deltalog.CommitName(1), text))
		must(g.Commit(t.Context(), txn))
	})
}

func TestCommitDecidesAgainstItsChecksumFile(t *testing.T) {
	for _, later := range []time.Duration{0, time.Second} {
		inStores(t, later.String(), func(t *testing.T, store logstore.Store) {
			ctx := t.Context()
			must(open(t, store).SetProperties(ctx, map[string]string{"lost": "true"}))
			synctest.Wait()
			time.Sleep(later)
			overwrite(t, store, 1, 50)
			table := open(t, store)
			upsert(t, table, 50)
			wantIDs(t, table, 50)
			if must(logOf(store).Head(ctx)).Metadata.Enabled("lost") {
				t.Error("the table has a property that no commit has")
			}
			evidence, _, err := store.Get(ctx, strings.Replace(deltalog.CommitName(1), ".json", ".crc", 1), 1<<20)
			if !strings.Contains(string(evidence), "lost") {
				t.Errorf("the checksum file has changed: %v", err)
			}
		})
	}
}

func TestLaterChecksumFileKeepsNoLostCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := create(t, &storetest.Mem{})
		must(open(t, store).SetProperties(t.Context(), map[string]string{"lost": "true"}))
		time.Sleep(time.Second)
		upsert(t, open(t, store), 2)
		overwrite(t, store, 1, 50)
		if must(logOf(store).Head(t.Context())).Metadata.Enabled("lost") {
			t.Error("the table has a property that no commit has")
		}
	})
}
