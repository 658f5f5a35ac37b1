package limit

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

var (
	mixes     = flag.Uint64("mixes", 0, "how many mixes TestSharingIsNoWorseThanDividing tries")
	mixRounds = flag.Int("rounds", 24, "how many calls each busy table of a mix gets")
	mixScale  = flag.Int("scale", 1, "multiplies the files and rows of the tables of a mix")
)

// Tables download no more under one limit than if each busy one had its own part of it.
func TestSharingIsNoWorseThanDividing(t *testing.T) {
	originals := map[shape]*memstore.Store{}
	for seed := range max(*mixes, allcases.Share[uint64](2, 6)) {
		play := func(t *testing.T) {
			m := randomMix(rand.New(rand.NewPCG(seed, 0)))
			for _, s := range m.tables {
				if originals[s] == nil {
					originals[s] = s.create(t)
				}
			}
			divided := m.downloads(t, originals, nil)
			shared := m.downloads(t, originals, conflict.NewSharedLimit(m.bytes, 0))
			t.Logf("%d KiB shared, %d KiB divided: %+v", shared>>10, divided>>10, m)
			if shared > divided+divided/10 { // evictions race with calls
				t.Error("the shared limit costs more")
			}
		}
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { synctest.Test(t, play) })
	}
}

// A mix is some tables and their traffic.
type mix struct {
	tables []shape
	idle   int   // this many of the first tables get only one call, long before the others
	bytes  int64 // the limit
	evenly bool  // otherwise the limit is divided by the tables' sizes
	atOnce bool
	pause  time.Duration // between rounds
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func randomMix(random *rand.Rand) mix {
	m := mix{
		idle:   random.IntN(3),
		evenly: oneOf(random, false, true),
		atOnce: oneOf(random, false, true),
		pause:  oneOf(random, time.Second, 10*time.Second, 2*budget.IdleTime),
	}
	for range m.idle + 2 + random.IntN(4) {
		s := shape{files: *mixScale * oneOf(random, 4000, 12_000)}
		if random.IntN(2) == 0 {
			s.rows = *mixScale * oneOf(random, 4000, 24_000)
			s.declared = oneOf(random, false, true)
		}
		m.tables = append(m.tables, s)
	}
	percent := 50 + random.Int64N(90)
	m.bytes = m.busyBytes() * percent / 100
	return m
}

func (m mix) busyBytes() (bytes int64) {
	for _, s := range m.tables[m.idle:] {
		bytes += s.bytes()
	}
	return bytes
}

// partOf returns what an operator would give a table.
func (m mix) partOf(s shape) int64 {
	if m.evenly {
		return m.bytes / int64(len(m.tables)-m.idle)
	}
	return m.bytes * s.bytes() / m.busyBytes()
}

// downloads plays the mix, and returns the bytes that the busy tables have read. Without a limit, each gets its part.
func (m mix) downloads(t *testing.T, originals map[shape]*memstore.Store, limit *conflict.SharedLimit) (bytes int64) {
	var calls []func()
	var buckets []*bucket.Bucket
	for i, s := range m.tables {
		o := deltaskip.Options{NoMaintenance: true, Logger: slog.New(slog.DiscardHandler)}
		o.Commit.Observer = new(scanCounter)
		o.Commit.SharedLimit = limit
		if limit == nil {
			o.MaxCacheBytes = m.partOf(s)
		}
		b := bucket.Over(copyOf(t, originals[s]))
		call := s.open(t, b.Connect(bucket.Line{Trip: 50 * time.Millisecond}), o)
		if i < m.idle {
			call()
			time.Sleep(time.Hour)
			continue
		}
		calls = append(calls, call)
		buckets = append(buckets, b)
	}
	for range *mixRounds {
		var calling sync.WaitGroup
		for _, call := range calls {
			calling.Go(call)
			if !m.atOnce {
				calling.Wait()
			}
		}
		calling.Wait()
		time.Sleep(m.pause)
	}
	for _, b := range buckets {
		_, read := b.Transferred()
		bytes += read
	}
	return bytes
}

// A shape describes a table. One with rows gets upserts through a Table, and the others are used through the engine.
type shape struct {
	files    int // that exist only in the checkpoint
	rows     int
	declared bool // the table has declared keys
}

// bytes estimates the memory of the open table and its indexes.
func (s shape) bytes() int64 {
	const fileBytes, rowBytes, checkpointBytes, keptBytes = 30, 18, 50, 1 << 20
	kept := min(s.files*checkpointBytes, keptBytes) // a small checkpoint stays in memory
	return openTableBytes + int64(kept+s.files*fileBytes+s.rows*rowBytes)
}

// keyOf scatters the keys, so that they neither compress well nor tell data files apart. No two are equal.
func keyOf(n int) int64 { return int64(uint32(n) * 2654435761) }

// describedFile returns a file whose only key no row has.
func describedFile(n int) *action.Add {
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	return &action.Add{Path: fmt.Sprint(n, ".parquet"), Size: 1, DataChange: true, Stats: fmt.Sprintf(stats, ^keyOf(n))}
}

func (s shape) create(t *testing.T) *memstore.Store {
	const rowsPerFile = 4000
	ctx := t.Context()
	store := memstore.New()
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
	if s.declared {
		d.Keys = []string{"id"}
	}
	table := must(deltaskip.CreateFor[sharerRow](ctx, store, d, deltaskip.Options{NoMaintenance: true}))
	for first := 0; first < s.rows; first += rowsPerFile {
		rows := make([]sharerRow, rowsPerFile)
		for i := range rows {
			rows[i].ID = keyOf(first + i)
		}
		must(deltaskip.AppendRows(ctx, table, rows))
	}
	table.Close()

	var commit []byte
	for n := range s.files {
		commit = action.Append(commit, describedFile(n))
		commit = append(commit, '\n')
	}
	log := deltalog.Open(store, deltalog.Options{})
	version := must(log.Head(ctx)).Version
	must(0, store.PutIfAbsent(ctx, deltalog.CommitName(version+1), commit))
	// Opening a table reads its last commit, which must not dominate the downloads.
	must(0, store.PutIfAbsent(ctx, deltalog.CommitName(version+2), []byte(`{"commitInfo":{"timestamp":1}}`)))
	must(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{}))
	must(0, store.Delete(ctx, deltalog.CommitName(version+1)))
	return store
}

