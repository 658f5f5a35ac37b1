package compaction_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// createAutomatic creates a table with a declared key and automatic compaction. It counts the errors in the background,
// all of which must contain a text.
func createAutomatic(t *testing.T, store logstore.Store, target, text string) (*deltaskip.Table, *atomic.Int64) {
	var reports atomic.Int64
	o := deltaskip.Options{NoChecksums: true, OnError: func(err error) {
		reports.Add(1)
		if !strings.Contains(err.Error(), text) {
			t.Errorf("in the background: %v", err)
		}
	}}
	d := deltaskip.Definition{Properties: map[string]string{
		"deltaskip.keys": "name", "delta.autoOptimize.autoCompact": "true", "delta.targetFileSize": target,
		"delta.checkpointInterval": "100000",
	}}
	table := must(deltaskip.CreateFor[item](t.Context(), store, d, o))
	t.Cleanup(table.Close)
	return table, &reports
}

// appendEachMinute appends one row at a time, and returns how many files the table has then.
func appendEachMinute(t *testing.T, table *deltaskip.Table, minutes int) (files int) {
	for i := range minutes {
		must(deltaskip.AppendRows(t.Context(), table, namedItems(i, i+1)))
		time.Sleep(time.Minute)
	}
	return len(filesOf(t, table))
}

func TestAutomaticCompactionAsksOnceForCompact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, reports := createAutomatic(t, &storetest.Mem{}, "64mb", "deltaskip compact")
		txn := must(table.Begin(t.Context()))
		txn.Actions = append(txn.Actions, &action.Add{Path: "never-read.parquet", Size: 500 << 30, DataChange: true})
		must(table.Commit(t.Context(), txn))
		if files := appendEachMinute(t, table, 40); files > 20 || reports.Load() != 1 {
			t.Errorf("%d files, %d reports", files, reports.Load())
		}
	})
}

// cramped is a store that refuses data files above a size, after a second.
type cramped struct {
	logstore.Store
	most atomic.Int64 // bytes; 0 means any
}

func (s *cramped) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if most := s.most.Load(); most > 0 && int64(len(data)) > most && strings.HasSuffix(name, ".parquet") {
		time.Sleep(time.Second)
		return errors.New("no room")
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

// Without a growing pause, there would be a failure for each eight versions.
func TestAutomaticCompactionBacksOff(t *testing.T) {
	const minutes, mostFailures = 160, 9
	for name, c := range map[string]struct {
		target    string
		mostFiles int
	}{
		"heavy work fails, and small files are still merged": {"256kb", 40},
		"light work fails": {"64mb", minutes + 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := &cramped{Store: &storetest.Mem{}}
			table, reports := createAutomatic(t, store, c.target, "no room")
			quiet := must(deltaskip.Open(t.Context(), store.Store, deltaskip.Options{NoMaintenance: true}))
			defer quiet.Close()
			for range 8 {
				must(deltaskip.AppendRows(t.Context(), quiet, namedItems(0, 4000)))
			}
			store.most.Store(64 << 10)
			files := appendEachMinute(t, table, minutes)
			t.Logf("%s: %d failures, %d files", name, reports.Load(), files)
			if n := reports.Load(); n < 2 || n > mostFailures || files > c.mostFiles {
				t.Error("that is too many, or nothing failed")
			}
			store.most.Store(0)
			if files := appendEachMinute(t, table, 80); files > 30 {
				t.Errorf("%s: %d files after the failures have ended", name, files)
			}
		})
	}
}

// Some files of the table are archived, or damaged. The new ones of the same partition are merged all the same.
func TestUnreadableFilesStopNoAutomaticCompaction(t *testing.T) {
	const bad, minutes = 10, 150
	for _, keys := range []string{"", "name"} {
		for _, archived := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				mem := &storetest.Mem{}
				createKeyed(t, mem, keys, "delta.autoOptimize.autoCompact=true", "delta.checkpointInterval=100000")
				first := must(deltaskip.Open(t.Context(), mem, deltaskip.Options{NoMaintenance: true}))
				appendEachMinute(t, first, bad)
				unreadable := map[string]bool{}
				for _, f := range filesOf(t, first) {
					unreadable[f.Path] = archived
					if err := mem.Put(t.Context(), f.Path, make([]byte, f.Size)); err != nil {
						t.Fatal(err)
					}
				}
				first.Close()
				store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
					if unreadable[c.Name] {
						return storetest.Fail(errors.New("the object is archived"))
					}
					return nil
				})
				var reports atomic.Int64
				o := deltaskip.Options{NoChecksums: true, OnError: func(err error) {
					reports.Add(1)
					if !strings.Contains(err.Error(), "is unreadable") {
						t.Errorf("in the background: %v", err)
					}
				}}
				table := must(deltaskip.Open(t.Context(), store, o))
				defer table.Close()
				files := appendEachMinute(t, table, minutes)
				if n := reports.Load(); files > bad+30 || n < 1 || n > 3 {
					t.Errorf("key %q, archived: %t: %d files, %d reports", keys, archived, files, n)
				}
			})
		}
	}
}

// For half a minute, the store rejects some or all reads of data files.
func TestThrottlingCostsAutomaticCompactionLittle(t *testing.T) {
	const partitions, filesEach, appends = 8, 16, 24
	const files = partitions * filesEach
	for name, c := range map[string]struct {
		rejects      func(old bool, attempt int) bool
		mostRejected int
	}{
		"all reads":          {func(bool, int) bool { return true }, 5 * filesEach},
		"first attempts":     {func(old bool, attempt int) bool { return old && attempt == 1 }, 5 * filesEach},
		"the old partitions": {func(old bool, _ int) bool { return old }, 3 * files},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem := &storetest.Mem{}
			createKeyed(t, mem, "", "Part", "delta.autoOptimize.autoCompact=true", "delta.checkpointInterval=100000")
			quiet := must(deltaskip.Open(t.Context(), mem, deltaskip.Options{NoMaintenance: true}))
			defer quiet.Close()
			rows := namedItems(0, partitions)
			for i := range rows {
				rows[i].Part = fmt.Sprint("old", i)
			}
			for range filesEach {
				must(deltaskip.AppendRows(t.Context(), quiet, rows))
			}
			var mu sync.Mutex
			attempts := map[string]int{}
			rejected := 0
			end := time.Now().Add(30 * time.Second)
			store := storetest.Faulty(mem, func(call storetest.Call) storetest.Fault {
				reads := call.Op == storetest.Open || call.Op == storetest.Get
				if !reads || !strings.HasSuffix(call.Name, ".parquet") || time.Now().After(end) {
					return nil
				}
				mu.Lock()
				defer mu.Unlock()
				attempts[call.Name]++
				if !c.rejects(strings.Contains(call.Name, "=old"), attempts[call.Name]) {
					return nil
				}
				rejected++
				return func(context.Context, func() error) error {
					time.Sleep(time.Millisecond) // so that all concurrent reads begin before one fails
					return errors.New("slow down")
				}
			})
			table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{OnError: func(error) {}}))
			for i := range appends {
				time.Sleep(5 * time.Second)
				must(deltaskip.AppendRows(t.Context(), table, namedItems(i, i+1)))
			}
			left := len(filesOf(t, table))
			table.Close()
			t.Logf("%s: %d reads were rejected, and %d files are left", name, rejected, left)
			if rejected == 0 || rejected > c.mostRejected || left > partitions+appends {
				t.Error("that is too many, or nothing was rejected")
			}
		})
	}
}
