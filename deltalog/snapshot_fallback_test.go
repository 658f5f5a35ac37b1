package deltalog_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func classicName(version int64) string {
	return deltalog.Dir + "/" + checkpoint.Name{Version: version}.String()
}

// shuffledTable has versions 0 to 2 with 30 more files each. Versions 1 and 2 have checkpoints in a random order, whose
// row groups from 1 on have ten adds each.
func shuffledTable(t *testing.T, r *rand.Rand) *storetest.Mem {
	commits := make([][]string, 3)
	for i := range 90 {
		commits[i/30] = append(commits[i/30], addLine(fmt.Sprint("f", i)))
	}
	mem := newTable(t, commits...)
	for _, version := range []int64{1, 2} {
		state, err := snapshot(t, mem, at(version)).State(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var adds []*action.Add
		for a := range state.Adds {
			adds = append(adds, a)
		}
		state.Adds = func(yield func(*action.Add, error) bool) {
			for _, i := range r.Perm(len(adds)) {
				if !yield(adds[i], nil) {
					return
				}
			}
		}
		if _, err := checkpoint.Write(t.Context(), mem, state, checkpoint.WriteOptions{RowGroupRows: 10}); err != nil {
			t.Fatal(err)
		}
	}
	return mem
}

// fileReads describe the files of a snapshot in all ways that survive damage.
var fileReads = map[string]func(*testing.T, *deltalog.Snapshot) string{
	"actions": func(t *testing.T, s *deltalog.Snapshot) string { return describeSnapshot(t, s) },
	"size":    func(t *testing.T, s *deltalog.Snapshot) string { return fmt.Sprint(s.Size(t.Context())) },
	"announced paths": func(t *testing.T, s *deltalog.Snapshot) string {
		keepAll := func(*colstats.Batch) []uint64 { return nil }
		got := batchPaths(t, s, deltalog.BatchOptions{Paths: true, Prune: keepAll})
		slices.Sort(got)
		return fmt.Sprint(got)
	},
	"all paths": func(t *testing.T, s *deltalog.Snapshot) string {
		got := batchPaths(t, s, deltalog.BatchOptions{Paths: true})
		slices.Sort(got)
		return fmt.Sprint(got)
	},
	"paths on demand": func(t *testing.T, s *deltalog.Snapshot) string {
		var got []string
		demanded := layout(t, s)
		err := s.WithFallback(t.Context(), func(s *deltalog.Snapshot) error {
			got = nil
			for b, err := range s.Batches(t.Context(), demanded, deltalog.BatchOptions{}) {
				for i := 0; err == nil && i < b.Len(); i++ {
					var path string
					path, err = b.Path(i)
					got = append(got, path)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		slices.Sort(got)
		return fmt.Sprint(got, err)
	},
	"count with pruned files": func(t *testing.T, s *deltalog.Snapshot) string {
		n := 0
		count := func(b *colstats.Batch) error {
			n += b.Len()
			return nil
		}
		everyOther := func(*colstats.Batch) []uint64 { return []uint64{0x5555} }
		o := deltalog.BatchOptions{Prune: everyOther, Left: &checkpoint.Left{Take: count}}
		for b, err := range s.Batches(t.Context(), layout(t, s), o) {
			if err != nil {
				t.Fatal(err)
			}
			n += b.Len()
		}
		return fmt.Sprint(n)
	},
}

// Invariant 1.
func TestDamagedPagesChangeNoFiles(t *testing.T) {
	columns := []string{"add.path", "add.size", "add.stats", "add.stats_parsed.minValues.x"}
	for seed := range allcases.Share[uint64](8, 32) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			mem := shuffledTable(t, r)
			if r.IntN(2) == 0 {
				put(t, mem, deltalog.CommitName(3), removeLine("f1"), addLine("f40"), addLine("f80"), addLine("new"))
			}
			healthy := snapshot(t, mem, deltalog.SnapshotOptions{})
			want := map[string]string{}
			for name, read := range fileReads {
				want[name] = read(t, healthy)
			}
			parquettest.DamageActions(t, mem, classicName(2), r.IntN(9), columns[seed%4])
			if r.IntN(2) == 0 {
				parquettest.DamageActions(t, mem, classicName(1), r.IntN(6), columns[r.IntN(4)])
			}
			counted := &openFiles{Store: mem}
			var store logstore.Store = counted
			if r.IntN(2) == 0 {
				store = storetest.Distant(store)
			}
			for name, read := range fileReads {
				s := snapshot(t, store, deltalog.SnapshotOptions{})
				first := read(t, s)
				next := nextOf(t, s)
				s.Close()
				if second := read(t, next); first != want[name] || second != want[name] {
					t.Errorf("seed %d, %s:\n%s\nthen\n%s\nwant\n%s", seed, name, first, second, want[name])
				}
				next.Close()
			}
			if n := counted.open.Load(); n != 0 {
				t.Errorf("seed %d: %d files are still open", seed, n)
			}
		})
	}
}

// Invariants 4 and 8.
func TestDamageWithoutAFallback(t *testing.T) {
	mem := shuffledTable(t, rand.New(rand.NewPCG(1, 0)))
	parquettest.DamageActions(t, mem, classicName(2), 2, "add.path")
	s := snapshot(t, mem, deltalog.SnapshotOptions{})
	put(t, mem, deltalog.CommitName(2), addLine("of another table"))
	if _, err := paths(s.Adds(t.Context())); !errors.Is(err, deltalog.ErrReplaced) {
		t.Errorf("after the table was replaced: %v", err)
	}
	forget(t, mem, 2)
	if _, err := paths(s.Adds(t.Context())); !errors.Is(err, checkpoint.ErrCorrupt) {
		t.Errorf("without the commits: %v", err)
	}
}

func TestFailedRequestIsNoDamage(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	name := make([]byte, 1000)
	var adds []string
	for range 1000 { // more than is read with the footer
		random.Read(name)
		adds = append(adds, addLine(fmt.Sprintf("%x", name)))
	}
	mem := newTable(t, adds)
	checkpointOf(t, mem, snapshot(t, mem, deltalog.SnapshotOptions{}))
	for _, cause := range []error{logstore.ErrDenied, io.ErrUnexpectedEOF, io.EOF} {
		failure := fmt.Errorf("no response: %w", cause)
		var failing atomic.Bool
		s := snapshot(t, storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
			if failing.Load() && strings.HasSuffix(c.Name, ".parquet") {
				return storetest.Fail(failure)
			}
			return nil
		}), deltalog.SnapshotOptions{})
		failing.Store(true)
		if _, err := paths(s.Adds(t.Context())); !errors.Is(err, failure) || errors.Is(err, checkpoint.ErrCorrupt) {
			t.Errorf("%v: got %v", failure, err)
		}
	}
}

