package bench

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/bench/internal/merging"
	"github.com/deltaskip/deltaskip/internal/app/workload"
)

// benchmarkTransactions times whole transactions on the partitioned table. Each replaces the files of random keys.
func benchmarkTransactions(b *testing.B, table string, known answers) {
	for _, keys := range []int{1, 10, 1000} {
		useFirstCPU()
		b.Run(fmt.Sprintf("transaction/keys=%d", keys), func(b *testing.B) {
			began := time.Now()
			c := openCopy(b, table)
			random := rand.New(rand.NewPCG(1, 2))
			merge := func() {
				inPartitions, ids := known.randomKeys(random, keys)
				if files, err := c.Merge(b.Context(), inPartitions, ids); err != nil || files != keys {
					b.Fatalf("%d files for %d keys (error: %v)", files, keys, err)
				}
			}
			merge()
			first := time.Since(began)
			for b.Loop() {
				merge()
			}
			b.ReportMetric(0, "ns/op") // ms/op is easier to read
			b.ReportMetric(1000*b.Elapsed().Seconds()/float64(b.N), "ms/op")
			b.ReportMetric(1000*first.Seconds(), "first-ms")
			b.ReportMetric(float64(c.Index.Bytes())/(1<<20), "index-MiB")
		})
	}
}

// folderBeside returns a temporary folder for a copy of a table. Hard links need both on the same volume.
func folderBeside(b *testing.B, table string) string {
	dir, err := os.MkdirTemp(filepath.Dir(table), filepath.Base(table)+partialSuffix)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// openCopy opens a copy of a table for one benchmark.
func openCopy(b *testing.B, table string) *merging.Committer {
	c, err := merging.Open(b.Context(), table, folderBeside(b, table), "p = ? AND id = ?")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { c.Close() })
	return c
}

// randomKeys returns the keys of n different files outside the old partitions.
func (a answers) randomKeys(random *rand.Rand, n int) (inPartitions, ids []int64) {
	first := a.Files * oldPartitions / partitions
	stride := (a.Files - first) / int64(n)
	for i := range int64(n) {
		file := first + i*stride + random.Int64N(stride)
		inPartitions = append(inPartitions, file*partitions/a.Files)
		ids = append(ids, file*workload.RowsPerFile+1)
	}
	return inPartitions, ids
}
