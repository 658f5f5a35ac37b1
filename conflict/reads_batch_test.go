package conflict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
)

// numbersOf returns an array of n numbers.
func numbersOf(mem memory.Allocator, n int, at func(i int64) int64) arrow.Array {
	values := make([]int64, n)
	for i := range values {
		values[i] = at(int64(i))
	}
	return int64s(mem, values...)
}

func textsOf(mem memory.Allocator, n int, at func(i int64) string) arrow.Array {
	b := array.NewStringBuilder(mem)
	defer b.Release()
	for i := range int64(n) {
		b.Append(at(i))
	}
	return b.NewArray()
}

func mustReadKeys(t testing.TB, batch arrow.RecordBatch, columns ...string) Read {
	t.Helper()
	read, err := ReadKeys(columns, batch)
	if err != nil {
		t.Fatal(err)
	}
	return read
}

func TestKeysAreExactForAnyNumber(t *testing.T) {
	mem := arrowtest.Allocator(t)
	for _, n := range []int{5, 33, 1001, 60_000} {
		id := func() arrow.Array { return numbersOf(mem, n, func(i int64) int64 { return 10 * i }) }
		one := mustReadKeys(t, batchOf(t, mem, id()), "id")
		partitions := numbersOf(mem, n, func(i int64) int64 { return i % 3 })
		two := mustReadKeys(t, batchOf(t, mem, partitions, id()), "p", "id")
		texts := textsOf(mem, n, func(i int64) string { return fmt.Sprint(10 * i) })
		asText := mustReadKeys(t, batchOf(t, mem, texts), "id")
		for _, tt := range []struct {
			name string
			read Read
			file string
			want string
		}{
			{"between two keys", one, inPartition(0, "w", ids(21, 29)), "clear"},
			{"around a key", one, inPartition(0, "w", ids(21, 30)), "RANGES_OVERLAP"},
			{"without statistics", one, inPartition(0, "w"), "STATISTICS_MISSING"},
			{"between two keys that are text", asText, inPartition(0, "w", ids(21, 29)), "clear"},
			{"around a key that is text", asText, inPartition(0, "w", ids(21, 30)), "RANGES_OVERLAP"},
			{"halves of different keys", two, inPartition(2, "w", ids(30, 40)), "clear"},
			{"a whole key", two, inPartition(1, "w", ids(30, 40)), "RANGES_OVERLAP"},
			{"another partition", two, inPartition(3, "w"), "clear"},
		} {
			txn := readsOnly(t, partitionedTable(), tt.read)
			if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, tt.file))); got != tt.want {
				t.Errorf("%d keys, a file %s: %s, want %s", n, tt.name, got, tt.want)
			}
		}
	}
}

// Delta's own check sees the partitions of a batch.
func TestBatchHasAPartitionPredicate(t *testing.T) {
	mem := arrowtest.Allocator(t)
	txn := readsOnly(t, partitionedTable())
	for _, sql := range []string{"p = ? AND id = ?", "p = ? AND id <> ?"} {
		for _, n := range []int{1, 3, 32, 100} {
			even := func() arrow.Array { return numbersOf(mem, n, func(i int64) int64 { return 2 * i }) }
			txn.Reads = []Read{mustPrepare(t, txn.Metadata, sql).WithBatch(batchOf(t, mem, even(), even()))}
			for partition, want := range []Outcome{Conflicting, Clear} {
				w := mustParseWinner(t, 2, inPartition(partition, "w", ids(7, 7)))
				if got, err := (Engine{PartitionsOnly: true}).Check(t.Context(), txn, w); got.Outcome != want {
					t.Errorf("%s, %d rows, partition %d: %v, %v", sql, n, partition, got.Outcome, err)
				}
			}
		}
	}
}

