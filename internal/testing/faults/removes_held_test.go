package faults

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// missFile commits a file with a vector, and a remove that misses it. Each version is due for a checkpoint.
func (tb *table) missFile(operation string) *action.Add {
	metadata := *must(tb.log().Head(tb.Context())).Metadata
	metadata.Configuration = map[string]string{
		"delta.enableDeletionVectors": "true", "delta.checkpointInterval": "1", "deltaskip.autoVacuum": "true",
	}
	file := marked(tb.newFile("part-"))
	check(tb.store.Put(tb.Context(), file.Path, []byte("x")))
	tb.checkpoint(tb.write(exactEngine, "WRITE", &metadata, file), nil)
	remove := removal(file)
	remove.DeletionVector = nil
	tb.write(unknownEngine, operation, remove)
	return file
}

func (tb *table) hasNewestCheckpoint() bool {
	s := must(tb.log().Snapshot(tb.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	return s.HasCheckpoint()
}

// commitAndMaintain commits a file by a new table, and returns what its maintenance reports.
func (tb *table) commitAndMaintain() (reported error) {
	o := deltaskip.Options{OnError: func(err error) { reported = errors.Join(reported, err) }}
	opened := must(deltaskip.Open(tb.Context(), tb.store, o))
	txn := must(opened.Begin(tb.Context()))
	txn.Actions = []action.Action{tb.newFile("")}
	must(opened.Commit(tb.Context(), txn))
	opened.Close()
	return reported
}

func TestNoAutomaticCheckpointKeepsAMissedFile(t *testing.T) {
	for _, operation := range []string{"DELETE", "OPTIMIZE"} {
		synctest.Test(t, func(t *testing.T) {
			tb := newTable(t, true)
			file := tb.missFile(operation)
			missed := tb.version()
			time.Sleep(60 * 24 * time.Hour) // beyond both retentions
			if err := tb.commitAndMaintain(); !errors.Is(err, logstore.ErrNotWritten) {
				t.Errorf("%s: a table reports %v", operation, err)
			}
			head := must(tb.log().Head(t.Context()))
			_, err := new(maintenance.Schedule).After(t.Context(), tb.log(), head.Metadata, head.Version)
			if !errors.Is(err, logstore.ErrNotWritten) || tb.hasNewestCheckpoint() {
				t.Errorf("%s: a schedule returns %v", operation, err)
			}

			must(maintenance.Tidy(t.Context(), tb.log(), maintenance.TidyOptions{}))
			must(maintenance.CleanLog(t.Context(), tb.log(), maintenance.LogOptions{}))
			for _, name := range []string{file.Path, deltalog.CommitName(missed)} {
				if _, _, err := tb.store.Get(t.Context(), name, 1<<20); err != nil {
					t.Errorf("%s: after the clean-up: %v", operation, err)
				}
			}

			tb.checkpoint(tb.version(), map[string]bool{idOf(file): true})
			if err := tb.commitAndMaintain(); !tb.hasNewestCheckpoint() {
				t.Errorf("%s: no checkpoint follows the one that drops the file: %v", operation, err)
			}
		})
	}
}

func TestATableDoesNotReportEachHeldCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tb := newTable(t, true)
		tb.missFile("DELETE")
		var reports atomic.Int64
		o := deltaskip.Options{OnError: func(error) { reports.Add(1) }}
		opened := must(deltaskip.Open(t.Context(), tb.store, o))
		defer opened.Close()
		for i, hours := range []time.Duration{1, 1, 6, 1} {
			txn := must(opened.Begin(t.Context()))
			txn.Actions = []action.Action{tb.newFile("")}
			must(opened.Commit(t.Context(), txn))
			time.Sleep(hours * time.Hour)
			if want := []int64{1, 1, 1, 2}[i]; reports.Load() != want {
				t.Errorf("%d reports after commit %d, want %d", reports.Load(), i, want)
			}
		}
	})
}

func TestARequestedCheckpointKeepsAMissedFileAndWarns(t *testing.T) {
	tb := newTable(t, true)
	tb.missFile("DELETE")
	written := must(maintenance.Checkpoint(t.Context(), tb.log(), maintenance.CheckpointOptions{}))
	if written.Files != 1 || written.Warning == nil {
		t.Errorf("got %+v", written)
	}
}

func TestKnownWritersCostACheckpointNoLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tb := newTable(t, true)
		file := marked(tb.newFile(""))
		tb.checkpoint(tb.write(exactEngine, "WRITE", file), nil)
		tb.write(exactEngine, "DELETE", removal(file))
		tb.write(unknownEngine, "WRITE", tb.newFile(""))
		s := must(deltalog.Open(tb.far, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		defer s.Close()
		if _, sent := tb.far.Trips(func() { must(s.CheckKept(t.Context(), time.Now())) }); len(sent) > 0 {
			t.Errorf("sent %v", sent)
		}
	})
}
