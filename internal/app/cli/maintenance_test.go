package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

// orphanName is a name that Delta Kernel gives to data files.
const orphanName = "0f8fad5b-d9cb-469f-a165-70867728950e.parquet"

func TestCheckpointAndClean(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(eventsTable)); err != nil {
		t.Fatal(err)
	}
	orphan := filepath.Join(dir, orphanName)
	if err := os.WriteFile(orphan, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	run := func(want string, args ...string) {
		t.Helper()
		out, stderr, code := deltaskip(t, args...)
		if code != exitDone || stderr != "" || !strings.Contains(out, want) {
			t.Errorf("%v: exit %d, %s%s, want %s", args, code, out, stderr, want)
		}
	}
	before, _, _ := deltaskip(t, "snapshot", dir, "--json")
	run(`{"version":4,"written":true,"files":3,"bytes":`, "checkpoint", dir, "--json")
	run("version 4 already has a checkpoint", "checkpoint", dir)
	run("log: nothing has expired", "clean", dir)

	old := time.Now().Add(-100 * 24 * time.Hour)
	if err := os.Chtimes(orphan, old, old); err != nil {
		t.Fatal(err)
	}
	run("data: would delete 1 file,", "clean", dir, "--files", "--orphans", "--dry-run")
	makeOld(t, dir)
	run(orphanName+"\npart-", "clean", dir, "--files", "--orphans", "--dry-run")
	run("data: would delete 2 files", "clean", dir, "--files", "--orphans", "--dry-run")
	run("data: would delete 1 file,", "clean", dir, "--files", "--dry-run") // the one that was removed from the table
	run("log: would delete 8 files", "clean", dir, "--dry-run")
	run(`{"dryRun":false,"log":{"disabled":false,"oldest":4,"files":8,`,
		"clean", dir, "--files", "--orphans", "--json")
	if _, err := os.Stat(orphan); err == nil {
		t.Error("the file is still there")
	}
	if after, _, _ := deltaskip(t, "snapshot", dir, "--json"); after != before {
		t.Errorf("the table has changed from %s to %s", before, after)
	}
}

func TestCleanNamesForeignFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(eventsTable)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "export.csv"), nil, 0o666); err != nil {
		t.Fatal(err)
	}
	makeOld(t, dir)
	out, _, _ := deltaskip(t, "clean", dir, "--files", "--dry-run", "--json")
	if !strings.Contains(out, `"foreign":["export.csv"]`) {
		t.Errorf("the dry run: %s", out)
	}
	_, stderr, code := deltaskip(t, "clean", dir, "--files")
	if code != exitDone || !strings.Contains(stderr, "1 foreign file") || !strings.Contains(stderr, "export.csv") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}

func TestCommandsRunTheAutomaticVacuum(t *testing.T) {
	dir, rows := filepath.Join(t.TempDir(), "table"), filepath.Join(t.TempDir(), "rows.jsonl")
	if err := os.WriteFile(rows, []byte(`{"id":1}`), 0o666); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) string {
		t.Helper()
		out, stderr, code := deltaskip(t, args...)
		if code != exitDone {
			t.Fatalf("%v: exit %d: %s", args, code, stderr)
		}
		return out + stderr
	}
	run("append", dir, rows, "--create")
	run("alter", dir, "--set", "deltaskip.autoVacuum=true", "--set", "delta.checkpointInterval=1")
	data, _ := filepath.Glob(filepath.Join(dir, "*.parquet"))
	removal := `{"remove":{"path":"` + filepath.Base(data[0]) + `","deletionTimestamp":1,"dataChange":true}}`
	commit := filepath.Join(dir, "_delta_log", "00000000000000000003.json")
	if err := os.WriteFile(commit, []byte(removal), 0o666); err != nil {
		t.Fatal(err)
	}
	run("checkpoint", dir)
	makeOld(t, dir)
	if out := run("append", dir, rows); !strings.Contains(out, "Also deleted 1 unused data file") {
		t.Error(out)
	}
}

// tableWithLostFile has the file a.parquet, which the checkpoint of version 0 lacks.
func tableWithLostFile(t *testing.T, withChecksum bool) string {
	const (
		table = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
			`{"metaData":{"id":"t","format":{"provider":"parquet"},"partitionColumns":[],"configuration":{},` +
			`"schemaString":"{\"type\":\"struct\",\"fields\":[{\"name\":\"id\",\"type\":\"long\",` +
			`\"nullable\":true,\"metadata\":{}}]}"}}` + "\n"
		add   = `{"add":{"path":"a.parquet","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`
		first = "_delta_log/00000000000000000000"
	)
	files := fstest.MapFS{
		"a.parquet":     {},
		first + ".json": {Data: []byte(table + add)},
		first + ".checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json": {Data: []byte(table)},
		"_delta_log/00000000000000000001.json":                          {Data: []byte(`{"commitInfo":{}}`)},
	}
	if withChecksum {
		files[first+".crc"] = &fstest.MapFile{Data: []byte(`{"numFiles":1,"tableSizeBytes":1}`)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCheckpointReportsACorrection(t *testing.T) {
	out, stderr, code := deltaskip(t, "checkpoint", tableWithLostFile(t, true), "--json")
	if code != exitDone || !strings.Contains(out, `"corrected":true`) || !strings.Contains(stderr, "lacks files") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

func TestJSONSaysIfTheLogWasNotVerified(t *testing.T) {
	for _, withChecksum := range []bool{false, true} {
		for _, args := range [][]string{{"checkpoint", "--json"}, {"clean", "--files", "--dry-run", "--json"}} {
			out, stderr, code := deltaskip(t, append(args, tableWithLostFile(t, withChecksum))...)
			if code != exitDone || strings.Contains(out, `"unverified":true`) == withChecksum {
				t.Errorf("%v: exit %d, %s%s", args, code, out, stderr)
			}
		}
	}
}

func TestCleanKeepsALostFileAndItsCommits(t *testing.T) {
	for _, withChecksum := range []bool{false, true} {
		dir := tableWithLostFile(t, withChecksum)
		makeOld(t, dir)
		out, stderr, code := deltaskip(t, "clean", dir, "--files", "--yes")
		if code != exitDone || !strings.Contains(out, "log: nothing is deleted") || !strings.Contains(stderr, "lacks") {
			t.Errorf("exit %d, %s%s", code, out, stderr)
		}
		if _, err := os.Stat(filepath.Join(dir, "a.parquet")); err != nil {
			t.Error(err)
		}
	}
}
