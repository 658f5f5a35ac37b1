package faults

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

func drawWorld(t *rapid.T) *world {
	w := &world{files: &storetest.Mem{}}
	w.trip = rapid.SampledFrom([]time.Duration{0, 20 * time.Millisecond, 200 * time.Millisecond}).Draw(t, "trip")
	w.overwritten = rapid.Bool().Draw(t, "like S3")
	if rapid.Bool().Draw(t, "shared versions") {
		w.properties = map[string]string{conflict.SharedVersionsProperty: "true"}
	}
	return w
}

// window is more than the time before a write in which a drop may go unnoticed.
func (w *world) window() time.Duration { return time.Second + 4*w.trip }

func idsFrom(first int64, n int) (ids []int64) {
	for i := range int64(n) {
		ids = append(ids, first+i)
	}
	return ids
}

// cleanUp writes a checkpoint, and deletes all commits before it.
func (w *world) cleanUp() {
	log := deltalog.Open(w.files, deltalog.Options{})
	written := must(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{}))
	for version := range written.Version {
		_ = w.files.Delete(ctx, deltalog.CommitName(version))
	}
}

// A write after a drop fails, or is in the table that the folder has by then. Any other write succeeds.
func TestAWriteAfterADrop(t *testing.T) {
	pauses := rapid.SampledFrom([]time.Duration{0, 300 * time.Millisecond, 5 * time.Second, 30 * time.Second})
	events := []string{"nothing", "others commit", "clean-up", "drop", "drop and create", "restore a backup"}
	rapid.Check(t, func(t *rapid.T) {
		w, route := drawWorld(t), drawRoute(t)
		before := rapid.SliceOfN(pauses, 1, 5).Draw(t, "pauses before")
		event := rapid.SampledFrom(events).Draw(t, "event")
		versions := rapid.IntRange(0, 7).Draw(t, "versions of others")
		backedUp := rapid.IntRange(0, len(before)-1).Draw(t, "writes in the backup")
		duringCall := rapid.Bool().Draw(t, "during the next call") && callsWork(route)
		rapid.SyncTest(t, func(t *rapid.T) {
			w.create()
			writer := routes[route](w.connect())
			defer writer.close()
			var backup map[string][]byte
			for i, pause := range before {
				time.Sleep(pause)
				if i == backedUp {
					backup = w.contents()
				}
				if err := writer.write(int64(i), noWork); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(10 * w.trip) // for the checksum file
			happen := sync.OnceFunc(func() {
				w.undergo(event, idsFrom(100, versions), backup)
				if duringCall || w.trip > 0 || event == "restore a backup" {
					time.Sleep(w.window())
				}
			})
			if !duringCall {
				synctest.Wait()
				happen()
			}
			harmless := slices.Index(events, event) < 3
			for _, id := range idsFrom(200, 3) {
				err := writer.write(id, happen)
				has, unreadable := w.has(id)
				switch {
				case event == "drop" && (err == nil || !errors.Is(unreadable, deltaskip.ErrNoTable)):
					t.Fatalf("id %d: the write returned %v, and a reader gets %v", id, err, unreadable)
				case event != "drop" && (unreadable != nil || has != (err == nil)):
					t.Fatalf("id %d: the write returned %v; found: %t, %v", id, err, has, unreadable)
				case harmless && err != nil && !(event == "clean-up" && errors.Is(err, conflict.ErrCleanedUp)):
					t.Fatalf("id %d: %v", id, err)
				case event != "drop" && id == 202 && err != nil:
					t.Fatalf("the writer doesn't recover: %v", err)
				}
			}
		})
	})
}

func (w *world) undergo(event string, ids []int64, backup map[string][]byte) {
	switch event {
	case "others commit":
		w.append(ids...)
	case "clean-up":
		w.cleanUp()
	case "drop":
		w.drop(0)
	case "drop and create":
		w.drop(0)
		w.create(ids...)
	case "restore a backup":
		w.drop(0)
		for name, data := range backup {
			_ = w.files.Put(ctx, name, data)
		}
	}
}

// A writer that never rests is always between a confirmation and its write, so a drop leaves stray commits. They must
// not confirm the old table, nor keep the new one from being read.
func TestADropUnderABusyWriter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, route := drawWorld(t), drawRoute(t)
		w.trip = allcases.Share(200*time.Millisecond, 50*time.Millisecond) // a slower store has fewer commits
		// A checkpoint that is being uploaded during the drop becomes a part of the new log: see docs/operating.md.
		properties := map[string]string{"delta.checkpointInterval": "1000"}
		maps.Copy(properties, w.properties)
		w.properties = properties
		callers := rapid.IntRange(1, 3).Draw(t, "callers")
		dropAt := time.Duration(rapid.IntRange(500, 1000).Draw(t, "milliseconds")) * time.Millisecond
		rapid.SyncTest(t, func(t *rapid.T) {
			w.create()
			writer := routes[route](w.connect())
			end := time.Now().Add(dropAt + 2*w.window())
			acknowledged := make([]map[int64]time.Time, callers)
			var calling sync.WaitGroup
			for c := range callers {
				acknowledged[c] = map[int64]time.Time{}
				calling.Go(func() {
					// A call that meets a gap lists the log again for some seconds, so each caller ends with a success.
					var last time.Time
					for id := int64(c); last.Before(end) && time.Since(end) < time.Minute; id += int64(callers) {
						if writer.write(id, noWork) == nil {
							last = time.Now()
							acknowledged[c][id] = last
						} else {
							time.Sleep(w.trip)
						}
					}
				})
			}
			time.Sleep(dropAt)
			w.drop(0)
			w.create()
			noticed := time.Now().Add(w.window())
			calling.Wait()
			writer.close()
			later := 0
			for _, times := range acknowledged {
				for _, id := range slices.Sorted(maps.Keys(times)) {
					if times[id].Before(noticed) {
						continue
					}
					later++
					if has, err := w.has(id); !has {
						t.Fatalf("id %d was acknowledged, and is lost: %v", id, err)
					}
				}
			}
			if later == 0 {
				_, err := w.has(0)
				t.Fatalf("no write has reached the new table, whose reader gets: %v", err)
			}
		})
	})
}

