package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	tidyFiles = 3 * time.Hour
	tidyLog   = 12 * time.Hour
)

func newTidyTable(t tester, more map[string]string) *testTable {
	properties := map[string]string{
		"deltaskip.autoVacuum": "true", "delta.deletedFileRetentionDuration": "3 hours",
		"delta.logRetentionDuration": "12 hours",
	}
	maps.Copy(properties, more)
	table := newTable(t, properties)
	table.put("f0")
	return table
}

// step lets some time pass, and commits with a file that exists.
func (t *testTable) step(pause time.Duration, actions ...action.Action) {
	t.at(t.now.Add(pause))
	t.put(fmt.Sprintf("f%d", len(t.versions)))
	t.commit(actions...)
}

func (t *testTable) writeCheckpoint() {
	t.t.Helper()
	_, err := maintenance.Checkpoint(context.Background(), t.log, maintenance.CheckpointOptions{Now: t.now})
	if err != nil {
		t.t.Fatal(err)
	}
}

// expire makes all that was removed until now expire.
func (t *testTable) expire() {
	t.writeCheckpoint()
	t.step(tidyFiles + time.Hour)
}

func (t *testTable) tidy(o maintenance.TidyOptions) *maintenance.Tidied {
	t.t.Helper()
	o.Now = t.now
	done, err := maintenance.Tidy(context.Background(), t.log, o)
	if err != nil {
		t.t.Fatal(err)
	}
	return done
}

func (t *testTable) expect(exists bool, names ...string) {
	t.t.Helper()
	for _, name := range names {
		if t.has(name) != exists {
			t.t.Errorf("%s exists: %t, want %t\n%s", name, !exists, exists, t.names())
		}
	}
}

func addOf(path string, vector *action.DeletionVector) *action.Add {
	return &action.Add{
		Path: path, PartitionValues: map[string]*string{}, Size: 1, DataChange: true, DeletionVector: vector,
	}
}

// Files are removed and restored by writers with wrong clocks, and rounds fail half way.
//
// Invariants 1, 2 and 5.
func TestTidyKeepsWhatIsRetained(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := newTidyTable(t, nil)
		restored := map[string]bool{}
		pauses := []time.Duration{time.Minute, 20 * time.Minute, 20 * time.Minute, 2 * time.Hour, 7 * time.Hour}
		for range rapid.IntRange(4, 12).Draw(t, "steps") {
			pause := rapid.SampledFrom(pauses).Draw(t, "pause")
			live := table.versions[len(table.versions)-1].files
			name := fmt.Sprint("f", rapid.IntRange(0, len(table.versions)-1).Draw(t, "file"))
			table.at(table.now.Add(pause))
			switch {
			case slices.Contains(live, name):
				remove := table.remove(name)
				// As for VACUUM, the tombstone of a restored file has to be right.
				if !restored[name] && rapid.Bool().Draw(t, "late clock") {
					*remove.DeletionTimestamp -= day.Milliseconds()
				}
				table.step(0, remove)
			case table.has(name):
				restored[name] = true
				table.step(0, addOf(name, nil))
			}
			if rapid.Bool().Draw(t, "checkpoint") {
				table.writeCheckpoint()
			}
			failing := rapid.IntRange(0, 100).Draw(t, "failing request")
			_, _ = maintenance.Tidy(context.Background(), table.failingAt(int64(failing)), // it may fail
				maintenance.TidyOptions{Now: table.now})
			for _, v := range table.versions[table.newestAt(table.now.Add(-tidyFiles)):] {
				table.expect(true, v.files...)
			}
		}
		table.check(table.newestAt(table.now.Add(-tidyLog)))

		// The store can't be walked, so only the log leads to the rest.
		table.step(time.Minute)
		table.expire()
		table.log = deltalog.Open(struct{ logstore.Store }{table.store}, deltalog.Options{})
		table.tidy(maintenance.TidyOptions{})
		live := table.versions[len(table.versions)-1].files
		for v := range table.versions {
			name := fmt.Sprint("f", v)
			table.expect(slices.Contains(live, name), name)
		}
	})
}

// failingAt returns the log in a store that fails the nth request.
func (t *testTable) failingAt(n int64) *deltalog.Log {
	var calls atomic.Int64
	return deltalog.Open(storetest.Faulty(t.store, func(storetest.Call) storetest.Fault {
		if calls.Add(1) == n {
			return storetest.Fail(logstore.ErrNotWritten)
		}
		return nil
	}), deltalog.Options{Workers: 1})
}

