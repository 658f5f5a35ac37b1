package cli

import (
	"os"
	"slices"
	"testing"
	"time"
)

func TestCreateRefusesAFolderWithFiles(t *testing.T) {
	s := newSandbox(t, people)
	for _, dir := range []string{"t/empty", "t/.git", "t/lost+found", "deep/day=1"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"t/.git/HEAD", "t/_SUCCESS", "t/lost+found/#12", "deep/day=1/x"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	before := s.files()
	for _, line := range []string{"append .", "append . --dry-run", "upsert . --key id", "overwrite . --yes"} {
		s.run(line+" a.csv --create", exitError, "VACUUM would delete", "new or empty directory")
	}
	s.run("append deep a.csv --create", exitError, "day=1/x")
	if !slices.Equal(s.files(), before) {
		t.Errorf("commands that were refused left %v", s.files())
	}
	s.run("append t a.csv --create", exitDone, "created")
	s.run("append t a.csv --create", exitDone, "version 2")
}

func TestMistakesChangeNothing(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id,name\n1,ann\n", "age.csv": "id,age\n1,20\n", "other.jsonl": `{"x":{"id":1}}`,
		"b.csv": "id,name\n2,bob\n", "late.jsonl": `{"x":1}` + "\n" + `{"ID":2}`,
	})
	s.run("append t a.csv --create", exitDone)
	s.run("read t --columns name -o names.txt", exitDone)
	s.run("read t -o all.txt", exitDone)
	before := s.files()
	for _, line := range []string{"append t", "append t --dry-run", "overwrite t --yes"} {
		s.run(line+" other.jsonl --ignore-extra", exitError, "other.jsonl: it has none of the table's columns")
	}
	s.run("append t names.txt", exitError, "table for people", "--format arrow")
	s.run("append new all.txt --create", exitError, "table for people")
	s.run("upsert t b.csv age.csv --key id --add-columns", exitError, "age.csv", "the input lacks name")
	s.run("read t -o out.csv.gz", exitUsage, ".gz files can't be written")
	s.run("log t -o out.XLSX", exitUsage, ".xlsx files can't be written")
	s.run("alter t --add-column 'a int, b int not null'", exitUsage, "b can't be NOT NULL")
	if !slices.Equal(s.files(), before) {
		t.Errorf("commands that were refused left %v", s.files())
	}
	s.run("read t -o out.ipc --format arrow", exitDone)
	s.run("append t late.jsonl --ignore-extra", exitDone)
	s.has(`id,name "", 1,ann 2,`)
}

func TestVacuumKeepsWhatTheRetentionKeeps(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.run("overwrite t b.jsonl --yes", exitDone)
	const day = 24 * time.Hour
	age := func(name string, d time.Duration) {
		if err := os.Chtimes(name, time.Time{}, time.Now().Add(-d)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range s.files() {
		age(name, 20*day) // a removed file counts from its removal
	}
	for name, d := range map[string]time.Duration{"t/old": 8 * day, "t/recent": 6 * day, "t/new": time.Minute} {
		name += "=1/" + orphanName
		s.write(name, nil)
		age(name, d)
	}
	s.run("vacuum t --orphans --yes", exitDone, "old=1/", "data: deleted 1 file,")
	s.run("alter t --set 'delta.deletedFileRetentionDuration=0 hours'", exitDone)
	s.run("vacuum t --orphans --yes", exitDone, "recent=1/", "data: deleted 1 file,")
	s.run("read t --version 1", exitDone, "ann")
}

func TestFailedDownloadsReplaceNothing(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id\n1\n", "b.csv": "Too many requests\nTry later\n", "c.json": `{"error":"denied"}`,
		"d.parquet": "Not Found\n",
	})
	s.run("append t a.csv --create", exitDone)
	s.run("overwrite t b.csv --add-columns --yes", exitError, "none of the table's columns")
	s.run("overwrite t c.json --add-columns --yes", exitError, "none of the table's columns")
	s.run("append u d.parquet --create", exitError, "Not Found")
	s.run("overwrite t c.json --add-columns --yes --schema 'error string'", exitDone, "version 2")
}
