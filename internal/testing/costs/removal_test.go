package costs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/private"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// This file tests the calls that select too many files to hold their whole adds.

// manyFiles is enough for more than one part of a selection, even without one of the partitions. A part ends only
// between batches, and a batch of a commit has half as many files as a part.
var manyFiles = allcases.Share(fileindex.PartFiles*3/2+1000, 3*fileindex.PartFiles)

type dayRow struct {
	ID   int64  `delta:"id"`
	Note string `delta:"note"`
	Day  int32  `delta:"day"`
}

// A crowdedLog describes a table whose files have no data.
type crowdedLog struct {
	seed         uint64
	files        int
	noteBytes    int // of each bound of the column note
	checkpointed bool
}

// crowdedDays is the number of partitions.
const crowdedDays = 8

// A writtenLog is the original of the tables of a crowdedLog.
type writtenLog struct {
	store *storetest.Mem
	rows  int64
}

// writtenLogs has the logs that several tests use.
var writtenLogs = map[crowdedLog]writtenLog{}

// write returns the store of a new table, and its number of rows.
func (c crowdedLog) write(t *testing.T) (_ *storetest.Mem, rows int64) {
	if c.files != manyFiles || c.noteBytes > 0 {
		return c.build(t)
	}
	original, ok := writtenLogs[c]
	if !ok {
		original.store, original.rows = c.build(t)
		writtenLogs[c] = original
	}
	ctx := t.Context()
	store := &storetest.Mem{}
	for e, err := range original.store.Walk(ctx, func(string) bool { return false }) {
		data, _, err := original.store.Get(ctx, must(e, err).Name, e.Size)
		check(store.Put(ctx, e.Name, must(data, err)))
	}
	return store, original.rows
}

func (c crowdedLog) build(t *testing.T) (_ *storetest.Mem, rows int64) {
	store := &storetest.Mem{}
	definition := deltaskip.Definition{
		PartitionBy: []string{"day"}, Properties: map[string]string{"delta.enableDeletionVectors": "true"},
	}
	must(deltaskip.CreateFor[dayRow](t.Context(), store, definition, deltaskip.Options{})).Close()
	random := rand.New(rand.NewPCG(c.seed, 0))
	note := strings.Repeat("n", c.noteBytes)
	var commit []byte
	for i := range c.files {
		records := 1 + random.Int64N(1000)
		rows += records
		add := &action.Add{
			Path: fmt.Sprintf("part-%d.parquet", i), Size: 1 + random.Int64N(1000), DataChange: true,
			PartitionValues: map[string]*string{"day": new(fmt.Sprint(random.IntN(crowdedDays)))},
			Stats: fmt.Sprintf(`{"numRecords":%d,"minValues":{"id":%d,"note":%[3]q},`+
				`"maxValues":{"id":%[2]d,"note":%[3]q},"nullCount":{"id":0,"note":0}}`, records, i, note),
		}
		if random.IntN(100) == 0 {
			add.Tags = map[string]*string{"owner": new(fmt.Sprint(i))}
		}
		commit = appendLine(commit, add)
	}
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), commit); err != nil {
		t.Fatal(err)
	}
	if c.checkpointed {
		log := deltalog.Open(store, deltalog.Options{})
		must(maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{}))
	}
	return store, rows
}

// smallIndex makes an index too small to cache more than a part of a selection.
const smallIndex = 16 * mib

func openCrowded(t *testing.T, store *storetest.Mem, o deltaskip.Options) *deltaskip.Table {
	o.NoMaintenance = true
	if o.MaxFileBytes == 0 {
		o.MaxFileBytes = smallIndex
	}
	table := must(deltaskip.Open(t.Context(), store, o))
	t.Cleanup(table.Close)
	return table
}

// removesOf returns the removes of a commit as lines, without their times.
func removesOf(c *deltalog.Commit) (lines []string) {
	for _, r := range c.Removes {
		timeless := *r
		timeless.DeletionTimestamp = nil
		lines = append(lines, string(action.Append(nil, &timeless)))
	}
	slices.Sort(lines)
	return lines
}

// removeWhole removes the files of a predicate by a transaction, which gets whole adds.
func removeWhole(t *testing.T, table *deltaskip.Table, where string) (r deltaskip.ChangeResult) {
	txn, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: where})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		txn.Actions = append(txn.Actions, f.Remove())
	}
	r.RowsDeleted = must(table.Count(t.Context(), deltaskip.Where(where)))
	r.FilesRemoved = len(files)
	r.Committed = must(table.Commit(t.Context(), txn))
	return r
}

