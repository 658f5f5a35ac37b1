package costs

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// BenchmarkFullListing lists a long row group once, or a short one until it has seen as many files. The laws don't see
// processor time, so bench/ratios.txt compares the two cases.
func BenchmarkFullListing(b *testing.B) {
	const (
		shortFiles = 50_000
		longFiles  = 1_000_000
	)
	for _, files := range []int{shortFiles, longFiles} {
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) {
			m := &model{seed: 1, files: files, laterFiles: 3, columns: 1, structs: true, typedDays: true}
			tb := writePagedTable(b, m, true)
			want := len(m.survivors(nil))
			cputime.Report(b)
			for b.Loop() {
				for range longFiles / files {
					if listed := tb.countListed(b); listed != want {
						b.Fatalf("listed %d files, want %d", listed, want)
					}
				}
			}
		})
	}
}

func (tb *table) countListed(b *testing.B) (n int) {
	s := must(deltalog.Open(tb.store, deltalog.Options{}).Snapshot(b.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	for _, err := range listedPaths(b.Context(), s, tb.allValues()) {
		check(err)
		n++
	}
	return n
}
