package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	parquetfile "github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// checkpoints returns the versions that have a checkpoint.
func checkpoints(t *testing.T, store logstore.Store) (versions []int) {
	t.Helper()
	for e, err := range store.List(t.Context(), deltalog.Dir, "") {
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(e.Name, ".checkpoint.") {
			var v int
			if _, err := fmt.Sscanf(e.Name, deltalog.Dir+"/%d", &v); err != nil {
				t.Fatal(err)
			}
			versions = append(versions, v)
		}
	}
	return versions
}

func awaitBackground(t *testing.T, table *deltaskip.Table) {
	t.Helper()
	if err := table.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestCheckpointsAreWrittenWhileCommitting(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		store := logonly.NewStore(t)
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{
			NoMaintenance: disabled, OnError: func(err error) { t.Error(err) },
		})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 25 {
			logonly.MustAppend(t, table, i*10)
			awaitBackground(t, table)
		}
		table.Close()
		want := "[10 20]"
		if disabled {
			want = "[]"
		}
		if got := fmt.Sprint(checkpoints(t, store)); got != want {
			t.Errorf("checkpoints of versions %s, want %s", got, want)
		}
	}
}

// Commits don't wait for checkpoints.
func TestCheckpointsTakeNoTimeFromCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(logonly.NewStore(t))
		table := open(t, distant, deltaskip.Options{})
		work := 300 * time.Millisecond
		trips, _ := distant.Trips(func() {
			for i := range 50 {
				logonly.MustAppendAfter(t, table, work, i)
			}
		})
		if want := 50 + int(50*work/storetest.Trip); trips != want {
			t.Errorf("50 appends took %d round trips, want %d", trips, want)
		}
		table.Close()
		if got := checkpoints(t, distant); len(got) < 4 {
			t.Errorf("checkpoints of versions %v", got)
		}
	})
}

// Programs that run for a short time write checkpoints, too.
func TestCloseWaitsForTheCheckpoint(t *testing.T) {
	store := logonly.NewStore(t)
	for i := range 12 {
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		logonly.MustAppend(t, table, i*10)
		table.Close()
	}
	if got := fmt.Sprint(checkpoints(t, store)); got != "[10]" {
		t.Errorf("checkpoints of versions %s", got)
	}
}

// The time zone of a program's predicates isn't that of the partition values, which other programs may have written.
func TestTheZoneOfPredicatesIsNotThatOfPartitionValues(t *testing.T) {
	store := &storetest.Mem{}
	columns := arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "hour", Type: arrow.FixedWidthTypes.Timestamp_us},
	}, nil)
	d := definition.Options{
		PartitionBy: []string{"hour"}, Properties: map[string]string{"delta.checkpoint.writeStatsAsStruct": "true"},
	}
	table, err := deltaskip.Create(t.Context(), store, columns, d, deltaskip.Options{Zone: time.FixedZone("", 5*3600)})
	if err != nil {
		t.Fatal(err)
	}
	noon := "2026-01-31 12:00:00" // in UTC
	for i := range 10 {
		add := logonly.File(i)
		add.Path, add.PartitionValues = fmt.Sprintf("%d.parquet", i), map[string]*string{"hour": &noon}
		if _, err := logonly.Append(t.Context(), table, add); err != nil {
			t.Fatal(err)
		}
	}
	table.Close()
	if got := fmt.Sprint(checkpoints(t, store)); got != "[10]" {
		t.Fatalf("checkpoints of versions %s", got)
	}
	text, _, err := store.Get(t.Context(), deltalog.Dir+"/00000000000000000010.checkpoint.parquet", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	checkpoint, err := parquetfile.NewParquetReader(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	defer checkpoint.Close()
	parsed := "add.partitionValues_parsed.hour"
	if checkpoint.MetaData().Schema.ColumnIndexByName(parsed) >= 0 {
		t.Errorf("the checkpoint has %s, although the zone of the partition values is unknown", parsed)
	}
}

// Invariant 5 of package deltaskip.
func TestErrorsInTheBackgroundAreLoggedByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
		table := open(t, storetest.Faulty(logonly.NewStore(t), func(c storetest.Call) storetest.Fault {
			if strings.HasSuffix(c.Name, ".crc") {
				return storetest.Fail(logstore.ErrDenied)
			}
			return nil
		}), deltaskip.Options{})
		logonly.MustAppend(t, table, 0)
		table.Close()
		if text := logged.String(); !strings.Contains(text, "checksum file of version 1") ||
			!strings.Contains(text, "denied") {
			t.Errorf("logged %q", text)
		}
	})
}

// A caller that waits while another one reads the table's files leaves when its context ends.
func TestTheWaitForFilesEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, stalls := make(chan struct{}), false
		table := open(t, storetest.Faulty(logonly.NewStore(t), func(storetest.Call) storetest.Fault {
			if stalls {
				return storetest.Delay(gate)
			}
			return nil
		}), deltaskip.Options{})
		stalls = true
		var first sync.WaitGroup
		first.Go(func() {
			if _, _, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "true"}); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := table.BeginWhere(ctx, conflict.Read{SQL: "true"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
		close(gate)
		first.Wait()
	})
}

