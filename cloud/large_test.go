package cloud

import (
	"flag"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/doctor"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

var fileMiB = flag.Int("file-mib", 6, "the size of the files in TestLargeFilesBehindFaults")

const rowBytes = 4 << 10

var largeSchema = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "noise", Type: arrow.BinaryTypes.Binary},
}, nil)

// noise returns rows that don't compress, and notes their checksums by id.
func noise(r *rand.ChaCha8, firstID, rows int, sums map[int64]uint32) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, largeSchema)
	defer b.Release()
	value := make([]byte, rowBytes)
	for id := int64(firstID); id < int64(firstID+rows); id++ {
		_, _ = r.Read(value) // never fails
		b.Field(0).(*array.Int64Builder).Append(id)
		b.Field(1).(*array.BinaryBuilder).Append(value)
		sums[id] = crc32.ChecksumIEEE(value)
	}
	return b.NewRecordBatch()
}

// An append, an upsert, a compaction and a checkpoint each write a large file while one request in twenty fails. They
// succeed, the table has the right rows, and no unfinished upload is left.
func TestLargeFilesBehindFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("short tests don't wait for busy servers")
	}
	rows := *fileMiB << 20 / rowBytes
	eachVendor(t, func(t *testing.T, s *server) {
		direct, folder := s.start(t), fmt.Sprintf("tables/%d/t", folders.Add(1))
		plain := s.at(t, direct, folder)
		p, base := behind(t, direct, *seed, *share, lostBefore, lostAfter, unavailable, throttled,
			failedAfter, truncated)
		store, ctx := s.at(t, base, folder), t.Context()
		check := func(step string, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s: %v", step, err)
			}
		}
		properties := map[string]string{"delta.enableDeletionVectors": "true"}
		table, err := deltaskip.Create(ctx, store, largeSchema, deltaskip.Definition{Properties: properties},
			deltaskip.Options{})
		check("create", err)
		defer table.Close()

		r, sums := rand.NewChaCha8([32]byte{}), map[int64]uint32{}
		appended := noise(r, 0, rows, sums)
		defer appended.Release()
		_, err = table.Append(ctx, appended)
		check("append", err)
		upserted := noise(r, rows/4*3, rows, sums)
		defer upserted.Release()
		_, err = table.Upsert(ctx, upserted, "id")
		check("upsert", err)
		_, err = table.Compact(ctx, deltaskip.CompactOptions{TargetBytes: 1 << 30})
		check("compaction", err)
		wantRows(t, plain, sums)

		txn, err := table.Begin(ctx)
		check("begin", err)
		txn.Actions = manyRemoves(r, *fileMiB<<20)
		_, err = table.Commit(ctx, txn)
		check("commit", err)
		written, err := maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}),
			maintenance.CheckpointOptions{})
		check("checkpoint", err)
		if written.Bytes < int64(*fileMiB)<<20 {
			t.Errorf("the checkpoint has only %d bytes", written.Bytes)
		}
		wantRows(t, plain, sums)

		table.Close()
		wantNothingUnfinished(t, s, direct, plain)
		faults, requests := p.count()
		t.Logf("seed %d: %d faults in %d requests", *seed, faults, requests)
		names, _ := walk(t, plain)
		for _, name := range names { // most servers keep them in memory
			check("delete", plain.Delete(ctx, name))
		}
	})
}

// manyRemoves returns tombstones that take at least size bytes in a checkpoint.
func manyRemoves(r *rand.ChaCha8, size int) (removes []action.Action) {
	name, never := make([]byte, 2000), int64(1)<<50
	for range size/(2*len(name)) + 100 {
		_, _ = r.Read(name)
		removes = append(removes, &action.Remove{Path: fmt.Sprintf("%x", name), DeletionTimestamp: &never})
	}
	return removes
}

// wantRows checks that a table has a single file, and reads it with Arrow's reader.
func wantRows(t *testing.T, store logstore.Store, sums map[int64]uint32) {
	t.Helper()
	snapshot := must(deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer snapshot.Close()
	var paths []string
	for add, err := range snapshot.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, add.Path)
	}
	if len(paths) != 1 {
		t.Fatalf("the table has the files %q", paths)
	}
	f := must(store.Open(t.Context(), paths[0]))
	defer f.Close()
	parquet := must(file.NewParquetReader(logstore.NewReader(f)))
	reader := must(pqarrow.NewFileReader(parquet, pqarrow.ArrowReadProperties{BatchSize: 1024},
		memory.DefaultAllocator))
	batches := must(reader.GetRecordReader(t.Context(), []int{0, 1}, nil))
	defer batches.Release()
	right := map[int64]bool{}
	for batches.Next() {
		ids, values := batches.RecordBatch().Column(0).(*array.Int64), batches.RecordBatch().Column(1).(*array.Binary)
		for i, id := range ids.Int64Values() {
			if sums[id] == crc32.ChecksumIEEE(values.Value(i)) {
				right[id] = true
			}
		}
	}
	if len(right) != len(sums) || parquet.NumRows() != int64(len(sums)) {
		t.Errorf("%d rows, of which %d are right, want %d: %v", parquet.NumRows(), len(right), len(sums), batches.Err())
	}
}

// The command doctor finds nothing wrong with the servers, and leaves nothing behind.
func TestDoctorFindsNothing(t *testing.T) {
	eachVendor(t, func(t *testing.T, s *server) {
		base := s.start(t)
		store := s.open(t, base)
		for found := range doctor.Run(t.Context(), store) {
			// On a busy machine.
			if found.Status != doctor.OK && !strings.Contains(found.Detail, "commits will be slow") {
				t.Errorf("%+v", found)
			}
		}
		if names, _ := walk(t, store); len(names) > 0 {
			t.Errorf("left: %q", names)
		}
		wantNothingUnfinished(t, s, base, store)
	})
}
