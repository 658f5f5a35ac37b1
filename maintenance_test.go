package deltaskip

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

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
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

func TestCheckpointsAreWrittenWhileCommitting(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		store := newStore(t)
		table, err := Open(t.Context(), store, Options{
			NoMaintenance: disabled, OnError: func(err error) { t.Error(err) },
		})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 25 {
			mustAppend(t, table, i*10)
			table.jobs.maintenance.Wait()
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
		distant := storetest.Distant(newStore(t))
		table := open(t, distant, Options{})
		work := 300 * time.Millisecond
		trips, _ := distant.Trips(func() {
			for i := range 50 {
				mustAppendAfter(t, table, work, i)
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
	store := newStore(t)
	for i := range 12 {
		table, err := Open(t.Context(), store, Options{})
		if err != nil {
			t.Fatal(err)
		}
		mustAppend(t, table, i*10)
		table.Close()
	}
	if got := fmt.Sprint(checkpoints(t, store)); got != "[10]" {
		t.Errorf("checkpoints of versions %s", got)
	}
}

// Whatever their age, the files of a commit stay as long as it may still become a part of the table.
func TestFilesOfOpenCommitsAreKept(t *testing.T) {
	mem := newStore(t).(*storetest.Mem)
	table := open(t, mem, Options{NoChecksums: true})
	add := file(0)
	add.Path = filename.New(table.Head().Metadata.ID, "", 0)
	if err := mem.Put(t.Context(), add.Path, []byte("x")); err != nil {
		t.Fatal(err)
	}
	mem.SetModTime(add.Path, time.Now().Add(-100*24*time.Hour))
	unused := func() int {
		t.Helper()
		u, err := table.UnusedFiles(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(u.Files)
	}
	if n := unused(); n != 1 {
		t.Fatalf("%d files are unused before the commit", n)
	}
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = append(txn.Actions, add)
	table.state.Pending.Begin(txn)
	if n := unused(); n != 0 {
		t.Errorf("%d files are unused during the commit", n)
	}
	table.state.Pending.End(txn, fmt.Errorf("commit: %w", &conflict.OutcomeUnknownError{TxnID: "id"}))
	if n := unused(); n != 0 {
		t.Errorf("%d files are unused while the outcome is unknown", n)
	}
	table.state.Pending.Resolve("id")
	if n := unused(); n != 1 {
		t.Errorf("%d files are unused after the commit has failed", n)
	}
}

// A file may be old when a program adds it to the table. A list of unused files that was made before still has it.
func TestFilesOfCommitsThatBeganSinceAreKept(t *testing.T) {
	mem := newStore(t).(*storetest.Mem)
	table := open(t, mem, Options{NoChecksums: true, NoMaintenance: true})
	add := file(0)
	add.Path = filename.New(table.Head().Metadata.ID, "", 0)
	if err := mem.Put(t.Context(), add.Path, []byte("x")); err != nil {
		t.Fatal(err)
	}
	mem.SetModTime(add.Path, time.Now().Add(-100*24*time.Hour))
	u, err := table.UnusedFiles(t.Context())
	if err != nil || len(u.Files) != 1 {
		t.Fatalf("%+v, %v", u, err)
	}
	txn, err := table.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = append(txn.Actions, add)
	table.state.Pending.Begin(txn)
	if n, _, err := u.Delete(t.Context()); n != 0 || err != nil {
		t.Errorf("%d files are deleted during the commit, %v", n, err)
	}
	table.state.Pending.End(txn, nil)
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
	table, err := Create(t.Context(), store, columns, d, Options{Zone: time.FixedZone("", 5*3600)})
	if err != nil {
		t.Fatal(err)
	}
	noon := "2026-01-31 12:00:00" // in UTC
	for i := range 10 {
		add := file(i)
		add.Path, add.PartitionValues = fmt.Sprintf("%d.parquet", i), map[string]*string{"hour": &noon}
		if _, err := appendFile(t.Context(), table, add); err != nil {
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

// Invariant 5.
func TestErrorsInTheBackgroundAreLoggedByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		defer slog.SetDefault(slog.Default())
		slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
		table := open(t, storetest.Faulty(newStore(t), func(c storetest.Call) storetest.Fault {
			if strings.HasSuffix(c.Name, ".crc") {
				return storetest.Fail(logstore.ErrDenied)
			}
			return nil
		}), Options{})
		mustAppend(t, table, 0)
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
		table := open(t, storetest.Faulty(newStore(t), func(storetest.Call) storetest.Fault {
			if stalls {
				return storetest.Delay(gate)
			}
			return nil
		}), Options{})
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
	store := newStore(t)
	table := open(t, store, Options{})
	lost := file(0)
	if _, err := appendFile(t.Context(), table, lost); err != nil {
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
	table := open(t, store, Options{OnError: func(err error) {
		mu.Lock()
		defer mu.Unlock()
		reported = errors.Join(reported, err)
	}})
	for version := 3; version <= 10; version++ {
		mustAppend(t, table, version*10)
		table.jobs.maintenance.Wait()
		var err error
		rows, err = table.Count(t.Context(), Query{})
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
	store := newStore(t)
	table := open(t, store, Options{})
	mustAppend(t, table, 0)
	table.Close()
	text, _, err := store.Get(t.Context(), deltalog.CommitName(1), 1<<20)
	if err == nil {
		err = store.Put(t.Context(), deltalog.CommitName(2), text) // adds the file again
	}
	if err != nil {
		t.Fatal(err)
	}
	table = open(t, store, Options{OnError: func(error) {}})
	for version := 3; version <= 21; version++ { // the second checkpoint finds that the first has fewer files
		mustAppend(t, table, version*10)
		table.jobs.checksums.Wait()
		table.jobs.maintenance.Wait()
	}
	if size := table.Head().Size; size == nil || size.Files != 20 {
		t.Errorf("the size is %v, want 20 files", size)
	}
}

func TestSlowCleanUpDelaysNoCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		release := make(chan struct{})
		var cleaning atomic.Bool
		table := open(t, storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.List || !strings.Contains(c.Name, "_sidecars") {
				return nil
			}
			cleaning.Store(true)
			return storetest.Delay(release)
		}), Options{})
		defer close(release)
		for i := range 20 {
			mustAppend(t, table, i*10)
			synctest.Wait()
		}
		if got := fmt.Sprint(checkpoints(t, store)); got != "[10 20]" || !cleaning.Load() {
			t.Errorf("checkpoints of versions %s; a clean-up has begun: %t", got, cleaning.Load())
		}
	})
}