// Invariant 5.
func TestTidyKeepsAFileOfVectorsWhileOneIsInUse(t *testing.T) {
	table := newTidyTable(t, nil)
	vector := func(offset int32) *action.DeletionVector {
		return &action.DeletionVector{
			StorageType: "u", PathOrInlineDV: "^-aqEH.-t@S}K{vb[*k^", Offset: &offset, SizeInBytes: 36, Cardinality: 1,
		}
	}
	removal := func(path string, offset int32) *action.Remove {
		r := table.remove(path)
		r.DeletionVector = vector(offset)
		return r
	}
	vectors, _, err := deletionvector.Path(vector(1))
	if err != nil {
		t.Fatal(err)
	}
	table.put(vectors)
	table.put("_change_data/c")
	table.step(0)
	changes := &action.CDC{Path: "_change_data/c", PartitionValues: map[string]*string{}, Size: 1}
	table.step(0, table.remove("f0"), addOf("f0", vector(1)), table.remove("f1"), addOf("f1", vector(50)), changes)
	table.step(0, removal("f0", 1))
	table.expire()
	table.tidy(maintenance.TidyOptions{})
	table.expect(false, "f0", changes.Path)
	table.expect(true, "f1", vectors)

	table.step(0, removal("f1", 50))
	table.expire()
	table.tidy(maintenance.TidyOptions{})
	table.expect(false, "f1", vectors)
}

// Invariant 6.
func TestTidyLeavesWhatIsNotItsOwn(t *testing.T) {
	table := newTidyTable(t, nil)
	others := []string{"sub/a", "sub/_delta_log/00000000000000000000.json", "_private/a", "source/a", "rewritten"}
	others = append(others, "export.csv", filename.New("another table", "", 0))
	uncommitted := filename.New("t", "p=1/", 0)
	for _, name := range append(others, uncommitted, "backup/"+uncommitted, "pending", "p=a b/x") {
		table.put(name)
	}
	var adds, removes []action.Action
	for _, path := range []string{
		"sub/a", "_private/a", "s3://bucket/source/a", "/source/a", "rewritten", "pending", "p=a%20b/x",
	} {
		adds, removes = append(adds, addOf(path, nil)), append(removes, table.remove(path))
	}
	table.step(0, adds...)
	table.step(0, removes...)
	table.expire()
	table.put("rewritten") // another writer is about to commit it
	inUse := func() []action.Action { return []action.Action{addOf("pending", nil)} }
	if done := table.tidy(maintenance.TidyOptions{InUse: inUse}); done.Files != 1 {
		t.Errorf("%+v", done)
	}
	table.expect(true, others...)
	table.expect(true, uncommitted, "pending")
	table.expect(false, "p=a b/x")

	table.step(6 * day)
	table.tidy(maintenance.TidyOptions{})
	table.expect(true, uncommitted)
	table.step(day)
	table.tidy(maintenance.TidyOptions{})
	table.expect(false, uncommitted)
	table.expect(true, slices.DeleteFunc(others, func(name string) bool { return name == "rewritten" })...)
	table.expect(true, "backup/"+uncommitted)
}

// Invariant 5.
func TestTidySeesWhatHappensMeanwhile(t *testing.T) {
	for name, meanwhile := range map[string]func(*testTable) action.Action{
		"a restore": func(*testTable) action.Action { return addOf("f0", nil) },
		"a longer retention": func(table *testTable) action.Action {
			head, err := table.log.Head(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			head.Metadata.Configuration["delta.deletedFileRetentionDuration"] = "12 hours"
			return head.Metadata
		},
	} {
		t.Run(name, func(t *testing.T) {
			table := newTidyTable(t, nil)
			table.step(0, table.remove("f0"))
			table.expire()
			before := len(table.versions)
			table.tidy(maintenance.TidyOptions{InUse: func() []action.Action { // called just before files are deleted
				if len(table.versions) == before {
					table.step(0, meanwhile(table))
				}
				return nil
			}})
			if len(table.versions) == before {
				t.Error("nothing happened meanwhile")
			}
			table.expect(true, "f0")
		})
	}
}

func TestTidyTellsSparkHowFarItIs(t *testing.T) {
	table := newTidyTable(t, nil)
	table.step(0, table.remove("f0"))
	table.expire()
	table.tidy(maintenance.TidyOptions{})
	text, _, err := table.store.Get(t.Context(), deltalog.Dir+"/_last_vacuum_info", 100)
	if string(text) != `{"latestCommitVersionOutsideOfRetentionWindow":1}`+"\n" {
		t.Errorf("%s, %v", text, err)
	}
}

// The tombstone of a restored file has expired, because its writer's clock is wrong.
//
// Invariant 5.
func TestTidyKeepsARestoredFileWithoutATombstone(t *testing.T) {
	table := newTidyTable(t, nil)
	removal := table.remove("f0")
	table.step(0, removal)
	table.expire()
	table.step(0, addOf("f0", nil))
	table.step(time.Minute, removal)
	table.writeCheckpoint()
	table.tidy(maintenance.TidyOptions{})
	table.expect(true, "f0")
}

func TestTidyRunsOnceForAllWriters(t *testing.T) {
	table := newTidyTable(t, nil)
	table.tidy(maintenance.TidyOptions{})
	table.step(10 * time.Minute)
	writes := 0
	table.log = deltalog.Open(storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Put {
			writes++
		}
		return nil
	}), deltalog.Options{})
	if done := table.tidy(maintenance.TidyOptions{}); done.Wait != tidyFiles/8-10*time.Minute || writes > 0 {
		t.Errorf("%+v, %d writes", done, writes)
	}
}