// A delete gets trimmed adds, and must commit the same as with whole ones.
func TestLargeDeleteCommitsTheSameRemoves(t *testing.T) {
	const where = "day > 0"
	ctx := t.Context()
	log := crowdedLog{seed: *firstSeed, files: manyFiles}
	store, rows := log.write(t)
	want := removeWhole(t, openCrowded(t, store, deltaskip.Options{}), where)

	alone := func(table *deltaskip.Table) (deltaskip.ChangeResult, error) { return table.Delete(ctx, where) }
	inTransaction := func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
		return table.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, err := tx.Delete(ctx, where)
			return err
		})
	}
	for i, tt := range []struct {
		name         string
		checkpointed bool
		indexBytes   int64
		run          func(*deltaskip.Table) (deltaskip.ChangeResult, error)
	}{
		{name: "commits", run: alone},
		{name: "checkpoint", checkpointed: true, run: alone},
		{name: "columns that don't fit", checkpointed: true, indexBytes: 64 << 10, run: alone},
		{name: "transaction", checkpointed: true, run: inTransaction},
	} {
		if !allcases.Includes(2, i+1) {
			continue
		}
		t.Run(tt.name, func(t *testing.T) {
			log.checkpointed = tt.checkpointed
			store, _ := log.write(t)
			table := openCrowded(t, store, deltaskip.Options{MaxFileBytes: tt.indexBytes})
			if n := must(table.Count(ctx, deltaskip.Query{})); n != rows {
				t.Errorf("counted %d rows, want %d", n, rows)
			}
			got := must(tt.run(table))
			if got.RowsDeleted != want.RowsDeleted || got.FilesRemoved != want.FilesRemoved {
				t.Errorf("deleted %d rows of %d files, want %d of %d",
					got.RowsDeleted, got.FilesRemoved, want.RowsDeleted, want.FilesRemoved)
			}
			if !slices.Equal(removesOf(got.Committed.Written), removesOf(want.Committed.Written)) {
				t.Error("the removes differ")
			}
			earlier := deltaskip.Query{Where: where, Version: new(int64(1))}
			if n := must(table.Count(ctx, earlier)); n != want.RowsDeleted {
				t.Errorf("counted %d rows in the version before, want %d", n, want.RowsDeleted)
			}
		})
	}
}

// The log says that all rows of a file match, so its add is trimmed. The file keeps a row, and needs its statistics.
func TestLargeDeleteKeepsTheStatisticsOfAMarkedFile(t *testing.T) {
	const where = "id >= 0"
	t.Run("delete", func(t *testing.T) {
		checkMarkedFile(t, func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Delete(t.Context(), where)
		})
	})
	t.Run("transaction", func(t *testing.T) {
		checkMarkedFile(t, func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
				_, err := tx.Delete(t.Context(), where)
				return err
			})
		})
	})
	t.Run("overwrite", func(t *testing.T) {
		checkMarkedFile(t, func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			columns := arrow.NewSchema([]arrow.Field{
				{Name: "id", Type: arrow.PrimitiveTypes.Int64},
				{Name: "note", Type: arrow.BinaryTypes.String},
				{Name: "day", Type: arrow.PrimitiveTypes.Int32},
			}, nil)
			text := strings.NewReader(`[{"id":1,"note":"new","day":1}]`)
			batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, columns, text)
			if err != nil {
				t.Fatal(err)
			}
			defer batch.Release()
			oneRow := func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) }
			got, err := table.Overwrite(t.Context(), deltaskip.OverwriteOptions{Where: where}, oneRow)
			if got.RowsInserted != 1 {
				t.Errorf("inserted %d rows, want 1", got.RowsInserted)
			}
			return got, err
		})
	})
}

