package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/app/exception"
)

// A triedRemedy is a race between two jobs, and what became of the same race with the remedy. Its source is "measured"
// if the engine itself ran both, and "model-labelled" if the outcome is taken from its documentation.
type triedRemedy struct {
	Engine, Source string
	triedRace
	Remedy   string // a part of the text or of the SQL; TABLE stands for the table
	Not      string // what the remedy must not have, because it is in place or doesn't help
	Remedied *triedRace
}

type triedRace struct {
	Partitioned   bool // by site
	Where, Winner string
	Properties    string // of the table, as members of a JSON object
	Error         string // of the engine, by Delta's names; empty if it passed
}

// table writes a table with one file for each site, and the winner's commit.
func (r *triedRace) table(t *testing.T, engine string) string {
	file := func(path, site string, low int) string {
		values, partition := fmt.Sprintf(`\"id\":%d,\"site\":\"%s\"`, low, site), `{}`
		if r.Partitioned {
			values, partition = fmt.Sprintf(`\"id\":%d`, low), fmt.Sprintf(`{"site":%q}`, site)
			path = "site=" + site + "/" + path
		}
		return fmt.Sprintf(`{"add":{"path":%q,"partitionValues":%s,"size":1,"modificationTime":1,"dataChange":true,`+
			`"stats":"{\"numRecords\":1,\"minValues\":{%[3]s},\"maxValues\":{%[3]s},\"nullCount\":{\"id\":0,`+
			`\"site\":0}}"}}`, path, partition, values)
	}
	remove := func(site string) string {
		if r.Partitioned {
			return testRemove("site=" + site + "/" + site)
		}
		return testRemove(site)
	}
	partition := ``
	if r.Partitioned {
		partition = `"site"`
	}
	what, site, _ := strings.Cut(r.Winner, " ")
	by := func(operation, blind string) string {
		return info(operation, fmt.Sprintf(`"engineInfo":%q`, engine), `"isBlindAppend":`+blind, `"readVersion":1`)
	}
	winner := map[string]string{
		"append":   lines(by("WRITE", "true"), file("new", site, 500)),
		"delete":   lines(by("DELETE", "false"), remove(site)),
		"optimize": lines(by("OPTIMIZE", "false"), rearranged(remove(site)), rearranged(file("compacted", site, 0))),
	}[what]
	return writeTable(t, sites(partition, r.Properties),
		lines(file("a", "a", 0), file("b", "b", 100), file("c", "c", 200)), winner)
}

// TestRemediesThatWereTried: the command predicts what the engine did, names the remedy, and predicts what the engine
// did with it.
func TestRemediesThatWereTried(t *testing.T) {
	f, err := os.Open("testdata/remedies.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for scanner := bufio.NewScanner(f); scanner.Scan(); {
		var r triedRemedy
		if err := json.Unmarshal(scanner.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		mode := "off"
		if exception.EngineOf(r.Engine) == exception.DeltaRS { // it compares minimum and maximum
			mode = "stats"
		}
		answer := func(race *triedRace) (table string, got diagnose.CheckJSON) {
			table = race.table(t, r.Engine)
			out, stderr, _ :=
				deltaskip(t, "check", table, "--read-version", "1", "--mode", mode, "--where", race.Where, "--json")
			if err := json.Unmarshal([]byte(out), &got); err != nil {
				t.Errorf("%s: %v, %s", race.Where, err, stderr)
			}
			if got.Error != race.Error {
				t.Errorf("%s, %s against %s: %q, want %q: %s",
					r.Engine, race.Where, race.Winner, got.Error, race.Error, got.Message)
			}
			return table, got
		}
		table, got := answer(&r.triedRace)
		text := ""
		for _, remedy := range got.Remedies {
			text += remedy.Text + " " + strings.Join(remedy.SQL, " ") + remedy.Python + " "
		}
		text = strings.ReplaceAll(text, "delta.`"+filepath.ToSlash(table)+"`", "TABLE")
		if !strings.Contains(text, r.Remedy) {
			t.Errorf("%s, %s against %s: the remedy is %q, want %q", r.Engine, r.Where, r.Winner, text, r.Remedy)
		}
		if r.Not != "" && strings.Contains(text, r.Not) {
			t.Errorf("%s, %s against %s: the remedy has %q: %s", r.Engine, r.Where, r.Winner, r.Not, text)
		}
		if r.Remedied != nil {
			if r.Remedied.Winner == "" {
				r.Remedied.Winner = r.Winner
			}
			answer(r.Remedied)
		}
	}
}

func TestCodeIsNeverBrokenInsideQuotes(t *testing.T) {
	const code = "AND t.`a  b` IN ('Rio de Janeiro', 'it\\'s  here', \"New  York\") SELECT …"
	defer func(was int) { base.Width = was }(base.Width)
	for base.Width = 10; base.Width < 80; base.Width++ {
		var out strings.Builder
		w := bufio.NewWriter(&out)
		base.WrapCode(w, 4, code)
		if err := w.Flush(); err != nil ||
			strings.TrimSpace(strings.ReplaceAll(out.String(), "\n      ", " ")) != code {
			t.Fatalf("width %d: %s", base.Width, out.String())
		}
		for _, quoted := range []string{"`a  b`", "'Rio de Janeiro'", `'it\'s  here'`, `"New  York"`} {
			if !strings.Contains(out.String(), quoted) {
				t.Fatalf("width %d: %s", base.Width, out.String())
			}
		}
	}
}

// The outcomes were measured with delta-rs 1.6.6 and 1.7.0. streamed_exec=False only helps before 1.7, and only if the
// keys of the jobs are in different files.
func TestRemediesForTwoMerges(t *testing.T) {
	file := func(path string) string {
		return `{"add":{"path":"` + path + `","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`
	}
	for _, tt := range []struct {
		release, files string
		unstreamed     bool
	}{
		{"1.6.6", file("a"), false},
		{"1.6.6", lines(file("a"), file("b")), true},
		{"1.7.0", lines(file("a"), file("b")), false},
	} {
		winner := lines(info("MERGE", `"engineInfo":"delta-rs:py-`+tt.release+`"`), testRemove("a"), file("new"))
		table := writeTable(t, sites("", ""), tt.files, winner)
		out, _, _ := deltaskip(t, "check", table,
			"--read-version", "1", "--where", "t.id = s.id", "--alias", "t", "--json")
		if strings.Contains(out, "streamed_exec") != tt.unstreamed || !strings.Contains(out, "rows of the same file") {
			t.Errorf("%+v: %s", tt, out)
		}
	}
}
