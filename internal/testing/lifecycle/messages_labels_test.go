package lifecycle

import (
	"cmp"
	"context"
	"iter"
	"runtime/pprof"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A labelledStore records the profiler labels of its requests.
type labelledStore struct {
	*storetest.Mem
	tables sync.Map // by phase
}

func (s *labelledStore) note(ctx context.Context) {
	if phase, ok := pprof.Label(ctx, "deltaskip.phase"); ok {
		table, _ := pprof.Label(ctx, "deltaskip.table")
		s.tables.Store(phase, table)
	}
}

func (s *labelledStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.note(ctx)
	return s.Mem.Get(ctx, name, limit)
}

func (s *labelledStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	s.note(ctx)
	return s.Mem.List(ctx, dir, startAfter)
}

func (s *labelledStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.note(ctx)
	return s.Mem.PutIfAbsent(ctx, name, data)
}

func (s *labelledStore) expect(t *testing.T, table string, phases ...string) {
	t.Helper()
	for _, phase := range phases {
		if got, _ := s.tables.Load(phase); got != table {
			t.Errorf("the phase %s has the table %v, want %s", phase, got, table)
		}
	}
	s.tables.Clear()
}

func TestPhasesHaveProfilerLabels(t *testing.T) {
	type row struct{ ID int64 }
	for name, c := range map[string]struct{ own, given string }{
		"by the id":             {},
		"by the table's name":   {own: "events"},
		"by the name in option": {own: "events", given: "eu-events"},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ctx := t.Context()
			store := &labelledStore{Mem: &storetest.Mem{}}
			options := deltaskip.Options{NoMaintenance: true, NoChecksums: true}
			options.Commit.Table = c.given
			table, err := deltaskip.CreateFor[row](ctx, store, deltaskip.Definition{Name: c.own}, options)
			check(nil, err)
			defer table.Close()
			want := cmp.Or(c.given, c.own, table.Head().Metadata.ID)
			for id := range int64(2) {
				check(deltaskip.AppendRows(ctx, table, []row{{id}}))
			}
			check(table.Compact(ctx, deltaskip.CompactOptions{}))
			store.expect(t, want, "commit", "select", "compact")

			if c.given != "" { // the engine's calls have no such option
				ctx = pprof.WithLabels(ctx, pprof.Labels("deltaskip.table", c.given))
			}
			log := deltalog.Open(store, deltalog.Options{})
			index, err := conflict.OpenIndex(ctx, log, conflict.IndexOptions{})
			check(nil, err)
			defer index.Close()
			txn, err := index.Begin(t.Context())
			check(nil, err)
			check(index.SelectFiles(t.Context(), txn, conflict.Read{SQL: "id = 1"}))
			check(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{}))
			check(maintenance.CleanLog(ctx, log, maintenance.LogOptions{}))
			store.expect(t, want, "select", "checkpoint", "cleanup")
		})
	}
}
