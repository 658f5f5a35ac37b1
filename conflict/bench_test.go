package conflict

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// disjointWinners returns a log of winners whose files all lie above id 1000, and a loser that reads ids below that.
func disjointWinners(b testing.TB, winners, adds int) (*deltalog.Log, *Transaction) {
	store := &storetest.Mem{}
	for w := range winners {
		var lines []string
		for f := range adds {
			lines = append(lines, add(fmt.Sprintf("part-%05d-%05d.parquet", w, f), ids(1000+f, 2000+f)))
		}
		if err := store.PutIfAbsent(context.Background(), deltalog.CommitName(int64(w)+2),
			[]byte(strings.Join(lines, "\n"))); err != nil {
			b.Fatal(err)
		}
	}
	r := race{
		loser: []string{remove("f"), add("n")},
		reads: func(txn *Transaction) { txn.Reads = []Read{{SQL: "id < 1000"}} },
	}
	return deltalog.Open(store, deltalog.Options{}), r.transaction(b)
}

// BenchmarkCheckMany checks many pending transactions against the same winners.
func BenchmarkCheckMany(b *testing.B) {
	log, txn := disjointWinners(b, 100, 100)
	c, err := NewChecker(log, Options{Mode: Stats})
	if err != nil {
		b.Fatal(err)
	}
	for _, n := range []int{1, 16, 256} {
		b.Run(fmt.Sprintf("losers=%d", n), func(b *testing.B) {
			txns := make([]*Transaction, n)
			for i := range txns {
				txns[i] = txn
			}
			b.ReportAllocs()
			for b.Loop() {
				for _, r := range c.checkMany(context.Background(), txns, Newest) {
					if r.Outcome != Clear {
						b.Fatal(r.Outcome, r.Err)
					}
				}
			}
			b.ReportMetric(float64(n)*float64(b.N)/b.Elapsed().Seconds(), "checks/s")
		})
	}
}

// BenchmarkCheckCached checks a transaction against one winner that is in the cache, so that most of the time goes into
// preparing the reads.
func BenchmarkCheckCached(b *testing.B) {
	log, txn := disjointWinners(b, 1, 10)
	for _, bench := range []struct{ name, sql string }{
		{"clear", "id < 1000 AND id > 5"},
		{"conflict", "id < 2000 AND id + 1 > 5"},
		{"unusable", "id IN (SELECT 1)"},
	} {
		b.Run(bench.name, func(b *testing.B) {
			c, err := NewChecker(log, Options{Mode: Stats})
			if err != nil {
				b.Fatal(err)
			}
			txn := *txn
			txn.Reads = []Read{{SQL: bench.sql}}
			b.ReportAllocs()
			for b.Loop() {
				if r, err := c.Check(context.Background(), &txn, Newest); err != nil ||
					(r.Outcome == Clear) != (bench.name == "clear") {
					b.Fatal(r.Outcome, err)
				}
			}
		})
	}
}

// BenchmarkCommit has committers append to one table, each on its own and as a group. It runs in memory and in a local
// folder, where every commit is synced to the disk.
func BenchmarkCommit(b *testing.B) {
	stores := map[string]func(b *testing.B) logstore.Store{
		"memory": func(b *testing.B) logstore.Store { return newTable(b) },
		"local": func(b *testing.B) logstore.Store {
			store, err := logstore.CreateLocal(b.TempDir())
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() { store.Close() })
			if err := store.PutIfAbsent(context.Background(), deltalog.CommitName(0),
				[]byte(basicProtocol+"\n"+table()+"\n")); err != nil {
				b.Fatal(err)
			}
			return store
		},
	}
	for _, name := range []string{"memory", "local"} {
		for kind, open := range committers(b) {
			for _, n := range []int{1, 8, 64} {
				b.Run(fmt.Sprintf("store=%s/committers=%d/%s", name, n, kind), func(b *testing.B) {
					store := stores[name](b)
					commit := open(context.Background(), store)
					base := readTxn(b, store)
					var mu sync.Mutex
					left, versions := b.N, int64(0)
					next := func() (int, bool) {
						mu.Lock()
						defer mu.Unlock()
						left--
						return left, left >= 0
					}
					b.ReportAllocs()
					b.ResetTimer()
					var group sync.WaitGroup
					for range n {
						group.Go(func() {
							txn := *base
							for i, ok := next(); ok; i, ok = next() {
								txn.Actions = []action.Action{&action.Add{Path: fmt.Sprint(i), DataChange: true}}
								got, err := commit(context.Background(), &txn)
								if err != nil {
									b.Error(err)
									return
								}
								mu.Lock()
								versions = max(versions, got.Version)
								mu.Unlock()
								txn.ReadVersion = got.Version
							}
						})
					}
					group.Wait()
					b.StopTimer()
					b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commits/s")
					b.ReportMetric(float64(b.N)/float64(versions), "commits/version")
					runtime.GC()
				})
			}
		}
	}
}

// BenchmarkCommitSameFile commits the marks of a transaction that lost to another one in the same data file. Both
// vectors are read, compared and merged. The file of the merged vector and the commit are synced to the disk.
func BenchmarkCommitSameFile(b *testing.B) {
	for _, marks := range []int{100, 10_000, 1_000_000} {
		b.Run(fmt.Sprintf("marks=%d", marks), func(b *testing.B) {
			store, err := logstore.CreateLocal(b.TempDir())
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() { store.Close() })
			r := &rowTable{t: b, store: store}
			r.put(deltalog.CommitName(0), []byte(vectorProtocol+"\n"+table(propDeletionVectors+"=true")+"\n"))
			f := r.file("f", 1, 2)
			f.Stats = `{"numRecords":10000000}`
			r.next = 1
			r.commit(infoOf("WRITE"), f)
			rows := rand.New(rand.NewPCG(1, 2)).Perm(10_000_000)
			mark := func(rows []int) *action.Add {
				positions := make([]int64, len(rows))
				for i, row := range rows {
					positions[i] = int64(row)
				}
				return r.without(f, positions...)
			}
			r.commit(infoOf("DELETE"), marking(f, mark(rows[:marks]))...)
			txn := r.txn("DELETE", []string{"id = 5"}, marking(f, mark(rows[marks:2*marks]))...)
			txn.MarksRowsRead = true    // so the vectors decide, and the data file isn't read
			open := func() *Committer { // a new one does not know the commits before
				return newCommitter(b, store, CommitOptions{Mode: Stats, RowLevel: true})
			}
			c := open()
			b.ReportAllocs()
			for b.Loop() {
				got, err := c.Commit(b.Context(), txn)
				if err != nil {
					b.Fatal(err)
				}
				b.StopTimer()
				if err := store.Delete(b.Context(), deltalog.CommitName(got.Version)); err != nil {
					b.Fatal(err)
				}
				c = open()
				b.StartTimer()
			}
		})
	}
}
