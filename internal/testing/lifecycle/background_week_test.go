package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/internal/testing/servicetest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// timedStore is a store in memory whose files get the current time, which passes quickly in a test.
type timedStore struct{ storetest.Mem }

func (s *timedStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	err := s.Mem.PutIfAbsent(ctx, name, data)
	if err == nil {
		s.SetModTime(name, time.Now())
	}
	return err
}

func (s *timedStore) Put(ctx context.Context, name string, data []byte) error {
	err := s.Mem.Put(ctx, name, data)
	if err == nil {
		s.SetModTime(name, time.Now())
	}
	return err
}

const (
	oneDay     = 24 * time.Hour
	weekFiles  = 50 // in the table at any time
	sidecarDir = deltalog.Dir + "/_sidecars"
)

// A table that nothing but this package looks after is as good after a week of commits as on its first day. Its log
// stops growing on the third day, when the first versions have expired. There is a commit every two minutes.
//
// DELTASKIP_WEEK sets another pause, such as 1s, and lets Spark read the table if spark/setup.sh has installed it.
func TestWeekOfCommits(t *testing.T) {
	if os.Getenv("DELTASKIP_WEEK") == "" {
		allcases.SkipUnlessWanted(t)
	}
	for _, policy := range []string{"classic", "v2"} {
		t.Run(policy, func(t *testing.T) { testWeek(t, policy) })
	}
}

func testWeek(t *testing.T, policy string) {
	pause, interval := 2*time.Minute, 10
	asked := os.Getenv("DELTASKIP_WEEK")
	if asked != "" {
		var err error
		if pause, err = time.ParseDuration(asked); err != nil {
			t.Fatal(err)
		}
	}
	if pause < 10*time.Second {
		interval = 100 // each checkpoint repeats the tombstones of an hour
	}
	w := &week{
		store: &timedStore{}, pause: pause, perDay: int(oneDay / pause), interval: interval,
		size: len(parquettest.FileOf(t, 0)), policy: policy,
	}
	synctest.Test(t, w.play)

	// The last day is retained. Its oldest version is the one that was the newest at midnight.
	oldest := int64(1 + 6*w.perDay)
	versions := []int64{oldest, oldest + int64(w.perDay/3+7), oldest + int64(w.perDay*2/3+18), w.newest}
	for _, version := range versions {
		checkWeekVersion(t, w.store, &version)
	}
	if _, _, err := w.store.Get(t.Context(), deltalog.CommitName(oldest-int64(interval)), 1<<20); !errors.Is(err,
		logstore.ErrNotFound) {
		t.Errorf("an expired commit: %v", err)
	}
	if asked != "" {
		w.readWithSpark(t, versions)
	}
}

// A week is a history in which each version adds a file and removes the oldest one. A file has one row, whose id is the
// version.
type week struct {
	store            *timedStore
	pause            time.Duration
	perDay, interval int    // commits
	size             int    // bytes of each data file
	policy           string // of checkpoints
	newest           int64
}

