package table

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The files are too large for the table's cache. The delete also lists the table's files for the first time.
func TestFilesThatAreRewrittenShareRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files, rows = 12, 100
		ctx, distant := t.Context(), storetest.Distant(&storetest.Mem{})
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
			{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "noise", Type: arrow.BinaryTypes.Binary},
		}, nil))
		noise, random := make([]byte, 12<<10), rand.NewChaCha8([32]byte{})
		for id := range int64(rows) {
			random.Read(noise)
			b.Field(0).(*array.Int64Builder).Append(id)
			b.Field(1).(*array.BinaryBuilder).Append(noise)
		}
		batch := b.NewRecordBatch()
		d := definition.Options{Properties: map[string]string{"delta.enableDeletionVectors": "false"}}
		table, err := deltaskip.Create(ctx, distant, batch.Schema(), d, deltaskip.Options{NoMaintenance: true})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		for range files {
			if _, err := table.Append(ctx, batch); err != nil {
				t.Fatal(err)
			}
		}
		check := func(name string, most int, change func() (removed int, _ error)) {
			trips, sent := distant.Trips(func() {
				if removed, err := change(); err != nil || removed < files {
					t.Fatalf("%s: %d files, %v", name, removed, err)
				}
			})
			if trips > most {
				t.Errorf("%s: %d round trips: %v", name, trips, sent)
			}
		}
		check("delete", 9, func() (int, error) {
			r, err := table.Delete(ctx, "id = 7")
			return r.FilesRewritten, err
		})
		check("update", 7, func() (int, error) {
			keep := func(old arrow.RecordBatch) (arrow.RecordBatch, error) { return old, nil }
			r, err := table.Update(ctx, "id = 8", keep)
			return r.FilesRewritten, err
		})
		check("compaction", 5, func() (int, error) {
			r, err := table.Compact(ctx, deltaskip.CompactOptions{})
			return r.FilesRemoved, err
		})
	})
}
