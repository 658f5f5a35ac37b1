package costs

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A count of many files needs neither their paths nor the texts of their statistics. A count of few files leaves them
// in memory, so the next one reads no page.
func TestCountReadsOnlyNumbers(t *testing.T) {
	const few, many = 500, 20_000
	for _, files := range []int{few, many} {
		tb := newPagedTable(t, &model{seed: 3, files: files, columns: 2, texts: true, structs: true}, true)
		tb.writePadded(t, 0, tb.rows())
		tb.put(t, deltalog.CommitName(0), tb.definition())
		var want int64
		for file := range files {
			add := tb.add(file)
			records, _ := colstats.Statistics(add.Stats).NumRecords()
			want += records
			if add.DeletionVector != nil {
				want -= add.DeletionVector.Cardinality
			}
		}
		simulate(t, fmt.Sprint("files=", files), func(t *testing.T) {
			far := &remote{Store: tb.store, trip: roundTrip, responses: map[string][]span{}}
			o := deltaskip.Options{NoMaintenance: true, MaxFileBytes: 8 << 20} // too little for the adds of many
			table := must(deltaskip.Open(t.Context(), far, o))
			defer table.Close()
			count := func() map[string][]span {
				far.takeResponses()
				if got := must(table.Count(t.Context(), deltaskip.Query{})); got != want {
					t.Errorf("got %d rows, want %d", got, want)
				}
				return far.takeResponses()
			}
			responses := count()
			if files == few {
				if again := count(); len(again) > 0 {
					t.Errorf("the second count has read %v", again)
				}
				return
			}
			for _, g := range tb.groups {
				for _, name := range []string{"path", "stats"} {
					if n := covered(g.chunkOf(name).span, responses[g.file]); n > 0 {
						t.Errorf("row group %d: downloaded %d bytes of add.%s", g.number, n, name)
					}
				}
			}
		})
	}
}
