package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// These are the results in the table of [deltalog.Snapshot.Compare].
const (
	unverified      = "unverified"
	verified        = "verified"
	checksumWrong   = "checksum file wrong"
	checkpointWrong = "checkpoint wrong"
	undecided       = "undecided"
)

// comparisons has the rows of that table, in its order.
var comparisons = []struct {
	name, want string
	scripts    []string
}{
	{"no usable checksum file", unverified, []string{
		"commit",
		"copy commit",
		"brokenSum copy commit brokenSum",
		"sum restate copy expire", // no sum, and no start for a replay
		"sum" + strings.Repeat(" commit", 101) + " copy",
	}},
	{"all agree", verified, []string{
		"sum commit",
		"sum copy",
		"sum remove copy commit sum",
		"copy commit sum",
		"sum commit brokenSum commit copy commit sum commit brokenSum",
		"fullSum alter copy alter fullSum alter",
		"fullSum respell commit",
		"earlyFeatures fullSum copy",
	}},
	{"only a sum of commits differs", verified, []string{
		"sum restate copy",
		"sum copy restate sum",
		"sum restate copy commit sum",
		"sum restate copy expire commit sum",
		"sum copy add.path restate copy",
		"sum copy addAgain sum",
		"restate sum addAgain highSum",
		"copy expire restate sum removeAgain lowSum",
		"copy expire commit sum addAgain copy",
	}},
	{"the commits explain the checksum file", checksumWrong, []string{
		"addAgain highSum copy",
		"copy expire addAgain highSum copy commit highSum copy",
		"addAgain highSum copy commit highSum copy commit highSum copy",
		"addAgain highSum commit copy",
		"restate sum addAgain highSum copy",
		"restate sum commit brokenSum addAgain highSum commit highSum copy",
		"addAgain highSum commit sum copy addAgain highSum copy commit highSum copy",
		"removeAgain lowSum copy",
		"copy expire removeAgain lowSum copy",
		"restate sum removeTwice lowSum copy",
	}},
	{"the checkpoint lacks files", checkpointWrong, []string{
		"sum lose",
		"lose remove commit sum",
		"sum commit lose commit sum",
		"sum restate lose commit sum",
		"sum lose commit sum copy commit sum copy",
		"lose commit sum copy",
		"nextWeek commit sum lose",
		"copy expire commit sum lose",
		"sum copy add.path commit sum lose",
	}},
	{"a commit has lost a line", undecided, []string{
		"sum cutAdd copy",
		"sum cutAdd commit copy",
		"sum cutAdd restate copy",
		"sum commit copy cutLastAdd",
		"sum commit copy cutLastAdd commit sum",
		"sum commit copy cutLastAdd commit lowSum", // the later file comes from that commit
		"copy cutRemove commit highSum",            // likewise
		"copy cutAdd commit lowSum",                // likewise
		"flipRemove commit sum copy",
		"removeAgain sizedRemove flipRemove lowSum copy",
		"restate sum sizedRemove flipRemove sum copy",
		"restate sum addAgain highSum commit sum commit sum cutLastAdd copy", // as many files as the repeated add
		"flipRemove commit sum copy commit sum",
		"nextWeek commit prune cutRemove commit highSum", // the checkpoint no longer has the tombstone
	}},
	{"a remove has missed a live file", undecided, []string{
		"removeEscaped lowSum copy",
		"mark removeF0 sum copy", // it repeats the remove of the file without its vector
	}},
	{"the commits are the only witness", undecided, []string{
		"sum commit lose",
		"sum remove commit lose",
		"sum restate lose",
		"sum restate commit lose commit lowSum", // the later file has counted the checkpoint's adds
		"sum commit brokenSum lose",
	}},
	{"nothing explains the checksum file", undecided, []string{
		"lowSum copy",
		"highSum copy",
		"copy commit lowSum",
		"lowSum swap",
	}},
	{"the older files are gone", undecided, []string{
		"sum lose expire",
		"lose expire commit sum copy",
		"addAgain highSum copy expire",
		"sum copy expire commit sum lose previousStats",
	}},
	{"the checkpoint has more faults than lacking files", undecided, []string{
		"sum swap",
		"fullSum schema",
		"fullSum protocol",
		"fullSum commit schema",
	}},
}

// compared plays a script, lets its versions expire, and compares the next one.
func compared(t *testing.T, script string) (table *testTable, result string) {
	table = scriptedTable(t, script)
	table.expireAll()
	s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	v, err := s.Compare(t.Context())
	switch {
	case errors.Is(err, deltalog.ErrMismatch):
		return table, undecided
	case err != nil:
		return table, err.Error()
	case !v.Verified:
		return table, unverified
	case v.Mismatch == nil:
		return table, verified
	case v.Mismatch.CheckpointWrong:
		return table, checkpointWrong
	}
	return table, checksumWrong
}

