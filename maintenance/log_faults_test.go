package maintenance_test

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// failingFor returns the table as a process sees it for which some requests for a file fail.
func (t *testTable) failingFor(name string, err error, ops ...storetest.Op) *testTable {
	return t.withFaults(func(c storetest.Call) storetest.Fault {
		if c.Name == name && slices.Contains(ops, c.Op) {
			return storetest.Fail(err)
		}
		return nil
	})
}

func TestOldestVersionAfterAFailedRequest(t *testing.T) {
	const newest = deltalog.Dir + "/00000000000000000003.checkpoint.parquet"
	reads := []storetest.Op{storetest.Get, storetest.Open}
	deletes := []storetest.Op{storetest.Delete}
	for _, tt := range []struct {
		name, file string
		ops        []storetest.Op
		err        error
		oldest     int64 // 0 if the clean-up fails
	}{
		{"the first commit stays", deltalog.CommitName(0), deletes, logstore.ErrDenied, 0},
		{"the hint stays", hintFile, deletes, logstore.ErrDenied, 0},
		{"the hint is gone already", hintFile, deletes, logstore.ErrNotFound, 3},
		{"the hint can't be read", hintFile, reads, logstore.ErrDenied, 3},
		{"the checkpoint can't be read", newest, reads, logstore.ErrDenied, 2},
	} {
		table, _ := partlyExpired(t, "copy commit copy | commit copy")
		table.putAll(fileSet{hintFile: []byte(`{"version":2}`)})
		log := table.failingFor(tt.file, tt.err, tt.ops...).log
		done, err := maintenance.CleanLog(t.Context(), log, maintenance.LogOptions{Now: table.now})
		if done == nil || done.Oldest != tt.oldest || (err != nil) != (tt.oldest == 0) {
			t.Errorf("%s: %+v, %v", tt.name, done, err)
		}
	}
}

// Another process cleans the log up to a later checkpoint, just before this one reads its own.
func TestOvertakenCleanUpSucceeds(t *testing.T) {
	for reading := int64(1); reading <= 3; reading++ {
		table := longExpired(t, 1, 3)
		own := filesIn(&table.store.Mem).find("01.checkpoint")
		var readings atomic.Int64
		slow := table.withFaults(func(c storetest.Call) storetest.Fault {
			if c.Name != own || readings.Add(1) != reading {
				return nil
			}
			if err := irreversibleSteps["log"].run(t.Context(), table); err != nil {
				t.Error(err)
			}
			return nil
		})
		o := maintenance.LogOptions{Now: table.now, Keep: new(int64(1))}
		if _, err := maintenance.CleanLog(t.Context(), slow.log, o); err != nil {
			t.Errorf("before reading %d: %v", reading, err)
		}
		table.expect(false, own)
		table.check(3)
	}
}
