package silence

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/records"
)

// A Call is a use of the library.
type Call struct {
	Name string // begins with the methods that it covers, with "+" between them

	properties      map[string]string // of the fixture, besides the usual ones
	largeCheckpoint bool
	readds          bool // it adds the files of the table again, in several commits: see readding.go
	combines        bool // it reads its own files again, which the table must not keep in memory

	do      func(context.Context, *run) (answer string, err error)
	changes bool // the rows or the definition
	opens   bool // it begins without an open table
	creates bool // it begins without any file
	closes  bool
}

type (
	table   = *deltaskip.Table
	batches = iter.Seq2[arrow.RecordBatch, error]
)

// write returns a call that changes the table. Its result is no answer, because it depends on the attempts.
func write[R any](name string, do func(context.Context, table) (R, error)) Call {
	return Call{Name: name, changes: true, do: func(ctx context.Context, r *run) (string, error) {
		_, err := do(ctx, r.table)
		return "", err
	}}
}

// read returns a call that changes no row.
func read[R any](name string, do func(context.Context, table) (R, error)) Call {
	return Call{Name: name, do: func(ctx context.Context, r *run) (string, error) {
		answer, err := do(ctx, r.table)
		return fmt.Sprint(answer), err
	}}
}

func (c Call) thatCombines() Call {
	c.Name += " that combines its files"
	c.combines = true
	return c
}

func (c Call) with(property, value string) Call {
	c.Name += " with " + property
	c.properties = map[string]string{property: value}
	return c
}

func (c Call) withLargeCheckpoint() Call {
	c.Name += " with a large checkpoint"
	c.largeCheckpoint = true
	return c
}

func batch[T any](rows ...T) arrow.RecordBatch {
	b, err := records.Batch(rows)
	if err != nil {
		panic(err) // the type is wrong
	}
	return b
}

func stream(rows []Row) batches { return records.Batches(rows, nil) }

func sortedLines(b batches) ([]string, error) {
	var text strings.Builder
	err := records.WriteJSON(&text, b)
	return slices.Sorted(strings.FieldsSeq(text.String())), err
}

func upsert(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
	return t.Upsert(ctx, batch(rows(7, 1, 20)...), "id")
}

// increment is a transaction whose effect would show if it were doubled.
func increment(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
	return t.Transact(ctx, func(tx *deltaskip.Tx) error {
		for row, err := range deltaskip.ScanRowsIn[Row](ctx, tx, deltaskip.Where("id = 2")) {
			if err != nil {
				return err
			}
			if _, err := tx.Upsert(ctx, batch(rows(*row.N+1, row.ID)...), "id"); err != nil {
				return err
			}
		}
		return tx.Append(ctx, batch(rows(1, 21)...))
	})
}

// combine is a transaction whose upsert combines the files of the earlier calls. It goes on if the upsert fails once.
func combine(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
	const smallFiles = 16
	result, err := t.TransactWith(ctx, deltaskip.ChangeOptions{OwnVersion: true}, func(tx *deltaskip.Tx) error {
		for i := range int64(smallFiles) {
			if err := tx.Append(ctx, batch(rows(1, 40+i, 80+i)...)); err != nil {
				return err
			}
		}
		if _, err := tx.Delete(ctx, "id = 40"); err != nil {
			return err
		}
		withinAllFiles := batch(rows(2, 60, 82)...)
		_, first := tx.Upsert(ctx, withinAllFiles, "id")
		if first == nil {
			return nil
		}
		if _, err := tx.Upsert(ctx, withinAllFiles, "id"); err != nil {
			return errors.Join(first, err)
		}
		return nil
	})
	if err == nil && result.FilesAdded >= smallFiles {
		err = fmt.Errorf("the transaction has added %d files", result.FilesAdded)
	}
	return result, err
}

func lookup(ctx context.Context, t table) ([]string, error) {
	return sortedLines(t.Scan(ctx, deltaskip.Where("id = 3")))
}

func appendOne(ctx context.Context, t table) (deltaskip.Committed, error) {
	return t.Append(ctx, batch(rows(1, 30)...))
}

// Calls has every call of an open table that makes requests, and the calls that work on a log.
var Calls = slices.Concat(lifeCalls, rowCalls, readCalls, definitionCalls, readdingCalls, engineCalls)

var lifeCalls = []Call{
	{Name: "Open", opens: true, do: func(ctx context.Context, r *run) (string, error) {
		return "", r.open(ctx, false)
	}},
	{Name: "Create", creates: true, do: func(ctx context.Context, r *run) (string, error) {
		return "", r.open(ctx, true)
	}},
	{Name: "Close after an append", changes: true, closes: true, do: func(ctx context.Context, r *run) (string, error) {
		_, err := appendOne(ctx, r.table)
		r.table.Close()
		r.table = nil
		return "", err
	}},
	write("Wait after an append", func(ctx context.Context, t table) (deltaskip.Committed, error) {
		committed, err := appendOne(ctx, t)
		_ = t.Wait(ctx) // it must end in time, but its error says nothing about the commit
		return committed, err
	}).with("delta.checkpointInterval", "1"),
	read("Pause", func(ctx context.Context, t table) (ran bool, err error) {
		err = t.Pause(ctx, func(context.Context) error {
			ran = true
			return nil
		})
		return ran, err
	}),
}

