package doctor

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestExamineLog(t *testing.T) {
	const (
		table = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
			`{"metaData":{"id":"t","format":{"provider":"parquet"},"partitionColumns":[],"configuration":{},` +
			`"schemaString":"{\"type\":\"struct\",\"fields\":[]}"}}` + "\n"
		add = `{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,` +
			`"stats":"{\"minValues\":{\"x\":1}}"}}` + "\n"
		remove    = `{"remove":{"path":"a","dataChange":true}}`
		byDeltaRS = `{"commitInfo":{"operation":"CONVERT","engineInfo":"delta-rs:py-1.7.0"}}` + "\n"
		bySpark   = `{"commitInfo":{"operation":"CONVERT","engineInfo":"Apache-Spark/4.0.0 Delta-Lake/4.0.0"}}` + "\n"
		byOlder   = `{"commitInfo":{"operation":"CREATE TABLE","engineInfo":"delta-rs:py-1.6.1"}}` + "\n"
		byOldest  = `{"commitInfo":{"operation":"CREATE OR REPLACE TABLE","clientVersion":"delta-rs.0.25.0"}}` + "\n"
		twoFiles  = `{"numFiles":2,"tableSizeBytes":2}`
		oneFile   = `{"numFiles":1,"tableSizeBytes":1}`

		removeVector = `{"remove":{"path":"a","dataChange":true,"deletionVector":{"storageType":"p",` +
			`"pathOrInlineDv":"file:/v","offset":1,"sizeInBytes":34,"cardinality":1}}}` + "\n"
	)
	commit := deltalog.CommitName(0)
	sum := fmt.Sprintf("%s/%020d.crc", deltalog.Dir, 0)
	stored := deltalog.Dir + "/" + checkpoint.Name{UUID: "80a083e8-7026-4e79-81be-64bd76c43a11", JSON: true}.String()
	damaged := strings.Replace(add, `"modificationTime":1`, `"modificationTime":[]`, 1)
	classic := deltalog.Dir + "/" + checkpoint.Name{}.String()
	protocol, metadata, _ := strings.Cut(table, "\n")
	sidecar := `{"sidecar":{"path":"gone.parquet","sizeInBytes":1,"modificationTime":1}}`
	byPyArrow := strings.Replace(add, `"a"`, `"0-80a083e8-7026-4e79-81be-64bd76c43a11-0.parquet"`, 1)
	move := func(names string) string { return "move " + names + " out of the log" }
	part := func(n int) string { return deltalog.Dir + "/" + checkpoint.Name{Part: n, Parts: 2}.String() }
	at := func(line, path string) string { return strings.Replace(line, `"a"`, `"`+path+`"`, 1) }
	next := deltalog.CommitName(1)
	hint := deltalog.Dir + "/_last_checkpoint"
	goodHint := fmt.Sprintf(`{"version":0,"size":2,"v2Checkpoint":{"path":%q}}`, path.Base(stored))
	type files = map[string]string
	lostTombstones := topLevelOf(t, table+remove)
	for _, tt := range []struct {
		name  string
		files files
		want  string // empty for no finding
	}{
		{"no table", nil, ""},
		{"healthy", files{commit: table + add, stored: table + add, sum: oneFile}, ""},
		{"good hint", files{commit: table, stored: table, hint: goodHint}, ""},
		{"outdated hint", files{commit: table, stored: table, next: add, hint: goodHint}, ""},
		{"hint without a path", files{commit: table, stored: table, hint: `{"version":0}`}, "doesn't name the files"},
		{"hint beyond the log", files{commit: table, hint: `{"version":7,"size":2}`}, "of version 7 that is missing"},
		{"hint for a missing part", files{commit: table, part(1): "", hint: `{"version":0,"parts":2}`}, "incomplete"},
		{"damaged hint", files{commit: table, hint: `{"vers`}, "_last_checkpoint is damaged"},
		{"lost file", files{commit: table + add, stored: table, sum: oneFile, "a": ""}, "The checkpoint is wrong"},
		{"lost and deleted file", files{commit: table + add, stored: table, sum: oneFile}, "can't be found"},
		{"added twice", files{commit: table + add + add, stored: table + add, sum: twoFiles}, "checksum file is wrong"},
		{"cut commit", files{commit: table, stored: table, sum: oneFile}, "maintenance has stopped"},
		{"cut commit without a checkpoint", files{commit: table, sum: oneFile}, "maintenance has stopped"},
		{"empty checkpoint", files{commit: table + add, classic: ""}, move(classic)},
		{"empty one beside a good one", files{commit: table + add, stored: table + add, classic: ""}, move(classic)},
		{"empty one beside the only good one", files{stored: table + add, classic: ""},
			"Other files of the log can replace it: " + move(classic)},
		{"two damaged ones", files{commit: table + add, stored: table + damaged, classic: ""},
			move(stored + " and " + classic)},
		{"empty parts", files{commit: table + add, part(1): "", part(2): ""}, ".*.0000000002.parquet out of the log"},
		{"empty checkpoint without commits", files{classic: ""}, "restore the file from a backup"},
		{"missing sidecar", files{commit: table + add, stored: table + sidecar}, move(stored)},
		{"missing tombstones", files{commit: table + remove, stored: lostTombstones}, move(stored)},
		{"missing tombstones without commits", files{stored: lostTombstones}, "restore the file from a backup"},
		{"no metadata", files{commit: table, stored: protocol}, "can replace it, " + move(stored)},
		{"no protocol", files{commit: table, stored: metadata}, move(stored)},
		{"no protocol and no commits", files{stored: metadata}, "only if that version has another checkpoint"},
		{"undecided", files{stored: table, sum: oneFile}, "maintenance has stopped"},
		{"damaged", files{commit: table + add, stored: table + damaged}, "Older files of the log can replace it"},
		{"stray remove", files{commit: table + at(add, "ö/a"), next: at(remove, "%C3%B6/a")},
			"names %C3%B6/a, but the table has that file as ö/a"},
		{"stray remove in a checkpoint", files{commit: table, stored: table + at(add, "ö") + at(remove, "%C3%B6")},
			"(1 in all)"},
		{"stray remove with a space", files{commit: table + at(add, "1%202%253A"), next: at(remove, "1 2%253A")},
			"names 1 2%253A, but the table has that file as 1%202%253A"},
		{"as many escapes", files{commit: table + at(add, "ö%20a%20b"), next: at(remove, "%C3%B6 a b")}, "(1 in all)"},
		{"stray remove with a colon", files{commit: table + at(add, "p=%3Aa"), next: at(remove, "p=:a")}, "(1 in all)"},
		{"stray remove with an asterisk", files{commit: table + at(add, "*"), next: at(remove, "%2A")}, "(1 in all)"},
		{"stray remove beside that of an older vector", files{commit: table + at(removeVector, "a%20b") +
			at(add, "a%20b"), next: at(remove, "a b")}, "(1 in all)"},
		{"only an older vector", files{commit: table + at(removeVector, "a%20b") + at(add, "a%20b")}, ""},
		{"a space after the rewrite", files{commit: table + add, next: at(remove, "a b")}, "Spark can't read"},
		{"both spellings of a folder", files{commit: table + at(add, "%20/a"), next: at(remove, "%2520/a")}, ""},
		{"added again with escapes", files{commit: table + at(remove, "ö%20"), next: at(add, "%C3%B6%20")}, ""},
		{"two folders of one partition", files{commit: table + at(add, "ö/a"), next: at(remove, "%25C3%25B6/a")}, ""},
		{"converted", files{commit: byDeltaRS + table + add}, "converted up to 1 of"},
		{"converted and rewritten", files{commit: byDeltaRS + table + add, deltalog.CommitName(1): remove}, ""},
		{"converted by 1.6", files{commit: byOlder + table + add}, "converted up to 1 of"},
		{"converted by 0.25", files{commit: byOldest + table + add}, "converted up to 1 of"},
		{"created empty", files{commit: byOlder + table, deltalog.CommitName(1): add}, ""},
		{"written with PyArrow", files{commit: byOldest + table + byPyArrow}, ""},
		{"converted by Spark", files{commit: bySpark + table + add}, ""},
	} {
		store := &storetest.Mem{}
		for name, text := range tt.files {
			if err := store.Put(t.Context(), name, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		log := deltalog.Open(store, deltalog.Options{})
		found := slices.Collect(ExamineLog(t.Context(), log, time.Now().Add(time.Hour)))
		if len(found) != min(len(tt.want), 1) || !strings.Contains(fmt.Sprint(found), tt.want) {
			t.Errorf("%s: %+v, want %q", tt.name, found, tt.want)
		}
	}
}

// topLevelOf returns a V2 checkpoint of a first commit, without its sidecars.
func topLevelOf(t *testing.T, commit string) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store := &storetest.Mem{}
	check(store.Put(t.Context(), deltalog.CommitName(0), []byte(commit)))
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	check(err)
	defer s.Close()
	state, err := s.State(t.Context())
	check(err)
	features := []string{"v2Checkpoint"}
	state.Protocol = &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}
	last, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{V2: true})
	check(err)
	text, _, err := store.Get(t.Context(), deltalog.Dir+"/"+last.V2Path, last.V2Bytes)
	check(err)
	return string(text)
}
