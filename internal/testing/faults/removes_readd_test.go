package faults

import (
	"context"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A checkpointingStore calls a function before a version is written.
type checkpointingStore struct {
	logstore.Store
	version int64
	before  func()
}

func (s *checkpointingStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if name == deltalog.CommitName(s.version) {
		s.before()
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

// Turning on row tracking adds the files of one snapshot again, in several commits. A checkpoint that appears meanwhile
// lacks one of the last files.
func TestRowTrackingBringsNoMissedFileBack(t *testing.T) {
	tb := newTable(t, true)
	firstCommit := make([]action.Action, 22_000)
	for i := range firstCommit {
		firstCommit[i] = tb.newFile("")
	}
	tb.write(unknownEngine, "WRITE", firstCommit...)
	missed := marked(tb.newFile(""))
	tb.write(unknownEngine, "WRITE", missed)
	supported := map[string]string{"delta.feature.rowTracking": "supported"}
	must(tb.open(tb.store, deltaskip.Options{}).SetProperties(t.Context(), supported))
	stray := tb.write(unknownEngine, "OPTIMIZE", &action.Remove{Path: missed.Path}, tb.newFile(""))

	var table *deltaskip.Table
	store := &checkpointingStore{Store: tb.store, version: stray + 1, before: func() {
		tb.checkpoint(stray, map[string]bool{idOf(missed): true})
		must(table.Snapshot(t.Context())).Close() // which finds the checkpoint
	}}
	table = tb.open(store, deltaskip.Options{})
	enabled := map[string]string{"delta.enableRowTracking": "true"}
	must(table.SetProperties(t.Context(), enabled))
	for _, add := range tb.files(tb.version()) {
		if add.Path == missed.Path || add.BaseRowID == nil {
			t.Errorf("the table has %+v", add)
		}
	}
}
