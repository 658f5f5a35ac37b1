package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

const (
	verifiedRows = `{"site":"a","id":1001,"price":1.25,"x":1.5,"at":"2026-01-01T10:00:00Z","to":{"city":"Bern"}}
{"site":"a","id":1002,"price":2.25,"at":"2026-01-01T10:00:01.5Z","to":{"city":"Oslo"},"ok":true}
{"site":"a","id":1009,"price":9.25,"x":2.5,"at":"2026-01-01T10:00:01Z","ok":true}
{"site":"b","id":2000,"price":20.5,"x":7.5,"at":"2026-02-01T00:00:00Z","to":{"city":"Rome"},"ok":false}
`
	withVectors = "--property delta.enableDeletionVectors=true"
)

// newVerifiedTable creates the table t, with one file in each of two partitions.
func newVerifiedTable(t *testing.T, flags string) sandbox {
	s := newSandbox(t, map[string]string{"rows.jsonl": verifiedRows})
	s.run("append t rows.jsonl --create --partition-by site "+
		"--schema 'id int, price decimal(20,2), x double, at timestamp' "+flags, exitDone)
	return s
}

// editLog replaces a text in the files of t's log that match a pattern.
func (s sandbox) editLog(pattern, from, to string) {
	s.Helper()
	edited := false
	for _, name := range orPanic(filepath.Glob(filepath.Join("t", "_delta_log", pattern))) {
		text := string(orPanic(os.ReadFile(name)))
		edited = edited || strings.Contains(text, from)
		s.write(name, []byte(strings.ReplaceAll(text, from, to)))
	}
	if !edited {
		s.Fatalf("the log lacks %s", from)
	}
}

// falsify replaces a text in the statistics of t's commits.
func (s sandbox) falsify(from, to string) {
	s.Helper()
	quotes := strings.NewReplacer(`"`, `\"`)
	s.editLog("*.json", quotes.Replace(from), quotes.Replace(to))
}

// falsehoods all concern the partition a.
var falsehoods = []struct{ from, to, says string }{
	{`"id":1009`, `"id":1008`, "id: the logged maximum is 1008, but the file has 1009"},
	{`"id":1001`, `"id":1009`, "id: the logged minimum is 1009, but the file has 1001"},
	{`:9.25`, `:2.25`, "price: the logged maximum is 2.25, but the file has 9.25"},
	{`"x":1.5`, `"x":2.5`, "x: the logged minimum is 2.5, but the file has 1.5"},
	{`01.500Z`, `01.000Z`, "but the file has 2026-01-01 10:00:01.5"},
	{`"Oslo"`, `"Bonn"`, `to.city: the logged maximum is "Bonn", but the file has 'Oslo'`},
	{`"city":1`, `"city":0`, "to.city: the logged null count is 0, but the file has NULL in 1 of 3 rows"},
	{`"ok":1`, `"ok":3`, "ok: the logged null count is 3, but the file has NULL in 1 of 3 rows"},
	{`"numRecords":3`, `"numRecords":0`, "the logged number of rows is 0, but the file has 3"},
	{`"numRecords":3`, `"numRecords":2`, "the logged number of rows is 2, but the file has 3"},
	{`"numRecords":3`, `"numRecords":8`, "the logged number of rows is 8, but the file has 3"},
}

func TestVerifyFindsFalsehoods(t *testing.T) {
	for i, without := range []string{"Json", "Struct"} {
		for j, f := range falsehoods {
			if !allcases.Includes(2, i+j) {
				continue
			}
			t.Run(without+"/"+f.to, func(t *testing.T) {
				s := newVerifiedTable(t, "--property delta.checkpoint.writeStatsAs"+without+"=false")
				s.run("stats t --verify", exitDone, "checked 2 of 2 files (100 %), with 4 rows", "agree with the rows")
				s.falsify(f.from, f.to)
				before := s.files()
				checkWidth(t, s.run("stats t --verify", exitConflict, "1 false statistic in 1 file: site=a/", f.says))
				if !slices.Equal(s.files(), before) {
					t.Error("the table's files have changed")
				}
				s.run("checkpoint t", exitDone)
				s.run("stats t --verify", exitConflict, f.says)
			})
		}
	}
}

