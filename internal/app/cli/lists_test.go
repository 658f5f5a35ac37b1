package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
)

// sortedLists returns the commands that sort all files of a table, each without the table.
func sortedLists(t *testing.T) [][]string {
	queries := writeFile(t, "queries", `{"id":1,"predicate":"id >= 0"}`)
	return [][]string{
		{"snapshot", "--json"},
		{"files", "--where", "id >= 0", "--json"},
		{"files", "--where", "id < 5", "--json", "--verdict"},
		{"files", "--queries", queries},
	}
}

// respelled returns a line of JSON as the encoder of whole values spells it, which sorts the keys of maps.
func respelled[Answer any](t *testing.T, line string) (string, Answer) {
	t.Helper()
	var answer Answer
	var again strings.Builder
	if err := errors.Join(json.Unmarshal([]byte(line), &answer), base.PrintJSON(&again, &answer)); err != nil {
		t.Fatalf("%v: %s", err, line)
	}
	return again.String(), answer
}

func TestListsAreSortedAndSpelledLikeOtherJSON(t *testing.T) {
	paths := []string{"b", "a]", `a"`, "a#", "aé", "a", "a<", "a b", "a\u2028"}
	var adds []string
	for i, path := range paths {
		adds = append(adds, testAdd(path, i, i+1))
	}
	slices.Sort(paths)
	table := writeTable(t, testCreate, lines(adds...))
	queries := writeFile(t, "queries", `{"id":"q","predicate":"id < 3"}`)
	for _, version := range []string{"0", "1"} {
		out := mustRun(t, "snapshot", table, "--json", "--version", version)
		want, snapshot := respelled[snapshotJSON](t, out)
		if out != want || snapshot.NumFiles != len(snapshot.Files) {
			t.Errorf("got %s, want %s", out, want)
		}
		for i, file := range snapshot.Files {
			if file.Path != paths[i] {
				t.Errorf("file %d is %q, want %q", i, file.Path, paths[i])
			}
		}
		out = mustRun(t, "files", table, "--where", "id < 3", "--json", "--verdict", "--version", version)
		want, files := respelled[filesJSON](t, out)
		if out != want || !slices.IsSorted(files.Candidates) || len(files.Verdicts) != snapshot.NumFiles {
			t.Errorf("got %s, want %s", out, want)
		}
		out = mustRun(t, "files", table, "--queries", queries, "--verdict", "--version", version)
		want, answer := respelled[answerJSON](t, out)
		if out != want || !slices.Equal(answer.Candidates, files.Candidates) ||
			!maps.Equal(answer.Verdicts, files.Verdicts) {
			t.Errorf("got %s, want the lists of %v", out, files)
		}
	}
}

func TestAPathThatALogHasTwiceHasOneVerdict(t *testing.T) {
	const vector = `"deletionVector":{"storageType":"i","pathOrInlineDv":"x","sizeInBytes":1,"cardinality":1},"size"`
	table := writeTable(t, testCreate, testAdd("a", 0, 1), strings.Replace(testAdd("a", 7, 8), `"size"`, vector, 1))
	out := mustRun(t, "files", table, "--where", "id < 3", "--json", "--verdict")
	checkSays(t, out, `"total":2,"candidates":["a"]`, `"verdicts":{"a":"None"}`)
}

// randomQuery returns a predicate for a table of deltaskip gen. Some are invalid, and some fail in one partition.
func randomQuery(random *rand.Rand, depth int) string {
	if depth > 0 && random.IntN(2) == 0 {
		operator := []string{"AND", "OR"}[random.IntN(2)]
		return fmt.Sprintf("(%s %s %s)", randomQuery(random, depth-1), operator, randomQuery(random, depth-1))
	}
	id := random.IntN(300_000)
	partition := random.IntN(7)
	forms := []string{
		fmt.Sprintf("id = %d", id),
		fmt.Sprintf("id BETWEEN %d AND %d", id, id+5000),
		fmt.Sprintf("id < %d", id/20),
		fmt.Sprintf("p = %d AND id = %d", partition, id),
		fmt.Sprintf("10 DIV (p - %d) > 3 AND id = %d", partition, id),
		fmt.Sprintf("user < 'user-%06x'", id),
		"day IS NULL",
		"hash(id) = 1 OR ts < TIMESTAMP '2026-01-01 01:00:00'",
		"unknown = 1",
	}
	return forms[random.IntN(len(forms))]
}

// wantedAnswer returns the answer to a query, from a command that has only its predicate.
func wantedAnswer(t *testing.T, table, sql, flag string) (want answerJSON, failure string) {
	out, stderr, code := deltaskip(t, "files", table, "--where", sql, "--json", flag)
	if code != exitDone {
		return want, stderr
	}
	_, got := respelled[struct {
		answerJSON
		First string
	}](t, out)
	if flag == "--first" {
		got.Candidates = strings.Fields(got.First)
	}
	return got.answerJSON, ""
}

