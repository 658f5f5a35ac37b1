package upkeep

import (
	"strconv"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

const v2Bytes = 400e6

// logWithV2 returns a log whose hint describes a checkpoint of v2Bytes at version 1000.
func logWithV2(t *testing.T, reusedBytes int64) *deltalog.Log {
	hint := checkpoint.LastCheckpoint{
		Version: 1000, Size: 200_000, SizeInBytes: v2Bytes, ReusedBytes: reusedBytes, V2Path: "x.json", V2Bytes: 1,
	}
	store := memstore.New()
	if err := store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", hint.Append(nil)); err != nil {
		t.Fatal(err)
	}
	return deltalog.Open(store, deltalog.Options{})
}

func TestV2CheckpointsAreDueByTheBytesThatTheyWrite(t *testing.T) {
	for _, tt := range []struct {
		name   string
		reused int64
		first  int64 // the first version that is due
	}{
		{"nearly all is reused", v2Bytes - 1e6, 1100},
		{"a twentieth is written", v2Bytes - 20e6, 1700},
		{"nothing is reused", 0, 2000},
		{"the hint is wrong", 2 * v2Bytes, 2000},
	} {
		log := logWithV2(t, tt.reused)
		last := ReadLast(t.Context(), log)
		version := last.Version + 1
		for !last.Due(t.Context(), log, &action.Metadata{}, version, last.Time) {
			version++
		}
		if version != tt.first {
			t.Errorf("%s: version %d is due first, want %d", tt.name, version, tt.first)
		}
	}
}

func TestForecastCountsTheBytesThatV2CheckpointsWrite(t *testing.T) {
	shortRetentions := map[string]string{
		"delta.logRetentionDuration": "interval 2 hours", "delta.deletedFileRetentionDuration": "interval 2 hours",
		"deltaskip.autoVacuum": "true",
	}
	for _, tt := range []struct {
		name        string
		removes     float64 // in each commit
		reused      int64
		properties  map[string]string
		least, most float64 // bytes of the log, for each day that it is kept
		days        float64
	}{
		{"removes hit every sidecar", 2, 0, map[string]string{}, 170e9, 350e9, 30},
		{"removes hit few sidecars", 2, v2Bytes - 20e6, map[string]string{}, 20e9, 40e9, 30},
		{"appends after a full checkpoint", 0, 0, map[string]string{}, 5e9, 40e9, 30},
		{"sidecars outlast the log", 2, 0, shortRetentions, 170e9, 350e9, 1},
	} {
		const commits = 500 // ten a second
		s := &Sample{
			size: deltalog.Size{Files: 200_000}, last: ReadLast(t.Context(), logWithV2(t, tt.reused)),
			time: 50 * time.Second, commits: commits, commitBytes: commits * 5000,
			adds: 2 * commits, addBytes: 2 * commits * 2000, dataFiles: 2 * commits,
			tombstones: tt.removes * commits, removedFiles: tt.removes * commits,
		}
		tt.properties["delta.checkpointPolicy"] = "v2"
		got := float64(s.Forecast(&action.Metadata{Configuration: tt.properties}).LogBytes) / tt.days
		if got < tt.least || got > tt.most {
			t.Errorf("%s: %.3g bytes a day, want %.3g to %.3g", tt.name, got, tt.least, tt.most)
		}
	}
}

func TestForecastCountsSidecars(t *testing.T) {
	const commits, interval = 500, 100 // one commit a second
	for name, c := range map[string]struct {
		removes     float64 // in each commit
		reused      int64
		least, most float64 // sidecars of each checkpoint
	}{
		"appends":                   {0, 0, 0.9, 1.1},
		"removes hit one sidecar":   {2, v2Bytes - 20e6, 1.9, 3.1},
		"removes hit every sidecar": {2, 0, 9, 18},
	} {
		s := &Sample{
			size: deltalog.Size{Files: 200_000}, last: ReadLast(t.Context(), logWithV2(t, c.reused)),
			time: commits * time.Second, commits: commits, commitBytes: commits * 5000,
			adds: 2 * commits, addBytes: 2 * commits * 2000, dataFiles: 2 * commits,
			tombstones: c.removes * commits, removedFiles: c.removes * commits,
		}
		m := &action.Metadata{Configuration: map[string]string{
			"delta.checkpointPolicy": "v2", "delta.checkpointInterval": strconv.Itoa(interval),
		}}
		checkpoints, sidecars, _ := s.model(m).keptCheckpoints()
		if each := sidecars / checkpoints; each < c.least || each > c.most {
			t.Errorf("%s: %.1f sidecars for each checkpoint", name, each)
		}
		others := Month.Seconds()*(1+1.0/deltaInterval) + checkpoints
		if got := s.Forecast(m).LogFiles; got < whole(others+sidecars)-1 {
			t.Errorf("%s: %d files, but there are %.0f sidecars and %.0f others", name, got, sidecars, others)
		}
	}
}
