package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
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
			txn := removalWhere(t, g.Index(), "ID <= 2")
			const checkpoints = 3
			for i := range int64(checkpoints) {
				writeCommit(t, store, 2+i, newDeltaRS, "plain", row{7 + i})
				w.write(t, store, 2+i)
				time.Sleep(time.Second)
				var callers sync.WaitGroup
				for range 4 {
					callers.Go(func() { removalWhere(t, g.Index(), "ID <= 2") })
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

// A byteMeter counts the bytes that are read from a log.
type byteMeter struct {
	logstore.Store
	bytes atomic.Int64
}

func (m *byteMeter) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	data, e, err := m.Store.Get(ctx, name, limit)
	if strings.HasPrefix(name, deltalog.Dir) {
		m.bytes.Add(int64(len(data)))
	}
	return data, e, err
}

func (m *byteMeter) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := m.Store.Open(ctx, name)
	if err != nil || !strings.HasPrefix(name, deltalog.Dir) {
		return f, err
	}
	return meteredFile{f, m}, nil
}

type meteredFile struct {
	logstore.File
	meter *byteMeter
}

func (f meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	f.meter.bytes.Add(int64(n))
	return n, err
}

// Two replicas delete rows, while Spark commits and writes checkpoints.
func TestEscapedPathsCostOnlyTheBytesOfFooters(t *testing.T) {
	const (
		files       = 10_000
		footerBytes = 32 << 10
		stats       = `{"numRecords":1,"minValues":{"id":1},"maxValues":{"id":1},"nullCount":{"id":0}}`
		add         = `{"add":{"path":"%s/%x%x.parquet","partitionValues":{},"size":1,"modificationTime":1,` +
			`"dataChange":true,"stats":%q}}` + "\n"
	)
	checkpoints := allcases.Share[int64](3, 8)
	bytesFor := func(folder string) (read int64) {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			random := rand.New(rand.NewPCG(1, 0))
			store := create(t, &storetest.Mem{})
			var text []byte
			for range files {
				text = fmt.Appendf(text, add, folder, random.Uint64(), random.Uint64(), stats)
			}
			check(store.Put(ctx, deltalog.CommitName(1), text))
			writeCommit(t, store, 2, unknown, folder, row{2})
			spark := harmlessWriters["Spark"]
			spark.write(t, store, 2)
			m := &byteMeter{Store: store}
			replicas := []*deltaskip.Table{open(t, m), open(t, m)}
			for range checkpoints {
				first := must(logOf(store).Head(ctx)).Version + 1
				writeCommit(t, store, first, unknown, folder, row{first})
				writeCommit(t, store, first+1, unknown, folder, row{first + 1})
				spark.write(t, store, first+1)
				time.Sleep(noticed)
				for i, table := range replicas {
					must(table.Delete(ctx, fmt.Sprint("ID = ", first+int64(i))))
					synctest.Wait()
				}
			}
			read = m.bytes.Load()
		})
		return read
	}
	plain := bytesFor("p=New___York")
	escaped := bytesFor(withSpace)
	t.Logf("%d bytes with plain paths, %d with escaped ones", plain, escaped)
	if escaped > plain+2*checkpoints*footerBytes {
		t.Error("escaped paths cost more than a footer for each replica and checkpoint")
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
