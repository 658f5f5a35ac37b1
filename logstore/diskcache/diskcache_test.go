package diskcache_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func cached(t testing.TB, s logstore.Store, dir string, bytes int64) *diskcache.Store {
	t.Helper()
	c, err := diskcache.New(s, dir, diskcache.Options{Table: "t", Bytes: bytes})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestStore(t *testing.T) {
	storetest.TestStore(t, func(t *testing.T) logstore.Store {
		c := cached(t, &storetest.Mem{}, t.TempDir(), 0)
		t.Cleanup(func() { c.Close() })
		return c
	})
}

// matches counts the files that may have an id.
func matches(t testing.TB, s logstore.Store, sql string) (n int) {
	t.Helper()
	snapshot, err := deltalog.Open(s, deltalog.Options{Workers: 2}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	table, err := snapshot.Table()
	if err != nil {
		t.Fatal(err)
	}
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	bound, err := predicate.Bind(e, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := vectorized.Compile([]*predicate.Predicate{bound}, vectorized.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var scratch vectorized.Scratch
	for b, err := range snapshot.Batches(t.Context(), p.Layout(), deltalog.BatchOptions{Prune: p.Prune()}) {
		if err != nil {
			t.Fatal(err)
		}
		r, err := p.Eval(b, &scratch)
		if err != nil {
			t.Fatal(err)
		}
		for row := range b.Len() {
			if colstats.IsSet(r.May, row) {
				n++
			}
		}
	}
	return n
}

// TestSecondProcess counts the round trips of a process that asks a table again: the last checkpoint, which changes,
// the listing, and the entries of sidecars.
func TestSecondProcess(t *testing.T) {
	for name, o := range map[string]checkpoint.WriteOptions{
		"struct":   {Stats: checkpoint.StatsAsStruct, RowGroupRows: 500},
		"json":     {Stats: checkpoint.StatsAsJSON},
		"parts":    {Stats: checkpoint.StatsAsStruct, Parts: 10},
		"sidecars": {Stats: checkpoint.StatsAsStruct, V2: true, SidecarRows: 500},
	} {
		t.Run(name, func(t *testing.T) {
			near := &storetest.Mem{}
			if err := (workload.Workload{Adds: 5000, Shuffled: true}).WriteCheckpoint(t.Context(), near, o,
				nil); err != nil {
				t.Fatal(err)
			}
			dir := t.TempDir()
			want := matches(t, near, "id < 2000000")
			synctest.Test(t, func(t *testing.T) {
				distant := storetest.Distant(near)
				warm := 2
				if o.V2 {
					warm++
				}
				for process, most := range []int{100, warm, warm} {
					trips, sent := distant.Trips(func() {
						c := cached(t, distant, dir, 0)
						defer c.Close()
						if got := matches(t, c, "id < 2000000"); got != want {
							t.Errorf("%d files, want %d", got, want)
						}
					})
					t.Logf("process %d: %d round trips, %d requests", process, trips, len(sent))
					if trips > most {
						t.Errorf("process %d: %d round trips, more than %d: %v", process, trips, most, sent)
					}
				}
			})
		})
	}
}

const name = "_delta_log/00000000000000000001.checkpoint.parquet"

// TestDamage reads a file while other programs damage, cut off and delete what is kept. Invariant 2.
func TestDamage(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	want := make([]byte, 5<<20+123)
	for i := range want {
		want[i] = byte(r.Uint32())
	}
	near := &storetest.Mem{}
	if err := near.Put(t.Context(), name, want); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		c := cached(t, near, dir, 0)
		defer c.Close()
		for range c.List(t.Context(), "_delta_log", "") {
		}
		f, tail, err := c.OpenTail(t.Context(), name, rapid.Int64Range(0, int64(len(want))+5).Draw(rt, "tail"))
		if err != nil || !bytes.HasSuffix(want, tail) {
			rt.Fatal(len(tail), err)
		}
		defer f.Close()
		for range 5 {
			from := rapid.IntRange(0, len(want)).Draw(rt, "from")
			p := make([]byte, rapid.IntRange(0, 3<<20).Draw(rt, "size"))
			n, err := f.ReadAt(p, int64(from))
			if end := min(from+len(p), len(want)); n != end-from || err != nil && err != io.EOF ||
				!bytes.Equal(p[:n], want[from:end]) {
				rt.Fatalf("%d bytes from %d: got %d, %v", len(p), from, n, err)
			}
			kept, err := filepath.Glob(filepath.Join(dir, "*"))
			if err != nil {
				rt.Fatal(err)
			}
			if len(kept) == 0 {
				continue
			}
			victim := rapid.SampledFrom(kept).Draw(rt, "victim")
			info, err := os.Stat(victim)
			if err != nil {
				rt.Fatal(err)
			}
			switch at := rapid.Int64Range(0, info.Size()).Draw(rt, "at"); rapid.IntRange(0, 3).Draw(rt, "what") {
			case 0:
				err = os.Truncate(victim, at)
			case 1:
				err = os.Remove(victim)
			case 2:
				var w *os.File
				if w, err = os.OpenFile(victim, os.O_WRONLY, 0); err == nil {
					_, err = w.WriteAt([]byte("damage"), at)
					w.Close()
				}
			}
			if err != nil {
				rt.Fatal(err)
			}
		}
	})
}

// A table that was deleted and created again has other files with the same names. Invariant 1.
func TestReplacedFiles(t *testing.T) {
	near := &storetest.Mem{}
	dir := t.TempDir()
	c := cached(t, near, dir, 0)
	defer c.Close()
	read := func() string {
		t.Helper()
		for range c.List(t.Context(), "_delta_log", "") {
		}
		data, _, err := c.Get(t.Context(), name, 100)
		if err != nil {
			t.Fatal(err)
		}
		f, err := c.Open(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		again := make([]byte, f.Size())
		if _, err := f.ReadAt(again, 0); err != nil || !bytes.Equal(data, again) {
			t.Fatalf("%s, then %s, %v", data, again, err)
		}
		return string(data)
	}
	for _, text := range []string{"one", "two", "three"} {
		if err := near.Put(t.Context(), name, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got := read(); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
}

// A reader whose context ends doesn't wait for another reader's request.
func TestCancelWhileAnotherReaderOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		f := openListed(t, storetest.OnCall(storetest.Open, 1, storetest.Delay(release)), false)
		var first sync.WaitGroup
		defer first.Wait()
		defer close(release)
		first.Go(func() {
			if _, err := f.ReadAt(make([]byte, 3), 0); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := f.(logstore.ContextReaderAt).ReadAtContext(ctx, make([]byte, 3), 0)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
	})
}

// Processes share a folder that is too small for what they read. Invariant 3.
func TestManyReadersInASmallFolder(t *testing.T) {
	want := bytes.Repeat([]byte("0123456789"), 600_000)
	near := &storetest.Mem{}
	if err := near.Put(t.Context(), name, want); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	const limit = 4 << 20
	var readers sync.WaitGroup
	for i := range 4 {
		readers.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 1))
			c := cached(t, near, dir, limit)
			defer c.Close()
			f, err := c.Open(context.Background(), name)
			if err != nil {
				t.Error(err)
				return
			}
			defer f.Close()
			p := make([]byte, 300_000)
			for range 100 {
				from := r.Int64N(int64(len(want) - len(p)))
				if _, err := f.ReadAt(p, from); err != nil || !bytes.Equal(p, want[from:from+int64(len(p))]) {
					t.Errorf("wrong bytes from %d, %v", from, err)
					return
				}
			}
		})
	}
	readers.Wait()
	total := int64(0)
	err := filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			info, err := d.Info()
			if err != nil {
				return err
			}
			total += info.Size()
		}
		return err
	})
	if err != nil || total > limit+limit/2 {
		t.Errorf("%d bytes are kept, %v", total, err)
	}
}