func TestQueriesInOneScanGetTheAnswersOfOneScanEach(t *testing.T) {
	const queries = 12
	var failures, answers int
	for seed, shape := range []string{
		"--per-commit 100",
		"--checkpoint classic --row-group 20 --stats struct",
		"--checkpoint multipart --row-group 20 --stats json --no-stats-share 0.1",
		"--checkpoint v2 --row-group 50 --shuffled --dv-share 0.2",
	} {
		table := filepath.Join(t.TempDir(), "t")
		flags := strings.Fields("--adds 300 --columns 4 --partitions 5 " + shape)
		mustRun(t, append([]string{"gen", table}, flags...)...)
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		for i, flag := range []string{"--workers=3", "--verdict", "--count", "--first"} {
			if !allcases.Includes(2, seed+i) {
				continue
			}
			var predicates, input []string
			for i := range queries {
				predicates = append(predicates, randomQuery(random, 2))
				input = append(input, fmt.Sprintf(`{"predicate":%q}`, predicates[i]))
			}
			out, _, _ := deltaskip(t, "files", table, "--queries", writeFile(t, "q", lines(input...)), flag)
			got := slices.Collect(strings.Lines(out))
			if len(got) != queries {
				t.Fatalf("%s, %s: %d answers", shape, flag, len(got))
			}
			for i, sql := range predicates {
				_, answer := respelled[answerJSON](t, got[i])
				want, failure := wantedAnswer(t, table, sql, flag)
				switch {
				case flag == "--first" && strings.Contains(failure, "DIVIDE_BY_ZERO"): // perhaps in skipped files
				case answer.Error != nil && answer.Candidates == nil && strings.Contains(failure, answer.Error.Class):
					failures++
				case failure == "" && asJSON(answer) == asJSON(want):
					answers++
				default:
					t.Errorf("%s, %s, %s: got %s, want %s %s", shape, flag, sql, got[i], asJSON(want), failure)
				}
			}
		}
	}
	if failures < queries || answers < queries {
		t.Errorf("compared only %d failures and %d answers", failures, answers)
	}
}

func TestQueriesShareAScanUpToItsLimit(t *testing.T) {
	table := writeTable(t, testCreate, lines(testAdd("a", 0, 0), testAdd("b", 1, 1)))
	mustRun(t, "checkpoint", table)
	for queries, wantScans := range map[int]int{2000: 1, 8200: 2} {
		var input, want strings.Builder
		for i := range queries {
			fmt.Fprintf(&input, `{"id":%d,"predicate":"id = %d"}`+"\n", i, i%3)
			fmt.Fprintf(&want, `{"id":%d,"candidates":[%s],"error":null}`+"\n", i, []string{`"a"`, `"b"`, ""}[i%3])
		}
		out, stderr, _ := deltaskip(t, "files", table, "--queries", writeFile(t, "q", input.String()), "--verbose")
		if scans := strings.Count(stderr, "\n  2 adds in the checkpoint"); scans != wantScans || out != want.String() {
			t.Errorf("%d queries took %d scans, and their answers begin with %.200s", queries, scans, out)
		}
	}
}

func TestListsHaveEachFileOnceAfterADamagedPage(t *testing.T) {
	for _, column := range []string{"add.path", "add.stats_parsed.minValues.id"} {
		table := filepath.Join(t.TempDir(), "t")
		mustRun(t, "gen", table, "--adds", "100", "--columns", "1")
		commands := append(sortedLists(t),
			[]string{"files", "--where", "id >= 0"}, []string{"disjoint", "--where", "id > 5", "--where", "id > 6"})
		var want []string
		for _, command := range commands {
			want = append(want, mustRun(t, append(command, table)...))
		}
		checkpointInGroups(t, table, 20)
		store := orPanic(logstore.OpenLocal(table))
		defer store.Close()
		parquettest.DamageActions(t, store, deltalog.Dir+"/"+checkpoint.Name{Version: 1}.String(), 3, column)
		for i, command := range commands {
			if got := mustRun(t, append(command, table)...); sortedLines(got) != sortedLines(want[i]) {
				t.Errorf("%s, %q: got %s, want %s", column, command, got, want[i])
			}
		}
	}
}

// checkpointInGroups writes a checkpoint with small row groups.
func checkpointInGroups(t *testing.T, table string, rows int) {
	t.Helper()
	store := orPanic(logstore.OpenLocal(table))
	defer store.Close()
	s := orPanic(deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := orPanic(s.State(t.Context()))
	orPanic(checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{RowGroupRows: rows}))
}

// longPathBytes lets a few thousand files exceed the memory of a sort.
const longPathBytes = 4000

