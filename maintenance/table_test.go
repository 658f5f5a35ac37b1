package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A clockStore is a store in memory whose files get the times of a clock that the test sets.
type clockStore struct {
	storetest.Mem
	now time.Time
}

func (s *clockStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	err := s.Mem.PutIfAbsent(ctx, name, data)
	if err == nil {
		s.SetModTime(name, s.now)
	}
	return err
}

func (s *clockStore) Put(ctx context.Context, name string, data []byte) error {
	err := s.Mem.Put(ctx, name, data)
	if err == nil {
		s.SetModTime(name, s.now)
	}
	return err
}

// A tester is a *testing.T or a *rapid.T.
type tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
	Errorf(format string, args ...any)
}

// A testTable is a table whose versions are known.
type testTable struct {
	t        tester
	store    *clockStore
	log      *deltalog.Log
	now      time.Time // the true time. The clock of the store may differ.
	versions []testVersion
}

// A testVersion is what a version must hold, and when it was really committed.
type testVersion struct {
	files []string
	at    time.Time
}

var start = time.Date(2025, 3, 10, 15, 30, 0, 0, time.UTC)

// emptyTable returns a table that has no commit yet.
func emptyTable(t tester) *testTable {
	store := &clockStore{now: start}
	return &testTable{t: t, now: start, store: store, log: deltalog.Open(store, deltalog.Options{Workers: 2})}
}

func newTable(t tester, properties map[string]string) *testTable {
	t.Helper()
	table := emptyTable(t)
	features := []string{"v2Checkpoint"}
	table.commit(
		&action.Protocol{
			MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features,
			WriterFeatures: append(features, "inCommitTimestamp"),
		},
		metadataWith(properties),
	)
	return table
}

func metadataWith(properties map[string]string) *action.Metadata {
	return &action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet"}, Configuration: properties,
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
	}
}

// commit writes the next version, with the file named after it.
func (t *testTable) commit(actions ...action.Action) {
	t.t.Helper()
	version := len(t.versions)
	files := map[string]bool{}
	if version > 0 {
		for _, name := range t.versions[version-1].files {
			files[name] = true
		}
	}
	text := fmt.Appendf(nil, `{"commitInfo":{"inCommitTimestamp":%d}}`+"\n", t.now.UnixMilli())
	add := &action.Add{
		Path: fmt.Sprintf("f%d", version), PartitionValues: map[string]*string{}, Size: 1, DataChange: true,
		Stats: `{"numRecords":1}`,
	}
	for _, a := range append(actions, add) {
		switch a := a.(type) {
		case *action.Add:
			files[a.Path] = true
		case *action.Remove:
			delete(files, a.Path)
		}
		text = append(action.Append(text, a), '\n')
	}
	if err := t.store.PutIfAbsent(context.Background(), deltalog.CommitName(int64(version)), text); err != nil {
		t.t.Fatal(err)
	}
	t.versions = append(t.versions, testVersion{slices.Sorted(maps.Keys(files)), t.now})
}

// remove returns the action that removes a file now.
func (t *testTable) remove(path string) *action.Remove {
	now := t.now.UnixMilli()
	return &action.Remove{Path: path, DataChange: true, DeletionTimestamp: &now}
}

// at sets all clocks.
func (t *testTable) at(now time.Time) { t.now, t.store.now = now, now }

// newestAt returns the version that was the newest at a time.
func (t *testTable) newestAt(at time.Time) int {
	for v := range t.versions {
		if v+1 == len(t.versions) || t.versions[v+1].at.After(at) {
			return v
		}
	}
	return 0
}

// check compares the log with the versions that it should have. Those from the oldest retained one on must be readable.
// Earlier ones may be gone, but not different.
func (t *testTable) check(retained int) {
	t.t.Helper()
	for v, want := range t.versions {
		got, err := t.files(int64(v))
		if err != nil && v < retained {
			continue
		}
		if err != nil {
			t.t.Fatalf("version %d, with %d and later ones retained: %v\n%s", v, retained, err, t.names())
		}
		if !slices.Equal(got, want.files) {
			t.t.Fatalf("version %d has the files %v, want %v\n%s", v, got, want.files, t.names())
		}
	}
}

func (t *testTable) files(version int64) (files []string, err error) {
	s, err := t.log.Snapshot(context.Background(), deltalog.SnapshotOptions{Version: &version})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for a, err := range s.Adds(context.Background()) {
		if err != nil {
			return nil, err
		}
		files = append(files, a.Path)
	}
	slices.Sort(files)
	return files, nil
}

// names lists the files of the log.
func (t *testTable) names() string {
	t.t.Helper()
	var names []string
	for _, dir := range []string{deltalog.Dir, deltalog.Dir + "/_sidecars"} {
		for e, err := range t.store.List(context.Background(), dir, "") {
			if err != nil {
				t.t.Fatal(err)
			}
			names = append(names, strings.TrimPrefix(e.Name, deltalog.Dir+"/")+" "+e.ModTime.Format(time.DateTime))
		}
	}
	return strings.Join(names, "\n")
}

// put creates a file with any content.
func (t *testTable) put(name string) {
	t.t.Helper()
	if err := t.store.Put(context.Background(), name, []byte("x")); err != nil {
		t.t.Fatal(err)
	}
}

func (t *testTable) has(name string) bool {
	_, _, err := t.store.Get(context.Background(), name, 1<<30)
	return !errors.Is(err, logstore.ErrNotFound)
}

var _ tester = (*testing.T)(nil)
