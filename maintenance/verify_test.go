package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// scriptedTable has the live file f0 and the removed file f1. Each word of the script adds a version or a file to it.
func scriptedTable(t *testing.T, script string) *testTable {
	table := newTable(t, map[string]string{"deltaskip.autoVacuum": "true"})
	table.put("f0")
	table.put("f1")
	table.commit()
	table.commit(table.remove("f1"))
	table.play(t, script)
	return table
}

func (t *testTable) play(test *testing.T, script string) {
	for word := range strings.FieldsSeq(script) {
		version := int64(len(t.versions) - 1)
		var err error
		switch word {
		case "commit":
			t.commit()
		case "remove":
			t.commit(t.remove(fmt.Sprint("f", version)))
		case "sizedRemove", "missizedRemove":
			r := t.remove(fmt.Sprint("f", version))
			r.Size = new(int64(1))
			if word == "missizedRemove" {
				*r.Size = 0
			}
			t.commit(r)
		case "addAgain":
			t.commit(&action.Add{Path: "f0", PartitionValues: map[string]*string{}, Size: 1, DataChange: true})
		case "restate": // an add that changes no data, so that only a replay can tell the size
			t.commit(&action.Add{Path: "f0", PartitionValues: map[string]*string{}, Size: 1})
		case "sum", "lowSum":
			n := len(t.versions[version].files)
			if word == "lowSum" {
				n--
			}
			name := fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version)
			err = t.store.Put(test.Context(), name, fmt.Appendf(nil, `{"numFiles":%d,"tableSizeBytes":%[1]d}`, n))
		case "brokenSum":
			t.put(fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version))
		case "copy", "lose", "loseV2", "swap", "textOnly":
			err = t.foreignCheckpoint(test.Context(), word)
		case "add.path", "add.size", "add.stats", "add.stats_parsed.numRecords":
			parquettest.DamagePage(test, t.store, deltalog.Dir+"/"+checkpoint.Name{Version: version}.String(), 1, word)
		case "expire":
			err = t.store.Delete(test.Context(), deltalog.CommitName(0))
		default:
			test.Fatalf("unknown word %q", word)
		}
		if err != nil {
			test.Fatal(err)
		}
	}
}

// foreignCheckpoint writes a checkpoint without verifying anything. It may lose f0, or swap it for another file.
func (t *testTable) foreignCheckpoint(ctx context.Context, fault string) error {
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return err
	}
	defer s.Close()
	state, err := s.State(ctx)
	if err != nil {
		return err
	}
	state.Adds = func(yield func(*action.Add, error) bool) {
		for a, err := range s.Adds(ctx) {
			hit := err == nil && a.Path == "f0"
			if hit && strings.HasPrefix(fault, "lose") {
				continue
			}
			if hit && fault == "swap" {
				a.Path = "stale"
				a.Size++
			}
			if !yield(a, err) {
				return
			}
		}
	}
	o := checkpoint.WriteOptions{V2: fault == "loseV2"}
	if fault == "textOnly" { // the next checkpoint has to convert its rows
		o.Stats = checkpoint.StatsAsJSON
	}
	_, err = checkpoint.Write(ctx, t.store, state, o)
	return err
}

// expireAll lets the retentions of all versions pass, and adds a version.
func (t *testTable) expireAll() {
	t.at(t.now.AddDate(0, 2, 0))
	t.commit()
}

var irreversibleSteps = map[string]func(context.Context, *testTable) error{
	"checkpoint": func(ctx context.Context, t *testTable) error {
		_, err := maintenance.Checkpoint(ctx, t.log, maintenance.CheckpointOptions{Now: t.now})
		return err
	},
	"log": func(ctx context.Context, t *testTable) error {
		_, err := maintenance.CleanLog(ctx, t.log, maintenance.LogOptions{Now: t.now})
		return err
	},
	"vacuum": func(ctx context.Context, t *testTable) error {
		unused, err := maintenance.FindUnused(ctx, t.log, maintenance.FilesOptions{Now: t.now})
		if err == nil {
			_, _, err = unused.Delete(ctx)
		}
		return err
	},
	"tidy": func(ctx context.Context, t *testTable) error {
		_, err := maintenance.Tidy(ctx, t.log, maintenance.TidyOptions{Now: t.now})
		return err
	},
}

