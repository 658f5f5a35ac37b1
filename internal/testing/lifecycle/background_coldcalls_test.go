package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// The size of the table of TestColdCalls, which bench/peers/README.md names.
const (
	coldFiles   = 10_000
	coldCommits = 50 // after the checkpoint
)

// likeS3 is a connection to a bucket in which Spark may overwrite commits.
type likeS3 struct{ *bucket.Connection }

func (likeS3) SparkOverwrites() bool { return true }

// coldTable returns a table whose checkpoint lists files that don't exist. Only the later commits have the id 1.
func coldTable(t *testing.T) *bucket.Bucket {
	b := new(bucket.Bucket)
	store := b.Connect(bucket.Line{})
	table, err := deltaskip.CreateFor[order](t.Context(), store, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	table.Close()
	for version := int64(1); version < 100; version++ {
		commit := []byte(foreignCommit)
		for id := 1000; version == 1 && id < 1000+coldFiles; id++ {
			const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
			add := &action.Add{Path: fmt.Sprint(id, ".parquet"), Size: 1 << 30, Stats: fmt.Sprintf(stats, id)}
			commit = append(action.Append(commit, add), '\n')
		}
		if err := store.Put(t.Context(), deltalog.CommitName(version), commit); err != nil {
			t.Fatal(err)
		}
	}
	table = open(t, store, deltaskip.Options{})
	defer table.Close()
	for id := range int64(1 + coldCommits) { // the first of them is due for a checkpoint
		if _, err := deltaskip.AppendRows(t.Context(), table, []order{{id}}); err != nil {
			t.Fatal(err)
		}
		if err := table.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// Each call has a new process, which opens the table and closes it. With -v, the test prints the costs.
func TestColdCalls(t *testing.T) {
	const trip = 50 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		b := coldTable(t)
		for _, tt := range []struct {
			name            string
			call            func(context.Context, *deltaskip.Table) error
			requests, trips int64 // the most
		}{
			{"look up a row", func(ctx context.Context, table *deltaskip.Table) error {
				for _, err := range deltaskip.ScanRows[order](ctx, table, deltaskip.Where("id = 1")) {
					return err
				}
				return errors.New("the row is missing")
			}, coldCommits + 20, 10},
			{"append a row", func(ctx context.Context, table *deltaskip.Table) error {
				_, err := deltaskip.AppendRows(ctx, table, []order{{-1}})
				return err
			}, 20, 7},
			{"upsert a row", func(ctx context.Context, table *deltaskip.Table) error {
				_, err := deltaskip.UpsertRows(ctx, table, []order{{1}}, "id")
				return err
			}, coldCommits + 30, 12},
		} {
			time.Sleep(5 * time.Minute)
			var requests atomic.Int64
			count := func(bucket.Op, string, int64) { requests.Add(1) }
			store := likeS3{b.Connect(bucket.Line{Trip: trip, Sent: count})}
			_, readBefore := b.Transferred()
			began := time.Now()

			table := open(t, store, deltaskip.Options{})
			if err := tt.call(t.Context(), table); err != nil {
				t.Fatal(err)
			}
			trips := int64(time.Since(began) / trip)
			table.Close()

			_, read := b.Transferred()
			read -= readBefore
			t.Logf("%s: %d round trips, %d requests, %d KB read", tt.name, trips, requests.Load(), read/1000)
			if requests.Load() > tt.requests || trips > tt.trips {
				t.Errorf("%s: want at most %d round trips and %d requests", tt.name, tt.trips, tt.requests)
			}
		}
	})
}
