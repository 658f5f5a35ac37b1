package skipping

import (
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// BenchmarkDeleteWholeFiles deletes all files of a table by a data column, 50 ms away from the store.
func BenchmarkDeleteWholeFiles(b *testing.B) {
	for _, files := range []int{100, 10_000} {
		if testing.Short() && files > 100 {
			continue
		}
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				objects := bucketWithCopies(b, files)
				table := open(b, objects.Connect(bucket.Line{Trip: 50 * time.Millisecond}), deltaskip.Options{})
				writesBefore, readsBefore := objects.Requests()
				b.StartTimer()
				done, err := table.Delete(b.Context(), "ID < 100")
				if err != nil || done.FilesRemoved != files {
					b.Fatal(done.FilesRemoved, err)
				}
				writes, reads := objects.Requests()
				b.ReportMetric(float64(writes-writesBefore+reads-readsBefore), "requests")
			}
		})
	}
}

// bucketWithCopies returns a table whose files have the same rows.
func bucketWithCopies(b *testing.B, files int) *bucket.Bucket {
	table, store := create(b, deltaskip.Definition{}, 1)
	defer table.Close()
	first := firstFile(b, table)
	data, _, err := store.Get(b.Context(), first.Path, first.Size)
	check(b, err)
	txn, err := table.Begin(b.Context())
	check(b, err)
	for i := range files - 1 {
		add := *first
		add.Path = fmt.Sprint(i, "-", first.Path)
		add.DataChange = true
		check(b, store.Put(b.Context(), add.Path, data))
		txn.Actions = append(txn.Actions, &add)
	}
	_, err = table.Commit(b.Context(), txn)
	check(b, err)
	return bucket.Over(store)
}
