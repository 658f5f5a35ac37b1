package table

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A sensorRow is a row of testdata/stored/7a3974a2/noticed.
type sensorRow struct {
	ID     int64
	Sensor int64
	Value  float32
}

func checkSensors(t *testing.T, table *deltaskip.Table, rows int64) {
	t.Helper()
	var id int64
	for got, err := range deltaskip.ScanRows[sensorRow](t.Context(), table, deltaskip.Query{}) {
		want := sensorRow{id, id * id * 7919 % 1_000_003, float32(id%10) / 10}
		if err != nil || got != want {
			t.Fatalf("%v, %v, want %v", got, err, want)
		}
		id++
	}
	if id != rows {
		t.Errorf("%d rows, want %d", id, rows)
	}
}

// A restore respects the notice of an earlier release's vacuum, and a vacuum respects that of its writer.
func TestNoticesOfAnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		time.Sleep(time.Until(time.Unix(1798443916, 0))) // when the notices were posted
		store := storedTable(t, "7a3974a2/noticed")
		table := openQuiet(t, store, deltaskip.Options{})
		checkSensors(t, table, 2000)

		_, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(3))})
		if !errors.Is(err, deltaskip.ErrFilesGone) {
			t.Errorf("restoring a file that is being deleted: %v", err)
		}
		synctest.Wait() // the restore withdraws its own notice only after it has answered
		expired := maintenance.FilesOptions{Now: time.Now().AddDate(0, 2, 0)}
		unused, err := maintenance.FindUnused(ctx, deltalog.Open(store, deltalog.Options{}), expired)
		if err != nil || len(unused.Files) != 2 {
			t.Fatal(unused, err)
		}
		if deleted, _, err := unused.Delete(ctx); deleted != 1 || err != nil {
			t.Errorf("%d of the two files were deleted, %v", deleted, err)
		}
		if _, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}); err != nil {
			t.Fatal(err)
		}
		checkSensors(t, table, 10)
	})
}