// compactedTable gives the file "old" a deletion vector in version 1, and compacts it with the given remove in version
// 2. The checkpoint of that version has only the file "new".
func compactedTable(t *testing.T, remove string, olderCheckpoint bool) *storetest.Mem {
	mem := newTable(t,
		[]string{addLine("old")},
		[]string{withVector(addLine("old"), "v"), removeLine("old")},
		[]string{withVector(removeLine("old"), "v"), addLine("new")})
	if olderCheckpoint {
		checkpointOf(t, mem, snapshot(t, mem, at(1)))
	}
	checkpointOf(t, mem, snapshot(t, mem, at(2)))
	put(t, mem, deltalog.CommitName(2), remove, addLine("new"))
	return mem
}

func TestRemoveWithoutItsVectorBringsNoFileBack(t *testing.T) {
	for _, older := range []bool{false, true} {
		mem := compactedTable(t, removeLine("old"), older)
		put(t, mem, fmt.Sprintf("%s/%020d.crc", deltalog.Dir, 2), `{"numFiles":2,"tableSizeBytes":2}`)
		accept := func(*deltalog.Snapshot, *deltalog.Mismatch) error { return nil }
		if err := snapshot(t, mem, at(2)).Verified(t.Context(), accept); !errors.Is(err, deltalog.ErrMismatch) {
			t.Errorf("with the checksum file of a replay: %v", err)
		}
		parquettest.DamageActions(t, mem, classicName(2), 0, "add.path")
		if got, err := paths(snapshot(t, mem, at(2)).Adds(t.Context())); !errors.Is(err, checkpoint.ErrCorrupt) {
			t.Errorf("with a damaged page: %v, %v", got, err)
		}
		put(t, mem, classicName(2), "no Parquet")
		_, err := deltalog.Open(mem, deltalog.Options{}).Snapshot(t.Context(), at(2))
		if !errors.Is(err, checkpoint.ErrCorrupt) || !strings.Contains(err.Error(), "backup") {
			t.Errorf("with a damaged footer: %v", err)
		}
	}
}

