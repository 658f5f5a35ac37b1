package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// dataBytes returns the size of all data files of the table t, including those that were removed.
func dataBytes(t *testing.T) (total int64) {
	names, _ := filepath.Glob("t/*.parquet") // the pattern is valid
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		total += info.Size()
	}
	return total
}

func TestChangesShowTheirFiguresInJSON(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,n\n1,1\n2,2\n3,3\n"})
	rewrite := base.ChangeJSON{FilesSearched: 1, FilesRewritten: 1, FilesAdded: 1}
	replace := base.ChangeJSON{FilesSearched: 1, FilesRemoved: 1, FilesAdded: 1}
	var liveBytes int64 // each command leaves one file
	for _, tt := range []struct {
		line string
		want base.ChangeJSON // without the bytes, the attempts and the time
	}{
		{"append t a.csv --create", base.ChangeJSON{FilesAdded: 1}},
		{"delete t --where 'id = 1'", rewrite},
		{"update t --where 'id > 1' --set n=7", replace},
		{"upsert t a.csv --key id", replace},
		{"overwrite t a.csv", replace},
	} {
		var answer struct{ Work *base.ChangeJSON }
		err := json.Unmarshal([]byte(s.run(tt.line+" --json --dry-run", exitDone)), &answer)
		if err != nil || answer.Work != nil {
			t.Errorf("%s: the dry run has the figures %+v: %v", tt.line, answer.Work, err)
		}
		before := dataBytes(t)
		err = json.Unmarshal([]byte(s.run(tt.line+" --json --yes", exitDone)), &answer)
		if err != nil || answer.Work == nil {
			t.Fatalf("%s: no figures: %v", tt.line, err)
		}
		want := tt.want
		want.BytesAdded = dataBytes(t) - before
		want.BytesRemoved = liveBytes
		want.Attempts = 1
		want.Seconds = answer.Work.Seconds
		if *answer.Work != want {
			t.Errorf("%s: got %+v, want %+v", tt.line, *answer.Work, want)
		}
		liveBytes = want.BytesAdded
	}
	s.run("append t a.csv", exitDone)
	s.run("compact t --json --yes", exitDone, `"filesRemoved":2`, `"seconds":`)
}

func TestQueriesShowTheirFiguresOnStandardError(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,n\n1,1\n2,2\n3,3\n"})
	s.run("append t a.csv --create", exitDone)
	for line, rows := range map[string]int64{
		"read t --json":                           3,
		"read t --format json --limit 1":          1,
		"read t --json --count --where 'id <> 2'": 2,
		"changes t --json":                        3,
	} {
		_, stderr, code := deltaskip(t, arguments(line)...)
		var note struct {
			Work struct{ Files, Rows, Bytes int64 }
		}
		err := json.Unmarshal([]byte(stderr), &note)
		if w := note.Work; code != exitDone || err != nil || w.Files != 1 || w.Rows != rows || w.Bytes == 0 {
			t.Errorf("%s: exit %d, want %d rows of one file: %s", line, code, rows, stderr)
		}
	}
	if _, stderr, _ := deltaskip(t, "read", "t", "--format", "jsonl"); stderr != "" {
		t.Errorf("without --json, standard error has %s", stderr)
	}
}
