package deltalog_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// describeSnapshot returns the content of a snapshot as text. The order of files depends on the checkpoint, so they are
// sorted.
func describeSnapshot(t testing.TB, s *deltalog.Snapshot) string {
	t.Helper()
	var lines []string
	for a, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("has %s %s %d", a.Path, a.Key().DV, a.Size))
	}
	for r, err := range s.Removes(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("had %s %s", r.Path, r.Key().DV))
	}
	slices.Sort(lines)
	if s.Info != nil {
		lines = append(lines, string(action.Append(nil, s.Info)))
	}
	table, err := s.Table()
	if err != nil {
		t.Fatal(err)
	}
	return describeHead(s.Head()) + fmt.Sprintf("\n%d columns\n", len(table.Fields)) + strings.Join(lines, "\n")
}

// openFiles counts the files that are open.
type openFiles struct {
	logstore.Store
	open atomic.Int64
}

type countedFile struct {
	logstore.File
	open *atomic.Int64
}

func (s *openFiles) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	s.open.Add(1)
	return countedFile{f, &s.open}, nil
}

func (f countedFile) Close() error {
	f.open.Add(-1)
	return f.File.Close()
}

// TestNextIsTheNewestSnapshot follows random tables, of which old commits are cleaned up, and which are sometimes
// replaced.
func TestNextIsTheNewestSnapshot(t *testing.T) {
	for seed := range allcases.Share[uint64](3, 12) {
		r := newRandomLog(seed)
		mem := &storetest.Mem{}
		store := &openFiles{Store: mem}
		log := deltalog.Open(store, deltalog.Options{})
		put(t, mem, deltalog.CommitName(0), r.next()...)
		type kept struct {
			*deltalog.Snapshot
			text string
		}
		var all []kept
		keep := func(s *deltalog.Snapshot, err error) {
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			all = append(all, kept{s, describeSnapshot(t, s)})
		}
		forget := func() { // all but the newest
			for len(all) > 1 {
				if all[0].text == "" { // its commits may be gone
				} else if got := describeSnapshot(t, all[0].Snapshot); got != all[0].text {
					t.Errorf("seed %d: version %d changed (-before +after):\n%s",
						seed, all[0].Version, cmp.Diff(all[0].text, got))
				}
				all[0].Close()
				all = all[1:]
			}
			all[0].text = ""
		}
		keep(log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		for range 60 {
			switch r.IntN(20) {
			case 0:
				checkpointOf(t, mem, snapshot(t, mem, deltalog.SnapshotOptions{}))
			case 1: // a clean-up
				if s := snapshot(t, mem, deltalog.SnapshotOptions{}); s.Version > 1 {
					checkpointOf(t, mem, s)
					forget() // they may need the commits
					for v := range s.Version {
						_ = mem.Delete(t.Context(), deltalog.CommitName(v))
					}
				}
			case 2: // another table in the same place, with as many versions
				if r.IntN(4) > 0 {
					continue
				}
				forget()
				for e := range mem.List(t.Context(), deltalog.Dir, "") {
					_ = mem.Delete(t.Context(), e.Name)
				}
				versions := r.version
				r = newRandomLog(seed + 100)
				for range versions + 1 {
					put(t, mem, deltalog.CommitName(r.version+1), r.next()...)
				}
			default:
				put(t, mem, deltalog.CommitName(r.version+1), r.next()...)
				continue
			}
			from := all[r.IntN(len(all))]
			keep(from.Next(t.Context()))
			got := all[len(all)-1]
			want := snapshot(t, mem, deltalog.SnapshotOptions{})
			if diff := cmp.Diff(describeSnapshot(t, want), got.text); diff != "" {
				t.Fatalf("seed %d, from version %d to %d (-fresh +next):\n%s", seed, from.Version, want.Version, diff)
			}
			if got.Head().NewestAt.IsZero() {
				t.Error("the time at which the version was the newest is unknown")
			}
		}
		forget()
		all[0].Close()
		if n := store.open.Load(); n != 0 {
			t.Errorf("seed %d: %d files are still open", seed, n)
		}
	}
}

// TestNextReadsOnlyNewCommits counts requests and round trips.
func TestNextReadsOnlyNewCommits(t *testing.T) {
	for _, tt := range []struct {
		name  string
		table func(t *testing.T) *storetest.Mem
		aged  bool // old enough for a clean-up
	}{
		{"with a checkpoint", func(t *testing.T) *storetest.Mem { return tripsTable(t) }, false},
		{"with an old checkpoint", func(t *testing.T) *storetest.Mem { return tripsTable(t) }, true},
		{"old, without a checkpoint",
			func(t *testing.T) *storetest.Mem { return newTable(t, []string{addLine("a")}) }, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			mem := tt.table(t)
			synctest.Test(t, func(t *testing.T) { followTable(t, mem, tt.aged) })
		})
	}
}