// A drop lists the files first, so it spares the commits that are written while it deletes. The witness is older.
func TestASlowDropStopsABusyWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}, trip: 100 * time.Millisecond}
		w.create()
		writer := routes["NewGroupCommitter"](w.connect())
		defer writer.close()
		dropped := make(chan time.Time, 1)
		time.AfterFunc(50*time.Second, func() { // the witness has been replaced twice by then
			w.drop(10 * time.Millisecond)
			dropped <- time.Now()
		})
		began := time.Now()
		for writer.write(1, noWork) == nil && time.Since(began) < 2*time.Minute {
		}
		stopped := time.Now()
		if end := <-dropped; stopped.Sub(began) < 50*time.Second || stopped.After(end.Add(w.window())) {
			t.Errorf("the writer stopped after %s, and the drop ended after %s", stopped.Sub(began), end.Sub(began))
		}
	})
}

// A restored backup has the table's definition, but not the files that a call has written before the restore.
func TestARestoreDeletesTheFilesOfACall(t *testing.T) {
	for _, route := range []string{"Append", "AppendStream", "Overwrite", "Upsert", "Transact"} {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{files: &storetest.Mem{}, trip: 50 * time.Millisecond}
				w.create()
				backup := w.contents()
				w.append(1, 2)
				store := &interrupted{Store: w.connect()}
				writer := routes[route](store)
				defer writer.close()
				store.afterUpload = sync.OnceFunc(func() {
					w.undergo("restore a backup", nil, backup)
					time.Sleep(2 * w.window())
				})
				err := writer.write(3, noWork)
				reader := must(deltaskip.Open(ctx, w.files, quiet))
				defer reader.Close()
				n, unreadable := reader.Count(ctx, deltaskip.Where("id = 3"))
				if unreadable != nil || (n == 1) != (err == nil) {
					t.Errorf("the write returned %v, and a reader counts %d rows: %v", err, n, unreadable)
				}
			})
		})
	}
}

// A confirmation that no write has used mustn't serve a transaction that begins much later.
func TestAnAbandonedTransactionConfirmsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}, trip: 20 * time.Millisecond}
		w.create(1, 2)
		c := must(conflict.NewCommitter(ctx, deltalog.Open(w.connect(), deltalog.Options{}), conflict.CommitOptions{}))
		defer c.Close()
		must(c.Begin(ctx))
		time.Sleep(15 * w.trip)
		w.drop(0)
		w.create()
		err := committing(c.Begin, c.Commit, c.Close).write(3, noWork)
		if _, unreadable := w.has(3); !errors.Is(err, conflict.ErrCleanedUp) || unreadable != nil {
			t.Errorf("the write returned %v, and a reader gets %v", err, unreadable)
		}
	})
}

// A confirmation that fails for a moment is repeated. One that is denied ends the call, and nothing is written.
func TestAConfirmationThatFails(t *testing.T) {
	for _, failure := range []error{errors.New("service unavailable"), logstore.ErrDenied} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{files: &storetest.Mem{}}
			w.create(1)
			var failsUntil atomic.Int64
			writer := routes["NewCommitter"](storetest.Faulty(w.files, func(c storetest.Call) storetest.Fault {
				if c.Name == deltalog.CommitName(1) && time.Now().UnixNano() < failsUntil.Load() {
					return storetest.Fail(failure)
				}
				return nil
			}))
			defer writer.close()
			err := writer.write(2, func() {
				synctest.Wait()
				failsUntil.Store(time.Now().Add(2*w.window() + time.Millisecond).UnixNano())
				time.Sleep(2 * w.window()) // the confirmation of Begin expires
			})
			isDenied := failure == logstore.ErrDenied
			has, unreadable := w.has(2)
			if errors.Is(err, failure) != isDenied || (err == nil) == isDenied || has == isDenied || unreadable != nil {
				t.Errorf("%v: the write returned %v; found: %t, %v", failure, err, has, unreadable)
			}
		})
	}
}

// interrupted is a store that calls functions around its writes. Either may be nil.
type interrupted struct {
	logstore.Store
	afterUpload, beforeCommit func()
}

func (s *interrupted) Put(ctx context.Context, name string, data []byte) error {
	defer s.uploaded(name)
	return s.Store.Put(ctx, name, data)
}

func (s *interrupted) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if s.beforeCommit != nil && strings.HasSuffix(name, ".json") {
		s.beforeCommit()
	}
	defer s.uploaded(name)
	return s.Store.PutIfAbsent(ctx, name, data)
}

func (s *interrupted) uploaded(name string) {
	if s.afterUpload != nil && strings.HasSuffix(name, ".parquet") {
		s.afterUpload()
	}
}
