package maintenance_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

func classicName(version int64) string {
	return deltalog.Dir + "/" + checkpoint.Name{Version: version}.String()
}

// tableToThin has checkpoints of the versions 1 to 6, which are 20 minutes apart.
func tableToThin(t *testing.T, properties map[string]string) *testTable {
	table := newTidyTable(t, properties)
	protocol := &action.Protocol{
		MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: []string{"checkpointProtection"},
	}
	for range 6 {
		table.step(20*time.Minute, protocol)
		table.writeCheckpoint()
	}
	return table
}

func TestTidyThinsOldCheckpoints(t *testing.T) {
	for _, tt := range []struct {
		name               string
		properties         map[string]string
		damaged, late, gap int64 // versions; 0 means none
		kept               []int64
	}{
		{name: "one for each hour stays", kept: []int64{1, 4, 6}},
		{name: "a damaged one replaces none", damaged: 1, kept: []int64{1, 2, 5, 6}},
		{name: "one that was written late has the time of its version", late: 1, kept: []int64{1, 4, 6}},
		{name: "one that was written late may have readers", late: 2, kept: []int64{1, 2, 5, 6}},
		{name: "so may the one before it", late: 6, kept: []int64{1, 4, 5, 6}},
		{name: "none goes that bridges a gap", gap: 2, kept: []int64{1, 3, 6}},
		{name: "none goes beside a fault of the log", damaged: 5, late: 6, kept: []int64{1, 2, 3, 4, 5, 6}},
		{
			name:       "none goes that is protected",
			properties: map[string]string{protectedBefore: "2"},
			kept:       []int64{1, 2, 5, 6},
		},
		{
			name:       "none goes that a clean-up may rely on",
			properties: map[string]string{"delta.logRetentionDuration": "390 minutes"},
			kept:       []int64{1, 2, 5, 6},
		},
		{
			name:       "none goes if the log is to stay",
			properties: map[string]string{"delta.enableExpiredLogCleanup": "false"},
			kept:       []int64{1, 2, 3, 4, 5, 6},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			table := tableToThin(t, tt.properties)
			if tt.damaged > 0 {
				table.put(classicName(tt.damaged))
			}
			if tt.late > 0 {
				table.store.SetModTime(classicName(tt.late), table.now.Add(tidyFiles))
			}
			if tt.gap > 0 {
				must(0, table.store.Delete(t.Context(), deltalog.CommitName(tt.gap)))
			}
			table.expire()
			table.tidy(maintenance.TidyOptions{})
			for version := range int64(7) {
				table.expect(slices.Contains(tt.kept, version), classicName(version))
			}
			table.check(3)
		})
	}
}

func TestThinningLeavesTheFilesOfOtherEngines(t *testing.T) {
	table := tableToThin(t, nil)
	others := fileSet{
		fmt.Sprintf("%s/.%020d.json.crc", deltalog.Dir, 7):               nil,
		fmt.Sprintf("%s/%020d.%020[2]d.compacted.json", deltalog.Dir, 4): nil,
	}
	s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{Version: new(int64(2))}))
	defer s.Close()
	parts := checkpointFiles(must(s.State(t.Context())), checkpoint.WriteOptions{Parts: 2}).without(hintFile)
	maps.Copy(others, parts)
	table.putAll(others)
	table.putAll(fileSet{checksumName(5): []byte(`{"numFiles":6,"tableSizeBytes":6}`)})
	table.expire()
	table.tidy(maintenance.TidyOptions{})
	table.expect(true, slices.Collect(maps.Keys(others))...)
	table.expect(true, classicName(2))
	table.expect(false, classicName(3))
}
