package conflict

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

// A largeRace is a check against one winner of any size.
type largeRace struct {
	name   string
	engine Engine
	read   string
	byRows bool
	info   string             // members of the winner's commitInfo
	lines  func(i int) string // the winner's actions on its i-th file
	want   string
}

// dayTable is partitioned by day and by shard.
var dayTable = strings.Replace(metadataLine(`{"type":"struct","fields":[{"name":"id","type":"long"},`+
	`{"name":"day","type":"date"},{"name":"shard","type":"long"}]}`),
	`"partitionColumns":[]`, `"partitionColumns":["day","shard"]`, 1)

// onDay puts the file of a line into one of four days, and into a shard of its own.
func onDay(i int, line string) string {
	values := fmt.Sprintf(`"partitionValues":{"day":"2020-01-0%d","shard":"%d"}`, 1+i%4, i)
	return strings.Replace(line, `"partitionValues":{}`, values, 1)
}

func addedOnDay(i int, more ...string) string {
	return onDay(i, add(fmt.Sprint("new-", i), append(more, ids(1000+i, 1000+i))...))
}

func removedOnDay(i int, more ...string) string {
	return onDay(i, remove(fmt.Sprint("old-", i), append(more, `"partitionValues":{}`, ids(1000+i, 1000+i))...))
}

func largeRaces() []largeRace {
	const unchanged = `"dataChange":false`
	opening := Engine{Open: func(context.Context, string) (File, error) { return nil, fs.ErrNotExist }}
	adds := func(i int) string { return addedOnDay(i) }
	removes := func(i int) string { return removedOnDay(i) }
	bareRemoves := func(i int) string { return remove(fmt.Sprint("old-", i)) }
	both := func(i int) string { return addedOnDay(i) + "\n" + removedOnDay(i) }
	moves := func(i int) string { return addedOnDay(i, unchanged) + "\n" + removedOnDay(i, unchanged) }
	return []largeRace{
		{name: "partition", read: "day = '2021-01-01'", lines: adds, want: "clear"},
		{name: "function-of-partition", read: "year(day) = 2021", lines: adds, want: "clear"},
		{name: "partitions-only", engine: Engine{PartitionsOnly: true}, read: "day + 1 > '2021-01-01'", lines: adds,
			want: "clear"},
		{name: "open", engine: opening, read: "id < 5", lines: adds, want: "clear"},
		{name: "open-blind-append", engine: opening, read: "id < 5", info: `"isBlindAppend":true`, lines: adds,
			want: "clear"},
		{name: "open-conflict", engine: opening, read: "id > 5", lines: both, want: string(RangesOverlap)},
		{name: "removes", read: "id < 5", lines: removes, want: "clear"},
		{name: "removes-without-statistics", read: "id < 5", lines: bareRemoves, want: string(FileRemoved)},
		{name: "open-removes", engine: opening, read: "id < 5", lines: both, want: "clear"},
		{name: "by-rows-compaction", engine: opening, read: "id < 5", byRows: true, info: `"operation":"OPTIMIZE"`,
			lines: moves, want: "clear"},
	}
}

// build returns the winner's commit, and a transaction that replaces a file of its own.
func (r largeRace) build(t testing.TB, files int) ([]byte, *Transaction) {
	commit := fmt.Appendf(nil, `{"commitInfo":{%s}}`+"\n", r.info)
	for i := range files {
		commit = append(append(commit, r.lines(i)...), '\n')
	}
	txn := race{table: dayTable, loser: []string{remove("f"), onDay(0, add("n"))}}.transaction(t)
	txn.Reads, txn.ReadFiles = []Read{{SQL: r.read}}, nil
	txn.ByRows = r.byRows
	txn.Isolation = &Isolation{Level: WriteSerializable}
	return commit, txn
}

func (r largeRace) check(t testing.TB, txn *Transaction, w *Winner) {
	if got := outcomeOf(r.engine.Check(t.Context(), txn, w)); got != r.want {
		t.Fatalf("%s, want %s", got, r.want)
	}
}

func TestKnownWinnerCostsNothingPerFile(t *testing.T) {
	const files = 3 * firstBatchFiles
	for _, r := range largeRaces() {
		t.Run(r.name, func(t *testing.T) {
			commit, txn := r.build(t, files)
			w := mustParseWinner(t, 2, string(commit))
			if n := testing.AllocsPerRun(2, func() { r.check(t, txn, w) }); n > files/3 {
				t.Errorf("%.0f allocations for each check against %d files", n, files)
			}
		})
	}
}