// checkMarkedFile runs a change that removes the rows with id >= 0, where the bounds of one file hide a negative id.
func checkMarkedFile(t *testing.T, run func(*deltaskip.Table) (deltaskip.ChangeResult, error)) {
	ctx := t.Context()
	store, rows := crowdedLog{seed: *firstSeed, files: manyFiles, checkpointed: true}.write(t)
	table := openCrowded(t, store, deltaskip.Options{})
	appended := must(deltaskip.AppendRows(ctx, table, []dayRow{{ID: -7, Note: "stays"}, {ID: 9, Note: "goes"}}))
	var commit []byte
	for add := range appended.Written.Adds() {
		add.Stats = strings.Replace(add.Stats, `"id":-7`, `"id":7`, 1)
		commit = appendLine(commit, add)
	}
	if err := store.PutIfAbsent(ctx, deltalog.CommitName(appended.Version+1), commit); err != nil {
		t.Fatal(err)
	}

	got := must(run(openCrowded(t, store, deltaskip.Options{})))
	if got.RowsDeleted != rows+1 || int(got.FilesRemoved) != manyFiles || got.FilesMarked != 1 {
		t.Fatalf("deleted %d rows, removed %d files, and marked %d", got.RowsDeleted, got.FilesRemoved, got.FilesMarked)
	}
	for add := range got.Committed.Written.Adds() {
		if add.DeletionVector == nil {
			continue
		}
		var stats struct{ MaxValues dayRow }
		if err := json.Unmarshal([]byte(add.Stats), &stats); err != nil || stats.MaxValues.Note != "stays" {
			t.Errorf("the marked file has the statistics %s", add.Stats)
		}
	}
}

func TestRemovesBeyondTheLimitOfACommitAreRefused(t *testing.T) {
	store, _ := crowdedLog{seed: *firstSeed, files: manyFiles, checkpointed: true}.write(t)
	limited := func(bytes int64) *deltaskip.Table {
		return openCrowded(t, store, deltaskip.Options{Log: deltalog.Options{MaxCommitBytes: bytes}})
	}
	searched := false
	o := deltaskip.ChangeOptions{Progress: func(deltaskip.ChangeProgress) { searched = true }}
	_, err := limited(mib).DeleteWith(t.Context(), "true", o)
	refusal, ok := errors.AsType[*action.LimitError](err)
	if !ok || refusal.Option != "MaxCommitBytes" || searched {
		t.Fatalf("got %v; searched: %t", err, searched)
	}
	if _, err := tryDeletion(t, limited(mib), func() {}); !errors.Is(err, action.ErrLimit) {
		t.Errorf("the dry run got %v", err)
	}
	// The early refusal counts a lower bound. So with that limit, it is the committer that refuses.
	_, err = limited(refusal.Size).DeleteWith(t.Context(), "true", o)
	if !errors.Is(err, action.ErrLimit) || !searched {
		t.Fatalf("got %v; searched: %t", err, searched)
	}
	if done := must(limited(2*refusal.Size).Delete(t.Context(), "true")); done.Version != 2 {
		t.Errorf("got version %d", done.Version)
	}
}

func TestRestoreBeyondTheLimitOfACommitIsRefused(t *testing.T) {
	const limit = 4 << 10
	ctx := t.Context()
	store := &storetest.Mem{}
	table := must(deltaskip.CreateFor[dayRow](ctx, store, deltaskip.Definition{PartitionBy: []string{"day"}},
		deltaskip.Options{NoMaintenance: true}))
	defer table.Close()
	rows := make([]dayRow, 50)
	for i := range rows {
		rows[i].Day = int32(i)
	}
	must(deltaskip.AppendRows(ctx, table, rows))
	for _, version := range []int64{0, 1} { // the first restore removes all files, and the second adds them
		must(maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}), maintenance.CheckpointOptions{}))
		limited := openCrowded(t, store, deltaskip.Options{Log: deltalog.Options{MaxCommitBytes: limit}})
		var counted int64
		for _, dryRun := range []bool{true, false} {
			_, err := limited.Restore(ctx, deltaskip.RestoreOptions{Version: &version, DryRun: dryRun})
			refusal, ok := errors.AsType[*action.LimitError](err)
			if !ok || !strings.Contains(err.Error(), "changing 50 files") {
				t.Fatalf("version %d, dry run %t: got %v", version, dryRun, err)
			}
			counted = refusal.Size
		}
		done := must(table.Restore(ctx, deltaskip.RestoreOptions{Version: &version}))
		if size := done.Written.Entry.Size; done.Version != version+2 || size < counted {
			t.Errorf("version %d has %d bytes, and the refusal counted %d", done.Version, size, counted)
		}
	}
}

