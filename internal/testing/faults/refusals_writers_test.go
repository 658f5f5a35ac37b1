package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A storyWriter is a process that writes to the table and maintains it.
type storyWriter interface {
	// write adds rows to a partition. They replace its other rows, unless the partition is the growing one.
	write(ctx context.Context, partition int64, rows arrow.RecordBatch) error
	Close()
}

// growing is the partition that only gets appends, and so needs compaction.
const growing = 0

var silent = slog.New(slog.DiscardHandler)

type tableWriter struct{ *deltaskip.Table }

func openTable(ctx context.Context, store logstore.Store, report func(error)) (storyWriter, error) {
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{OnError: report, Logger: silent})
	if err != nil {
		return nil, err
	}
	return tableWriter{table}, nil
}

func (w tableWriter) write(ctx context.Context, partition int64, rows arrow.RecordBatch) error {
	if partition == growing {
		_, err := w.Append(ctx, rows)
		return err
	}
	stream := func(yield func(arrow.RecordBatch, error) bool) { yield(rows, nil) }
	_, err := w.Overwrite(ctx, deltaskip.OverwriteOptions{Partitions: true}, stream)
	return err
}

// An engineWriter uses the schedules as examples/committer does.
type engineWriter struct {
	*conflict.GroupCommitter
	compactions compaction.Schedule
	checkpoints maintenance.Schedule
	report      func(error)
	cleaned     time.Time // the day of the last CleanLog
}

func openEngine(ctx context.Context, store logstore.Store, report func(error)) (storyWriter, error) {
	committer, err := conflict.OpenCommitter(ctx, store, conflict.GroupOptions{})
	if err != nil {
		return nil, err
	}
	logger := slog.New(slog.NewTextHandler(reportedLines(report), nil))
	return &engineWriter{
		GroupCommitter: committer,
		compactions:    compaction.Schedule{Index: committer.Index(), Committer: committer, Logger: logger},
		checkpoints:    maintenance.Schedule{Logger: silent},
		report:         report,
	}, nil
}

// reportedLines reports what a logger writes.
type reportedLines func(error)

func (report reportedLines) Write(line []byte) (int, error) {
	report(errors.New(string(line)))
	return len(line), nil
}

func (w *engineWriter) write(ctx context.Context, partition int64, rows arrow.RecordBatch) error {
	txn, err := w.Index().Begin(ctx)
	if err != nil {
		return err
	}
	if partition != growing {
		old, err := w.Index().SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprint("p = ", partition)})
		if err != nil {
			return err
		}
		for _, add := range old {
			txn.Actions = append(txn.Actions, deltaskip.File{Add: add}.Remove())
		}
	}
	if err := w.addRows(ctx, txn, rows); err != nil {
		return err
	}
	committed, err := w.Commit(ctx, txn)
	if err != nil {
		return err
	}
	w.report(w.compactions.After(ctx, committed.Version))
	for version := committed.Version; version <= w.Head().Version; version++ { // also that of a compaction
		w.report(w.maintain(ctx, version))
	}
	return nil
}

func (w *engineWriter) addRows(ctx context.Context, txn *conflict.Transaction, rows arrow.RecordBatch) error {
	table, err := datafile.NewTable(txn.Protocol, txn.Metadata)
	if err != nil {
		return err
	}
	files := table.NewWriter(ctx, w.DataFiles().Table, datafile.Options{})
	if err := files.Write(rows); err != nil {
		return err
	}
	added, err := files.Close()
	for _, add := range added {
		txn.Actions = append(txn.Actions, add)
	}
	return err
}

func (w *engineWriter) maintain(ctx context.Context, version int64) error {
	m := w.Head().Metadata
	written, err := w.checkpoints.After(ctx, w.Log(), m, version)
	if written == nil || err != nil {
		return err
	}
	w.report(written.Warning)
	if m.Enabled("deltaskip.autoVacuum") {
		tidied, err := maintenance.Tidy(ctx, w.Log(), maintenance.TidyOptions{})
		if err != nil {
			return err
		}
		return tidied.Warning
	}
	today := time.Now().Truncate(day)
	if today.Equal(w.cleaned) {
		return nil
	}
	w.cleaned = today
	cleaned, err := maintenance.CleanLog(ctx, w.Log(), maintenance.LogOptions{})
	if err != nil {
		return err
	}
	return cleaned.Warning
}