func TestTidyNeedsTheProperty(t *testing.T) {
	_, err := maintenance.Tidy(t.Context(), newTable(t, nil).log, maintenance.TidyOptions{})
	if err == nil || !strings.Contains(err.Error(), "deltaskip.autoVacuum") {
		t.Error(err)
	}
}

// Whatever the mark says, it deletes nothing that is retained.
func FuzzTidyMark(f *testing.F) {
	for _, text := range []string{"", "0", "2", "4", "99", "-1", "x", strings.Repeat("9", 100)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		table := newTidyTable(t, nil)
		if err := table.store.Put(t.Context(), deltalog.Dir+"/_deltaskip/tidied", []byte(text)); err != nil {
			t.Fatal(err)
		}
		table.step(0, table.remove("f0"))
		table.expire()
		table.step(0, table.remove("f1"))
		table.step(time.Hour)
		table.tidy(maintenance.TidyOptions{})
		table.expect(true, "f1", "f2", "f3", "f4")
		table.check(0)
	})
}

// The table has one file under two names, and removes the one that leads through a link.
//
// Invariant 5.
func TestTidyFollowsNoLink(t *testing.T) {
	table := newTidyTable(t, nil)
	table.put("real/a")
	table.step(0, addOf("real/a", nil), addOf("link/a", nil))
	table.step(0, table.remove("link/a"), table.remove("f0"))
	table.expire()
	dir := t.TempDir()
	local, err := logstore.CreateLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer local.Close()
	for e, err := range table.store.Walk(t.Context(), func(string) bool { return false }) {
		data, _, unreadable := table.store.Get(t.Context(), e.Name, e.Size)
		unwritten := local.Put(t.Context(), e.Name, data)
		undated := os.Chtimes(filepath.Join(dir, e.Name), e.ModTime, e.ModTime)
		if err := errors.Join(err, unreadable, unwritten, undated); err != nil {
			t.Fatal(err)
		}
	}
	symlink.Create(t, "real", filepath.Join(dir, "link"))
	table.log = deltalog.Open(local, deltalog.Options{})
	done := table.tidy(maintenance.TidyOptions{})
	if _, err := os.Stat(filepath.Join(dir, "real", "a")); err != nil || done.Files != 1 {
		t.Errorf("%+v, %v", done, err)
	}
}

func TestTidyKeepsTheCommitsOfAReader(t *testing.T) {
	table := newTidyTable(t, nil)
	table.step(0)
	table.step(0)
	table.expire()
	table.tidy(maintenance.TidyOptions{})
	// The next round has no file to delete, and the first commits have expired.
	table.step(2 * time.Hour)
	head, err := table.log.Head(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	head.Metadata.Configuration["delta.logRetentionDuration"] = "3 hours"
	table.step(0, head.Metadata)
	table.tidy(maintenance.TidyOptions{Reading: func() (int64, bool) { return 1, true }})
	table.check(1)

	table.step(30 * time.Minute)
	table.tidy(maintenance.TidyOptions{})
	table.expect(false, deltalog.CommitName(1))
}

// In a table with an identity column, each commit has the metadata.
func TestTidyGoesOnAfterMetadataWithTheSameProperties(t *testing.T) {
	table := newTidyTable(t, nil)
	table.step(0, table.remove("f0"))
	table.expire()
	head, err := table.log.Head(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	table.tidy(maintenance.TidyOptions{InUse: func() []action.Action { // called just before files are deleted
		table.step(0, head.Metadata)
		return nil
	}})
	table.expect(false, "f0")
}

func TestTidyIgnoresAnImpossibleMark(t *testing.T) {
	for _, text := range []string{"-1", "99", strings.Repeat("1", 200)} {
		table := tableWithGarbage(t)
		table.putAll(fileSet{ownMark: []byte(text)})
		table.tidy(maintenance.TidyOptions{})
		table.expect(false, "f0")
	}
}

func TestTidyReportsAGapInTheLog(t *testing.T) {
	table, _ := partlyExpired(t, "commit | commit copy")
	must(0, table.store.Delete(t.Context(), deltalog.CommitName(2)))
	if err := irreversibleSteps["tidy"].run(t.Context(), table); !errors.Is(err, deltalog.ErrCorrupt) {
		t.Error(err)
	}
}

func TestTidyDeletesNoStrayFileAfterAFailedCleanUp(t *testing.T) {
	table := scriptedTable(t, "copy")
	stray := filename.New("t", "", 0)
	table.put(stray)
	table.expireAll()
	failing := table.withFaults(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Delete && c.Name == deltalog.CommitName(0) {
			return storetest.Fail(logstore.ErrNotWritten)
		}
		return nil
	})
	if err := irreversibleSteps["tidy"].run(t.Context(), failing); !errors.Is(err, logstore.ErrNotWritten) {
		t.Error(err)
	}
	table.expect(true, stray)
}
