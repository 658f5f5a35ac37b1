package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const sidecarFolder = "_delta_log/_sidecars/"

// An agedTable begins with a V2 checkpoint that has one sidecar of adds, and three full ones of tombstones.
type agedTable struct {
	*growingTable
	o       checkpoint.WriteOptions
	last    *checkpoint.LastCheckpoint
	removed []*action.Add // at the times 2 to 13; every second one has a deletion vector
	old     []string      // the three sidecars, oldest first
}

func newAgedTable(t *testing.T) *agedTable {
	a := &agedTable{growingTable: newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 60)}
	a.o = checkpoint.WriteOptions{V2: true, SidecarRows: 4}
	for i, file := range a.unused {
		file.DeletionVector = nil
		if i%2 == 1 {
			file.DeletionVector = &action.DeletionVector{StorageType: "p", PathOrInlineDV: "/v", Offset: new(int32(i))}
		}
	}
	a.add(16)
	for range 12 {
		a.removed = append(a.removed, a.remove(0))
	}
	a.next()
	a.old = a.sidecars(a.last)[:3]
	return a
}

func stateWithHashes(ctx context.Context, s *deltalog.Snapshot) (*checkpoint.State, error) {
	state, err := s.StateSinceCheckpoint(ctx)
	if err == nil {
		state.SeenHashes = func() ([]uint64, error) { return s.SeenHashes(ctx) }
	}
	return state, err
}

// next writes a checkpoint as maintenance does, and returns the positions of the old sidecars that it names.
func (a *agedTable) next() (kept []int) {
	a.t.Helper()
	ctx := a.t.Context()
	s, err := deltalog.Open(a.store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{LowMemory: true})
	a.must(err)
	defer s.Close()
	a.must(s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		state, err := stateWithHashes(ctx, s)
		if err == nil {
			a.last, err = checkpoint.Write(ctx, a.store, state, a.o)
		}
		return err
	}))
	for i, name := range a.old {
		if slices.Contains(a.sidecars(a.last), name) {
			kept = append(kept, i)
		}
	}
	return kept
}

func (a *agedTable) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *agedTable) edit(name string, change func([]byte) []byte) {
	data, _, err := a.store.Get(a.t.Context(), name, 1<<20)
	a.must(err)
	a.must(a.store.Put(a.t.Context(), name, change(bytes.Clone(data))))
}

func (a *agedTable) editTop(pattern, replacement string) {
	a.edit("_delta_log/"+a.last.V2Path, func(text []byte) []byte {
		return regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement))
	})
}