// Only a caller that brings the entry of its own listing gets a file without a request. Invariant 1.
func TestOnlyTheCallersListingSparesARequest(t *testing.T) {
	const commit = "_delta_log/00000000000000000002.json"
	ctx, mem := t.Context(), &storetest.Mem{}
	c := cached(t, mem, t.TempDir(), 0)
	defer c.Close()
	if err := mem.Put(ctx, commit, []byte("old")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Get(ctx, commit, 100); err != nil {
		t.Fatal(err)
	}
	listing := caching.Listed(ctx, firstEntry(t, c))
	if err := mem.Put(ctx, commit, []byte("new")); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, want string
		ctx        context.Context
		store      logstore.Store
	}{
		{name: "as listed", want: "old", ctx: listing, store: c},
		{name: "without a listing", want: "new", ctx: ctx, store: c},
		{name: "to verify", want: "new", ctx: listing, store: caching.Uncached(c)},
	} {
		if data, _, err := tt.store.Get(tt.ctx, commit, 100); err != nil || string(data) != tt.want {
			t.Errorf("%s: got %s, %v, want %s", tt.name, data, err, tt.want)
		}
	}
}

func firstEntry(t *testing.T, s logstore.Store) logstore.Entry {
	t.Helper()
	for e, err := range s.List(t.Context(), "_delta_log", "") {
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	t.Fatal("the log is empty")
	return logstore.Entry{}
}
