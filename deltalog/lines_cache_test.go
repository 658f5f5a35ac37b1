package deltalog_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A readCounter counts the files that are read.
type readCounter struct {
	logstore.Store
	files atomic.Int64
}

func (s *readCounter) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.files.Add(1)
	return s.Store.Get(ctx, name, limit)
}

func (s *readCounter) Open(ctx context.Context, name string) (logstore.File, error) {
	s.files.Add(1)
	return s.Store.Open(ctx, name)
}

func (s *readCounter) Unwrap() logstore.Store { return s.Store }

// Invariant 6.
func TestScansRequestOnlyUncachedCommits(t *testing.T) {
	local, err := logstore.CreateLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	for _, tt := range allcases.Sample(4, []struct {
		name      string
		store     logstore.Store
		adds      []int // of each commit; an add has 10 KB
		lowMemory bool
		reads     int64
	}{
		{name: "small and large commits", store: &storetest.Mem{}, adds: []int{1, 200, 5}},
		{name: "Next shares the limit", store: &storetest.Mem{}, adds: []int{450, 450, 1}, reads: 1},
		{name: "a long tail", store: &storetest.Mem{}, adds: []int{1, 1200, 1200, 1200, 1}, reads: 5},
		{name: "LowMemory", store: &storetest.Mem{}, adds: []int{1, 200}, lowMemory: true, reads: 1},
		{name: "LowMemory on a disk", store: likeLocal{&storetest.Mem{}}, adds: []int{1, 1}, lowMemory: true, reads: 2},
		{name: "large local files", store: local, adds: []int{1, 70, 1, 5}, reads: 2},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			store := &readCounter{Store: tt.store}
			put(t, store, deltalog.CommitName(0), protocolLine, metadataLine)
			s := snapshot(t, store, deltalog.SnapshotOptions{LowMemory: tt.lowMemory})
			var want []string
			for _, adds := range tt.adds {
				lines := []string{addLine("gone"), removeLine("gone")}
				for range adds {
					path := fmt.Sprintf("%010000d", len(want))
					want = append(want, path)
					lines = append(lines, addLine(path))
				}
				put(t, store, deltalog.CommitName(s.Version+1), lines...)
				if s, err = s.Next(t.Context()); err != nil {
					t.Fatal(err)
				}
				defer s.Close()
			}
			store.files.Store(0)
			got := batchPaths(t, s, deltalog.BatchOptions{})
			if reads := store.files.Load(); !slices.Equal(got, want) || reads != tt.reads {
				t.Errorf("got %d files with %d reads, want %d with %d", len(got), reads, len(want), tt.reads)
			}
		})
	}
}
