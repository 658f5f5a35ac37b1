package maintenance_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

func (t *testTable) putAged(name string, age time.Duration) {
	t.put(name)
	t.store.SetModTime(name, t.now.Add(-age))
}

func TestCleanUpJudgesEachFileByItsNameAndAge(t *testing.T) {
	const base = 2
	for _, age := range []time.Duration{-day, time.Minute, 2 * time.Hour, 2 * day, 99 * day} {
		table := longExpired(t, base)
		settled := age < 0 || age > time.Hour
		abandoned := age > day
		deleted := map[string]bool{}
		for version := base - 1; version <= base+1; version++ {
			expired := version < base && settled
			for format, want := range map[string]bool{
				"%020d.crc":                        expired,
				".%020d.json.crc":                  expired,
				".%020d.checkpoint.parquet.crc":    expired,
				"%020[1]d.%020[1]d.compacted.json": version <= base && settled,
				".%020d.json.1f.tmp":               expired || abandoned,
				"_commit_%d.json.tmp":              abandoned,
				"_sidecars/%d.parquet":             abandoned,
				"%020d.notes":                      false,
				"%020d_json":                       false,
				"+%019d.json":                      false,
				"notes%d.tmp":                      false,
				"_notes%d":                         false,
				".notes%d":                         false,
			} {
				name := deltalog.Dir + "/" + fmt.Sprintf(format, version)
				table.putAged(name, age)
				deleted[name] = want
			}
		}
		table.doSteps("log")
		for name, want := range deleted {
			if table.has(name) == want {
				t.Fatalf("%s, %v old: deleted: %t, want %t", name, age, !want, want)
			}
		}
	}
}

func TestDryRunChangesNothing(t *testing.T) {
	table, _ := partlyExpired(t, "sum commit copy | commit")
	table.putAll(fileSet{hintFile: []byte(`{"version":1}`)})
	before := table.names()
	planned := must(maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: table.now, DryRun: true}))
	if after := table.names(); after != before {
		t.Errorf("the log has changed:\n%s", after)
	}
	done := must(maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: table.now}))
	if *done != *planned || done.Files == 0 {
		t.Errorf("planned %+v, done %+v", planned, done)
	}
}

func TestHintGoesWithItsCheckpoint(t *testing.T) {
	for hint, stays := range map[string]bool{
		`{"version":0}`: false,
		`{"version":1}`: false,
		`{"version":2}`: true,
		`{"version":`:   true,
	} {
		table, _ := partlyExpired(t, "copy | commit")
		table.putAll(fileSet{hintFile: []byte(hint)})
		table.doSteps("log")
		if table.has(hintFile) != stays {
			t.Errorf("%s stays: %t, want %t", hint, !stays, stays)
		}
	}
}

// Invariant 2.
func TestExpiredCheckpointThatStaysKeepsItsSidecars(t *testing.T) {
	for _, reason := range []string{"young", "held", "protected"} {
		t.Run(reason, func(t *testing.T) {
			properties := map[string]string{"delta.checkpointPolicy": "v2"}
			if reason == "protected" {
				properties[protectedBefore] = "5"
			}
			table := tableWithOldCheckpoints(t, properties)
			files := filesIn(&table.store.Mem)
			expired := files.find("02.checkpoint")
			if reason == "young" {
				table.store.SetModTime(expired, table.now)
			}
			held := map[string]string{"held": expired, "protected": deltalog.CommitName(4)}[reason]
			err := table.cleanHolding(func(name string) bool { return name == held })
			if err != nil && !errors.Is(err, errHeld) {
				t.Fatal(err)
			}
			table.expect(true, expired, firstSidecar(files[expired]))
			table.expect(false, deltalog.CommitName(0))
		})
	}
}