var rowCalls = []Call{
	write("Append", appendOne),
	write("Append", appendOne).with("delta.autoOptimize.autoCompact", "true"),
	write("AppendStream", func(ctx context.Context, t table) (deltaskip.Committed, error) {
		return t.AppendStream(ctx, deltaskip.AppendOptions{}, stream(rows(1, 30, 31)))
	}),
	write("Collector", func(ctx context.Context, t table) (deltaskip.Committed, error) {
		c := &deltaskip.Collector{Table: t, MaxDelay: time.Millisecond}
		return c.Append(ctx, "source", 1, batch(rows(1, 30)...))
	}),
	write("Upsert", upsert),
	write("Upsert", upsert).with("deltaskip.keys", "id"),
	write("Upsert", upsert).with("deltaskip.minCommitInterval", "100ms"), // it is offered for a shared version
	write("Merge", func(ctx context.Context, t table) (deltaskip.MergeResult, error) {
		return t.Merge(ctx, `MERGE INTO t USING s ON t.id = s.id
			WHEN MATCHED THEN UPDATE SET n = t.n + s.n WHEN NOT MATCHED THEN INSERT *
			WHEN NOT MATCHED BY SOURCE AND t.id = 6 THEN DELETE`, batch(rows(7, 1, 20)...))
	}),
	write("DeleteKeys", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.DeleteKeys(ctx, batch(marker{2}, marker{8}))
	}),
	write("Delete", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.Delete(ctx, "id < 3")
	}),
	write("Update", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.Update(ctx, "id IN (1, 6)", deltaskip.Set(struct{ N int32 }{9}))
	}),
	write("UpdateExpr", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.UpdateExpr(ctx, "id IN (1, 6)", deltaskip.Assign("n = n + ?", 9))
	}),
	write("Overwrite", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "id < 7"}, stream(rows(3, 1)))
	}),
	write("Transact", increment),
	write("Transact by itself", func(ctx context.Context, t table) (deltaskip.ChangeResult, error) {
		return t.TransactWith(ctx, deltaskip.ChangeOptions{OwnVersion: true}, func(tx *deltaskip.Tx) error {
			_, err := tx.Delete(ctx, "id = 1")
			return errors.Join(err, tx.Append(ctx, batch(rows(1, 21)...)))
		})
	}),
	write("Transact", combine).thatCombines(),
	write("Restore", func(ctx context.Context, t table) (deltaskip.RestoreResult, error) {
		return t.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(2))})
	}),
	write("Begin+BeginWhere+Validate+Commit", func(ctx context.Context, t table) (c deltaskip.Committed, err error) {
		if _, err := t.Begin(ctx); err != nil {
			return c, err
		}
		txn, files, err := t.BeginWhere(ctx, deltaskip.Read{SQL: "id = 8"})
		if err != nil || len(files) == 0 { // the same call may have run just before
			return c, err
		}
		txn.Actions = append(txn.Actions, files[0].Removal(new(time.Now().UnixMilli()), true))
		if err := t.Validate(ctx, txn); err != nil {
			return c, err
		}
		return t.Commit(ctx, txn)
	}).with("delta.enableChangeDataFeed", "false"),
	read("Compact", func(ctx context.Context, t table) (int, error) {
		result, err := t.Compact(ctx, deltaskip.CompactOptions{})
		return result.FilesRemoved, err
	}),
}

