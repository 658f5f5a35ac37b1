package faults

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestARestoreFindsManyFilesByListings(t *testing.T) {
	const files = 500
	w := &world{files: &storetest.Mem{}}
	w.create()
	var adds, removes []action.Action
	for id := range int64(files) {
		add := fileOf(id)
		if err := w.files.Put(ctx, add.Path, []byte("x")); err != nil {
			t.Fatal(err)
		}
		adds = append(adds, add)
		removes = append(removes, add.Removal(nil, true))
	}
	w.commitVersion(1, 0, adds...)
	w.commitVersion(2, 0, removes...)
	var requests atomic.Int64
	line := bucket.Line{Sent: func(bucket.Op, string, int64) { requests.Add(1) }}
	table := must(deltaskip.Open(ctx, bucket.Over(w.files).Connect(line), quiet))
	defer table.Close()

	o := deltaskip.RestoreOptions{Version: new(int64(1)), DryRun: true}
	if result := must(table.Restore(ctx, o)); result.FilesRestored != files || requests.Load() > files/10 {
		t.Errorf("%d requests for %d files", requests.Load(), result.FilesRestored)
	}
	if err := w.files.Delete(ctx, adds[files/2].(*action.Add).Path); err != nil {
		t.Fatal(err)
	}
	if _, err := table.Restore(ctx, o); !errors.Is(err, deltaskip.ErrFilesGone) {
		t.Errorf("without one file: %v", err)
	}
}
