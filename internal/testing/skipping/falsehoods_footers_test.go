package skipping

import (
	"bytes"
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// damageName flips a bit of a column's name in the schema of a file.
func damageName(t *testing.T, store logstore.Store, file, column string) {
	t.Helper()
	data, _, err := store.Get(t.Context(), file, 1<<20)
	check(t, err)
	footer := data[int64(len(data))-leaf.FooterBytes(data):]
	name := append([]byte{byte(len(column))}, column...)
	footer[bytes.Index(bytes.ToLower(footer), name)+1] ^= 1
	check(t, store.Put(t.Context(), file, data))
}

func TestADamagedNameIsNoMissingColumn(t *testing.T) {
	table, store := create(t, deltaskip.Definition{}, 2)
	damageName(t, store, falsify(t, table, store, edits{"nullCount": 0}, "Note").Path, "note")
	table = open(t, store, deltaskip.Options{})
	var failure error
	for _, err := range table.Scan(t.Context(), deltaskip.Query{}) {
		failure = err
	}
	if !errors.Is(failure, leaf.ErrCorrupt) {
		t.Errorf("a scan: %v", failure)
	}
	if done, _ := table.Compact(t.Context(), deltaskip.CompactOptions{}); done.FilesRemoved > 0 {
		t.Error("a compaction has replaced the values with NULLs")
	}
}

func TestADamagedNameDoesNotEmptyACheckpoint(t *testing.T) {
	_, store := create(t, deltaskip.Definition{}, 2)
	_, err := maintenance.Checkpoint(t.Context(), deltalog.Open(store, deltalog.Options{}),
		maintenance.CheckpointOptions{})
	check(t, err)
	const name = "_delta_log/00000000000000000002.checkpoint.parquet"
	damageName(t, store, name, "add")
	c, err := checkpoint.Open(t.Context(), store, []string{name}, checkpoint.Options{})
	if err == nil {
		c.Close()
	}
	if !errors.Is(err, checkpoint.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
}