// Invariant 6.
func TestWhichSidecarsOfTombstonesStay(t *testing.T) {
	tests := []struct {
		name   string
		change func(*agedTable)
		kept   []int
		oldest int64 // the time of the first tombstone afterwards
	}{
		{name: "new files and tombstones", kept: []int{0, 1, 2}, change: func(a *agedTable) { a.remove(0) }},
		{name: "a restored file", kept: []int{0, 2}, change: func(a *agedTable) { a.commit(a.removed[4]) }},
		{name: "a restored vector", kept: []int{0, 1}, change: func(a *agedTable) { a.commit(a.removed[11]) }},
		{name: "a restore with another spelling", kept: []int{1, 2}, change: func(a *agedTable) {
			a.removed[0].Path = "./" + a.removed[0].Path
			a.commit(a.removed[0])
		}},
		{name: "the same path with another vector", kept: []int{0, 1, 2}, change: func(a *agedTable) {
			a.removed[1].DeletionVector = nil
			a.commit(a.removed[1])
		}},
		{name: "a repeated remove", kept: []int{1, 2}, change: func(a *agedTable) {
			a.commit(&action.Remove{Path: a.removed[2].Path, DeletionTimestamp: new(int64(99))})
		}},
		{name: "a restore from a rewritten sidecar", kept: []int{0, 2}, change: func(a *agedTable) {
			a.commit(a.removed[4])
			a.next()
			a.commit(a.removed[5])
		}},
		{name: "one unexpired row keeps a sidecar", kept: []int{1, 2}, oldest: 6, change: func(a *agedTable) {
			a.o.TombstonesSince = time.UnixMilli(9)
		}},
		{name: "a rewritten sidecar expires in time", kept: []int{1, 2}, oldest: 6, change: func(a *agedTable) {
			a.commit(a.removed[0])
			a.remove(0)
			a.next()
			a.o.TombstonesSince = time.UnixMilli(6)
		}},
		{name: "a late time keeps no expired half", oldest: 16, change: func(a *agedTable) {
			a.remove(0)
			a.remove(0)
			a.remove(0)
			a.commit(&action.Remove{Path: "late", DeletionTimestamp: new(int64(1) << 50)})
			a.next()
			a.o.TombstonesSince = time.UnixMilli(16)
		}},
		{name: "a comment on a column", kept: []int{0, 1, 2}, change: func(a *agedTable) {
			before, after, found := strings.Cut(a.metadata.SchemaString, `"metadata":{}`)
			if !found {
				a.t.Fatal("no column has empty metadata")
			}
			a.metadata.SchemaString = before + `"metadata":{"comment":"c"}` + after
			a.commit(a.metadata)
		}},
		{name: "another codec", change: func(a *agedTable) {
			a.metadata.Configuration = map[string]string{"delta.parquet.compression.codec": "none"}
			a.commit(a.metadata)
		}},
		{name: "a missing sidecar", change: func(a *agedTable) {
			a.must(a.store.Delete(a.t.Context(), sidecarFolder+a.old[1]))
		}},
		{name: "a damaged hash", kept: []int{1, 2}, change: func(a *agedTable) {
			hash := binary.LittleEndian.AppendUint64(nil, filehash.Of([]byte(a.removed[0].Path), nil))
			a.edit(sidecarFolder+a.old[0], func(file []byte) []byte {
				file[bytes.Index(file, hash)]++
				return file
			})
			a.commit(a.removed[0])
		}},
		{name: "a damaged footer", change: func(a *agedTable) {
			a.edit(sidecarFolder+a.old[0], func(file []byte) []byte { return append(file[:len(file)-1], 0) })
		}},
		{name: "verification", kept: []int{0, 1, 2}, change: func(a *agedTable) { a.o.VerifySidecars = true }},
		{name: "verification of a damaged page", change: func(a *agedTable) {
			a.o.VerifySidecars = true
			parquettest.DamagePage(a.t, a.store, sidecarFolder+a.old[0], 0, "remove.path")
		}},
		{name: "a damaged time in a tag", kept: []int{0, 2}, change: func(a *agedTable) {
			a.editTop("newest=9 ", "newest=1 ")
			a.o.TombstonesSince = time.UnixMilli(2)
		}},
		{name: "a tag on a sidecar of adds", kept: []int{0, 1, 2}, change: func(a *agedTable) {
			a.editTop(`(\{"sidecar":\{[^{}]*)\}\}\n(.*)(,"tags":.*)`, "$1$3\n$2$3")
		}},
		{name: "no tags, as after earlier releases", change: func(a *agedTable) { a.editTop(`deltaskip\.`, "") }},
		{name: "other columns", change: func(a *agedTable) { a.o.Stats = checkpoint.StatsAsJSON }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := newAgedTable(t)
			tt.change(a)
			a.add(1)
			if kept := a.next(); !slices.Equal(kept, tt.kept) {
				t.Errorf("the sidecars %v stay, want %v", kept, tt.kept)
			}
			a.check(a.last, tt.oldest)
		})
	}
}

func TestSnapshotWithoutLowMemoryHasHashesToo(t *testing.T) {
	a := newAgedTable(t)
	a.commit(a.removed[5])
	a.distant = true
	last, err := a.checkpoint(a.store, a.o)
	a.must(err)
	a.check(last, 0)
	if !slices.Contains(a.sidecars(last), a.old[0]) {
		t.Error("an unchanged sidecar was rewritten")
	}
}

func TestCallerMayExtendSeen(t *testing.T) {
	a := newAgedTable(t)
	a.remove(0)
	state, err := snapshot(t, a.store).StateSinceCheckpoint(t.Context())
	a.must(err)
	restored := a.removed[4]
	a.commit(restored)
	state.Version = a.version
	state.Others = []action.Action{&action.Txn{AppID: "app", Version: a.version}}
	state.Adds = func(yield func(*action.Add, error) bool) { yield(restored, nil) }
	seen := state.Seen
	state.Seen = func(path, vector []byte) bool { return string(path) == restored.Path || seen(path, vector) }
	last, err := checkpoint.Write(t.Context(), a.store, state, a.o)
	a.must(err)
	a.check(last, 0)
}