// Invariant 7.
func TestComparisons(t *testing.T) {
	steps := slices.Sorted(maps.Keys(irreversibleSteps))
	for _, row := range comparisons {
		for i, script := range row.scripts {
			for j, name := range steps {
				if !allcases.Includes(len(steps), i+j) {
					continue
				}
				t.Run(row.name+"/"+script+"/"+name, func(t *testing.T) {
					table, got := compared(t, script)
					if got != row.want {
						t.Fatalf("%s, want %s\n%s", got, row.want, table.names())
					}
					before := table.names()
					found, err := irreversibleSteps[name](t.Context(), table)
					if got == undecided {
						if !errors.Is(err, deltalog.ErrMismatch) || table.names() != before || !table.has("f1") {
							t.Errorf("%v\n%s", err, table.names())
						}
						return
					}
					if err != nil {
						t.Fatal(err)
					}
					warns := got == checksumWrong || got == checkpointWrong
					if errors.Is(found.Warning, maintenance.ErrInconsistent) != warns {
						t.Errorf("warning: %v", found.Warning)
					}
					if name == "checkpoint" && found.Unverified != (got == unverified) {
						t.Errorf("unverified: %t", found.Unverified)
					}
					table.wantHealed()
				})
			}
		}
	}
}

// wantHealed checks that a checkpoint, a vacuum and a clean-up work, and leave a healthy table with the right files.
func (t *testTable) wantHealed() {
	t.t.Helper()
	t.doSteps("checkpoint")
	t.expireAll()
	t.doSteps("vacuum", "log")
	newest := len(t.versions) - 1
	if got, err := t.files(int64(newest)); !slices.Equal(got, t.versions[newest].files) {
		t.t.Errorf("files %v, %v, want %v", got, err, t.versions[newest].files)
	}
	if !t.has("f0") || t.has("f1") || t.has(deltalog.CommitName(2)) {
		t.t.Errorf("f0 exists: %t, f1 exists: %t, log:\n%s", t.has("f0"), t.has("f1"), t.names())
	}
	if found, err := irreversibleSteps["checkpoint"](context.Background(), t); err != nil || found.Warning != nil {
		t.t.Errorf("afterwards: %v, %v", err, found.Warning)
	}
}

func TestOneBadFileOfTheLogLosesNothing(t *testing.T) {
	steps := slices.Sorted(maps.Keys(irreversibleSteps))
	for i, script := range []string{
		"sum copy missizedRemove",    // the next checksum file gets a wrong size
		"sum commit sum copy loseV2", // one of two checkpoints of a version
		"copy add.path",
		"copy add.stats_parsed.numRecords", // only queries need it
		"copy add.stats remove",
		"textOnly add.stats",
		"textOnly add.size remove",
		"sum copy add.size",
		"copy expire commit copy add.stats",
	} {
		for j, step := range steps {
			if !allcases.Includes(len(steps), i+j) {
				continue
			}
			t.Run(script+"/"+step, func(t *testing.T) {
				table := scriptedTable(t, script)
				table.expireAll()
				table.doSteps(step)
				table.wantHealed()
			})
		}
	}
}

// A clean-up looks only at the checkpoint that is to stay, and may go on. It deletes no commit after that checkpoint.
func TestMismatchAfterASoundCheckpoint(t *testing.T) {
	for _, script := range []string{
		"commit sum cutLastAdd", // there is no checkpoint
		"sum copy commit sum cutLastAdd commit",
		"sum copy commit cutLastAdd commit sum commit brokenSum",
		"sum lose commit lowSum", // the later file has counted the checkpoint's adds
		"sum lose vacuumed",      // nobody could scan the corrected table
	} {
		for _, name := range []string{"checkpoint", "vacuum"} {
			table := scriptedTable(t, script)
			table.expireAll()
			before := table.names()
			err := irreversibleSteps[name].run(t.Context(), table)
			if !errors.Is(err, deltalog.ErrMismatch) || table.names() != before || !table.has("f1") {
				t.Errorf("%s, %s: %v\n%s", script, name, err, table.names())
			}
		}
	}
}

