package bench

import (
	"maps"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// removesPerSecond is the load that has aged a table: 700 MERGEs a second, of two files each.
const removesPerSecond = 1400

// aged returns the folder of a table with the files of another, and with the tombstones that a steady load has left
// until now. It has V2 checkpoints, as such a table should.
func aged(b *testing.B, from string, age time.Duration) string {
	s := must(openLog(b, from, 0).Snapshot(b.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(b.Context()))
	state.Version = 1000 // the first hundred versions get more checkpoints
	features := []string{"deletionVectors", "v2Checkpoint"}
	state.Protocol = &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}
	state.Metadata = new(*s.Metadata)
	state.Metadata.Configuration = maps.Clone(s.Metadata.Configuration)
	state.Metadata.Configuration["delta.checkpointPolicy"] = "v2"
	now := time.Now()
	state.Removes = func(yield func(*action.Remove, error) bool) {
		const dataChange = true
		for ago := age; ago > 0; ago -= time.Second / removesPerSecond {
			file := action.Add{Path: counterPath(0, 0), Size: 100 << 20}
			if !yield(file.Removal(new(now.Add(-ago).UnixMilli()), dataChange), nil) {
				return
			}
		}
	}
	dir := b.TempDir()
	store := must(logstore.OpenLocal(dir))
	defer store.Close()
	commit := []byte(`{"commitInfo":{"operation":"MERGE"}}` + "\n")
	if err := store.PutIfAbsent(b.Context(), deltalog.CommitName(state.Version), commit); err != nil {
		b.Fatal(err)
	}
	must(checkpoint.Write(b.Context(), store, state, checkpoint.WriteOptions{V2: true}))
	return dir
}
