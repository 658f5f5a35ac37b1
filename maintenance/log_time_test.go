package maintenance_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// copiedTable has the versions 0 to 4. Its files and tombstones claim that version 3 has expired. Only the in-commit
// timestamps show which one is the oldest to retain. Each version replaces the data file of the one before.
func copiedTable(t *testing.T, retained int) *testTable {
	table := newTable(t, map[string]string{autoVacuum: "true", "delta.enableInCommitTimestamps": "true"})
	table.put("f0")
	today := start.Add(100 * day)
	for version := 1; version <= 3; version++ {
		if version > retained {
			table.now = today
		}
		remove := table.remove(fmt.Sprint("f", version-1))
		remove.DeletionTimestamp = new(start.UnixMilli())
		table.put(fmt.Sprint("f", version))
		table.commit(remove)
		table.writeCheckpoint()
	}
	table.at(today)
	table.step(0)
	return table
}

// Invariants 1 and 5.
func TestInCommitTimestampsOutweighOlderFiles(t *testing.T) {
	for retained := 1; retained <= 3; retained++ {
		for _, steps := range [][]string{{"log", "vacuum"}, {"tidy"}} {
			table := copiedTable(t, retained)
			table.doSteps(steps...)
			table.check(retained)
			for version := range table.versions {
				table.expect(version >= retained, fmt.Sprint("f", version), deltalog.CommitName(int64(version)))
			}
		}
	}
}

func TestCommitsFromBeforeInCommitTimestampsAreOld(t *testing.T) {
	for _, first := range []string{`{"commitInfo":{}}`, `{"txn":{"appId":"a","version":1}}`} {
		table := copiedTable(t, 2)
		name := deltalog.CommitName(2)
		table.putAll(fileSet{name: []byte(first + "\n")})
		table.store.SetModTime(name, start)
		must(0, table.store.Delete(t.Context(), "f1")) // the commit no longer removes it
		table.doSteps("log")
		table.expect(false, deltalog.CommitName(1))
		table.expect(true, name)
	}
}

func TestUnreadInCommitTimestampDeletesNothing(t *testing.T) {
	table := copiedTable(t, 1)
	table.log = table.denying(deltalog.CommitName(2), storetest.Open)
	if err := irreversibleSteps["log"].run(t.Context(), table); !errors.Is(err, logstore.ErrDenied) {
		t.Error(err)
	}
	table.expect(true, deltalog.CommitName(0))
}

// Invariants 1 and 3.
func TestOldestVersionOfACleanUp(t *testing.T) {
	const old = 2 * day
	now := start.Add(100 * day).Truncate(day).Add(time.Minute)
	for _, tt := range []struct {
		name string
		ages []time.Duration // of the commits from version 1 on. Their checkpoints are old.
		keep *int64
		want int64
	}{
		{name: "all have expired", ages: []time.Duration{old, old}, want: 2},
		{name: "one is being read", ages: []time.Duration{old, old}, keep: new(int64(1)), want: 1},
		{name: "yesterday, but within the hour", ages: []time.Duration{old, 10 * time.Minute}, want: 1},
		{name: "older than the one before", ages: []time.Duration{old, old + day}, want: 1},
		{name: "after a young one", ages: []time.Duration{0, old}, want: 0},
		{name: "in the future", ages: []time.Duration{old, -day}, want: 1},
		{name: "after one in the future", ages: []time.Duration{-day, old}, want: 2},
	} {
		table := newTable(t, map[string]string{"delta.logRetentionDuration": "0 hours"})
		for _, age := range tt.ages {
			table.at(now.Add(-age))
			table.commit()
			table.at(now.Add(-old))
			table.writeCheckpoint()
		}
		done := must(maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{Now: now, Keep: tt.keep}))
		if done.Oldest != tt.want {
			t.Errorf("%s: cleaned up to version %d, want %d", tt.name, done.Oldest, tt.want)
		}
	}
}

// Invariant 3.
func TestTidyDistrustsAClockThatIsAheadOfTheStore(t *testing.T) {
	table := newTidyTable(t, nil)
	table.step(0, table.remove("f0"))
	table.writeCheckpoint()
	table.now = table.now.Add(100 * day)
	table.tidy(maintenance.TidyOptions{})
	table.expect(true, "f0", deltalog.CommitName(0))
}

func TestInCommitTimestampInTheFutureDoesNotCount(t *testing.T) {
	table := copiedTable(t, 1)
	table.at(table.now.Add(-day))
	table.doSteps("log")
	table.check(3)
	table.expect(false, deltalog.CommitName(2))
}

func TestCleanUpUsesTheCurrentTimeByDefault(t *testing.T) {
	table := scriptedTable(t, "copy")
	must(maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{}))
	table.expect(false, deltalog.CommitName(0))
}