func (w *week) play(t *testing.T) {
	logonly.Create(t, w.store, "x")
	table := open(t, w.store, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
	m := *table.Head().Metadata
	m.Configuration = map[string]string{
		"delta.logRetentionDuration": "interval 1 day", "delta.deletedFileRetentionDuration": "interval 1 hour",
		"delta.checkpointInterval": fmt.Sprint(w.interval), "delta.checkpointPolicy": w.policy,
	}
	actions := []action.Action{&m, w.file(1)}
	if w.policy == "v2" {
		features := []string{"v2Checkpoint"}
		actions = append(actions, &action.Protocol{
			MinReaderVersion: 3, MinWriterVersion: 7,
			ReaderFeatures: features, WriterFeatures: append([]string{"appendOnly", "invariants"}, features...),
		})
	}
	w.commit(t, table, actions...)
	var days []health
	for range 7 {
		w.advance(t, table, w.perDay)
		days = append(days, examine(t, w.store))
		t.Logf("day %d: %+v", len(days), days[len(days)-1])
	}
	first, third, last := days[0], days[2], days[6]
	if last.files > w.perDay*2*23/10+100 || last.bytes > third.bytes*11/10 {
		t.Errorf("the log has grown from %+v on the third day to %+v", third, last)
	}
	if last.checkpointBytes > first.checkpointBytes*11/10 {
		t.Errorf("a checkpoint has %d bytes, and had %d on the first day", last.checkpointBytes, first.checkpointBytes)
	}
	allowed := first.requests
	// Days end at different distances from a checkpoint, and each commit since is read twice.
	if w.perDay%w.interval != 0 {
		allowed += int64(2 * w.interval)
	}
	if last.requests > allowed {
		t.Errorf("opening the table takes %d requests, and took %d on the first day", last.requests, first.requests)
	}
	if last.heap > third.heap+64<<20 { // committers remember that much
		t.Errorf("%d bytes are in use, %d on the third day", last.heap, third.heap)
	}
	w.advance(t, table, w.interval) // past the next clean-up, when the log has the least to spare
}

// advance makes n commits, and waits for the work in the background.
func (w *week) advance(t *testing.T, table *deltaskip.Table, n int) {
	for range n {
		time.Sleep(w.pause)
		actions := []action.Action{w.file(w.newest + 1)}
		if old := w.newest + 1 - weekFiles; old > 0 {
			actions = append(actions, deltaskip.File{Add: w.file(old)}.Remove())
		}
		w.commit(t, table, actions...)
	}
	synctest.Wait()
}

func (w *week) commit(t *testing.T, table *deltaskip.Table, actions ...action.Action) {
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = actions
	committed, err := table.Commit(t.Context(), txn)
	if err != nil {
		t.Fatal(err)
	}
	w.newest = committed.Version
}

func (w *week) file(id int64) *action.Add {
	return &action.Add{
		Path: weekPath(id), PartitionValues: map[string]*string{}, Size: int64(w.size), DataChange: true,
		Stats: fmt.Sprintf(`{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`, id),
	}
}

func weekPath(id int64) string { return fmt.Sprintf("part-%07d.parquet", id) }

// weekIDs returns the rows of a version.
func weekIDs(version int64) (ids []int64) {
	for id := version - weekFiles + 1; id <= version; id++ {
		ids = append(ids, id)
	}
	return ids
}

// checkWeekVersion opens a version, or the newest one, and checks its files.
func checkWeekVersion(t *testing.T, store logstore.Store, version *int64) {
	t.Helper()
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{Version: version})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var paths []string
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, add.Path)
	}
	slices.Sort(paths)
	if !slices.EqualFunc(paths, weekIDs(s.Version), func(path string, id int64) bool { return path == weekPath(id) }) {
		t.Errorf("version %d has the files %v", s.Version, paths)
	}
}

// health is what a table costs.
type health struct {
	files           int   // in the log
	bytes           int64 // of the log
	checkpointBytes int64 // of the newest checkpoint
	requests        int64 // to open the table and read all of its files' actions
	heap            int64 // bytes, including the store's index, but not the content of its files
}

// logFiles returns the files of the log, and its sidecars.
func logFiles(t *testing.T, store logstore.Store) (files []logstore.Entry) {
	t.Helper()
	for _, dir := range []string{deltalog.Dir, sidecarDir} {
		for e, err := range store.List(t.Context(), dir, "") {
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, e)
		}
	}
	return files
}

func examine(t *testing.T, store *timedStore) (h health) {
	t.Helper()
	for _, e := range logFiles(t, store) {
		h.files++
		h.bytes += e.Size
	}
	text, _, err := store.Get(t.Context(), deltalog.Dir+"/_last_checkpoint", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	newest, err := checkpoint.ParseLastCheckpoint(text)
	if err != nil || newest.SizeInBytes == 0 {
		t.Fatalf("the hint is %s: %v", text, err)
	}
	h.checkpointBytes = newest.SizeInBytes
	counted := storetest.Faulty(store, func(storetest.Call) storetest.Fault { return nil })
	checkWeekVersion(t, counted, nil)
	h.requests = counted.Calls()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	h.heap = int64(stats.HeapAlloc) - h.bytes
	return h
}

// readWithSpark copies the log to a folder, adds the data files of some versions, and compares the rows that Spark
// finds.
func (w *week) readWithSpark(t *testing.T, versions []int64) {
	dir := t.ArtifactDir()
	if err := os.MkdirAll(filepath.Join(dir, sidecarDir), 0o777); err != nil {
		t.Fatal(err)
	}
	write := func(name string, data []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for _, e := range logFiles(t, w.store) {
		data, _, err := w.store.Get(t.Context(), e.Name, e.Size)
		if err != nil {
			t.Fatal(err)
		}
		write(e.Name, data)
	}
	want := map[int64][]int64{}
	for _, version := range versions {
		want[version] = weekIDs(version)
		for _, id := range want[version] {
			write(weekPath(id), parquettest.FileOf(t, id))
		}
	}
	servicetest.SparkVersions(t, "spark", dir, want)
}
