package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

func TestVerifyNamesARepairThatWorks(t *testing.T) {
	for name, flags := range map[string]string{
		"plain":       "",
		"change data": withVectors + " --property delta.enableChangeDataFeed=true",
	} {
		for _, f := range allcases.Sample(4, falsehoods) {
			t.Run(name+"/"+f.to, func(t *testing.T) {
				s := newVerifiedTable(t, flags)
				want := sortedLines(s.run("read t --json", exitDone))
				s.falsify(f.from, f.to)
				s.run("stats t --verify", exitConflict, "deltaskip stats TABLE --recompute")
				checkWidth(t, s.run("stats t --recompute --yes", exitDone, f.says, "of 1 file: version 2"))
				s.run("stats t --verify", exitDone, "2 of 2 files")
				s.run("stats t --recompute --yes", exitDone, "version 2:", "No file needs new statistics")
				if got := sortedLines(s.run("read t --json", exitDone)); got != want {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
				if changes := s.run("changes t --from 2 --json", exitDone); changes != "" {
					t.Errorf("the repair has changes: %s", changes)
				}
			})
		}
	}
}

func TestStatsNamesARemedyForMissingBounds(t *testing.T) {
	s := newVerifiedTable(t, "--property delta.dataSkippingNumIndexedCols=1")
	advises := func() bool { return strings.Contains(s.run("stats t", exitDone), "--recompute") }
	if advises() {
		t.Error("the properties ask for no more statistics")
	}
	s.run("alter t --set delta.dataSkippingNumIndexedCols=32", exitDone)
	if !advises() {
		t.Error("there is no advice")
	}
	s.run("stats t --recompute --yes", exitDone, "2 files with missing", "of 2 files: version 3")
	if advises() {
		t.Error("the advice has stayed")
	}
}

func TestStatsAdvisesNoRepairForNaN(t *testing.T) {
	s := newSandbox(t, map[string]string{"rows.csv": "y\n3.5\nNaN\n"})
	s.run("append t rows.csv --create --schema 'y double'", exitDone)
	if out := s.run("stats t", exitDone, "NaN"); strings.Contains(out, "--recompute") {
		t.Errorf("a repair would change nothing:\n%s", out)
	}
	s.falsify(`"maxValues":{}`, `"maxValues":{"y":"NaN"}`)
	s.run("stats t", exitDone, "--recompute")
	s.run("stats t --recompute --yes", exitDone, "repaired the statistics of 1 file")
	s.run("stats t --recompute --yes", exitDone, "No file needs new statistics")
}

func TestRecomputeRepairsAFalseStruct(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.falsify(`"id":1009`, `"id":1005`)
	s.editableCheckpoint()
	s.editLog("*.parquet", `"id":1005`, `"id":1009`)
	s.run("stats t --recompute --yes", exitDone, "stats_parsed", "repaired the statistics of 1 file")
	s.run("stats t --verify", exitDone)
}

func TestRecomputeAsksFirst(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.falsify(`"id":1009`, `"id":1005`)
	before := s.files()
	s.run("stats t --recompute", exitUsage, "add --yes")
	s.run("stats t --recompute --dry-run", exitDone, "would repair the statistics of 1 file")
	s.answer(strings.NewReader("n\n"), "stats t --recompute", exitError, "another engine", "nothing was changed")
	s.run("stats t --verify", exitConflict)
	if !slices.Equal(s.files(), before) {
		t.Error("the table's files have changed")
	}
	s.answer(strings.NewReader("y\n"), "stats t --recompute", exitDone, "version 2")
}

func TestRecomputeChoosesPartitions(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.falsify(`"id":1009`, `"id":1005`)
	s.falsify(`"id":2000`, `"id":2001`)
	s.run(`stats t --recompute --yes --where "site = 'c'"`, exitDone, "none that --where chooses")
	s.run(`stats t --recompute --yes --where "site = 'b'"`, exitDone, "1 of 1 file", "of 1 file: version 2")
	s.run("stats t --verify", exitConflict, "in 1 file: site=a/")
	s.run(`stats t --recompute --yes --where "id = 1"`, exitUsage, "id is not a partition column")
	s.run(`stats t --recompute --yes --where "uper(site) = 'A'"`, exitUsage, "uper")
	s.answer(strings.NewReader("y\n"), `stats t --recompute --where "upper(site) = 'A'" --where "site IS NULL"`,
		exitDone, "where upper(site) = 'A', or where site IS NULL?", "1 of 1 file")
	s.run("stats t --verify", exitDone)
}

func TestRecomputeGoesOnAfterUnreadableFiles(t *testing.T) {
	s := newVerifiedTable(t, "--property delta.checkpointInterval=2")
	s.falsify(`"id":2000`, `"id":2001`)
	if err := os.Remove(orPanic(filepath.Glob("t/site=a/*.parquet"))[0]); err != nil {
		t.Fatal(err)
	}
	s.run("stats t --recompute --dry-run", exitError, "1 file couldn't be read: site=a/")
	var got diagnose.RecomputeJSON
	if err := json.Unmarshal([]byte(s.run("stats t --recompute --yes --json", exitError)), &got); err != nil {
		t.Fatal(err)
	}
	if got.Version != 2 || got.RepairedFiles != 1 || len(got.Unreadable) != 1 || got.Checkpoint == nil {
		t.Errorf("%+v", got)
	}
}

func TestRecomputeWarnsIfCheckpointsDropItsWork(t *testing.T) {
	const off = " --property delta.checkpoint.writeStatsAs%s=false"
	s := newVerifiedTable(t, fmt.Sprintf(off+off, "Json", "Struct"))
	s.run("stats t --recompute --dry-run", exitDone, "The next checkpoint will drop")
}

func TestOverwriteGivesNewRowIDsToARefusedFile(t *testing.T) {
	s := newVerifiedTable(t, "--property delta.enableRowTracking=true")
	s.falsify(`"numRecords":1`, `"numRecords":0`)
	s.editLog("*.json", `Mark\":3`, `Mark\":2`)
	for _, name := range orPanic(filepath.Glob("t/_delta_log/*.crc")) {
		_ = os.Remove(name) // they have the old mark
	}
	s.run("stats t --recompute --yes", exitError, "1 file couldn't be repaired", "can overlap", "nothing was changed")
	s.run(`read t --format parquet -o rows.parquet --where "site = 'b'"`, exitDone)
	s.run(`overwrite t rows.parquet --yes --where "site = 'b'"`, exitDone)
	s.run("stats t --recompute --yes", exitDone, "with 4 rows", "No file needs new statistics")
}

func TestLostFileWithoutStatisticsCanBeRemoved(t *testing.T) {
	for _, command := range []string{
		`delete t --where "site = 'a'"`, `overwrite t none.jsonl --where "site = 'a'"`, "overwrite t none.jsonl",
	} {
		s := newVerifiedTable(t, "")
		s.write("none.jsonl", []byte(`{"site":"a","id":7}`))
		s.falsify(`"numRecords":3,`, "")
		if err := os.Remove(orPanic(filepath.Glob("t/site=a/*.parquet"))[0]); err != nil {
			t.Fatal(err)
		}
		s.run(command+" --dry-run", exitDone)
		s.answer(strings.NewReader("y\n"), command, exitDone, "counts as one row")
		s.run("stats t --verify", exitDone)
	}
}

func TestRecomputeUsage(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.run("stats t --yes", exitUsage, "need --recompute")
	s.run("stats t --recompute --dry-run --yes", exitUsage, "not both")
	for _, flag := range []string{"--verify", "--column id", "--version 0", "--html x.html"} {
		s.run("stats t --recompute --yes "+flag, exitUsage, "can't be combined")
	}
}
