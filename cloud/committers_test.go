package cloud

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/cloud/internal/locktable"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ledger"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var (
	committers = flag.Int("committers", 8, "how many committers race in TestCommittersBehindFaults")
	lasting    = flag.Duration("lasting", time.Second, "how long they do")
	seed       = flag.Uint64("seed", 1, "of the faults")
	pause      = flag.Duration("pause", 0, "how long a committer pauses after each transaction")
	share      = flag.Float64("faults", 0.05, "the share of requests that meet one in TestCommittersBehindFaults")
)

// Committers race for one table while their requests fail in many ways. Each acknowledged transaction must be in the
// log exactly once, at the version that was reported. Rejected transactions must not be in the log, and versions must
// have no gaps.
func TestCommittersBehindFaults(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		direct := s.start(t)
		folder := fmt.Sprintf("tables/%d/t", folders.Add(1))
		p, base := behind(t, direct, *seed, *share, allFaults...)
		open := func() logstore.Store { return s.at(t, base, folder) }
		race(t, s.at(t, direct, folder), open, p.count)
	})
	t.Run("file", func(t *testing.T) {
		plain, err := logstore.OpenLocal(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer plain.Close()
		var faults, calls atomic.Int64
		r := rand.New(rand.NewPCG(*seed, 0))
		var mu sync.Mutex
		lost := fmt.Errorf("%w: the answer was lost", logstore.ErrOutcomeUnknown)
		store := storetest.Faulty(plain, func(c storetest.Call) storetest.Fault {
			calls.Add(1)
			mu.Lock()
			defer mu.Unlock()
			if r.Float64() >= *share {
				return nil
			}
			faults.Add(1)
			kinds := []storetest.Fault{storetest.Fail(errors.New("down"))}
			if c.Op == storetest.PutIfAbsent {
				kinds = []storetest.Fault{storetest.Fail(lost), storetest.LoseAnswer(lost), storetest.Retry()}
			}
			return kinds[r.IntN(len(kinds))]
		})
		race(t, plain, func() logstore.Store { return store }, func() (int64, int64) {
			return faults.Load(), calls.Load()
		})
	})
}

// race creates a table in plain and lets committers race for it, each with a store from open. Then it checks the log.
// faults returns how many requests met a fault, and the total number of requests.
func race(t *testing.T, plain logstore.Store, open func() logstore.Store, faults func() (met, of int64)) {
	ctx := context.Background()
	if err := plain.PutIfAbsent(ctx, deltalog.CommitName(0), createTable()); err != nil {
		t.Fatal(err)
	}
	// Every transaction starts from the empty table, because reading a growing log isn't part of this test.
	var empty conflict.Transaction
	snapshot, err := deltalog.Open(plain, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(empty.ReadFrom(snapshot), snapshot.Close()); err != nil {
		t.Fatal(err)
	}
	var (
		told  ledger.Ledger
		group sync.WaitGroup
		begin = time.Now()
	)
	for i := range *committers {
		store := open()
		group.Go(func() {
			log := deltalog.Open(store, deltalog.Options{})
			c, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{SkipProbe: true})
			if err != nil {
				t.Error(err)
				return
			}
			txn := empty
			for n := 0; n == 0 || time.Since(begin) < *lasting; n++ {
				if got, err := told.Commit(ctx, c, &txn, fmt.Sprintf("%d-%d.parquet", i, n)); err == nil {
					txn.ReadVersion = got.Version
				}
				time.Sleep(*pause)
			}
		})
	}
	group.Wait()
	elapsed := time.Since(begin)
	told.Check(t, commitsOf(t, plain))
	met, requests := faults()
	t.Logf("%d committers, seed %d: %s; %d faults in %d requests",
		*committers, *seed, told.Summary(elapsed), met, requests)
}

// at opens a folder through the server at base.
func (s *server) at(t *testing.T, base *url.URL, folder string) *Store {
	t.Helper()
	t.Setenv("STORAGE_EMULATOR_HOST", base.Host)
	store, err := Open(context.Background(), s.table(base, folder))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store
}

func createTable() []byte {
	text := action.Append(nil, &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2})
	text = action.Append(append(text, '\n'), &action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet", Options: map[string]string{}}, PartitionColumns: []string{},
		SchemaString:  `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		Configuration: map[string]string{},
	})
	return append(text, '\n')
}

// commitsOf reads all commits without the code under test. It maps each path to the versions that add it.
func commitsOf(t *testing.T, store logstore.Store) map[string][]int64 {
	t.Helper()
	out := map[string][]int64{}
	next := int64(0)
	for e, err := range store.List(context.Background(), "_delta_log", "") {
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := locktable.CommitVersion(e.Name); !ok {
			continue // other writers add checkpoints and checksums
		}
		if e.Name != deltalog.CommitName(next) {
			t.Fatalf("%s follows version %d", e.Name, next-1)
		}
		data, _, err := store.Get(context.Background(), e.Name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		ledger.Note(out, next, data)
		next++
	}
	return out
}
