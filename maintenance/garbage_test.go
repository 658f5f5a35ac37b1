package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// commitLikeSpark adds n versions, with the checksum files that Spark leaves in a local folder.
func (t *testTable) commitLikeSpark(n int) {
	for range n {
		version := int64(len(t.versions))
		t.commit()
		t.put(checksumName(version))
		t.put(fmt.Sprintf("%s/.%020d.json.crc", deltalog.Dir, version))
	}
}

// Invariant 5.
func TestOneReasonIsEnoughToKeepAnOldFile(t *testing.T) {
	const (
		file      = "_change_data/old"
		retention = time.Hour // the least one, whatever the property says
		manyLater = 101       // a vacuum leaves the commits beyond these to the tombstones
	)
	changes := &action.CDC{Path: file, Size: 1}
	for reason, prepare := range map[string]func(*testTable){
		"its time is unknown": func(table *testTable) {
			table.store.SetModTime(file, time.Time{})
		},
		"its tombstone has no time": func(table *testTable) {
			table.commit(&action.Remove{Path: file})
			table.at(table.now.Add(day))
		},
		"it was removed just at the cutoff": func(table *testTable) {
			table.commit(table.remove(file))
			table.at(table.now.Add(retention))
		},
		"it has the changes of a late commit": func(table *testTable) {
			table.commitLikeSpark(manyLater)
			table.commit(changes)
		},
		"it has the changes of the log's first commit": func(table *testTable) {
			table.commit(changes)
			table.play(t, "copy expire")
		},
	} {
		table := newTable(t, map[string]string{"delta.deletedFileRetentionDuration": "20 minutes"})
		table.put(file)
		table.put("unused")
		table.at(start.Add(day))
		prepare(table)
		if got := table.unused(maintenance.FilesOptions{}); !slices.Equal(got, []string{"unused"}) {
			t.Errorf("%s: the unused files are %q", reason, got)
		}
	}
}

// An old file was in the table for one version within the last hour, and no tombstone shows that.
//
// Invariant 5.
func TestVacuumReadsTheCommitsThatTombstonesMayNotCover(t *testing.T) {
	for _, tt := range []struct {
		name    string
		earlier int // commits
		age     time.Duration
	}{
		{name: "all whose tombstones have expired", earlier: 110, age: 50 * time.Minute},
		{name: "and a hundred more", earlier: 99},
	} {
		table := newTable(t, map[string]string{"delta.deletedFileRetentionDuration": "20 minutes"})
		add := table.written("old")
		remove := table.remove("old")
		table.at(start.Add(day))
		table.commitLikeSpark(tt.earlier)
		table.commit(add)
		table.commit(remove)
		table.at(table.now.Add(tt.age))
		if got := table.unused(maintenance.FilesOptions{}); got != nil {
			t.Errorf("%s: the unused files are %q", tt.name, got)
		}
	}
}

// Invariant 6.
func TestFamiliarNameFromAnotherTimeIsForeign(t *testing.T) {
	table := newTable(t, nil)
	table.putAged(fileOfVectors, day)
	created := metadataWith(nil)
	created.CreatedTime = new(start.UnixMilli())
	table.commit(created, table.written("export"), table.written("removed.parquet"))
	table.commit(table.remove("export"), table.remove("removed.parquet"))
	table.commitLikeSpark(50)
	table.play(t, "prune nextWeek")
	table.put("export")
	table.expireAll()
	for _, want := range [][]string{{fileOfVectors, "export"}, {"export"}} {
		u := must(findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{Now: table.now}))
		if unproven := append(u.Foreign, namesOf(u.Kept)...); !slices.Equal(unproven, want) {
			t.Errorf("foreign or kept: %q, want %q", unproven, want)
		}
		must(0, table.store.Delete(t.Context(), want[0])) // the next search can end before the last commit
	}
}

// tableWithGarbage returns a table in which only the expired version 0 needs the file f0.
func tableWithGarbage(t *testing.T) *testTable {
	table := newTidyTable(t, nil)
	table.step(0, table.remove("f0"))
	table.expire()
	return table
}

// Invariant 5.
func TestReaderThatBeginsDuringAVacuumKeepsItsFiles(t *testing.T) {
	for version := range int64(2) {
		calls := 0
		reading := func() (int64, bool) {
			calls++
			return version, calls > 1
		}
		table := tableWithGarbage(t)
		o := maintenance.FilesOptions{Now: table.now, Reading: reading}
		if _, _, err := must(findWhateverTheName(t.Context(), table.log, o)).Delete(t.Context()); err != nil {
			t.Error(err)
		}
		table.expect(version == 0, "f0")

		calls = 0
		table = tableWithGarbage(t)
		table.tidy(maintenance.TidyOptions{Reading: reading})
		table.expect(version == 0, "f0")
		table.step(time.Hour)
		table.tidy(maintenance.TidyOptions{})
		table.expect(false, "f0")
	}
}

// A lockedLink is a store that can't tell where the name f1 leads.
type lockedLink struct{ *clockStore }

func (lockedLink) Resolver() func(string) (string, error) {
	return func(name string) (string, error) {
		if name == "f1" {
			return "", fs.ErrPermission
		}
		return name, nil
	}
}

// Invariant 5.
func TestLiveFileThatMayBeALinkStopsAllDeletions(t *testing.T) {
	for _, step := range []string{"vacuum", "tidy"} {
		table := tableWithGarbage(t)
		table.log = deltalog.Open(lockedLink{table.store}, deltalog.Options{})
		if err := irreversibleSteps[step].run(t.Context(), table); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: %v", step, err)
		}
		table.expect(true, "f0")
	}
}

// Invariant 5.
func TestDeletionThatMayStillHappenKeepsItsNotice(t *testing.T) {
	for failure, inDoubt := range map[error]bool{
		logstore.ErrOutcomeUnknown: true,
		context.Canceled:           true,
		context.DeadlineExceeded:   true,
		logstore.ErrNotWritten:     false,
		logstore.ErrDenied:         false,
	} {
		table := tableWithGarbage(t)
		failing := table.withFaults(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Delete && c.Name == "f0" {
				return storetest.Fail(failure)
			}
			return nil
		})
		if err := irreversibleSteps["vacuum"].run(t.Context(), failing); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
		restore := must(notice.Post(t.Context(), table.store, notice.Keep, []string{"f0"}))
		if restore.Contested["f0"] != inDoubt {
			t.Errorf("%v: the file is contested: %t, want %t", failure, !inDoubt, inDoubt)
		}
	}
}

func TestStoreWithoutAWalkIsNotSearched(t *testing.T) {
	table := tableWithGarbage(t)
	log := deltalog.Open(struct{ logstore.Store }{table.store}, deltalog.Options{})
	if u, err := findWhateverTheName(t.Context(), log, maintenance.FilesOptions{}); err == nil {
		t.Errorf("%+v", u)
	}
	if name, err := maintenance.FirstFile(t.Context(), log); name != "" || err != nil {
		t.Errorf("%q, %v", name, err)
	}
	table.log = log
	table.tidy(maintenance.TidyOptions{})
	table.expect(false, "f0") // the commits lead to it
}