func TestReadsKeepNothingOfTheirBatch(t *testing.T) {
	mem := arrowtest.Allocator(t)
	table := metadataLine(eventsSchema)
	for _, sql := range []string{"site = ?", "site = ? AND id >= ?", "site LIKE ? AND id >= ?"} {
		for _, n := range []int{2, 100} {
			columns := []arrow.Array{
				textsOf(mem, n, func(i int64) string { return fmt.Sprint("c", i) }),
				numbersOf(mem, n, func(i int64) int64 { return i }),
			}
			if strings.Count(sql, "?") == 1 {
				columns[1].Release()
				columns = columns[:1]
			}
			batch := batchOf(nil, mem, columns...)
			txn := readsOnly(t, table)
			txn.Reads = []Read{mustPrepare(t, txn.Metadata, sql).WithBatch(batch)}
			for _, column := range batch.Columns() {
				buffers := column.Data().Buffers()
				memory.Set(buffers[len(buffers)-1].Bytes(), 'z')
			}
			batch.Release()
			if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, events("w")))); got != "RANGES_OVERLAP" {
				t.Errorf("%s, %d rows: %s", sql, n, got)
			}
		}
	}
}

func TestMistakesInBatchesAreErrors(t *testing.T) {
	mem := arrowtest.Allocator(t)
	txn := readsOnly(t, metadataLine(eventsSchema))
	numbers := batchOf(t, mem, numbersOf(mem, 50, func(i int64) int64 { return i }))
	words := batchOf(t, mem, textsOf(mem, 50, func(i int64) string { return fmt.Sprint("no number ", i) }))
	released := batchOf(nil, mem, int64s(mem, 1))
	released.Release()
	with := func(sql string, b ...arrow.RecordBatch) Read {
		return mustPrepare(t, txn.Metadata, sql).WithBatch(b...)
	}
	for want, read := range map[string]Read{
		"has 1 columns, but needs 2":   with("id BETWEEN ? AND ?", numbers),
		"has 0 columns":                with("id = ?", released),
		"has no ?":                     with("id = 1", numbers),
		"batch 1 is nil":               with("id = ?", numbers, nil),
		"cannot be compared":           with("day = ?", numbers),
		"CAST_INVALID_INPUT":           with("id = ?", words),
		"not made by conflict.Prepare": new(PreparedRead).WithBatch(numbers),
		"clear":                        with("id = ?"),
	} {
		txn.Reads = []Read{read}
		if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, events("w")))); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// Rewrites compare expressions by their text, which doesn't list the values of a batch.
func TestBatchesWithOtherValuesAreNotTheSame(t *testing.T) {
	mem := arrowtest.Allocator(t)
	from := func(first int64) predicate.Expr {
		return mustReadKeys(t, batchOf(t, mem, numbersOf(mem, 50, func(i int64) int64 { return first + i })), "id").Expr
	}
	txn := readsOnly(t, table(), Read{Expr: predicate.AllOf(from(0), predicate.Negate(from(1)))})
	for id, want := range []string{"RANGES_OVERLAP", "clear"} {
		if got := outcomeOf(Check(t.Context(), txn, mustParseWinner(t, 2, add("w", ids(id, id))))); got != want {
			t.Errorf("id %d: %s, want %s", id, got, want)
		}
	}
	// Others who parse the text must not take it for less than the read.
	e, err := predicate.Parse(from(0).String(), predicate.ParseOptions{})
	if _, opaque := e.(*predicate.Opaque); err != nil || !opaque {
		t.Errorf("%s parses to %T, %v", from(0), e, err)
	}
}

func TestReadsOfOneShapeAreNotBoundOneByOne(t *testing.T) {
	txn := readsOnly(t, partitionedTable())
	prepared := mustPrepare(t, txn.Metadata, "p = ? AND id BETWEEN ? AND ?")
	for i := range 500 {
		txn.Reads = append(txn.Reads,
			prepared.With(i%5, 10*i, 10*i+3), Read{SQL: fmt.Sprintf("p + 1 > 7 AND id = %d", 10*i)})
	}
	for file, want := range map[string]int{
		inPartition(2, "w", ids(30, 69)):   -1,
		inPartition(2, "w", ids(30, 4000)): 2 * 7,
		inPartition(7, "w", ids(31, 69)):   2*4 + 1,
	} {
		before := effort.Bindings.Load()
		r, err := Check(t.Context(), txn, mustParseWinner(t, 2, file))
		if n := effort.Bindings.Load() - before; err != nil || n > 2 {
			t.Fatalf("%d bindings, error %v", n, err)
		}
		if (r.Outcome == Clear) != (want < 0) ||
			want >= 0 && (r.Conflict.Read != want || r.Conflict.Predicate != txn.Reads[want].String()) {
			t.Errorf("%s: %+v, want read %d", file, r.Conflict, want)
		}
	}
}

