package checkpoint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Structs aren't read ahead if the footer counts as many texts as paths. A text without a path makes that misleading.
func TestRemoteAddWithoutTextKeepsItsStatistics(t *testing.T) {
	const adds, withoutText = 5000, 4500
	defer checkpoint.ReadInSmallPieces(1 << 10)()
	text := arrow.BinaryTypes.String
	parsed := group("numRecords", arrow.PrimitiveTypes.Int64)
	columns := group("add", group("path", text, "stats", text, "stats_parsed", parsed))
	var rows, want []string
	for i := range adds {
		stats := fmt.Sprintf(`"{\"numRecords\":%d}"`, i)
		want = append(want, fmt.Sprintf(`{"add":{"path":"%d","stats":%s}}`, i, stats))
		if i == withoutText {
			stats = "null"
		}
		row := fmt.Sprintf(`{"add":{"path":"%d","stats":%s,"stats_parsed":{"numRecords":%[1]d}}}`, i, stats)
		rows = append(rows, row)
	}
	for _, first := range []string{`{"add":null}`, `{"add":{"stats":"{}"}}`} {
		file := parquetFile(t, columns, "["+first+","+strings.Join(rows, ",")+"]")
		near := byArrow(t, storeWith(t, file), 1+adds,
			parquet.WithDictionaryDefault(false), parquet.WithBatchSize(100), parquet.WithDataPageSize(1<<10))
		far := storetest.Faulty(near, func(storetest.Call) storetest.Fault { return nil })
		c := opened(t, shortTailStore{far})
		for _, window := range []int64{1 << 10, 1 << 20} {
			c.SetAheadBytes(window)
			if got := actionLines(t, c); !slices.Equal(got, want) {
				t.Errorf("the adds after %s are wrong, with a window of %d bytes", first, window)
			}
		}
	}
}
