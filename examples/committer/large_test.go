package main

import (
	"encoding/base64"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

var oldFiles = flag.Int("files", allcases.Share(500, 2000), "TestLargeTable begins with so many files")

// oldFile returns an add as the service's own compactions leave it. Its ids are negative, and its file has no data.
func oldFile(n int) *action.Add {
	first, last := int64(-n-1)*rowsPerFile, int64(-n)*rowsPerFile-1
	key := func(id int64) string {
		return base64.RawStdEncoding.EncodeToString(binary.BigEndian.AppendUint64([]byte{1}, uint64(id)^1<<63))
	}
	span := fmt.Sprintf("%08x:%s:%s", crc32.ChecksumIEEE([]byte(`1 ["id"]`)), key(first), key(last))
	const stats = `{"numRecords":%d,"minValues":{"id":%d,"visits":0},"maxValues":{"id":%d,"visits":9},` +
		`"nullCount":{"id":0,"visits":0}}`
	return &action.Add{
		Path: fmt.Sprintf("old-%016x%016x.snappy.parquet", rand.Uint64(), n), Size: rowsPerFile * bytesPerRow,
		PartitionValues: map[string]*string{}, ModificationTime: int64(n),
		Stats: fmt.Sprintf(stats, rowsPerFile, first, last), Tags: map[string]*string{"deltaskip.sorted": &span},
	}
}

// createLarge creates a table whose checkpoint has some old files, in random order.
func createLarge(t *testing.T, store logstore.Store, files int) {
	check(t, createTable(t.Context(), store))
	check(t, store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(`{"commitInfo":{}}`)))
	snapshot, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	check(t, err)
	defer snapshot.Close()
	state, err := snapshot.State(t.Context())
	check(t, err)
	state.Adds = func(yield func(*action.Add, error) bool) {
		for _, n := range rand.Perm(files) {
			if !yield(oldFile(n), nil) {
				return
			}
		}
	}
	_, err = checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{})
	check(t, err)
}

// TestLargeTable runs the service with its maintenance on a local table of many files. To see its memory:
//
//	go test -c ./examples/committer && GOMEMLIMIT=900MiB time ./committer.test -test.run LargeTable -files 1000000
func TestLargeTable(t *testing.T) {
	store, err := logstore.OpenLocal(t.TempDir())
	check(t, err)
	defer store.Close()
	createLarge(t, store, *oldFiles)
	s, err := openService(t.Context(), store, memory.DefaultAllocator)
	check(t, err)
	defer s.close()
	sent := &tally{visits: visits{}}
	check(t, sent.load(t.Context(), s, int64(*oldFiles)))
	began := time.Now()
	merges := max(*oldFiles/50, allcases.Share(10, 20)*callers)
	check(t, sent.visit(t.Context(), s, merges/callers, int64(*oldFiles)))
	t.Logf("%d MERGEs took %v, up to version %d", merges, time.Since(began), s.committer.Head().Version)
	s.maintainer.background.Wait()

	txn, err := s.index.Begin(t.Context())
	check(t, err)
	files, err := s.index.SelectFiles(t.Context(), txn, conflict.Read{SQL: "id >= 0"})
	check(t, err)
	table, err := s.tableOf(txn)
	check(t, err)
	stored := visits{}
	sorted := 0
	for _, file := range files {
		rows, err := s.readRows(t.Context(), table, file, nil)
		check(t, err)
		for _, r := range rows {
			stored[r.id] += r.visits
		}
		if file.Tags["deltaskip.sorted"] != nil {
			sorted++
		}
	}
	t.Logf("the rows are in %d files, of which %d are sorted", len(files), sorted)
	if !maps.Equal(stored, sent.visits) || sorted == 0 {
		t.Errorf("the table has %d of %d rows", len(stored), len(sent.visits))
	}
}
