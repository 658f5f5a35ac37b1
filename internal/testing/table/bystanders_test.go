package table

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/records"
)

// These tests hold one call up, and check that other calls of the table go on.

type parcel struct {
	ID      int64
	Content []byte
}

// parcelStore returns the store of a table whose version 1 has the parcel 0.
func parcelStore(t *testing.T, properties map[string]string) logstore.Store {
	store := &storetest.Mem{}
	d := deltaskip.Definition{Properties: properties}
	table := must(deltaskip.CreateFor[parcel](t.Context(), store, d, deltaskip.Options{}))
	defer table.Close()
	must(deltaskip.AppendRows(t.Context(), table, []parcel{{}}))
	return store
}

// checkAppendGoesOn appends a parcel within a second.
func checkAppendGoesOn(t *testing.T, table *deltaskip.Table) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := deltaskip.AppendRows(ctx, table, []parcel{{ID: 7}}); err != nil {
		t.Error(err)
	}
}

// hangingTable returns a table whose next data file hangs until release is closed, and a parcel for that file. The
// parcel is so large that its upload doesn't time out soon.
func hangingTable(t *testing.T, release chan struct{}) (*deltaskip.Table, parcel) {
	var hung atomic.Value // the name of the first data file
	store := storetest.Faulty(parcelStore(t, nil), func(c storetest.Call) storetest.Fault {
		writes := c.Op == storetest.Put || c.Op == storetest.PutIfAbsent
		if writes && strings.HasSuffix(c.Name, ".parquet") {
			hung.CompareAndSwap(nil, c.Name)
		}
		if writes && hung.Load() == c.Name {
			return storetest.Delay(release)
		}
		return nil
	})
	table := openQuiet(t, storetest.Distant(store), deltaskip.Options{})
	large := parcel{ID: 1, Content: make([]byte, 2<<20)}
	must(rand.NewChaCha8([32]byte{}).Read(large.Content))
	return table, large
}

func TestNumberedBatchesWaitOnlyForTheirOwnSource(t *testing.T) {
	for _, collects := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			release := make(chan struct{})
			table, large := hangingTable(t, release)
			collector := &deltaskip.Collector{Table: table}
			send := func(source string, number int64, p parcel) {
				rows := must(records.Batch([]parcel{p}))
				defer rows.Release()
				if collects {
					must(collector.Append(t.Context(), source, number, rows))
					return
				}
				batch := &deltaskip.Txn{AppID: source, Version: number}
				o := deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: []deltaskip.Action{batch}}
				must(table.UpsertWith(t.Context(), o, rows))
			}
			var calls sync.WaitGroup
			calls.Go(func() { send("hung", 1, large) })
			time.Sleep(2 * time.Second)
			calls.Go(func() { send("hung", 2, parcel{ID: 2}) })
			calls.Go(func() {
				send("other", 1, parcel{ID: 3})
				send("other", 2, parcel{ID: 4})
			})
			time.Sleep(70 * time.Second)
			if passed := table.Head().Version - 1; passed != 2 {
				t.Errorf("collects=%t: %d batches have passed, want 2", collects, passed)
			}
			close(release)
			calls.Wait()
		})
	}
}

func TestAReservationPassesAGroupThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run = 10 * time.Second
		release := make(chan struct{})
		table, large := hangingTable(t, release)
		var others sync.WaitGroup
		defer others.Wait()
		defer close(release)
		others.Go(func() { must(deltaskip.UpsertRows(t.Context(), table, []parcel{large}, "id")) })
		time.Sleep(time.Minute)
		others.Go(func() {
			time.Sleep(run / 2)
			must(deltaskip.UpsertRows(t.Context(), table, []parcel{{Content: []byte("new")}}, "id"))
		})
		ctx, cancel := context.WithTimeout(t.Context(), 3*run)
		defer cancel()
		result, err := table.Update(ctx, "id = 0", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			time.Sleep(run)
			return old, nil
		})
		if err != nil || result.Attempts != 2 {
			t.Errorf("%d attempts: %v", result.Attempts, err)
		}
	})
}

func TestChangesPassAGroupThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 20
		ctx := t.Context()
		release := make(chan struct{})
		table, large := hangingTable(t, release)
		var first, others sync.WaitGroup
		first.Go(func() { must(deltaskip.UpsertRows(ctx, table, []parcel{large}, "id")) })
		time.Sleep(time.Second)

		limited, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		for id := range int64(callers) {
			others.Go(func() { must(deltaskip.UpsertRows(limited, table, []parcel{{ID: id + 1}}, "id")) })
		}
		others.Go(func() { must(table.Delete(limited, "id = 0")) })
		others.Wait()
		if version := table.Head().Version; version > callers/2 {
			t.Errorf("the calls shared too few versions: the newest is %d", version)
		}
		close(release)
		first.Wait()
		rows := 0
		for p, err := range deltaskip.ScanRows[parcel](ctx, table, deltaskip.Query{}) {
			if err != nil || (len(p.Content) > 0) != (p.ID == large.ID) {
				t.Errorf("parcel %d has %d bytes: %v", p.ID, len(p.Content), err)
			}
			rows++
		}
		if rows != callers {
			t.Errorf("%d rows, want %d", rows, callers)
		}
	})
}

func TestAppendsPassAnUpdateThatIgnoresThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run = 10 * time.Second
		store := parcelStore(t, map[string]string{"delta.isolationLevel": "WriteSerializable"})
		table := openQuiet(t, store, deltaskip.Options{})
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() {
			time.Sleep(run / 2)
			must(deltaskip.UpsertRows(t.Context(), table, []parcel{{Content: []byte("new")}}, "id"))
			time.Sleep(run) // into the second run, which has a reservation
			checkAppendGoesOn(t, table)
		})
		result, err := table.Update(t.Context(), "id < 10", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			time.Sleep(run)
			return old, nil
		})
		if err != nil || result.Attempts != 2 {
			t.Errorf("%d attempts: %v", result.Attempts, err)
		}
	})
}

func TestAppendsPassARestoreThatSearchesTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := parcelStore(t, nil)
		earlier := openQuiet(t, store, deltaskip.Options{})
		searched := deltalog.CommitName(must(earlier.Delete(ctx, "true")).Version + 1)
		for range 5 {
			checkAppendGoesOn(t, earlier)
		}
		// After a checkpoint, only the search reads that commit.
		must(maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}), maintenance.CheckpointOptions{}))
		time.Sleep(time.Minute)

		release := make(chan struct{})
		var searching atomic.Bool
		slow := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if c.Name != searched {
				return nil
			}
			searching.Store(true)
			return storetest.Delay(release)
		})
		table := openQuiet(t, slow, deltaskip.Options{})
		var restore sync.WaitGroup
		restore.Go(func() { must(table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))})) })
		time.Sleep(time.Second)
		if !searching.Load() {
			t.Error("the restore doesn't search the log")
		}
		checkAppendGoesOn(t, table)
		close(release)
		restore.Wait()
	})
}