// storeWithLostFile has one file, which the checkpoint of version 2 lacks. Version 1 has a checksum file. If provable
// is true, so has version 2.
func storeWithLostFile(t *testing.T, provable bool) logstore.Store {
	store := logonly.NewStore(t)
	table := open(t, store, deltaskip.Options{})
	lost := logonly.File(0)
	if _, err := logonly.Append(t.Context(), table, lost); err != nil {
		t.Fatal(err)
	}
	table.Close()
	for name, text := range map[string]string{lost.Path: "", deltalog.CommitName(2): `{"commitInfo":{}}`} {
		if err := store.Put(t.Context(), name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	log := deltalog.Open(store, deltalog.Options{})
	head, err := log.Head(t.Context())
	if err == nil && provable {
		err = log.WriteChecksum(t.Context(), head)
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	state, err := s.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state.Adds = nil
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	return store
}

// appendToVersion10 appends 10 rows in each version from 3 on, and waits for the maintenance. It returns the number of
// rows, and all that OnError was told.
func appendToVersion10(t *testing.T, store logstore.Store) (rows int64, reported error) {
	var mu sync.Mutex
	table := open(t, store, deltaskip.Options{OnError: func(err error) {
		mu.Lock()
		defer mu.Unlock()
		reported = errors.Join(reported, err)
	}})
	for version := 3; version <= 10; version++ {
		logonly.MustAppend(t, table, version*10)
		awaitBackground(t, table)
		var err error
		rows, err = table.Count(t.Context(), deltaskip.Query{})
		if err != nil {
			t.Fatal(err)
		}
	}
	table.Close()
	return rows, reported
}

func TestTableSeesAndReportsTheFilesThatItsCheckpointRecovers(t *testing.T) {
	rows, reported := appendToVersion10(t, storeWithLostFile(t, true))
	if rows != 90 || !errors.Is(reported, maintenance.ErrInconsistent) {
		t.Errorf("the table has %d rows, want 90; reported: %v", rows, reported)
	}
}

func TestStoppedMaintenanceLeavesWritesWorking(t *testing.T) {
	store := storeWithLostFile(t, false)
	rows, reported := appendToVersion10(t, store)
	if rows != 80 || !errors.Is(reported, deltalog.ErrMismatch) {
		t.Errorf("the table has %d rows, want 80; reported: %v", rows, reported)
	}
	for e, err := range store.List(t.Context(), deltalog.Dir, deltalog.CommitName(2)) {
		if err != nil || !strings.HasSuffix(e.Name, ".json") && !strings.HasSuffix(e.Name, "_last_checkpoint") {
			t.Errorf("%s confirms the loss: %v", e.Name, err)
		}
	}
}

func TestTableStopsCopyingAWrongSum(t *testing.T) {
	store := logonly.NewStore(t)
	table := open(t, store, deltaskip.Options{})
	logonly.MustAppend(t, table, 0)
	table.Close()
	text, _, err := store.Get(t.Context(), deltalog.CommitName(1), 1<<20)
	if err == nil {
		err = store.Put(t.Context(), deltalog.CommitName(2), text) // adds the file again
	}
	if err != nil {
		t.Fatal(err)
	}
	table = open(t, store, deltaskip.Options{OnError: func(error) {}})
	for version := 3; version <= 21; version++ { // the second checkpoint finds that the first has fewer files
		logonly.MustAppend(t, table, version*10)
		awaitBackground(t, table)
	}
	if size := table.Head().Size; size == nil || size.Files != 20 {
		t.Errorf("the size is %v, want 20 files", size)
	}
}

func TestSlowCleanUpDelaysNoCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := logonly.NewStore(t)
		release := make(chan struct{})
		var cleaning atomic.Bool
		table := open(t, storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.List || !strings.Contains(c.Name, "_sidecars") {
				return nil
			}
			cleaning.Store(true)
			return storetest.Delay(release)
		}), deltaskip.Options{})
		defer close(release)
		for i := range 20 {
			logonly.MustAppend(t, table, i*10)
			synctest.Wait()
		}
		if got := fmt.Sprint(checkpoints(t, store)); got != "[10 20]" || !cleaning.Load() {
			t.Errorf("checkpoints of versions %s; a clean-up has begun: %t", got, cleaning.Load())
		}
	})
}

// TestChecksumFiles: a table that was opened again needs no checkpoint, and the files are right.
func TestChecksumFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := logonly.NewStore(t)
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			logonly.MustAppend(t, table, i)
		}
		table.Close()
		s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if sum, err := s.Checksum(t.Context()); err != nil || sum == nil || *sum.NumFiles != 20 {
			t.Errorf("%+v, %v", sum, err)
		}
		if err := s.Validate(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// TestFilesAreCountedOnce: a table without any checksum file gets one, although the head of a checkpoint lacks the
// table's size.
func TestFilesAreCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := logonly.NewStore(t)
		writer := open(t, store, deltaskip.Options{NoChecksums: true})
		for i := range 10 {
			logonly.MustAppend(t, writer, i)
		}
		logonly.WriteCheckpoint(t, writer)
		distant := storetest.Distant(store)
		table := open(t, distant, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
		if table.Head().Size != nil {
			t.Fatal("the size is known")
		}
		for i := range 20 { // the first commits are written while the files are counted
			logonly.MustAppend(t, table, i)
		}
		synctest.Wait()
		time.Sleep(time.Second)
		if size := table.Head().Size; size == nil || size.Files != 30 || size.Bytes != 300 {
			t.Errorf("%+v", size)
		}
		s, err := table.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if sum, err := s.Checksum(t.Context()); err != nil || sum == nil || *sum.NumFiles != 30 {
			t.Errorf("%+v, %v", sum, err)
		}
	})
}