// open returns a function that makes the next change. The table stays open until the test ends.
func (s shape) open(t *testing.T, store logstore.Store, o deltaskip.Options) (call func()) {
	ctx := t.Context()
	random := rand.New(rand.NewPCG(1, 1))
	if s.rows > 0 {
		table := must(deltaskip.Open(ctx, store, o))
		t.Cleanup(table.Close)
		return func() {
			rows := []sharerRow{{ID: keyOf(random.IntN(s.rows)), Value: random.Int64()}}
			must(deltaskip.UpsertRows(ctx, table, rows, "id"))
		}
	}
	if o.Commit.SharedLimit == nil {
		o.Commit.SharedLimit = conflict.NewSharedLimit(o.MaxCacheBytes, 0)
	}
	g := must(conflict.OpenCommitter(ctx, store, o.Commit))
	t.Cleanup(g.Close)
	files := random.Perm(s.files)[:*mixRounds] // calls choose among these files
	next := s.files
	return func() {
		i := random.IntN(len(files))
		txn := must(g.Index().Begin(ctx))
		found := must(g.Index().SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprint("id = ", ^keyOf(files[i]))}))
		if len(found) != 1 {
			t.Errorf("found %d files, want 1", len(found))
			return
		}
		files[i] = next
		next++
		txn.Actions = append(txn.Actions, found[0].Removal(new(int64(1)), true), describedFile(files[i]))
		txn.Describe("MERGE", "test/1")
		txn.CommitInfo.SetString("userMetadata", strings.Repeat("x", 4000)) // fills the limit in fewer calls
		must(g.Commit(ctx, txn))
	}
}

// A scanCounter counts the selections that have lacked memory.
type scanCounter struct{ atomic.Int64 }

func (c *scanCounter) Observe(_ context.Context, e conflict.Event) {
	if scan, ok := e.(conflict.Scanned); ok && scan.Reason == "memory" {
		c.Add(1)
	}
}

func copyOf(t *testing.T, original *memstore.Store) logstore.Store {
	ctx := t.Context()
	store := memstore.New()
	for entry, err := range original.Walk(ctx, func(string) bool { return false }) {
		data, _, err := original.Get(ctx, must(entry, err).Name, entry.Size)
		must(0, store.Put(ctx, entry.Name, must(data, err)))
	}
	return store
}
