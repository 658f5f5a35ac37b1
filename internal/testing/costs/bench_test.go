package costs

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// BenchmarkFullListing lists all files of one row group. The laws don't see processor time, so bench/ratios.txt
// compares the time for a file in the two cases. A file counts as a byte.
func BenchmarkFullListing(b *testing.B) {
	for _, files := range []int{50_000, 1_000_000} {
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) {
			m := &model{seed: 1, files: files, laterFiles: 3, columns: 1, structs: true, typedDays: true}
			tb := writePagedTable(b, m, true)
			log := deltalog.Open(tb.store, deltalog.Options{})
			all := m.allValues()
			want := len(m.survivors(all))
			b.SetBytes(int64(files))
			cputime.Report(b)
			for b.Loop() {
				s := must(log.Snapshot(b.Context(), deltalog.SnapshotOptions{}))
				listed := 0
				for _, err := range listedPaths(b.Context(), s, all) {
					check(err)
					listed++
				}
				check(s.Close())
				if listed != want {
					b.Fatalf("listed %d files, want %d", listed, want)
				}
			}
		})
	}
}