func tableOfLongPaths(t *testing.T, files int) string {
	var adds []string
	for i := range files {
		adds = append(adds, testAdd(fmt.Sprint(i*7919%files)+strings.Repeat("x", longPathBytes), i, i))
	}
	table := writeTable(t, testCreate, lines(adds...))
	checkpointInGroups(t, table, 100)
	return table
}

// A writerFunc is an output that calls a function.
type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// heldWhileWriting returns the most memory that a command holds at some moments of its output.
func heldWhileWriting(t *testing.T, args []string) (most int64) {
	const measureEvery = 16 << 20 // bytes of output
	before := heap.Live()
	due := 0
	out := writerFunc(func(p []byte) (int, error) {
		if due -= len(p); due < 0 {
			most = max(most, heap.Live()-before)
			due = measureEvery
		}
		return len(p), nil
	})
	if code := run(t.Context(), OpenLocal, args, out, io.Discard); code != exitDone {
		t.Fatalf("%q: exit %d", args, code)
	}
	return most
}

func TestLongLists(t *testing.T) {
	const few = 4500
	small := tableOfLongPaths(t, few)

	t.Run("hold no more memory", func(t *testing.T) {
		const many = 3 * few
		large := tableOfLongPaths(t, many)
		commands := append(sortedLists(t), []string{"files", "--where", "id >= 0"})
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each worker reads ahead
		for _, command := range allcases.Sample(3, commands) {
			growth := heldWhileWriting(t, append(command, large)) - heldWhileWriting(t, append(command, small))
			if perFile := growth / (many - few); perFile > longPathBytes/4 {
				t.Errorf("%q holds %d bytes for each further file", command, perFile)
			}
		}
	})

	t.Run("are complete and sorted", func(t *testing.T) {
		_, got := respelled[filesJSON](t, mustRun(t, "files", small, "--where", "id >= 0", "--json"))
		if !slices.IsSorted(got.Candidates) || len(slices.Compact(got.Candidates)) != few {
			t.Errorf("got %d files", len(got.Candidates))
		}
	})

	t.Run("are no JSON after an interrupt", func(t *testing.T) {
		for _, command := range sortedLists(t) {
			ctx, interrupt := context.WithCancel(t.Context())
			var out bytes.Buffer
			interrupting := writerFunc(func(p []byte) (int, error) {
				interrupt()
				return out.Write(p)
			})
			code := run(ctx, OpenLocal, append(command, small), interrupting, io.Discard)
			if code == exitDone || out.Len() == 0 || json.Valid(out.Bytes()) {
				t.Errorf("%q: exit %d after %d bytes", command, code, out.Len())
			}
			interrupt()
		}
	})

	t.Run("need a temporary folder", func(t *testing.T) {
		commands := sortedLists(t)
		missing := filepath.Join(t.TempDir(), "missing")
		t.Setenv("TMPDIR", missing)
		t.Setenv("TMP", missing)
		for _, command := range commands {
			mustRun(t, append(command, eventsTable)...)
			out, stderr, code := deltaskip(t, append(command, small)...)
			if code != exitError || out != "" || !strings.Contains(stderr, "set TMPDIR") {
				t.Errorf("%q: exit %d after %d bytes: %s", command, code, len(out), stderr)
			}
		}
	})
}

func TestAFileShowsItsRangesInTheColumnsOfItsFirstPredicate(t *testing.T) {
	const score = `{\"name\":\"score\",\"type\":\"double\",\"nullable\":true,\"metadata\":{}},`
	add := func(path, stats string) string {
		const line = `{"add":{"path":%q,"partitionValues":{},"size":1,"dataChange":true,"stats":%q}}`
		return fmt.Sprintf(line, path, stats)
	}
	table := writeTable(t, strings.Replace(testCreate, `\"fields\":[`, `\"fields\":[`+score, 1), lines(
		add("second", `{"numRecords":2,"minValues":{"id":7,"score":1},"maxValues":{"id":8,"score":2},`+
			`"nullCount":{"id":0,"score":0}}`),
		testAdd("both", 0, 9),
		testAdd("none", 20, 30),
		add("nulls", `{"numRecords":2,"nullCount":{"id":2}}`),
		add("unknown", `{"numRecords":2}`),
		testAdd("first", 1, 2),
	))
	got := mustRun(t, "files", table, "--where", "id < 5 OR id IS NULL", "--where", "id = 7 AND score < 3")
	want := lines(
		"second  id in [7, 8], score in [1.0, 2.0] or NaN",
		"both  id in [0, 9]",
		"nulls  id all NULL",
		"unknown  id without bounds",
		"first  id in [1, 2]",
		"kept 5 of 6 files",
	)
	if !strings.HasPrefix(got, strings.TrimSpace(want)) {
		t.Errorf("got %s, want %s", got, want)
	}
}
