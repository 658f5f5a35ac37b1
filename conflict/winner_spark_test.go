package conflict

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/log/logline"
)

// ordersTable is partitioned by day, and has statistics of seven columns.
var ordersTable = strings.Replace(metadataLine(`{"type":"struct","fields":[{"name":"id","type":"long"},`+
	`{"name":"at","type":"timestamp"},{"name":"customer","type":"string"},{"name":"total","type":"decimal(12,2)"},`+
	`{"name":"token","type":"string"},{"name":"items","type":"long"},{"name":"shop","type":"string"},`+
	`{"name":"day","type":"date"}]}`),
	`"partitionColumns":[]`, `"partitionColumns":["day"]`, 1)

// sparkMerge returns a commit of ordersTable in Spark's spelling. All its ids are at least 1000.
func sparkMerge(adds, removes int) []byte {
	const millis = 1767225600000
	random := rand.New(rand.NewPCG(1, 1))
	bounds := func(n int64) string {
		return fmt.Sprintf(`{"id":%d,"at":%q,"customer":"customer-%010d","total":%d.%02d,"token":"%08x","items":%d,`+
			`"shop":"shop-%05d"}`, n, time.UnixMilli(millis+n).UTC().Format("2006-01-02T15:04:05.000Z"), n, n/100, n%100,
			n, n/1000, n>>15)
	}
	commit := fmt.Appendf(nil, `{"commitInfo":{"timestamp":%d,"operation":"MERGE","readVersion":1,`+
		`"isBlindAppend":false,"engineInfo":"Apache-Spark/4.1.0 Delta-Lake/4.4.0"}}`+"\n", int64(millis))
	for i := range adds + removes {
		day := time.UnixMilli(millis).UTC().AddDate(0, 0, -random.IntN(730)).Format(time.DateOnly)
		path := fmt.Sprintf("day=%s/part-00000-%08x-%04x-%04x-%04x-%012x.c000.snappy.parquet", day, random.Uint32(),
			random.IntN(1<<16), random.IntN(1<<16), random.IntN(1<<16), random.Int64N(1<<48))
		place := fmt.Sprintf(`"partitionValues":{"day":%q},"size":%d`, day, 90e6+random.IntN(40e6))
		first := 1000 + random.Int64N(1<<30)
		stats := fmt.Sprintf(`{"numRecords":1000000,"minValues":%s,"maxValues":%s,"nullCount":{"id":0,"at":0,`+
			`"customer":0,"total":0,"token":0,"items":0,"shop":0},"tightBounds":true}`, bounds(first), bounds(first+2e6))
		if i < adds {
			commit = fmt.Appendf(commit, `{"add":{"path":%q,%s,"modificationTime":%d,"dataChange":true,`+
				`"stats":%q}}`+"\n", path, place, int64(millis), stats)
		} else {
			commit = fmt.Appendf(commit, `{"remove":{"path":%q,"deletionTimestamp":%d,"dataChange":true,`+
				`"extendedFileMetadata":true,%s,"stats":%q}}`+"\n", path, int64(millis), place, stats)
		}
	}
	return commit
}

// ordersDelete returns a transaction that replaces a file, and has read rows that no file of [sparkMerge] has.
func ordersDelete(t testing.TB) *Transaction {
	own := strings.Replace(add("n"), `"partitionValues":{}`, `"partitionValues":{"day":"2020-01-01"}`, 1)
	txn := race{table: ordersTable, loser: []string{remove("f"), own}}.transaction(t)
	txn.Reads = []Read{{SQL: "id < 500"}}
	txn.ReadFiles = nil // so the statistics of the removes have to be read, too
	return txn
}

// parseAndCheck fails unless the statistics of all adds prove that there is no conflict.
func parseAndCheck(t testing.TB, txn *Transaction, commit []byte, adds int) {
	w, err := ParseWinner(2, commit)
	if err != nil {
		t.Fatal(err)
	}
	r, err := Check(t.Context(), txn, w)
	if err != nil || r.Outcome != Clear || r.Counts.FilesConsidered != int64(adds) {
		t.Fatalf("%v after %d files: %v, %v", r.Outcome, r.Counts.FilesConsidered, r.Conflict, err)
	}
}

// A parsed remove has eleven objects, and an add needs none.
func TestAllocationsForEachFileOfAWinner(t *testing.T) {
	const files = 4 * firstBatchFiles
	txn := ordersDelete(t)
	for removes, most := range map[int]float64{0: 0.5 * files, files: 12 * files} {
		commit := sparkMerge(files-removes, removes)
		if n := testing.AllocsPerRun(2, func() { parseAndCheck(t, txn, commit, files-removes) }); n > most {
			t.Errorf("%.1f allocations for each file, with %d removes", n/files, removes)
		}
	}
}

// BenchmarkSparkWinner parses a winner and a read's SQL, and checks a transaction. As a floor, it only validates the
// winner's lines.
func BenchmarkSparkWinner(b *testing.B) {
	for _, files := range []struct{ adds, removes int }{{10, 0}, {5, 5}, {100_000, 0}, {50_000, 50_000}} {
		b.Run(fmt.Sprintf("adds=%d/removes=%d", files.adds, files.removes), func(b *testing.B) {
			commit := sparkMerge(files.adds, files.removes)
			b.Run("step=check", func(b *testing.B) {
				txn := ordersDelete(b)
				b.ReportAllocs()
				for b.Loop() {
					parseAndCheck(b, txn, commit, files.adds)
				}
			})
			b.Run("step=validate", func(b *testing.B) {
				var line logline.Line
				for b.Loop() {
					for text := range bytes.Lines(commit) {
						if err := line.Scan(text); err != nil {
							b.Fatal(err)
						}
					}
				}
			})
		})
	}
}