func TestDecodingStopsAtTheFirstSurvivor(t *testing.T) {
	const files = firstBatchFiles + batchFiles + 1
	commit, txn := largeRace{lines: func(i int) string { return addedOnDay(i) }}.build(t, files)
	w := mustParseWinner(t, 2, string(commit))
	for _, tt := range []struct {
		file    int
		missing int64 // batches that are not decoded afterwards
	}{{0, 2}, {firstBatchFiles - 1, 2}, {files - 1, 0}, {firstBatchFiles, 0}} {
		txn.Reads = []Read{{SQL: fmt.Sprint("id = ", 1000+tt.file)}}
		r, err := Check(t.Context(), txn, w)
		if err != nil || r.Conflict == nil {
			t.Fatal(r.Outcome, err)
		}
		ranges := fmt.Sprintf("id in [%d, %[1]d]", 1000+tt.file)
		if r.Conflict.Path != fmt.Sprint("new-", tt.file) || r.Conflict.Ranges != ranges ||
			r.Counts.FilesConsidered != int64(tt.file+1) {
			t.Errorf("file %d: %v, after %d files", tt.file, r.Conflict, r.Counts.FilesConsidered)
		}
		for _, d := range w.parsed.decoded {
			if n := d.missing.Load(); n != tt.missing {
				t.Errorf("file %d: %d batches are not decoded, want %d", tt.file, n, tt.missing)
			}
		}
	}
}

// Invariant 1.
func TestOneFileAmongManyStillConflicts(t *testing.T) {
	const files = firstBatchFiles + 10
	last := fmt.Sprint(1000 + files - 1)
	for _, tt := range []struct {
		name, read, own string
		lines           func(i int, more ...string) string
		want            Reason
	}{
		{name: "a remove that may have been read", read: "id = " + last, lines: removedOnDay, want: FileRemoved},
		{name: "a file that both remove", read: "id < 5", own: fmt.Sprint("old-", files-1), lines: removedOnDay,
			want: FileRemovedTwice},
		{name: "a partition that raises an error", lines: addedOnDay, want: PredicateNotUsable,
			read: fmt.Sprintf("1 / (shard - %d) > 5 AND day = '2021-01-01'", files-1)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			commit, txn := largeRace{read: tt.read, lines: func(i int) string { return tt.lines(i) }}.build(t, files)
			if tt.own != "" {
				txn.Actions = parse(t, remove(tt.own))
			}
			w := mustParseWinner(t, 2, string(commit))
			for range 2 {
				if got := outcomeOf(Check(t.Context(), txn, w)); got != string(tt.want) {
					t.Errorf("%s, want %s", got, tt.want)
				}
			}
		})
	}
}

// BenchmarkKnownWinner checks a transaction against a large winner that an earlier check has seen.
func BenchmarkKnownWinner(b *testing.B) {
	adds := func(i int) string { return addedOnDay(i) }
	for _, r := range append(largeRaces(),
		largeRace{name: "function-of-distinct-partitions", read: "abs(shard) < 0", lines: adds, want: "clear"},
	) {
		b.Run("check="+r.name, func(b *testing.B) {
			commit, txn := r.build(b, 100_000)
			w := mustParseWinner(b, 2, string(commit))
			r.check(b, txn, w)
			b.ReportAllocs()
			for b.Loop() {
				r.check(b, txn, w)
			}
		})
	}
}

// BenchmarkNewWinner parses a large winner, and checks a transaction against it.
func BenchmarkNewWinner(b *testing.B) {
	adds := func(i int) string { return addedOnDay(i) }
	for _, r := range append(largeRaces(),
		largeRace{name: "none", lines: adds},
		largeRace{name: "first-file-conflicts", read: "id = 1000", lines: adds, want: string(RangesOverlap)},
	) {
		b.Run("check="+r.name, func(b *testing.B) {
			commit, txn := r.build(b, 100_000)
			b.SetBytes(int64(len(commit)))
			b.ReportAllocs()
			for b.Loop() {
				w, err := ParseWinner(2, commit)
				if err != nil {
					b.Fatal(err)
				}
				if r.read != "" {
					r.check(b, txn, w)
				}
			}
		})
	}
}