var readCalls = []Call{
	read("Scan", func(ctx context.Context, t table) ([]string, error) {
		return sortedLines(t.Scan(ctx, deltaskip.Query{}))
	}),
	read("Scan of one row", lookup).with("deltaskip.keys", "id"),
	read("Scan of one row", lookup).withLargeCheckpoint(),
	read("Count", func(ctx context.Context, t table) (int64, error) {
		return t.Count(ctx, deltaskip.Where("id % 2 = 1"))
	}),
	read("Reader", func(ctx context.Context, t table) (rows int64, err error) {
		r, err := t.Reader(ctx, deltaskip.Query{Version: new(int64(4))})
		if err != nil {
			return 0, err
		}
		defer r.Release()
		for r.Next() {
			rows += r.RecordBatch().NumRows()
		}
		return rows, r.Err()
	}),
	read("Changes+ChangesSchema", func(ctx context.Context, t table) (rows int64, err error) {
		q := deltaskip.ChangeQuery{From: 3}
		if _, err := t.ChangesSchema(ctx, q); err != nil {
			return 0, err
		}
		for b, err := range t.Changes(ctx, q) {
			if err != nil {
				return 0, err
			}
			rows += b.NumRows()
		}
		return rows, nil
	}),
	read("History", func(ctx context.Context, t table) (versions []int64, err error) {
		for e, err := range t.History(ctx) {
			if err != nil {
				return nil, err
			}
			versions = append(versions, e.Version)
		}
		return versions, nil
	}),
	read("Refresh", func(ctx context.Context, t table) (int64, error) {
		err := t.Refresh(ctx)
		return t.Head().Version, err
	}),
	read("LastBatch+LastBatches", func(ctx context.Context, t table) (int, error) {
		_, err := t.LastBatch(ctx, "source")
		all, failed := t.LastBatches(ctx)
		return len(all), errors.Join(err, failed)
	}),
	read("Snapshot", func(ctx context.Context, t table) (files int, err error) {
		s, err := t.Snapshot(ctx)
		if err != nil {
			return 0, err
		}
		defer s.Close()
		for _, err := range s.Adds(ctx) {
			if err != nil {
				return 0, err
			}
			files++
		}
		return files, nil
	}),
	read("Resolve", func(ctx context.Context, t table) (deltaskip.Fate, error) {
		return t.Resolve(ctx, &deltaskip.OutcomeUnknownError{Version: 5, TxnID: "another"})
	}),
	read("UnusedFiles", func(ctx context.Context, t table) (int, error) {
		unused, err := t.UnusedFiles(ctx)
		if err != nil {
			return 0, err
		}
		return len(unused.Files), nil
	}),
}

type committed = deltaskip.Committed

var note = arrow.Field{Name: "note", Type: arrow.BinaryTypes.String, Nullable: true}

var definitionCalls = []Call{
	write("SetProperties", func(ctx context.Context, t table) (committed, error) {
		return t.SetProperties(ctx, map[string]string{"owner": "billing"})
	}),
	write("UnsetProperties", func(ctx context.Context, t table) (committed, error) {
		return t.UnsetProperties(ctx, "delta.checkpointInterval")
	}),
	write("AddColumns", func(ctx context.Context, t table) (committed, error) { return t.AddColumns(ctx, note) }),
	write("AddColumnWith", func(ctx context.Context, t table) (committed, error) {
		return t.AddColumnWith(ctx, note, "'old'")
	}),
	write("RenameColumn", func(ctx context.Context, t table) (committed, error) {
		return t.RenameColumn(ctx, "n", "m")
	}),
	write("DropColumns", func(ctx context.Context, t table) (committed, error) { return t.DropColumns(ctx, "n") }),
	write("ChangeType", func(ctx context.Context, t table) (committed, error) {
		return t.ChangeType(ctx, "n", arrow.BinaryTypes.String, deltaskip.TypeOptions{Rewrite: true})
	}),
	write("AddConstraint", func(ctx context.Context, t table) (committed, error) {
		return t.AddConstraint(ctx, "not_13", "id % 100 <> 13")
	}),
	write("DropConstraint", func(ctx context.Context, t table) (committed, error) {
		return t.DropConstraint(ctx, "positive")
	}),
	write("ClusterBy", func(ctx context.Context, t table) (committed, error) { return t.ClusterBy(ctx, "id") }),
}

// onLog returns a call that works without an open table, and changes no row.
func onLog(name string, do func(context.Context, *deltalog.Log) error) Call {
	return Call{Name: name, opens: true, do: func(ctx context.Context, r *run) (string, error) {
		return "", do(ctx, deltalog.Open(r.Troubled, deltalog.Options{}))
	}}
}

func checkpoint(ctx context.Context, log *deltalog.Log) error {
	_, err := maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{})
	return err
}

var engineCalls = []Call{
	onLog("Committer", func(ctx context.Context, log *deltalog.Log) error {
		c, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{})
		if err != nil {
			return err
		}
		defer c.Close()
		txn, err := c.Begin(ctx)
		if err != nil {
			return err
		}
		txn.Actions = []deltaskip.Action{&deltaskip.Txn{AppID: "source", Version: 1}}
		_, err = c.Commit(ctx, txn)
		return err
	}),
	onLog("Checkpoint", checkpoint),
	onLog("Checkpoint", checkpoint).with("delta.checkpointPolicy", "v2"),
	onLog("Schedule", func(ctx context.Context, log *deltalog.Log) error {
		head, err := log.Head(ctx)
		if err != nil {
			return err
		}
		always := *head.Metadata
		always.Configuration = map[string]string{"delta.checkpointInterval": "1"}
		_, err = new(maintenance.Schedule).After(ctx, log, &always, head.Version)
		return err
	}),
	onLog("CleanLog", func(ctx context.Context, log *deltalog.Log) error {
		_, err := maintenance.CleanLog(ctx, log, maintenance.LogOptions{Now: time.Now().AddDate(1, 0, 0)})
		return err
	}),
}
