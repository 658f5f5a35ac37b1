package compaction_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	schedules "github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A hooked store gives its files the time of the test, and calls a function after its first data file.
type hooked struct {
	*storetest.Mem
	hook atomic.Pointer[func()]
}

func (s *hooked) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if err := s.Mem.PutIfAbsent(ctx, name, data); err != nil {
		return err
	}
	s.SetModTime(name, time.Now())
	if strings.HasPrefix(name, deltalog.Dir) {
		return nil
	}
	if hook := s.hook.Swap(nil); hook != nil {
		(*hook)()
	}
	return nil
}

// routes return a function that compacts a table. They report to an observer, which may be nil.
var routes = map[string]func(*testing.T, logstore.Store, conflict.Observer) func() error{
	"table": func(t *testing.T, store logstore.Store, observer conflict.Observer) func() error {
		o := deltaskip.Options{NoMaintenance: true}
		o.Commit.Observer = observer
		table := must(deltaskip.Open(t.Context(), store, o))
		t.Cleanup(table.Close)
		return func() error {
			_, err := table.Compact(t.Context(), deltaskip.CompactOptions{})
			return err
		}
	},
	"schedule": func(t *testing.T, store logstore.Store, observer conflict.Observer) func() error {
		log := deltalog.Open(store, deltalog.Options{})
		var o conflict.GroupOptions
		o.Observer = observer
		s := &schedules.Schedule{
			Index:     must(conflict.OpenIndex(t.Context(), log, conflict.IndexOptions{})),
			Committer: must(conflict.NewGroupCommitter(t.Context(), log, o)),
		}
		t.Cleanup(s.Index.Close)
		t.Cleanup(s.Committer.Close)
		return func() error { return s.After(t.Context(), s.Index.Head().Version) }
	},
}

// Another engine's VACUUM has chosen the new file, and is still at work when the compaction is ready.
func TestACompactionCommitsNoFileThatAVacuumHasChosen(t *testing.T) {
	for name, route := range routes {
		for _, keys := range [][]string{nil, {"id"}} {
			for _, later := range []int{0, 50} {
				t.Run(fmt.Sprintf("%s/keys %v/%d later", name, keys, later), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						store := &hooked{Mem: &storetest.Mem{}}
						manual := map[string]string{"delta.autoOptimize.autoCompact": "false"}
						other := appendMany(t, store, definition.Options{Keys: keys, Properties: manual}, 20)
						compact := route(t, store, nil)
						store.hook.Store(new(func() { startVacuum(t, other, later) }))
						if err := compact(); !errors.Is(err, conflict.ErrFilesGone) {
							t.Errorf("got %v, want ErrFilesGone", err)
						}
					})
				})
			}
		}
	}
}

func TestEachRouteReportsItsCompaction(t *testing.T) {
	for name, route := range routes {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			appendMany(t, store, definition.Options{}, 20)
			var counters conflict.Counters
			if err := route(t, store, &counters)(); err != nil {
				t.Fatal(err)
			}
			if counters.Compactions.Load() != 1 || counters.CompactionFilesRemoved.Load() != 20 {
				t.Errorf("want one compaction of 20 files: %s", &counters)
			}
		})
	}
}

func TestALostRaceIsNoFailureOfAnAutomaticCompaction(t *testing.T) {
	for name, route := range routes {
		t.Run(name, func(t *testing.T) {
			store := &hooked{Mem: &storetest.Mem{}}
			manual := map[string]string{"delta.autoOptimize.autoCompact": "false"}
			other := appendMany(t, store, definition.Options{Properties: manual}, 20)
			var counters conflict.Counters
			compact := route(t, store, &counters)
			store.hook.Store(new(func() { must(other.SetProperties(t.Context(), map[string]string{"owner": "us"})) }))
			err := compact()
			isCall := name == "table"
			if errors.Is(err, conflict.ErrConflict) != isCall || (counters.CompactionsFailed.Load() > 0) != isCall {
				t.Errorf("got %v: %s", err, &counters)
			}
			if counters.Compactions.Load() != 1 || counters.CompactionFilesRemoved.Load() != 0 {
				t.Errorf("want one compaction without files: %s", &counters)
			}
		})
	}
}

// startVacuum logs the start of a VACUUM that keeps nothing. Some appends follow.
func startVacuum(t *testing.T, table *deltaskip.Table, appends int) {
	const start = `{"commitInfo":{"operation":"VACUUM START","operationParameters":{"specifiedRetentionMillis":"0"}}}`
	time.Sleep(2 * time.Second)
	err := table.Store().PutIfAbsent(t.Context(), deltalog.CommitName(table.Head().Version+1), []byte(start))
	time.Sleep(time.Second)
	for range appends {
		_, failed := table.Append(t.Context(), rowsOf(t, `[{"id": 7, "p": "b"}]`, idField, partField))
		err = errors.Join(err, failed)
	}
	if err != nil {
		t.Error(err)
	}
}

// Timestamps in partitions give paths that can be spelled in several ways. No call looks them up in the log.
func TestEscapedPathsCostNoScan(t *testing.T) {
	type event struct {
		ID   int64
		Hour time.Time
		Note string
	}
	hour := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for name, route := range routes {
		for _, vectors := range []string{"true", "false"} {
			t.Run(name+"/vectors "+vectors, func(t *testing.T) {
				ctx := t.Context()
				store := &storetest.Mem{}
				var counters conflict.Counters
				o := deltaskip.Options{NoMaintenance: true}
				o.Commit.Observer = &counters
				table := must(deltaskip.CreateFor[event](ctx, store, deltaskip.Definition{
					PartitionBy: []string{"hour"},
					Properties:  map[string]string{"delta.enableDeletionVectors": vectors},
				}, o))
				defer table.Close()
				for id := range int64(20) {
					must(deltaskip.AppendRows(ctx, table, []event{{id, hour, "a"}, {100 + id, hour, "b"}}))
				}
				must(table.Delete(ctx, "id = 1"))
				must(deltaskip.UpsertRows(ctx, table, []event{{2, hour, "c"}}, "id"))
				must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
					_, err := tx.Delete(ctx, "id = 3")
					return err
				}))
				txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id < 1"})
				if err != nil {
					t.Fatal(err)
				}
				txn.Actions = append(txn.Actions, files[0].Removal(new(time.Now().UnixMilli()), true))
				before := must(table.Commit(ctx, txn)).Version
				if err := route(t, store, &counters)(); err != nil {
					t.Fatal(err)
				}
				must(table.Delete(ctx, "id = 4")) // it begins before the compaction
				if compacted := table.Head().Version == before+2; !compacted || counters.Scans.Load() != 0 {
					t.Errorf("compacted: %t; %d scans", compacted, counters.Scans.Load())
				}
			})
		}
	}
}
