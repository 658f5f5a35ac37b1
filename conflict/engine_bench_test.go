package conflict

import (
	"fmt"
	"strings"
	"testing"
)

// tenFiles returns a commit that adds ten files with ids from 1000 on, and a transaction that replaces a file.
func tenFiles(t testing.TB) (commit []byte, txn *Transaction) {
	var lines []string
	for f := range 10 {
		lines = append(lines, add(fmt.Sprintf("part-00000-%05d.parquet", f), ids(1000+f, 2000+f)))
	}
	return []byte(strings.Join(lines, "\n")), race{loser: []string{remove("f"), add("n")}}.transaction(t)
}

// BenchmarkEngine checks a transaction against one winner of ten files. Prepared reads get other values each time, and
// that is part of what is measured.
func BenchmarkEngine(b *testing.B) {
	commit, txn := tenFiles(b)
	decoded := mustParseWinner(b, 2, string(commit))
	between := mustPrepare(b, txn.Metadata, "id BETWEEN ? AND ?")
	either := mustPrepare(b, txn.Metadata, "id < ? OR id > ?")
	fixed := between.With(5, 999)
	sql := func(text string) func(int) Read {
		return func(int) Read { return Read{SQL: text} }
	}
	for _, bench := range []struct {
		name  string
		read  func(i int) Read
		parse bool
		want  Outcome
	}{
		{name: "reads=prepared", read: func(i int) Read { return between.With(i%500, 500+i%500) }, want: Clear},
		{name: "reads=prepared-with-values", read: func(int) Read { return fixed }, want: Clear},
		{name: "reads=prepared-or", read: func(i int) Read { return either.With(i%500, 5000+i%500) }, want: Clear},
		{name: "reads=sql", read: sql("id < 1000 AND id > 5"), want: Clear},
		{name: "reads=sql-or", read: sql("id < 1000 OR id > 5000"), want: Clear},
		{name: "conflict=prepared", read: func(i int) Read { return between.With(i%500, 1500) }, want: Conflicting},
		{name: "conflict=sql", read: sql("id < 2000 AND id > 5"), want: Conflicting},
		{name: "conflict=sql-arithmetic", read: sql("id < 2000 AND id + 1 > 5"), want: Conflicting},
		{name: "winner=bytes", read: func(i int) Read { return between.With(i%500, 999) }, parse: true, want: Clear},
		{name: "winner=bytes-and-sql", read: sql("id < 500"), parse: true, want: Clear},
	} {
		b.Run(bench.name, func(b *testing.B) {
			txn.Reads = make([]Read, 1)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				winner := decoded
				if bench.parse {
					var err error
					if winner, err = ParseWinner(2, commit); err != nil {
						b.Fatal(err)
					}
				}
				txn.Reads[0] = bench.read(i)
				if r, err := Check(b.Context(), txn, winner); r.Outcome != bench.want {
					b.Fatal(r.Outcome, err)
				}
			}
		})
	}
}

// BenchmarkEngineAlternatives checks many reads, each with its own values. The time per read must not grow.
func BenchmarkEngineAlternatives(b *testing.B) {
	txn := race{table: partitionedTable(), loser: []string{remove("f")}}.transaction(b)
	var lines []string
	for f := range 10 {
		lines = append(lines, inPartition(f, fmt.Sprint("w", f), ids(-2000, -1000)))
	}
	winner := mustParseWinner(b, 2, lines...)
	ranges := mustPrepare(b, txn.Metadata, "id BETWEEN ? AND ?")
	pairs := mustPrepare(b, txn.Metadata, "p = ? AND id BETWEEN ? AND ?")
	for _, shape := range []struct {
		name string
		read func(i int) Read
	}{
		{"ranges", func(i int) Read { return ranges.With(10*i, 10*i+5) }},
		{"partition-and-range", func(i int) Read { return pairs.With(i%50, 10*i, 10*i+5) }},
	} {
		for _, n := range []int{10, 100, 1000, 10_000} {
			b.Run(fmt.Sprintf("shape=%s/reads=%d", shape.name, n), func(b *testing.B) {
				txn.Reads = make([]Read, n)
				b.ReportAllocs()
				for b.Loop() {
					for i := range txn.Reads {
						txn.Reads[i] = shape.read(i)
					}
					if r, err := Check(b.Context(), txn, winner); r.Outcome != Clear {
						b.Fatal(r.Outcome, err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/read")
			})
		}
	}
}
