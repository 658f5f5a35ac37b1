package faults

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A replacer commits its own files, through a Table or through OpenCommitter.
type replacer struct {
	begin   func(where string) (*conflict.Transaction, []*action.Add)
	commit  func(context.Context, *conflict.Transaction) (conflict.Committed, error)
	refresh func() // makes the next begin see the commits of others
}

func tableReplacer(t *testing.T, store logstore.Store) replacer {
	table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{NoMaintenance: true, NoChecksums: true}))
	t.Cleanup(table.Close)
	begin := func(where string) (*conflict.Transaction, []*action.Add) {
		txn, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: where})
		check(err)
		var adds []*action.Add
		for _, f := range files {
			adds = append(adds, f.Add)
		}
		return txn, adds
	}
	return replacer{begin: begin, commit: table.Commit, refresh: func() { check(table.Refresh(t.Context())) }}
}

func committerReplacer(t *testing.T, store logstore.Store) replacer {
	g := openCommitter(t, store)
	begin := func(where string) (*conflict.Transaction, []*action.Add) {
		txn := must(g.Index().Begin(t.Context()))
		return txn, must(g.Index().SelectFiles(t.Context(), txn, conflict.Read{SQL: where}))
	}
	return replacer{begin: begin, commit: g.Commit, refresh: func() {}}
}

// replace replaces the file that has an id, and compares the selection with a model of the paths by id.
func (w replacer) replace(t *testing.T, model map[int][]string, id int) {
	t.Helper()
	txn, files := w.begin(fmt.Sprint("ID = ", id))
	var paths []string
	for _, add := range files {
		paths = append(paths, add.Path)
		txn.Actions = append(txn.Actions, add.Removal(new(int64(1)), true))
	}
	if !slices.Equal(paths, model[id]) {
		t.Fatalf("version %d has id %d in %v, want %v", txn.ReadVersion, id, paths, model[id])
	}
	name := fmt.Sprintf("%d.parquet", txn.ReadVersion+1)
	stats := fmt.Sprintf(`{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`, id)
	line := fmt.Appendf(nil,
		`{"add":{"path":%q,"partitionValues":{},"size":1,"modificationTime":%d,"dataChange":true,"stats":%q}}`,
		name, time.Now().UnixMilli(), stats)
	txn.Actions = append(txn.Actions, must(action.Parse(line)))
	txn.Describe("MERGE", "test")
	if got := must(w.commit(t.Context(), txn)).Version; got != txn.ReadVersion+1 {
		t.Fatalf("a transaction that has read version %d became version %d", txn.ReadVersion, got)
	}
	model[id] = []string{name}
}

func TestBothRoutesSelectTheSameFiles(t *testing.T) {
	for seed := range uint64(3) {
		inStores(t, fmt.Sprint("seed ", seed), func(t *testing.T, store logstore.Store) {
			random := rand.New(rand.NewPCG(seed, 0))
			writers := []replacer{tableReplacer(t, store), committerReplacer(t, store)}
			model := map[int][]string{}
			for range 30 {
				w := writers[random.IntN(len(writers))]
				w.refresh()
				w.replace(t, model, random.IntN(5))
			}
		})
	}
}

// requests are counts by operation and kind of file, such as "Get commit".
type requests map[string]int

// counted wraps a store. take returns the requests since its last call.
func counted(store logstore.Store) (_ logstore.Store, take func() requests) {
	var mu sync.Mutex
	counts := requests{}
	count := func(c storetest.Call) storetest.Fault {
		mu.Lock()
		defer mu.Unlock()
		counts[string(c.Op)+" "+kindOf(c.Name)]++
		return nil
	}
	return storetest.Faulty(store, count), func() requests {
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		defer clear(counts)
		return maps.Clone(counts)
	}
}

func kindOf(name string) string {
	for _, kind := range []string{"probe", "claims", "_last_checkpoint", "checkpoint"} {
		if strings.Contains(name, kind) {
			return kind
		}
	}
	if path.Ext(name) == ".json" {
		return "commit"
	}
	return "other"
}

func TestRequestsOfALoneWriter(t *testing.T) {
	const (
		ids        = 10
		commits    = 100
		claimPolls = commits / 8
	)
	opening := requests{
		"PutIfAbsent probe": 2, "Get probe": 1, "Delete probe": 1,
		"Get _last_checkpoint": 1, "List other": 1, "Get commit": 1,
		"List claims": 1,
	}
	// A poll lists the log and reads its newest commit. Another read confirms the table.
	each := requests{
		"PutIfAbsent commit": commits, "List claims": claimPolls, "List other": commits, "Get commit": 2 * commits,
	}
	for _, route := range []struct {
		name string
		open func(*testing.T, logstore.Store) replacer
		want requests
	}{
		{"Table", tableReplacer, each},
		{"OpenCommitter", committerReplacer, each},
	} {
		run(t, route.name, func(t *testing.T) {
			store, take := counted(create(t, &storetest.Mem{}))
			w := route.open(t, store)
			if got := take(); !maps.Equal(got, opening) {
				t.Errorf("opening took %v, want %v", got, opening)
			}
			model := map[int][]string{}
			for id := range ids { // the first selection and empty ones cost more
				w.replace(t, model, id)
			}
			take()
			random := rand.New(rand.NewPCG(1, 0))
			for range commits {
				w.replace(t, model, random.IntN(ids))
			}
			if got := take(); !maps.Equal(got, route.want) {
				t.Errorf("%d commits took %v, want %v", commits, got, route.want)
			}
		})
	}
}

// The new commit has the size and the time of the old one.
func TestIndexNoticesAtOnceThatItsLastCommitHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := create(t, &storetest.Mem{})
		w := committerReplacer(t, store)
		model := map[int][]string{}
		w.replace(t, model, 1)
		w.begin("ID = 1")
		text, _, err := store.Get(t.Context(), deltalog.CommitName(1), 1<<20)
		check(err)
		changed := strings.Replace(string(text), "1.parquet", "x.parquet", 1)
		check(store.Put(t.Context(), deltalog.CommitName(1), []byte(changed)))
		model[1] = []string{"x.parquet"}
		w.replace(t, model, 1)
	})
}

func TestBeginTakesOneRoundTripIfListingsHaveOtherETags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(newGateway(t, quirks["weak tags"]))
		w := committerReplacer(t, store)
		w.replace(t, map[int][]string{}, 1)
		for range 2 { // the index reads that commit, and then finds that the listing doesn't confirm it
			w.begin("ID = 1")
		}
		if trips, sent := store.Trips(func() { w.begin("ID = 1") }); trips != 1 {
			t.Errorf("%d round trips: %v", trips, sent)
		}
	})
}