// Damage late in a checkpoint shows after some parts, and the selection begins again. No file may count twice.
func TestLargeSelectionsSurviveADamagedCheckpoint(t *testing.T) {
	const checkpoint = "_delta_log/00000000000000000001.checkpoint.parquet"
	files := 2 * manyFiles
	ctx := t.Context()
	store, rows := crowdedLog{seed: *firstSeed, files: files, checkpointed: true}.write(t)
	data, _, err := store.Get(ctx, checkpoint, math.MaxInt32)
	if err != nil {
		t.Fatal(err)
	}
	damaged := slices.Clone(data)
	clear(damaged[len(damaged)*9/10:][:64])
	if err := store.Put(ctx, checkpoint, damaged); err != nil {
		t.Fatal(err)
	}
	open := func() *deltaskip.Table { return openCrowded(t, store, deltaskip.Options{}) }
	if n := must(open().Count(ctx, deltaskip.Query{})); n != rows {
		t.Errorf("counted %d rows, want %d", n, rows)
	}
	if n := must(tryDeletion(t, open(), func() {})); n != files {
		t.Errorf("the dry run saw %d of %d files", n, files)
	}
	if got := must(open().Delete(ctx, "true")); got.RowsDeleted != rows || int(got.FilesRemoved) != files {
		t.Errorf("deleted %d rows of %d files, want %d of %d", got.RowsDeleted, got.FilesRemoved, rows, files)
	}
}

// tryDeletion makes a dry run that deletes all rows, and returns the number of files.
func tryDeletion(t *testing.T, table *deltaskip.Table, afterPart func()) (files int, err error) {
	trial := &countingTrial{afterPart: afterPart}
	work := &change.Deletion{Where: conflict.Read{SQL: "true"}, Trial: trial}
	_, err = private.Of(table).Change(t.Context(), work, deltaskip.ChangeOptions{})
	return trial.files, err
}

type countingTrial struct {
	files     int
	afterPart func()
}

func (c *countingTrial) Begin(*change.View) { c.files = 0 }

func (c *countingTrial) Visit(_ context.Context, _ *change.View, files []change.TriedFile) error {
	c.files += len(files)
	c.afterPart()
	return nil
}

// A dry run holds only some parts of the files. An overwrite holds each file, but not its statistics.
func TestMemoryOfRemovals(t *testing.T) {
	const (
		few, many        = 3 * fileindex.PartFiles, 6 * fileindex.PartFiles
		noteBytes        = 200 // with these statistics, an overwrite would exceed its bound
		dryRunBytes      = 50  // for each file
		overwritingBytes = 950
	)
	allcases.SkipUnlessWanted(t)
	errMeasured := errors.New("measured")
	held := func(files int) (dryRun, overwrite int64) {
		store, _ := crowdedLog{seed: *firstSeed, files: files, noteBytes: noteBytes, checkpointed: true}.write(t)
		table := openCrowded(t, store, deltaskip.Options{})
		before := heap.Live()
		measure := func() { dryRun = heap.Live() - before } // the last part counts, because nothing is read ahead then
		if n := must(tryDeletion(t, table, measure)); n != files {
			t.Errorf("the dry run saw %d of %d files", n, files)
		}
		o := deltaskip.OverwriteOptions{AllowEmpty: true, Confirm: func(deltaskip.ChangeResult) error {
			overwrite = heap.Live() - before
			return errMeasured
		}}
		noRows := func(func(arrow.RecordBatch, error) bool) {}
		if _, err := table.Overwrite(t.Context(), o, noRows); err != errMeasured {
			t.Fatal(err)
		}
		return dryRun, overwrite
	}
	smallDryRun, smallOverwrite := held(few)
	largeDryRun, largeOverwrite := held(many)
	t.Logf("dry runs hold %d and %d bytes, and overwrites %d and %d",
		smallDryRun, largeDryRun, smallOverwrite, largeOverwrite)
	if each := (largeDryRun - smallDryRun) / (many - few); each > dryRunBytes {
		t.Errorf("a dry run holds %d bytes for each file, want at most %d", each, dryRunBytes)
	}
	if each := (largeOverwrite - smallOverwrite) / (many - few); each > overwritingBytes {
		t.Errorf("an overwrite holds %d bytes for each file, want at most %d", each, overwritingBytes)
	}
}

// A program may keep a closed table for its queries. The last commit can be larger than all limits of memory.
func TestClosedTableHoldsNoCommits(t *testing.T) {
	store, _ := crowdedLog{seed: *firstSeed, files: manyFiles, checkpointed: true}.write(t)
	table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{NoMaintenance: true}))
	version := must(table.Delete(t.Context(), "true")).Version
	table.Close()
	if got := table.Head().Version; got != version {
		t.Errorf("the closed table has version %d, want %d", got, version)
	}
	with := heap.Live()
	runtime.KeepAlive(table)
	if held := with - heap.Live(); held > mib {
		t.Errorf("the closed table holds %d bytes", held)
	}
	runtime.KeepAlive(store)
}