func followTable(t *testing.T, mem *storetest.Mem, aged bool) {
	if aged {
		for e := range mem.List(t.Context(), deltalog.Dir, "") {
			mem.SetModTime(e.Name, time.Now().Add(-24*time.Hour))
		}
	}
	store := storetest.Distant(mem)
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, commits := range []int64{0, 1, 3, 0} {
		var want []string
		for v := s.Version + 1; v <= s.Version+commits; v++ {
			put(t, mem, deltalog.CommitName(v), addLine(fmt.Sprint("new-", v)), removeLine("a"))
			want = append(want, path.Base(deltalog.CommitName(v)))
		}
		var next *deltalog.Snapshot
		trips, sent := store.Trips(func() { next, err = s.Next(t.Context()) })
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range sent {
			if r.Op != storetest.List {
				got = append(got, path.Base(r.Name))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) || trips != int(min(commits, 1))+1 {
			t.Errorf("after %d commits: %d round trips for a listing and %q", commits, trips, got)
		}
		s.Close()
		s = next
	}
	s.Close()
}

func TestLowMemoryChangesNoSnapshot(t *testing.T) {
	r, mem := newRandomLog(1), &storetest.Mem{}
	log := deltalog.Open(mem, deltalog.Options{})
	must := func(s *deltalog.Snapshot, err error) *deltalog.Snapshot {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		return s
	}
	put(t, mem, deltalog.CommitName(0), r.next()...)
	s := must(log.Snapshot(t.Context(), deltalog.SnapshotOptions{LowMemory: true}))
	for version := int64(1); version < 30; version++ {
		put(t, mem, deltalog.CommitName(version), r.next()...)
		s = must(s.Next(t.Context()))
		want := must(log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		if diff := cmp.Diff(describeSnapshot(t, want), describeSnapshot(t, s)); diff != "" {
			t.Fatalf("version %d: %s", version, diff)
		}
	}
}

func nextOf(t *testing.T, s *deltalog.Snapshot) *deltalog.Snapshot {
	t.Helper()
	next, err := s.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { next.Close() })
	return next
}

// The checkpoints here differ from the commits, as Trino's do, so the files show which one a snapshot uses.
func TestNextChoosesTheCheckpointOfANewSnapshot(t *testing.T) {
	changes := map[string]func(*testing.T, *storetest.Mem){
		"written late": func(t *testing.T, mem *storetest.Mem) {
			put(t, mem, checkpointName(2), checkpointLines(2, addLine("late"))...)
			put(t, mem, hintName, `{"version":2,"size":4}`)
		},
		"rewritten": func(t *testing.T, mem *storetest.Mem) {
			put(t, mem, checkpointName(1), checkpointLines(1, addLine("other"))...)
		},
		"deleted": func(t *testing.T, mem *storetest.Mem) {
			if err := mem.Delete(t.Context(), checkpointName(1)); err != nil {
				t.Fatal(err)
			}
		},
	}
	for name, change := range changes {
		for _, versions := range []int{3, 5, 300} {
			t.Run(fmt.Sprintf("%s/versions=%d", name, versions), func(t *testing.T) {
				mem := newTable(t, slices.Repeat([][]string{{addLine("a")}}, versions)...)
				put(t, mem, checkpointName(1), checkpointLines(1, addLine("first"))...)
				store := storetest.Faulty(mem, func(storetest.Call) storetest.Fault { return nil })
				s := snapshot(t, store, deltalog.SnapshotOptions{})
				change(t, mem)
				s = nextOf(t, s)
				want := snapshot(t, mem, deltalog.SnapshotOptions{})
				if diff := cmp.Diff(describeSnapshot(t, want), describeSnapshot(t, s)); diff != "" {
					t.Errorf("(-fresh +next):\n%s", diff)
				}
				before := store.Calls()
				nextOf(t, s)
				if n := store.Calls() - before; n > 3 {
					t.Errorf("%d requests without any change", n)
				}
			})
		}
	}
}

// likeLocal passes for a local folder, of which a snapshot with LowMemory caches no commit.
type likeLocal struct{ logstore.Store }

func (likeLocal) Unwrap() logstore.Store { return new(logstore.Local) }

// Invariant 8.
func TestSnapshotReadsNoCommitOfAnotherTable(t *testing.T) {
	for _, files := range []int{1, 6000} { // a large commit is streamed
		commit := func(prefix string) (lines []string) {
			for i := range files {
				lines = append(lines, addLine(fmt.Sprint(prefix, i)))
			}
			return lines
		}
		mem := newTable(t, nil, commit("old"))
		s := snapshot(t, likeLocal{mem}, deltalog.SnapshotOptions{LowMemory: true})
		put(t, mem, deltalog.CommitName(1), commit("old")...)
		if got, err := paths(s.Adds(t.Context())); len(got) != files {
			t.Errorf("a copy of the commit has %d of %d files: %v", len(got), files, err)
		}
		put(t, mem, deltalog.CommitName(1), commit("new")...)
		if _, err := paths(s.Adds(t.Context())); !errors.Is(err, deltalog.ErrReplaced) {
			t.Errorf("another commit of the same size: %v", err)
		}
	}
}

func TestNextHasJustTheChecksumOfItsVersion(t *testing.T) {
	mem := newTable(t, []string{addLine("0")})
	s := snapshot(t, mem, deltalog.SnapshotOptions{})
	for _, wrongChecksum := range []bool{true, false, true} {
		version := s.Version + 1
		put(t, mem, deltalog.CommitName(version), addLine(fmt.Sprint(version)))
		if wrongChecksum {
			put(t, mem, fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version), `{"numFiles":9,"tableSizeBytes":9}`)
		}
		s = nextOf(t, s)
		if err := s.Validate(t.Context()); (err != nil) != wrongChecksum {
			t.Errorf("version %d: %v", version, err)
		}
	}
}