// editableCheckpoint gives t a checkpoint whose pages have neither compression nor checksums.
func (s sandbox) editableCheckpoint() {
	s.run("checkpoint t", exitDone)
	name := orPanic(filepath.Glob("t/_delta_log/*.parquet"))[0]
	in := bytes.NewReader(orPanic(os.ReadFile(name)))
	actions := orPanic(pqarrow.ReadTable(s.Context(), in, nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator))
	defer actions.Release()
	var out bytes.Buffer
	if err := pqarrow.WriteTable(actions, &out, actions.NumRows(), nil, pqarrow.DefaultWriterProps()); err != nil {
		s.Fatal(err)
	}
	s.write(name, out.Bytes())
}

func TestVerifyChecksStructsAndTexts(t *testing.T) {
	const (
		right = `"id":1009`
		wrong = `"id":1005`
	)
	t.Run("false text", func(t *testing.T) {
		s := newVerifiedTable(t, "")
		s.editableCheckpoint()
		s.editLog("*.parquet", right, wrong)
		s.run("stats t --verify", exitConflict, "id: the logged maximum is 1005")
	})
	t.Run("false struct", func(t *testing.T) {
		const says = "id: the logged maximum in the checkpoint's stats_parsed is 1005"
		s := newVerifiedTable(t, "")
		s.falsify(right, wrong)
		s.editableCheckpoint()
		s.editLog("*.parquet", wrong, right)
		s.run("stats t --verify", exitConflict, says)
		// Predicates on a key that the struct lacks get the texts. Others still get the struct.
		s.run("alter t --add-column 'code int'", exitDone)
		s.run("alter t --declare-key code", exitDone)
		s.run("stats t --verify", exitConflict, says)
	})
}

// Once another writer has put such bounds into a checkpoint, listings may skip the file.
func TestVerifyFindsReversedBounds(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.falsify(`"id":1009`, `"id":5`)
	s.falsify(`:1.25`, `:99.25`)
	s.run("stats t --verify", exitConflict,
		"2 false statistics", "id: the logged maximum is 5", "price: the logged minimum is 99.25")
}

func TestVerifyExpectsNaNUnlessTheWriterCountsIt(t *testing.T) {
	s := newSandbox(t, map[string]string{"rows.csv": "y\n3.5\nNaN\n"})
	s.run("append t rows.csv --create --schema 'y double'", exitDone)
	s.falsify(`Values":{}`, `Values":{"y":3.5}`)
	s.run("stats t --verify", exitDone)
	s.editLog("*.json", `"engineInfo":"`, `"engineInfo":"Apache-Spark/4.0.0 Delta-Lake/4.0.0 `)
	s.run("stats t --verify", exitConflict, "y: the logged maximum is 3.5, but the file has NaN")
}

// Other readers skip files by these bounds, although the engine doesn't.
func TestFalseBoundsOfCharAreFoundAndRepaired(t *testing.T) {
	s := newSandbox(t, map[string]string{"rows.csv": "code\naa\nzz\n"})
	s.run("append t rows.csv --create --schema 'code string'", exitDone)
	s.editLog("*", `\"metadata\":{}`, `\"metadata\":{\"__CHAR_VARCHAR_TYPE_STRING\":\"char(2)\"}`)
	s.run("stats t --verify", exitDone)
	s.falsify(`"zz"`, `"mm"`)
	s.run("stats t --verify", exitConflict, `code: the logged maximum is "mm"`)
	s.run("stats t --recompute --yes", exitDone, "repaired the statistics of 1 file")
	s.run("stats t --verify", exitDone)
}