func (t *testTable) doSteps(steps ...string) {
	t.t.Helper()
	for _, step := range steps {
		if err := irreversibleSteps[step](context.Background(), t); err != nil {
			t.t.Fatalf("%s: %v\n%s", step, err, t.names())
		}
	}
}

// Invariant 7.
func TestOneBadFileOfTheLogLosesNothing(t *testing.T) {
	for _, script := range []string{
		"sum lose",
		"sum swap",
		"sum remove commit lose",
		"sum restate lose",
		"sum copy expire restate lose",
		"sum restate copy",
		"sum copy add.path restate copy",
		"sum commit copy loseV2",
		"lose remove commit sum",
		"sum commit brokenSum lose",
		"sum commit lose commit lowSum", // a writer has counted the files of the checkpoint
		"sum lose commit sum copy commit sum copy",
		"lose commit sum copy",
		"copy expire commit sum lose",
		"sum copy expire commit sum lose",
		"sum copy add.path commit sum lose",
		"lowSum copy",
		"copy commit lowSum",
		"copy expire commit lowSum copy",
		"copy expire commit sum addAgain copy", // no file is wrong, only the sum over the commits
		"lowSum copy commit lowSum copy",
		"sum copy missizedRemove", // the next checksum file gets a wrong size
		"copy add.path",
		"copy add.stats_parsed.numRecords", // only queries need it
		"copy add.stats remove",
		"textOnly add.stats",
		"textOnly add.size remove",
		"sum copy add.size",
		"copy expire commit copy add.stats",
	} {
		for step := range irreversibleSteps {
			t.Run(script+"/"+step, func(t *testing.T) {
				table := scriptedTable(t, script)
				table.expireAll()
				table.doSteps(step, "checkpoint")
				table.expireAll()
				table.doSteps("vacuum", "log")
				newest := len(table.versions) - 1
				if got, err := table.files(int64(newest)); !slices.Equal(got, table.versions[newest].files) {
					t.Errorf("files %v, %v, want %v", got, err, table.versions[newest].files)
				}
				if !table.has("f0") || table.has("f1") || table.has(deltalog.CommitName(2)) {
					t.Errorf("f0 exists: %t, f1 exists: %t, log:\n%s", table.has("f0"), table.has("f1"), table.names())
				}
			})
		}
	}
}

func TestWrongChecksumsNeverStopMaintenance(t *testing.T) {
	for _, clean := range []string{"log", "tidy"} {
		table := scriptedTable(t, "")
		for range 3 {
			table.play(t, "commit lowSum copy commit lowSum copy")
			table.expireAll()
			table.play(t, "lowSum")
			table.doSteps(clean, "vacuum")
			if table.has(deltalog.CommitName(int64(len(table.versions) - 3))) {
				t.Fatalf("%s has left expired commits:\n%s", clean, table.names())
			}
		}
	}
}

// Invariant 7.
func TestUndecidedMismatchChangesNothing(t *testing.T) {
	for _, script := range []string{
		"sum lose expire",
		"sum lose expire commit sum copy",
		"lowSum swap",
		"lose expire commit sum copy",
		"lose expire commit sum commit copy",
		"swap expire commit sum copy",
	} {
		for name, step := range irreversibleSteps {
			table := scriptedTable(t, script)
			table.expireAll()
			before := table.names()
			err := step(t.Context(), table)
			if !errors.Is(err, deltalog.ErrMismatch) || table.names() != before || !table.has("f0") {
				t.Errorf("%s, %s: %v\n%s", script, name, err, table.names())
			}
		}
	}
}

func TestUnreadChecksumIsNotAMissingOne(t *testing.T) {
	for name, step := range irreversibleSteps {
		table := scriptedTable(t, "sum lose")
		table.expireAll()
		table.log = deltalog.Open(deniedChecksums{&table.store.Mem}, deltalog.Options{})
		if err := step(t.Context(), table); !errors.Is(err, logstore.ErrDenied) {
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
		if table.has(fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version)) != want {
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
