package maintenance_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// lossyCheckpoint writes a checkpoint without tombstones. It has another path in place of a file's, or lacks the file
// if that path is empty.
func (t *testTable) lossyCheckpoint(test *testing.T, file, instead string) {
	s := must(t.log.Snapshot(test.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(test.Context()))
	state.Removes = nil
	state.Adds = func(yield func(*action.Add, error) bool) {
		for a, err := range s.Adds(test.Context()) {
			if err == nil && a.Path == file {
				a.Path = instead
			}
			if (err != nil || a.Path != "") && !yield(a, err) {
				return
			}
		}
	}
	must(checkpoint.Write(test.Context(), t.store, state, checkpoint.WriteOptions{}))
}

// written creates a data file, and returns its add.
func (t *testTable) written(name string) *action.Add {
	t.put(name)
	return &action.Add{Path: name, PartitionValues: map[string]*string{}, Size: 1, DataChange: true}
}

func TestVacuumKeepsWhatItsCommitsHaveAdded(t *testing.T) {
	own := filename.New("t", "", 0)
	for _, tt := range []struct {
		name, file, instead string
		restored            bool // the file was removed, and added again
		steps               string
	}{
		{name: "another writer's file", file: "a.parquet", steps: "vacuum tidy"},
		{name: "a damaged path", file: own, instead: "x" + own, steps: "vacuum tidy"},
		{name: "an own file", file: own, steps: "vacuum tidy"},
		{name: "a file without an ending", file: "a", steps: "vacuum tidy"},
		{name: "a restored file", file: "a.parquet", restored: true, steps: "vacuum tidy"},
	} {
		for step := range strings.FieldsSeq(tt.steps) {
			t.Run(tt.name+"/"+step, func(t *testing.T) {
				table := newTable(t, map[string]string{"deltaskip.autoVacuum": "true"})
				table.commit(table.written(tt.file), table.written("removed.parquet"))
				table.commit(table.remove("removed.parquet"))
				if tt.restored {
					table.commit(table.remove(tt.file))
					table.commit(table.written(tt.file))
				}
				table.lossyCheckpoint(t, tt.file, tt.instead)
				for version := range len(table.versions) + 4 { // a missing file would cause a search by itself
					table.put(fmt.Sprint("f", version))
				}
				for range 3 { // later rounds must not forget it
					table.expireAll()
					found, err := irreversibleSteps[step](t.Context(), table)
					if err != nil || !errors.Is(found.Warning, maintenance.ErrInconsistent) {
						t.Fatalf("%v, %v", found.Warning, err)
					}
					if !table.has(tt.file) || table.has("removed.parquet") {
						t.Fatalf("the lost file exists: %t, the removed one: %t",
							table.has(tt.file), table.has("removed.parquet"))
					}
				}
				if err := table.store.Delete(t.Context(), tt.file); err != nil { // a person gives its rows up
					t.Fatal(err)
				}
				table.expireAll()
				if found, err := irreversibleSteps[step](t.Context(), table); err != nil || found.Warning != nil {
					t.Errorf("afterwards: %v, %v", found.Warning, err)
				}
			})
		}
	}
}

// A writer has counted the files of a wrong checkpoint, so its checksum file confirms the copies of that checkpoint.
func TestVacuumKeepsALostFileThatAChecksumFileDenies(t *testing.T) {
	table := newTable(t, nil)
	lost := filename.New("t", "", 0)
	table.commit(table.written(lost))
	table.lossyCheckpoint(t, lost, "")
	table.play(t, "commit lowSum copy")
	table.expireAll()
	table.play(t, "lowSum")
	for version := range len(table.versions) { // a missing file would cause a search by itself
		table.put(fmt.Sprint("f", version))
	}
	if u := table.vacuum(t); !errors.Is(u.Warning, maintenance.ErrInconsistent) || u.Unverified {
		t.Errorf("the warning is %v; unverified: %t", u.Warning, u.Unverified)
	}
	table.expect(true, lost)
}

func TestVacuumKeepsAFileThatOnlyAnOlderCheckpointHas(t *testing.T) {
	table := newTable(t, nil)
	own := filename.New("t", "", 0)
	removed := filename.New("t", "", 1)
	table.commit(table.written(own), table.written(removed))
	table.play(t, "commit copy")
	table.expireAll()
	table.doSteps("log")
	table.expect(false, deltalog.CommitName(1))
	table.commit(table.remove(removed))
	table.lossyCheckpoint(t, own, "")
	table.expireAll()
	if u := table.vacuum(t); !errors.Is(u.Warning, maintenance.ErrInconsistent) {
		t.Errorf("the warning is %v", u.Warning)
	}
	table.expect(true, own)
	table.expect(false, removed)
}

const fileOfVectors = "deletion_vector_00000000-0000-0000-0000-000000000000.bin"

// marked creates fileOfVectors, and returns an add with a vector in it.
func (t *testTable) marked(name string, offset int32) *action.Add {
	t.put(fileOfVectors)
	add := t.written(name)
	add.DeletionVector = &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: strings.Repeat("0", 20), Offset: &offset, SizeInBytes: 1, Cardinality: 1,
	}
	return add
}