func TestMismatchSaysWhatToDo(t *testing.T) {
	table := scriptedTable(t, "sum commit lose commit")
	err := irreversibleSteps["checkpoint"].run(t.Context(), table)
	for _, want := range []string{
		"version 3 has 2 files of 2 bytes according to _delta_log/00000000000000000003.checkpoint.parquet",
		"3 files of 3 bytes according to _delta_log/00000000000000000002.crc and the commits after it",
		"look for a commit up to version 3", "move it out of the log, which discards", "*.crc, which discards",
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v\nlacks %q", err, want)
		}
	}
}

func TestCheckpointReplacesAnExplainedChecksumFile(t *testing.T) {
	table := scriptedTable(t, "addAgain copy commit highSum")
	done := must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}))
	if done.Corrected || !strings.Contains(fmt.Sprint(done.Warning), checksumName(4)+" was wrong") {
		t.Errorf("%+v", done)
	}
	s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	if err := s.Validate(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestCheckpointKeepsARightChecksumFileAfterAWrongOne(t *testing.T) {
	table := scriptedTable(t, "addAgain highSum copy commit sum")
	right := string(filesIn(&table.store.Mem)[checksumName(4)])
	table.doSteps("checkpoint")
	if got := string(filesIn(&table.store.Mem)[checksumName(4)]); got != right {
		t.Errorf("%s has become %s", right, got)
	}
}

func TestRecountExcusesNoRemoveThatMissesItsFile(t *testing.T) {
	if _, got := compared(t, "restate sum removeEscaped lowSum"); got != undecided {
		t.Error(got)
	}
}

func TestMismatchNamesARemoveThatMissesItsFile(t *testing.T) {
	table := scriptedTable(t, "removeEscaped lowSum copy commit")
	err := irreversibleSteps["checkpoint"].run(t.Context(), table)
	if !strings.Contains(fmt.Sprint(err), "version 3 removes %660,") {
		t.Error(err)
	}
}

func TestCheckpointReportsARemoveThatMissesItsFile(t *testing.T) {
	table := scriptedTable(t, "sum copy sizedRemove flipRemove")
	done := must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}))
	if !strings.Contains(fmt.Sprint(done.Warning), "A remove names a file") || table.has(checksumName(3)) {
		t.Errorf("%+v\n%s", done, table.names())
	}
}

func TestCheckpointThatLosesTheRaceReportsItsMismatch(t *testing.T) {
	table := scriptedTable(t, "sum lose commit").withFaults(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.PutIfAbsent {
			return storetest.Fail(logstore.ErrExists)
		}
		return nil
	})
	done := must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}))
	if !done.Existed || !errors.Is(done.Warning, maintenance.ErrInconsistent) {
		t.Errorf("%+v", done)
	}
}

func TestComparisonAfterAChecksumFileWasDeleted(t *testing.T) {
	table := scriptedTable(t, "sum copy commit sum commit")
	s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	if err := table.store.Delete(t.Context(), checksumName(3)); err != nil {
		t.Fatal(err)
	}
	if v, err := s.Compare(t.Context()); err != nil || !v.Verified {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestCorrectionReplacesNoChecksumFile(t *testing.T) {
	table := scriptedTable(t, "sum lose commit sum")
	before := table.names()
	table.at(table.now.Add(time.Hour))
	done := must(maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}))
	if !done.Corrected || !strings.Contains(fmt.Sprint(done.Warning), "have missed their rows") {
		t.Errorf("%+v", done)
	}
	for line := range strings.Lines(before) {
		if strings.Contains(line, ".crc") && !strings.Contains(table.names(), line) {
			t.Errorf("%s was replaced", line)
		}
	}
}

func TestCleanUpNeedsTheProtocolAndMetadataOfItsCheckpoint(t *testing.T) {
	for _, lost := range []string{`{"protocol"`, `{"metaData"`} {
		table := scriptedTable(t, "loseV2")
		for e := range table.store.List(t.Context(), deltalog.Dir, "") {
			if strings.Contains(e.Name, ".checkpoint.") {
				if err := table.cutLine(t.Context(), e.Name, lost); err != nil {
					t.Fatal(err)
				}
			}
		}
		table.at(table.now.AddDate(0, 2, 0))
		s := must(table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{Version: new(int64(1))}))
		defer s.Close()
		table.commit(s.Protocol, s.Metadata)
		table.doSteps("log")
		if !table.has(deltalog.CommitName(0)) {
			t.Errorf("without %s, the commits were deleted:\n%s", lost, table.names())
		}
	}
}

func TestCleanUpReportsDamage(t *testing.T) {
	table := scriptedTable(t, "copy add.stats_parsed.numRecords")
	table.expireAll()
	found, err := irreversibleSteps["log"](t.Context(), table)
	if err != nil || !strings.Contains(fmt.Sprint(found.Warning), "is damaged") {
		t.Errorf("warning %v, error %v", found.Warning, err)
	}
	if !table.log.SharedState().Damaged.Swap(false) {
		t.Error("the next checkpoint won't look for the damage")
	}
}

