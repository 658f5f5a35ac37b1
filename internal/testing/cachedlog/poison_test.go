package cachedlog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/maintenance"
)

// poison fills the folder with garbage for the files whose names end in one of some suffixes. The store keeps the right
// bytes. A reader that gets the garbage fails, or drops it. untouched reports whether all of it is still there.
func (w *world) poison(suffixes ...string) (untouched func() bool) {
	return w.poisonFor(diskcache.Options{Table: "t"}, suffixes)
}

// poisonFor is like poison, for the caches that have some options.
func (w *world) poisonFor(o diskcache.Options, suffixes []string) (untouched func() bool) {
	synctest.Wait() // for work in the folder
	succeed(os.RemoveAll(w.dir))
	cache := must(diskcache.New(w.distant(), w.dir, o))
	defer cache.Close()
	for e, err := range w.store.Walk(w.ctx, func(string) bool { return false }) {
		succeed(err)
		for _, suffix := range suffixes {
			if strings.HasSuffix(e.Name, suffix) {
				w.store.rotten[e] = bytes.Repeat([]byte{'?'}, int(e.Size))
				_, _, err := cache.Get(w.ctx, e.Name, e.Size)
				succeed(err)
			}
		}
	}
	clear(w.store.rotten)
	segments := map[string][]byte{}
	for _, name := range must(filepath.Glob(filepath.Join(w.dir, "*.blocks"))) {
		segments[name] = must(os.ReadFile(name))
	}
	return func() bool {
		for name, garbage := range segments {
			if now, err := os.ReadFile(name); err != nil || !bytes.Equal(now, garbage) {
				return false
			}
		}
		return len(segments) > 0
	}
}

// wholeLog has the suffixes of all files that a cache keeps.
var wholeLog = []string{".json", ".crc", ".parquet"}

// A hidingStore is a program's wrapper that doesn't show what it wraps.
type hidingStore struct {
	logstore.Store
	logstore.Walker
}

func hiding(s logstore.Store) hidingStore { return hidingStore{s, s.(logstore.Walker)} }

// A showingStore is a program's [logstore.Wrapper].
type showingStore struct{ hidingStore }

func (s showingStore) Unwrap() logstore.Store { return s.Store }

// inEachWrapper runs a test on a log with a cache: as it is, and within wrappers of the program.
func inEachWrapper(t *testing.T, test func(*world, *deltalog.Log)) {
	wrappers := map[string]func(logstore.Store) logstore.Store{
		"bare":    func(s logstore.Store) logstore.Store { return s },
		"wrapped": func(s logstore.Store) logstore.Store { return showingStore{hiding(s)} },
		"hidden":  func(s logstore.Store) logstore.Store { return hiding(s) },
	}
	for _, name := range allcases.Share([]string{"bare", "hidden"}, slices.Sorted(maps.Keys(wrappers))) {
		wrap := wrappers[name]
		t.Run(name, func(t *testing.T) {
			inWorld(t, v2, sameTags, func(w *world) {
				metadata := *w.origin.metadata
				metadata.Configuration = map[string]string{
					"delta.checkpointPolicy": "v2", "deltaskip.autoVacuum": "true",
				}
				w.version++
				succeed(w.store.Put(w.ctx, deltalog.CommitName(w.version), linesOf(&metadata)))
				w.commitWithChecksum()
				cache := w.cached()
				defer cache.Close()
				test(w, deltalog.Open(wrap(cache), deltalog.Options{}))
			})
		})
	}
}

// Without this, the other tests would prove nothing.
func TestAPlainReadMeetsThePoison(t *testing.T) {
	inEachWrapper(t, func(w *world, log *deltalog.Log) {
		untouched := w.poison(wholeLog...)
		s, err := log.Snapshot(w.ctx, deltalog.SnapshotOptions{})
		if err == nil {
			s.Close()
		}
		if err == nil && untouched() {
			w.Error("the snapshot hasn't read the cache")
		}
	})
}

func TestMaintenanceReadsNothingFromAPoisonedCache(t *testing.T) {
	jobs := map[string]func(*world, *deltalog.Log) error{
		"vacuum": func(w *world, log *deltalog.Log) error {
			const stray = "part-00000-00000000-0000-4000-8000-000000000000-c000.snappy.parquet"
			succeed(w.store.Put(w.ctx, stray, []byte("x")))
			unused, err := maintenance.FindUnused(w.ctx, log, maintenance.FilesOptions{Now: longAfter})
			if err != nil {
				return err
			}
			unused.IncludeForeign()
			if n, _, err := unused.Delete(w.ctx); n != 1 || err != nil {
				return fmt.Errorf("%d of %d files are deleted: %v; %v", n, len(unused.Files), err, unused.Warning)
			}
			return unused.Warning
		},
		"clean-up": func(w *world, log *deltalog.Log) error {
			cleaned, err := maintenance.CleanLog(w.ctx, log, maintenance.LogOptions{Now: longAfter})
			if err == nil && cleaned.Files == 0 {
				return errors.New("nothing is deleted")
			}
			return err
		},
		"Tidy": func(w *world, log *deltalog.Log) error {
			_, err := maintenance.Tidy(w.ctx, log, maintenance.TidyOptions{Now: longAfter})
			return err
		},
		"checkpoint that verifies": func(w *world, log *deltalog.Log) error {
			_, err := maintenance.Checkpoint(w.ctx, log, maintenance.CheckpointOptions{VerifySidecars: true})
			w.checkStore()
			return err
		},
	}
	for name, job := range jobs {
		t.Run(name, func(t *testing.T) {
			inEachWrapper(t, func(w *world, log *deltalog.Log) {
				untouched := w.poison(wholeLog...)
				if err := job(w, log); err != nil || !untouched() {
					w.Errorf("the poison is untouched: %t; %v", untouched(), err)
				}
			})
		})
	}
}

// The snapshot is opened through the cache, so only its own checkpoint may come from there.
func TestComparisonsReadNothingFromAPoisonedCache(t *testing.T) {
	inEachWrapper(t, func(w *world, log *deltalog.Log) {
		s := must(log.Snapshot(w.ctx, deltalog.SnapshotOptions{}))
		defer s.Close()
		for name, compare := range comparisons {
			untouched := w.poison(deltalog.CommitName(w.version-1), deltalog.CommitName(w.version), ".crc")
			if err := compare(w, s); err != nil || !untouched() {
				w.Errorf("%s: the poison is untouched: %t; %v", name, untouched(), err)
			}
		}
	})
}

func TestAVacuumOfATableReadsNothingFromItsCacheDir(t *testing.T) {
	inWorld(t, v2, sameTags, func(w *world) {
		w.commitWithChecksum()
		o := deltaskip.Options{CacheDir: w.dir, NoMaintenance: true, Logger: quiet}
		table := must(deltaskip.Open(w.ctx, w.distant(), o))
		defer table.Close()
		untouched := w.poisonFor(diskcache.Options{Table: table.Head().Metadata.ID, DataFiles: true}, wholeLog)
		if _, err := table.UnusedFiles(w.ctx); err != nil || !untouched() {
			w.Errorf("the poison is untouched: %t; %v", untouched(), err)
		}
		s, err := table.Snapshot(w.ctx)
		if err == nil {
			s.Close()
		}
		if err == nil && untouched() {
			w.Error("the table doesn't use the poisoned files, so the test proves nothing")
		}
	})
}