func TestVacuumKeepsAVectorThatACheckpointLacks(t *testing.T) {
	for _, step := range []string{"vacuum", "tidy"} {
		for _, shared := range []bool{false, true} {
			table := scriptedTable(t, "")
			m := *must(table.log.Head(t.Context())).Metadata
			m.CreatedTime = new(int64(0)) // so that the vector counts as the table's own
			table.commit(&m)
			table.play(t, "mark")
			if shared { // a tombstone names the same file of vectors
				other := table.marked("a.parquet", 10)
				table.commit(other)
				table.commit(other.Removal(new(table.now.UnixMilli()), true))
			}
			table.play(t, "sum unmark")
			table.expireAll()
			for version := range table.versions { // a missing file would cause a search by itself
				table.put(fmt.Sprint("f", version))
			}
			found, err := irreversibleSteps[step](t.Context(), table)
			if err != nil || !errors.Is(found.Warning, maintenance.ErrInconsistent) || !table.has(fileOfVectors) {
				t.Errorf("%s, shared=%t: %v, %v", step, shared, found.Warning, err)
			}
		}
	}
}

func TestTidyKeepsTheFirstCommitOfALostFile(t *testing.T) {
	table := scriptedTable(t, "lose")
	for range 3 {
		table.expireAll()
		found, err := irreversibleSteps["tidy"](t.Context(), table)
		if err != nil || found.Warning == nil || !table.has(deltalog.CommitName(0)) || !table.has("f0") {
			t.Fatalf("%v, %v\n%s", found.Warning, err, table.names())
		}
	}
}

func TestOneLostFileSparesAllUnexplainedOnes(t *testing.T) {
	table := newTable(t, nil)
	own := filename.New("t", "", 0)
	table.commit(table.written(own))
	table.lossyCheckpoint(t, own, "")
	table.at(table.now.Add(time.Hour)) // the search for the next file doesn't reach the first commit
	table.commit(table.written("a.parquet"))
	table.lossyCheckpoint(t, "a.parquet", "")
	for version := range table.versions {
		table.put(fmt.Sprint("f", version))
	}
	table.at(table.now.AddDate(0, 0, 9))
	table.doSteps("vacuum")
	if !table.has(own) || !table.has("a.parquet") {
		t.Errorf("the own file exists: %t, the foreign one: %t", table.has(own), table.has("a.parquet"))
	}
}

