package faults

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// appendingRoutes read nothing of the log but what confirms the table.
var appendingRoutes = []string{"Append", "Table.Commit", "NewCommitter", "NewGroupCommitter"}

// The confirmation is one small read, which takes no time beside the upload of a data file.
func TestTheCostOfAConfirmation(t *testing.T) {
	for _, route := range appendingRoutes {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const trip, writes = 50 * time.Millisecond, 8
				w := &world{files: &storetest.Mem{}}
				w.create()
				files := bucket.Over(w.files)
				writer := routes[route](files.Connect(bucket.Line{Trip: trip, Timing: bucket.Exact}))
				defer writer.close()
				upload := func() { time.Sleep(trip) }
				if err := writer.write(0, upload); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				_, before := files.Requests()
				for id := range int64(writes) {
					if err := writer.write(id, upload); err != nil {
						t.Fatal(err)
					}
				}
				_, after := files.Requests()
				got := fmt.Sprintf("%d reads in %d round trips", after-before, time.Since(began)/trip)
				if want := fmt.Sprintf("%d reads in %d round trips", writes, 2*writes); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		})
	}
}

// tagging returns the ETag of a new file, as cloud stores do.
type tagging struct{ *storetest.Mem }

func (s tagging) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	if err := s.PutIfAbsent(ctx, name, data); err != nil {
		return logstore.Entry{}, err
	}
	_, entry, err := s.Get(ctx, name, int64(len(data)))
	return entry, err
}

// The read stays small if the writer's own commits are large.
func TestAConfirmationDownloadsNoLargeCommit(t *testing.T) {
	for _, route := range []string{"Table.Commit", "NewCommitter", "NewGroupCommitter"} {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const writes, adds, pause = 10, 300, 5 * time.Second // the witness changes on the way
				w := &world{files: &storetest.Mem{}}
				w.create()
				files := bucket.Over(tagging{w.files})
				writer := routes[route](files.Connect(bucket.Line{Trip: 50 * time.Millisecond}))
				defer writer.close()
				for id := range int64(writes) {
					var actions []action.Action
					for range adds {
						actions = append(actions, fileOf(id))
					}
					if err := writer.write(id, func() { time.Sleep(pause) }, actions...); err != nil {
						t.Fatal(err)
					}
				}
				if written, read := files.Transferred(); read >= written/writes {
					t.Errorf("read %d bytes, and a commit has %d", read, written/writes)
				}
			})
		})
	}
}

// However a writer spaces its calls, it reads a bounded number of commits for each, and none while it rests. A short
// upload hides these reads, also in a store that has to be searched for Spark.
func TestTheCostOfConfirmationsAtAnyPace(t *testing.T) {
	const trip = 50 * time.Millisecond
	pauses := rapid.SampledFrom([]time.Duration{0, trip, 700 * time.Millisecond, 3 * time.Second, 25 * time.Second})
	rapid.Check(t, func(t *rapid.T) {
		route := rapid.SampledFrom(appendingRoutes).Draw(t, "route")
		before := rapid.SliceOfN(pauses, 1, 20).Draw(t, "pauses")
		overwritten := rapid.Bool().Draw(t, "like S3")
		rapid.SyncTest(t, func(t *rapid.T) {
			w := &world{files: &storetest.Mem{}, properties: map[string]string{"delta.checkpointInterval": "1000"}}
			w.create(100, 101)
			var reads atomic.Int64
			count := func(op bucket.Op, name string, _ int64) {
				if op != bucket.PutIfAbsent && strings.HasSuffix(name, ".json") {
					reads.Add(1)
				}
			}
			writer := routes[route](connectExactly(w, overwritten, bucket.Line{Trip: trip, Sent: count}))
			defer writer.close()
			upload := func() { time.Sleep(trip) }
			if err := writer.write(0, upload); err != nil {
				t.Fatal(err)
			}
			for i, pause := range before {
				reads.Store(0)
				time.Sleep(pause)
				began := time.Now()
				if err := writer.write(int64(i), upload); err != nil {
					t.Fatal(err)
				}
				most := int64(1)
				if pause >= time.Second { // the newest commit shows a restored backup
					most++
				}
				if trips := time.Since(began) / trip; reads.Load() > most || trips > 2 {
					t.Fatalf("write %d: %d reads in %d round trips, want at most %d in 2", i, reads.Load(), trips, most)
				}
			}
		})
	})
}

// The first write looks back for Spark while it uploads its files.
func TestTheLookBackForSparkTakesNoTime(t *testing.T) {
	for _, route := range appendingRoutes {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const trip = 50 * time.Millisecond
				firstWrite := func(overwritten bool) time.Duration {
					w := &world{files: &storetest.Mem{}}
					w.create(idsFrom(100, 25)...)
					writer := routes[route](connectExactly(w, overwritten, bucket.Line{Trip: trip}))
					defer writer.close()
					began := time.Now()
					if err := writer.write(1, func() { time.Sleep(trip) }); err != nil {
						t.Fatal(err)
					}
					return time.Since(began) / trip
				}
				if with, without := firstWrite(true), firstWrite(false); with != without {
					t.Errorf("%d round trips with the look back, and %d without", with, without)
				}
			})
		})
	}
}

// connectExactly returns a store with ETags, in which each request takes exactly one round trip.
func connectExactly(w *world, overwritten bool, line bucket.Line) logstore.Store {
	line.Timing = bucket.Exact
	connection := bucket.Over(tagging{w.files}).Connect(line)
	if overwritten {
		return likeS3{connection}
	}
	return connection
}
