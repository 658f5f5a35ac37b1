package table

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// A noisyStore returns another version of one file in the first response in which the two differ.
type noisyStore struct {
	*storetest.Mem
	name    string
	damaged []byte
	pending atomic.Bool
	down    atomic.Bool  // reads of the file fail
	served  atomic.Int64 // bytes of the file
}

type noisyFile struct {
	logstore.File
	store *noisyStore
}

func (s *noisyStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Mem.Open(ctx, name)
	if err != nil || name != s.name {
		return f, err
	}
	return noisyFile{f, s}, nil
}

func (f noisyFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.store.down.Load() {
		return 0, errors.New("slow down")
	}
	n, err := f.File.ReadAt(p, offset)
	f.store.served.Add(int64(n))
	if damaged := f.store.damaged[offset:][:n]; !bytes.Equal(damaged, p[:n]) && f.store.pending.Swap(false) {
		copy(p, damaged)
	}
	return n, err
}

// A noisyTable has a file of ledger rows, of which the first is deleted, and a small second file.
type noisyTable struct {
	*testing.T
	store *noisyStore
	rows  int
	dir   string
}

func (n *noisyTable) succeed(_ any, err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func newNoisyTable(t *testing.T, rows int) *noisyTable {
	n := &noisyTable{T: t, store: &noisyStore{Mem: &storetest.Mem{}}, rows: rows, dir: t.TempDir()}
	all := make([]ledgerRow, rows+1)
	for i := range all {
		all[i] = ledgerRow{ledgerKey(i), int64(i), ledgerKey(-i)}
	}
	d := deltaskip.Definition{Keys: []string{"id"}}
	table, err := deltaskip.CreateFor[ledgerRow](t.Context(), n.store.Mem, d, deltaskip.Options{NoMaintenance: true})
	n.succeed(table, err)
	defer table.Close()
	n.succeed(deltaskip.AppendRows(t.Context(), table, all[:rows]))
	n.choose(".parquet")
	n.succeed(deltaskip.AppendRows(t.Context(), table, all[rows:]))
	n.succeed(table.Delete(t.Context(), "balance = 0"))
	return n
}

// clone returns the same table in a store of its own.
func (n *noisyTable) clone(t *testing.T) *noisyTable {
	store := &noisyStore{Mem: &storetest.Mem{}, name: n.store.name, damaged: bytes.Clone(n.store.damaged)}
	for e, err := range n.store.Walk(t.Context(), func(string) bool { return false }) {
		n.succeed(e, err)
		data, _, err := n.store.Get(t.Context(), e.Name, e.Size)
		n.succeed(data, err)
		n.succeed(e, store.Put(t.Context(), e.Name, data))
	}
	return &noisyTable{T: t, store: store, rows: n.rows, dir: t.TempDir()}
}

// choose makes the only file with an extension the one that gets damaged.
func (n *noisyTable) choose(extension string) {
	for e, err := range n.store.Walk(n.Context(), func(dir string) bool { return dir == deltalog.Dir }) {
		if err == nil && strings.HasSuffix(e.Name, extension) {
			n.store.name = e.Name
			n.store.damaged, _, err = n.store.Get(n.Context(), e.Name, e.Size)
		}
		n.succeed(e, err)
	}
}

// open starts a process.
func (n *noisyTable) open() *deltaskip.Table {
	o := deltaskip.Options{CacheDir: n.dir, NoMaintenance: true, OnError: func(error) {}}
	o.Logger = slog.New(slog.DiscardHandler)
	table, err := deltaskip.Open(n.Context(), bucket.Over(n.store).Connect(bucket.Line{}), o)
	n.succeed(table, err)
	n.Cleanup(table.Close)
	return table
}

// column returns the chunk of a column in the first row group, and its pages.
func (n *noisyTable) column(i int) (*leaf.Chunk, []leaf.Page, *leaf.File) {
	f, err := leaf.Open(bytes.NewReader(n.store.damaged), int64(len(n.store.damaged)), leaf.Limits{})
	n.succeed(f, err)
	chunks, err := f.Chunks(0, f.Leaves[i])
	n.succeed(chunks, err)
	pages, err := f.Pages(&chunks[0])
	n.succeed(pages, err)
	return &chunks[0], pages, f
}

// count scans a query, and expects some rows.
func (n *noisyTable) count(table *deltaskip.Table, q deltaskip.Query, want int) error {
	got := 0
	for _, err := range deltaskip.ScanRows[ledgerRow](n.Context(), table, q) {
		if err != nil {
			return err
		}
		got++
	}
	if got != want {
		n.Errorf("%d rows, want %d", got, want)
	}
	return nil
}

func (n *noisyTable) lookUp(table *deltaskip.Table, row int) error {
	keys, err := records.Batch([]struct{ ID string }{{ledgerKey(row)}})
	n.succeed(keys, err)
	defer keys.Release()
	return n.count(table, deltaskip.Query{Keys: keys}, 1)
}

var noisyDamage = map[string]func(*noisyTable){
	"page": func(n *noisyTable) {
		keys, _, _ := n.column(0)
		clear(n.store.damaged[keys.Offset:][:keys.Bytes])
	},
	"footer": func(n *noisyTable) { clear(n.store.damaged[len(n.store.damaged)-400:][:300]) },
	"vector": func(n *noisyTable) {
		n.choose(".bin")
		n.store.damaged[len(n.store.damaged)-1]++
	},
}

var noisyCalls = map[string]func(*noisyTable, *deltaskip.Table) error{
	"lookup": func(n *noisyTable, table *deltaskip.Table) error { return n.lookUp(table, 7) },
	"scan":   func(n *noisyTable, table *deltaskip.Table) error { return n.count(table, deltaskip.Query{}, n.rows) },
	"filter": func(n *noisyTable, table *deltaskip.Table) error {
		return n.count(table, deltaskip.Query{Where: "balance = 7"}, 1)
	},
	"upsert": func(n *noisyTable, table *deltaskip.Table) error {
		_, err := deltaskip.UpsertRows(n.Context(), table, []ledgerRow{{ID: ledgerKey(7), Balance: 7}}, "id")
		return err
	},
	"delete": func(n *noisyTable, table *deltaskip.Table) error {
		_, err := table.Delete(n.Context(), fmt.Sprintf("id > '%s' AND id < '%s'", ledgerKey(8), ledgerKey(10)))
		return err
	},
	"compact": func(n *noisyTable, table *deltaskip.Table) error {
		done, err := table.Compact(n.Context(), deltaskip.CompactOptions{Purge: true})
		if err != nil && strings.Contains(err.Error(), "unreadable") {
			n.Errorf("an intact file is blamed: %v", err)
		}
		if err == nil && done.FilesRemoved == 0 && table.Head().Version == 3 {
			n.Error("nothing was compacted")
		}
		return err
	},
}

// The numbers of rows of a file that is kept whole, and of one that is read by pages.
const fewNoisyRows, manyNoisyRows = 12_000, 60_000

func TestADamagedResponseFailsAtMostOneCall(t *testing.T) {
	for i, rows := range []int{fewNoisyRows, manyNoisyRows} {
		original := newNoisyTable(t, rows)
		for j, place := range slices.Sorted(maps.Keys(noisyDamage)) {
			for k, name := range slices.Sorted(maps.Keys(noisyCalls)) {
				call := noisyCalls[name]
				for l, restart := range []bool{false, true} {
					if !allcases.Includes(4, 2*i+j+k+l) { // each call meets each damage once
						continue
					}
					t.Run(fmt.Sprintf("%d/%s/%s/restart=%t", rows, place, name, restart), func(t *testing.T) {
						n := original.clone(t)
						noisyDamage[place](n)
						n.store.pending.Store(true)
						table := n.open()
						t.Log(call(n, table))
						if n.store.pending.Load() {
							t.Fatal("no response was damaged")
						}
						if restart {
							table = n.open()
						}
						n.succeed(nil, call(n, table))
						n.succeed(nil, n.lookUp(table, 7))
					})
				}
			}
		}
	}
}

// The reader goes on without a wrong page index, but the index may hide rows from other lookups.
func TestAWrongPageIndexIsDownloadedOnceMore(t *testing.T) {
	for _, inStore := range []bool{false, true} {
		n := newNoisyTable(t, manyNoisyRows)
		notes, pages, f := n.column(2)
		at := f.OffsetIndexRange(notes)
		index := n.store.damaged[at.Offset:][:at.Bytes]
		firstRow := func(row int64) []byte { return append(binary.AppendVarint([]byte{0x16}, row), 0) } // in Thrift
		copy(index, bytes.Replace(index, firstRow(pages[1].First), firstRow(pages[1].First+1), 1))
		if inStore {
			n.succeed(nil, n.store.Put(t.Context(), n.store.name, n.store.damaged))
		}
		n.store.pending.Store(true)
		table := n.open()
		var served []int64
		for range 4 {
			n.succeed(nil, n.lookUp(table, 7))
			served = append(served, n.store.served.Swap(0))
		}
		if served[1] == 0 || served[3] != 0 {
			t.Errorf("inStore=%t: the lookups download %v bytes", inStore, served)
		}
	}
}

func TestAFailedRequestLeavesAFileInTheCache(t *testing.T) {
	n := newNoisyTable(t, manyNoisyRows)
	table := n.open()
	n.succeed(nil, n.lookUp(table, 7))
	n.store.down.Store(true)
	if n.lookUp(table, n.rows/2) == nil || n.count(table, deltaskip.Query{}, n.rows) == nil {
		t.Error("the store wasn't needed")
	}
	n.succeed(nil, n.lookUp(table, 7))
}