func TestFailedRoundDoesNotForgetALostFile(t *testing.T) {
	table := scriptedTable(t, "")
	table.commit(table.written("a.parquet"))
	var removes []action.Action
	for i := range 2000 { // so that the round writes its mark on the way
		removes = append(removes, table.remove(fmt.Sprint("gone", i)))
	}
	table.commit(removes...)
	table.lossyCheckpoint(t, "a.parquet", "")
	table.expireAll()
	failing := table.withFaults(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Open && c.Name == "a.parquet" {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	if err := irreversibleSteps["tidy"].run(t.Context(), failing); !errors.Is(err, logstore.ErrDenied) {
		t.Fatal(err)
	}
	table.expireAll()
	found, err := irreversibleSteps["tidy"](t.Context(), table)
	if err != nil || found.Warning == nil || !table.has(deltalog.CommitName(3)) {
		t.Errorf("%v, %v\n%s", found.Warning, err, table.names())
	}
}

func TestStrayFileIsNotALostOne(t *testing.T) {
	for _, step := range []string{"vacuum", "tidy"} {
		table := scriptedTable(t, "copy")
		stray := filename.New("t", "", 0)
		table.put(stray)
		table.at(table.now.Add(10 * 24 * time.Hour))
		table.commit()
		found, err := irreversibleSteps[step](t.Context(), table)
		if err != nil || found.Warning != nil || table.has(stray) {
			t.Errorf("%s: %v, %v; the file exists: %t", step, found.Warning, err, table.has(stray))
		}
	}
}

func TestDamagedPathOfAnIdleTableLosesNoFile(t *testing.T) {
	table := newTable(t, nil)
	own := filename.New("t", "", 0)
	table.put("f0")
	table.step(0, table.written(own))
	table.lossyCheckpoint(t, own, "x"+own)
	table.at(table.now.Add(10 * day))
	table.doSteps("vacuum")
	table.expect(true, own)
}

// The commit may show that the file is a lost one. Without a checksum file, it may also have restored a removed file.
func TestUnreadCommitSparesStrayFiles(t *testing.T) {
	for script, verified := range map[string]bool{"commit commit copy": false, "commit commit sum copy": true} {
		table := scriptedTable(t, script)
		stray := filename.New("t", "", 0)
		table.put(stray)
		table.expireAll()
		for version := 2; version < len(table.versions); version++ {
			table.put(fmt.Sprint("f", version))
		}
		table.log = table.denying(deltalog.CommitName(3), storetest.Get, storetest.Open)
		if err := irreversibleSteps["tidy"].run(t.Context(), table); !errors.Is(err, logstore.ErrDenied) {
			t.Errorf("%s: %v", script, err)
		}
		table.expect(true, stray)
		table.expect(!verified, "f1")
	}
}

func TestChecksumFileSavesAnOwnFileThatACheckpointLacks(t *testing.T) {
	table := newTable(t, nil)
	own := filename.New("t", "", 0)
	table.put("f0")
	table.step(0, table.written(own))
	table.play(t, "sum")
	table.lossyCheckpoint(t, own, "")
	table.at(table.now.Add(10 * day))
	table.doSteps("vacuum")
	table.expect(true, own)
}

func TestRemovedFileIsNotALostOne(t *testing.T) {
	for _, removal := range []string{"is in the log", "is gone", "goes after the listing"} {
		table := newTable(t, nil)
		own := filename.New("t", "", 0)
		table.put("f0")
		table.step(0, table.written(own), table.written("a.parquet"))
		table.step(0, table.remove("a.parquet"))
		table.step(0, table.remove(own))
		table.step(0)
		table.play(t, "prune nextWeek")
		name := deltalog.CommitName(3)
		if removal == "is gone" {
			if err := table.store.Delete(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		if removal == "goes after the listing" {
			table = table.failingFor(name, logstore.ErrNotFound, storetest.Get, storetest.Open)
		}
		found, err := irreversibleSteps["vacuum"](t.Context(), table)
		if err != nil || found.Warning != nil {
			t.Errorf("the remove %s: %v, %v", removal, found.Warning, err)
		}
		table.expect(false, own, "a.parquet")
	}
}

func TestVerifiedVacuumGoesOnAfterAnUnreadCommit(t *testing.T) {
	table := scriptedTable(t, "commit commit sum copy nextWeek")
	stray := filename.New("t", "", 0)
	table.putAged(stray, 8*day)
	table.log = table.denying(deltalog.CommitName(3), storetest.Get, storetest.Open)
	found, err := irreversibleSteps["vacuum"](t.Context(), table)
	if err != nil || found.Warning == nil {
		t.Errorf("%v, %v", found.Warning, err)
	}
	table.expect(true, stray)
	table.expect(false, "f1")
}