func TestFallbackAcceptsOrdinaryVectors(t *testing.T) {
	mem := compactedTable(t, withVector(removeLine("old"), "v"), true)
	for version, want := range map[int64]string{1: "old", 2: "new"} {
		parquettest.DamageActions(t, mem, classicName(version), 0, "add.path")
		got, err := paths(snapshot(t, mem, at(version)).Adds(t.Context()))
		if err != nil || len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("version %d: %v, %v", version, got, err)
		}
	}
}

func TestLogNoticesDamageOnce(t *testing.T) {
	mem := shuffledTable(t, rand.New(rand.NewPCG(1, 0)))
	parquettest.DamageActions(t, mem, classicName(2), 2, "add.stats")
	log := deltalog.Open(mem, deltalog.Options{})
	s, err := log.Snapshot(t.Context(), at(2))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	noticed := func() bool { return log.SharedState().Damaged.Swap(false) }
	before := noticed()
	_, err = paths(s.Adds(t.Context()))
	got := []bool{before, noticed(), noticed()}
	if err != nil || !slices.Equal(got, []bool{false, true, false}) {
		t.Errorf("before the read, and twice after it: %v, %v", got, err)
	}
}

// A file gets a deletion vector in version 2. A remove without that vector and a damaged checkpoint have any versions.
func TestOnlyAStrayRemoveUpToTheCheckpointPreventsAFallback(t *testing.T) {
	const marked, newest = 2, 4
	for stray := int64(1); stray <= newest; stray++ {
		for damaged := int64(1); damaged <= newest; damaged++ {
			commits := make([][]string, newest+1)
			for version := range commits {
				commits[version] = []string{removeLine("unrelated")}
			}
			commits[0] = []string{addLine("a"), removeLine("earlier")}
			commits[marked] = []string{withVector(addLine("a"), "v")}
			commits[stray] = append(commits[stray], removeLine("a"))
			mem := newTable(t, commits...)
			put(t, mem, classicName(damaged), "no Parquet")

			var want error
			if marked < stray && stray <= damaged {
				want = checkpoint.ErrCorrupt
			}
			s, err := deltalog.Open(mem, deltalog.Options{}).Snapshot(t.Context(), at(newest))
			if !errors.Is(err, want) {
				t.Fatalf("remove in version %d, checkpoint %d: got %v, want %v", stray, damaged, err, want)
			}
			if err == nil {
				s.Close()
			}
		}
	}
}

// Each checkpoint copies the one before it, so all from some version on lack a file.
func TestACorrectionAvoidsEveryCheckpointThatLacksTheFile(t *testing.T) {
	const newest = 3
	for firstWrong := int64(1); firstWrong <= newest; firstWrong++ {
		files := []string{addLine("lost"), addLine("1"), addLine("2"), addLine("3")}
		mem := newTable(t, slices.Collect(slices.Chunk(files, 1))...)
		put(t, mem, "lost", "rows")
		for version := int64(1); version <= newest; version++ {
			kept := files[:version+1]
			if version >= firstWrong {
				kept = kept[1:]
			}
			put(t, mem, checkpointName(version), checkpointLines(version, kept...)...)
		}
		put(t, mem, fmt.Sprintf("%s/%020d.crc", deltalog.Dir, newest), `{"numFiles":4,"tableSizeBytes":4}`)
		for version := range int64(newest) { // so old that a checkpoint may have dropped their tombstones
			mem.SetModTime(deltalog.CommitName(version), time.Unix(1, 0))
			mem.SetModTime(checkpointName(version+1), time.Unix(1, 0).AddDate(1, 0, 0))
		}
		var got []string
		read := func(s *deltalog.Snapshot, _ *deltalog.Mismatch) (err error) {
			got, err = paths(s.Adds(t.Context()))
			return err
		}
		if err := snapshot(t, mem, at(newest)).Verified(t.Context(), read); err != nil || len(got) != len(files) {
			t.Errorf("wrong from version %d on: %v, %v", firstWrong, got, err)
		}
	}
}