func TestFailedCheckpointRemembersDamage(t *testing.T) {
	table := scriptedTable(t, "copy commit").withFaults(func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.PutIfAbsent {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	table.log.SharedState().Damaged.Store(true)
	err := irreversibleSteps["checkpoint"].run(t.Context(), table)
	if err == nil || !table.log.SharedState().Damaged.Swap(false) {
		t.Errorf("the damage is forgotten after the error %v", err)
	}
}

func TestUnreadChecksumIsNotAMissingOne(t *testing.T) {
	for name, step := range irreversibleSteps {
		table := scriptedTable(t, "sum lose")
		table.expireAll()
		table.log = deltalog.Open(deniedChecksums{&table.store.Mem}, deltalog.Options{})
		if err := step.run(t.Context(), table); !errors.Is(err, logstore.ErrDenied) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type deniedChecksums struct{ *storetest.Mem }

func (s deniedChecksums) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if strings.HasSuffix(name, ".crc") {
		return nil, logstore.Entry{}, logstore.ErrDenied
	}
	return s.Mem.Get(ctx, name, limit)
}

func TestThinningKeepsTheChecksumOfACheckpoint(t *testing.T) {
	table := scriptedTable(t, "sum commit sum copy commit sum copy commit sum commit copy")
	table.at(table.now.Add(10 * 24 * time.Hour))
	table.commit()
	table.doSteps("tidy")
	for version, want := range map[int]bool{2: false, 3: true, 4: false, 5: true} {
		if table.has(checksumName(int64(version))) != want {
			t.Errorf("version %d should have a checksum file: %t\n%s", version, want, table.names())
		}
	}
}

func TestCheckpointGetsAChecksumFile(t *testing.T) {
	for _, tt := range []struct {
		script         string
		optOut, wanted bool
	}{
		{script: "sum commit sizedRemove", wanted: true},
		{script: "sum commit copy sizedRemove commit", wanted: true},
		{script: "copy commit sum commit", wanted: true},
		{script: "sum copy commit", optOut: true},
		{script: "sum commit remove"}, // the size is unknown
		{script: "commit"},
		{script: "lose commit"}, // the file would confirm the loss
	} {
		table := newTable(t, nil)
		table.play(t, tt.script)
		o := maintenance.CheckpointOptions{NoChecksum: tt.optOut}
		if _, err := maintenance.Checkpoint(t.Context(), table.log, o); err != nil {
			t.Fatal(err)
		}
		s, err := table.log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
		if err != nil {
			t.Fatal(err)
		}
		sum, err := s.Checksum(t.Context())
		if err := errors.Join(err, s.Validate(t.Context()), s.Close()); err != nil || (sum != nil) != tt.wanted {
			t.Errorf("%+v: %v\n%s", tt, err, table.names())
		}
	}
}

func TestDistantChecksumFileCostsNoRequests(t *testing.T) {
	commits := strings.Repeat(" commit ", 10)
	for step := range irreversibleSteps {
		requests := func(script string) int64 {
			table := newTable(t, map[string]string{"deltaskip.autoVacuum": "true"})
			table.play(t, script)
			table.doSteps("checkpoint")
			table.expireAll()
			counted := bucket.Over(table.store)
			table.log = deltalog.Open(counted.Connect(bucket.Line{}), deltalog.Options{})
			table.doSteps(step)
			writes, reads := counted.Requests()
			return writes + reads
		}
		if far, near := requests("sum"+commits), requests(commits+"sum"); far > near {
			t.Errorf("%s: %d requests, but %d with a checksum file beside the checkpoint", step, far, near)
		}
	}
}

// A checksum file needs the in-commit timestamp of its version. Without one, the existing file stays as it is.
func TestChecksumIsNotReplacedWithoutItsTimestamp(t *testing.T) {
	const version = 2
	table := newTable(t, map[string]string{"delta.enableInCommitTimestamps": "true"})
	table.step(0)
	table.play(t, "sum commit brokenSum copy")
	if err := table.cutLine(t.Context(), deltalog.CommitName(version), `{"commitInfo"`); err != nil {
		t.Fatal(err)
	}
	table.step(0)
	table.expireAll()
	table.doSteps("log")
	text, _, err := table.store.Get(t.Context(), checksumName(version), 1<<20)
	if err != nil || string(text) != "x" {
		t.Errorf("the checksum file has changed to %q: %v", text, err)
	}
}