func TestCheckpointsFindDamagedTombstonesUnasked(t *testing.T) {
	const enough = 20
	for damaged := range 3 {
		a := newAgedTable(t)
		parquettest.DamagePage(t, a.store, sidecarFolder+a.old[damaged], 0, "remove.path")
		for n := 0; slices.Contains(a.sidecars(a.last), a.old[damaged]); n++ {
			if n == enough {
				t.Fatalf("%d checkpoints have reused the damaged sidecar %d", n, damaged)
			}
			for range a.old { // an interval that the number of sidecars divides
				a.commit()
			}
			a.next()
		}
		a.check(a.last, 0)
	}
}

// A countingStore records how many files were open at once.
type countingStore struct {
	logstore.Store
	mu         sync.Mutex
	open, peak int
}

func (s *countingStore) count(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open += n
	s.peak = max(s.peak, s.open)
}

func (s *countingStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	s.count(1)
	return &countedFile{File: f, store: s}, nil
}

type countedFile struct {
	logstore.File
	store *countingStore
}

func (f *countedFile) Close() error {
	f.store.count(-1)
	return f.File.Close()
}

func TestRewriteOpensFewSidecarsOfTombstonesAtOnce(t *testing.T) {
	const sidecars = 34
	for _, v2 := range []bool{true, false} { // copied, or converted
		o := checkpoint.WriteOptions{V2: true, SidecarRows: 1, Stats: checkpoint.StatsAsJSON}
		g, _ := withTombstones(t, sidecars, o)
		g.add(1)
		store := &countingStore{Store: g.store}
		state, err := snapshot(t, store).StateSinceCheckpoint(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		before := store.open
		last, err := checkpoint.Write(t.Context(), g.store, state, checkpoint.WriteOptions{V2: v2, Stats: o.Stats})
		if err != nil || store.peak == 0 || store.peak > sidecars/2 || store.open != before {
			t.Fatalf("V2 %t: %d files were open at once, and %d still are: %v", v2, store.peak, store.open, err)
		}
		g.check(last, 0)
	}
}

func TestSmallSidecarsOfTombstonesAreMerged(t *testing.T) {
	a := newAgedTable(t)
	a.o.SidecarRows = 8
	for range 12 {
		a.add(1)
		a.remove(0)
		a.next()
	}
	a.check(a.last, 0)
	if n := len(a.sidecars(a.last)); n > 7 {
		t.Errorf("4 files and 24 tombstones have %d sidecars", n)
	}
}

func TestOnlyReadersOfTombstonesNeedTheirSidecars(t *testing.T) {
	a := newAgedTable(t)
	a.must(a.store.Delete(t.Context(), sidecarFolder+a.old[2]))
	c := opened(t, a.store)
	if adds, err := countLines(c.Adds(t.Context(), nil)); adds != 4 || err != nil || c.Rows() != a.last.Size {
		t.Errorf("%d adds among %d of %d actions: %v", adds, c.Rows(), a.last.Size, err)
	}
	for name, lines := range map[string]iter.Seq2[[]byte, error]{
		"Removes":            c.Removes(t.Context(), nil),
		"CheckedActions":     c.CheckedActions(t.Context()),
		"CheckedLiveActions": c.CheckedLiveActions(t.Context()),
	} {
		if _, err := countLines(lines); !errors.Is(err, logstore.ErrNotFound) {
			t.Errorf("%s: got %v, want a missing file", name, err)
		}
	}
	a.check(a.last, 0) // snapshots fall back on the commits
}

func TestV2CheckpointReadsOnlyHashesOfTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := checkpoint.WriteOptions{V2: true, SidecarRows: 200}
		g, size := withTombstones(t, 4000, o)
		g.add(1)
		remote := storetest.Distant(g.store)
		var last *checkpoint.LastCheckpoint
		_, sent := remote.Trips(func() {
			state, err := stateWithHashes(t.Context(), snapshot(t, remote))
			if err == nil {
				last, err = checkpoint.Write(t.Context(), g.store, state, o)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
		var read int64
		for _, r := range sent {
			read += r.Bytes
		}
		if read > size/8 {
			t.Errorf("%d bytes were read of %d", read, size)
		}
		checkBriefRemoves(t, snapshot(t, remote).BriefRemoves(t.Context()), snapshot(t, g.plain).Removes(t.Context()))
		if n := len(g.sidecars(last)); n != 21 {
			t.Errorf("there are %d sidecars, want 21", n)
		}
	})
}