// BenchmarkReads makes the reads of a transaction, and checks them against a known winner of ten files.
func BenchmarkReads(b *testing.B) {
	mem := memory.DefaultAllocator
	key := func(i int64) int64 { return i * 7919 % 1_000_003 * 2 } // even, and in no order
	txn := readsOnly(b, metadataLine(eventsSchema))
	var lines []string
	for i := range int64(10) {
		bounds := fmt.Sprintf(`{"id":%d,"site":"k%08[1]d","place":{"x":%[1]d}}`, key(i*997)+1)
		lines = append(lines, add(fmt.Sprint("w", i), fmt.Sprintf(`"stats":%q`, `{"numRecords":9,"minValues":`+bounds+
			`,"maxValues":`+bounds+`,"nullCount":{"id":0,"site":0,"place":{"x":0}}}`)))
	}
	winner := mustParseWinner(b, 2, lines...)
	prepared := mustPrepare(b, txn.Metadata, "place.x = ? AND id BETWEEN ? AND ?")
	oneByOne := func(n int, read func(i int64) Read) func() []Read {
		reads := make([]Read, n)
		return func() []Read {
			for i := range reads {
				reads[i] = read(int64(i))
			}
			return reads
		}
	}
	keys := func(columns []string, values ...arrow.Array) func() []Read {
		batch := batchOf(b, mem, values...)
		return func() []Read { return []Read{mustReadKeys(b, batch, columns...)} }
	}
	for _, bench := range []struct {
		name  string
		sizes []int
		make  func(n int) func() []Read
	}{
		{"alternatives=prepared", []int{1000, 10_000}, func(n int) func() []Read {
			return oneByOne(n, func(i int64) Read { return prepared.With(key(i), key(i), key(i)+5) })
		}},
		{"alternatives=text", []int{1000, 10_000}, func(n int) func() []Read {
			reads := oneByOne(n, func(i int64) Read {
				return Read{SQL: fmt.Sprintf("place.x = %d AND id BETWEEN %[1]d AND %d", key(i), key(i)+5)}
			})()
			return func() []Read { return reads }
		}},
		{"alternatives=batch", []int{1000, 10_000}, func(n int) func() []Read {
			last := numbersOf(mem, n, func(i int64) int64 { return key(i) + 5 })
			batch := batchOf(b, mem, numbersOf(mem, n, key), numbersOf(mem, n, key), last)
			return func() []Read { return []Read{prepared.WithBatch(batch)} }
		}},
		{"keys=numbers", []int{100_000, 1_000_000}, func(n int) func() []Read {
			return keys([]string{"id"}, numbersOf(mem, n, key))
		}},
		{"keys=strings", []int{100_000, 1_000_000}, func(n int) func() []Read {
			return keys([]string{"site"}, textsOf(mem, n, func(i int64) string { return fmt.Sprintf("k%08d", key(i)) }))
		}},
		{"keys=two-columns", []int{100_000, 1_000_000}, func(n int) func() []Read {
			return keys([]string{"id", "place.x"}, numbersOf(mem, n, key), numbersOf(mem, n, key))
		}},
	} {
		for _, n := range bench.sizes {
			b.Run(fmt.Sprintf("%s/n=%d", bench.name, n), func(b *testing.B) {
				reads := bench.make(n)
				b.ReportAllocs()
				for b.Loop() {
					txn.Reads = reads()
					if r, err := Check(b.Context(), txn, winner); r.Outcome != Clear {
						b.Fatal(r.Outcome, err)
					}
				}
			})
		}
	}
}