func TestVerifyIgnoresDeletedRows(t *testing.T) {
	s := newVerifiedTable(t, withVectors)
	s.run("delete t --where 'id = 1009' --yes", exitDone)
	s.run("stats t --verify", exitDone, "with 3 rows")
	s.falsify(`"tightBounds":false`, `"tightBounds":true`)
	s.falsify(`"id":1009`, `"id":1002`)
	s.falsify(`"city":1`, `"city":0`)
	s.run("stats t --verify", exitDone)
	s.run("stats t --verify --version 1", exitConflict, "2 false statistics")
	s.falsify(`"id":1002`, `"id":1001`)
	s.run("stats t --verify", exitConflict, "maximum is 1001, but the file has 1002")
}

func TestVerifyFollowsChangesOfColumns(t *testing.T) {
	s := newVerifiedTable(t, "--property delta.columnMapping.mode=name --property delta.enableTypeWidening=true")
	s.run("alter t --change-type 'id bigint'", exitDone)
	s.run("alter t --rename-column id=code", exitDone)
	s.run("alter t --add-column 'id int'", exitDone)
	s.run("stats t --verify", exitDone)
	s.falsify(`":1009,`, `":1005,`)
	s.falsify(`"Oslo"`, `"Bonn"`)
	s.run("stats t --verify --column code", exitConflict, "1 false statistic", "code: the logged maximum is 1005")
	s.run("stats t --verify --column `to`", exitConflict, "1 false statistic", "to.city:")
	s.run("stats t --verify --column id --column site", exitDone, "site is a partition column")
}

// Invariant 3 of package verify.
func TestVerifyGoesOnAfterUnreadableFiles(t *testing.T) {
	s := newVerifiedTable(t, "")
	name := orPanic(filepath.Glob("t/site=a/*.parquet"))[0]
	data := orPanic(os.ReadFile(name))
	clear(data[len("PAR1"):40])
	for _, damaged := range [][]byte{data, nil} {
		s.write(name, damaged)
		s.run("stats t --verify", exitError, "checked 1 of 2 files (50 %)", "1 file couldn't be read: site=a/")
	}
	if err := os.Remove(name); err != nil {
		t.Fatal(err)
	}
	s.falsify(`"id":2000`, `"id":2001`)
	s.run("stats t --verify", exitConflict, "1 file couldn't be read: site=a/", "in 1 file: site=b/")
}

func TestVerifyManyFiles(t *testing.T) {
	rows := "site,id\n"
	for site := range 25 {
		rows += fmt.Sprintf("%d,7\n", site)
	}
	s := newSandbox(t, map[string]string{"rows.csv": rows, "out.json": "old"})
	s.run("append t rows.csv --create --partition-by site", exitDone)
	s.falsify(`"id":7`, `"id":6`)
	s.run("stats t --verify", exitConflict, "25 false statistics in 25 files", "and 5 more")
	s.run("stats t --verify --sample 5", exitConflict, "checked 5 of 25 files (20 %)")
	s.run("stats t --verify --sample 99 --json -o out.json", exitConflict)
	var got diagnose.VerifyJSON
	if err := json.Unmarshal([]byte(readText(t, "out.json")), &got); err != nil {
		t.Fatal(err)
	}
	if got.Share != 1 || len(got.False) != 25 {
		t.Fatalf("%+v", got)
	}
	if f := got.False[0]; f.Column != "id" || f.Statistic != "maxValues" || f.Logged != "6" || f.Found != "7" {
		t.Errorf("%+v", f)
	}
}

func TestVerifyUsage(t *testing.T) {
	s := newVerifiedTable(t, "")
	s.run("stats t --sample 1", exitUsage, "needs --verify")
	s.run("stats t --verify --sample 0", exitUsage, "at least 1")
	s.run("stats t --verify --where 'id = 1'", exitUsage, "--where")
	s.falsify(`"id":1009`, `"id":1005`)
	s.run("doctor t", exitDone, "deltaskip stats TABLE --verify")
}
