package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

const (
	messageOfDelta4 = "io.delta.exceptions.ConcurrentAppendException: [DELTA_CONCURRENT_APPEND.WITH_PARTITION_HINT] " +
		"Transaction conflict detected. a concurrent MERGE added data to table delta.`/data/events` committed at " +
		"version 2. The concurrent operation modified data in the partition [site=b] that should have been read by " +
		"this operation."
	messageOfDelta3 = "ConcurrentAppendException: Files were added to partition [site=b] by a concurrent update.\n" +
		`Conflicting commit: {"operation":"MERGE","operationParameters":{"mode":Append},"readVersion":1,"txnId":"t-2"}`
	messageOfDeltaRS = "CommitFailedError: Failed to commit transaction: Commit failed: a concurrent transactions " +
		"added new data."
)

// winnerCommits has the actions of version 2 in TestRealMessages, by operation.
func winnerCommits() map[string]string {
	added, removed := siteAdd("site=New%20York/w.parquet", "New York", 0, 9), testRemove("site=New%20York/b.parquet")
	return map[string]string{
		"UPDATE": lines(added, removed), "DELETE": removed, "OPTIMIZE": lines(rearranged(added), rearranged(removed)),
		"STREAMING UPDATE":  `{"txn":{"appId":"stream","version":7}}`,
		"SET TBLPROPERTIES": sitesMetadata(`"site"`, `"owner":"sales"`),
		"UPGRADE PROTOCOL":  `{"protocol":{"minReaderVersion":1,"minWriterVersion":3}}`,
		"CREATE TABLE":      added, // the winner is version 0
	}
}

// TestRealMessages: each message leads to its winner, kind and remedy, also with later commits in the log.
func TestRealMessages(t *testing.T) {
	for line := range strings.Lines(readText(t, "../exception/testdata/messages.jsonl")) {
		var m struct {
			Name, Engine, Kind, Winner, Where, Remedy, Text string
			Identified                                      bool
		}
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatal(err)
		}
		winner := info(m.Winner, `"timestamp":1767225600000`, `"readVersion":1`,
			`"txnId":"4f726895-133f-43ed-b3b8-1d91f13ccd8c"`)
		table := writeTable(t, sites(`"site"`, ``),
			lines(info("WRITE", `"isBlindAppend":true`), siteAdd("site=a/a.parquet", "a", 0, 9),
				siteAdd("site=New%20York/b.parquet", "New York", 0, 9)),
			lines(winner, winnerCommits()[m.Winner]))
		args := []string{"check", table, "--error", writeFile(t, "message.txt", m.Text)}
		if m.Where != "" {
			args = append(args, "--where", m.Where)
		}
		want := int64(2)
		if m.Winner == "CREATE TABLE" {
			want = 0
		}
		for later := range allcases.Share[int64](2, 3) {
			if later > 0 {
				writeCommit(t, table, 2+later, lines(info("WRITE", `"isBlindAppend":true`, `"readVersion":1`),
					siteAdd(fmt.Sprint("site=z/", later), "z", 500, 599)))
			}
			t.Run(fmt.Sprintf("%s/later=%d", m.Name, later), func(t *testing.T) {
				out, stderr, code := deltaskip(t, args...)
				if code != exitConflict ||
					!strings.HasPrefix(out, fmt.Sprintf("Conflict with version %d: %s\n", want, m.Kind)) {
					t.Fatalf("exit %d: %s%s", code, out, stderr)
				}
				checkSays(t, out, m.Remedy)
				var got diagnose.CheckJSON
				out, _, _ = deltaskip(t, append(args, "--json")...)
				if err := json.Unmarshal([]byte(out), &got); err != nil || got.Error != m.Kind || *got.Winner != want ||
					got.Reported.Engine != m.Engine || got.Reported.Identified != m.Identified ||
					len(got.Remedies) == 0 {
					t.Errorf("%v: %s", err, out)
				}
			})
		}
	}
}

func TestChoosingTheWinner(t *testing.T) {
	retry := info("DELETE", `"readVersion":3`, `"operationParameters":{"predicate":"[\"(id#7L = 5)\"]"}`)
	table := raceTable(t, lines(info("WRITE"), siteAdd("x", "b", 0, 9)), lines(retry, siteAdd("y", "b", 0, 9)),
		lines(info("WRITE"), siteAdd("far", "b", 100, 199)))
	rs, named := writeFile(t, "rs.txt", messageOfDeltaRS), writeFile(t, "named.txt", messageOfDelta4)
	other := strings.NewReplacer("/data/events", "/data/other", "version 2", "version 3").Replace(messageOfDelta4)
	for _, tt := range []struct {
		file, flags string
		code        int
		says        []string
	}{
		{rs, "--where id=6", exitConflict,
			[]string{"Conflict with version 4", "most likely of several", "also fits version 3, WRITE", "--lost-to"}},
		{rs, "--where id=5", exitConflict, []string{"Conflict with version 3", "also fits version 4, DELETE"}},
		{rs, "--where id=150", exitConflict, []string{"Conflict with version 5", "Only version 5 fits"}},
		{rs, "--where id=6 --read-version 1", exitConflict, []string{"Conflict with version 2"}},
		{rs, "--where id=6 --lost-to 2", exitConflict, []string{"Conflict with version 2"}},
		{rs, "--where id=50", exitConflict,
			[]string{"No commit conflicts with the given condition, so the job read more"}},
		{rs, "--where id=6 --lost-to 5", exitDone,
			[]string{"No conflict", "The job lost to version 5, WRITE", "Going by statistics"}},
		{rs, "--where nothing=1", exitUsage, []string{"no column nothing"}},
		{named, "--where id=50 --mode stats", exitDone,
			[]string{"lost to version 2, MERGE", "Delta on Spark compares less"}},
		{named, "--lost-to 2", exitConflict, []string{"Conflict with version 2"}},
		{named, "--lost-to 3", exitUsage, []string{"contradicts the message, which names version 2"}},
		{named, "--read-version 2", exitUsage, []string{"because it lost to version 2"}},
		{writeFile(t, "m", other), "", exitConflict, []string{"names operation MERGE, but version 3 is WRITE"}},
		{writeFile(t, "m", strings.Replace(messageOfDelta4, "/data/events", filepath.ToSlash(table), 1)+"\n"+other),
			"", exitConflict, []string{"Conflict with version 2", "2 different conflicts"}},
		{writeFile(t, "m", strings.Replace(messageOfDelta4, "version 2", "version 9", 1)), "", exitError,
			[]string{"version 9, which is not in the log"}},
		{writeFile(t, "m", "Concurrent transaction failed."), "", exitError,
			[]string{"no commit of versions 0 to 5 fits"}},
		{writeFile(t, "m", "Concurrent transaction failed."), "--lost-to 2", exitError,
			[]string{"version 2 has no application id"}},
	} {
		out, stderr, code :=
			deltaskip(t, append([]string{"check", table, "--error", tt.file}, strings.Fields(tt.flags)...)...)
		for _, want := range tt.says {
			if code != tt.code || !strings.Contains(strings.Join(strings.Fields(out+stderr), " "), want) {
				t.Errorf("%s: exit %d, want %q: %s%s", tt.flags, code, want, out, stderr)
			}
		}
	}
}

// raceTable has a winner as version 2, and then commits of others and of the aborted job itself.
func raceTable(t *testing.T, later ...string) string {
	return writeTable(t, append([]string{sites(`"site"`, ``), lines(siteAdd("a", "a", 0, 9), siteAdd("b", "b", 0, 9)),
		lines(info("MERGE", `"txnId":"t-2"`, `"readVersion":1`), siteAdd("w", "b", 0, 9))}, later...)...)
}

// TestFromTheErrorToTheCommit: the message of the job is enough to find the table, the commit and the partition.
func TestFromTheErrorToTheCommit(t *testing.T) {
	table := raceTable(t, lines(info("WRITE"), siteAdd("later", "b", 0, 9)))
	for _, message := range []string{messageOfDelta4, messageOfDelta3} {
		text := strings.ReplaceAll(message, "/data/events", filepath.ToSlash(table))
		utf16le := []byte{0xff, 0xfe}
		for _, unit := range utf16.Encode([]rune(text)) {
			utf16le = append(utf16le, byte(unit), byte(unit>>8))
		}
		for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), string(utf16le)} {
			file := writeFile(t, "message.txt", saved)
			args := []string{"check", "--error", file}
			if message == messageOfDelta3 {
				args = []string{"check", table, "--error", file}
			}
			out, stderr, code := deltaskip(t, args...)
			if code != exitConflict || stderr != "" {
				t.Fatalf("exit %d: %s%s", code, out, stderr)
			}
			checkSays(t, out, "Conflict with version 2: ConcurrentAppendException", "MERGE",
				"add --where with the condition of the job")
			if strings.Contains(out, "read 0") {
				t.Errorf("the answer shows a condition that nobody gave: %s", out)
			}
			if first, _, _ := strings.Cut(out, "\n"); len(first) > 80 {
				t.Errorf("the answer doesn't fit a terminal: %s", first)
			}
		}
	}
	file := writeFile(t, "message.txt", messageOfDelta4)
	out, _, code := deltaskip(t, "check", table, "--error", file, "--where", "site = 'a'")
	if code != exitDone {
		t.Errorf("exit %d", code)
	}
	checkSays(t, out, "But the job got a ConcurrentAppendException. So it read more than the given condition selects")
	rs := writeFile(t, "message.txt", messageOfDeltaRS)
	out, _, code = deltaskip(t, "check", table, "--error", rs, "--where", "id = 5", "--read-version", "1", "--verbose")
	if code != exitConflict {
		t.Errorf("exit %d", code)
	}
	checkSays(t, out, "checked in mode stats", "To avoid it with delta-rs: ")
	for text, says := range map[string]string{
		"ConcurrentAppendException": "doesn't name the table's directory", "nothing": "no conflict of Delta",
	} {
		if _, stderr, code := deltaskip(t, "check", "--error", writeFile(t, "m.txt", text)); code != exitUsage ||
			!strings.Contains(stderr, says) {
			t.Errorf("%s: exit %d, %s", text, code, stderr)
		}
	}
	for _, tt := range []struct{ file, says string }{
		{"ConcurrentAppendException", "save the message to a file"},
		{
			writeFile(t, "elsewhere.txt", strings.ReplaceAll(messageOfDelta4, "/data/events",
				filepath.ToSlash(t.TempDir())+"/none")), "give its path here as TABLE",
		},
	} {
		if _, stderr, code := deltaskip(t, "check", "--error", tt.file); code != exitError ||
			!strings.Contains(stderr, tt.says) {
			t.Errorf("exit %d, want %q: %s", code, tt.says, stderr)
		}
	}
	if out, stderr, code := deltaskip(t, "check", table, "--where", "site = 'b'", "--lost-to",
		"3"); code != exitConflict || !strings.Contains(out, "Conflict with version 3") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

// TestALaterAttemptOfTheJobIsNoWinner: after a conflict, people run the job again and then ask what it lost to.
func TestALaterAttemptOfTheJobIsNoWinner(t *testing.T) {
	again := func(predicate string) string {
		return lines(info("DELETE", `"readVersion":2`,
			fmt.Sprintf(`"operationParameters":{"predicate":%q}`, predicate)), testRemove("b"), testRemove("w"))
	}
	for _, tt := range []struct{ logged, where, says string }{
		{`["(site#7 = b)"]`, "site = 'b'", "version 3, which has the same condition, is a later attempt"},
		{`["(site#7 = b)"]`, "DELETE FROM events e WHERE e.site = 'b'", "lost to version 2"},
		{`["(site#7 = b)","(id#1L < 5)"]`, "id < 5 AND site = 'b'", "lost to version 2"},
		{`["(site#7 = b)"]`, "site = 'b' AND id < 5", "just before the newest commit"},
		{`["(site#7 = b)","NOT site#7 IN (c,d)"]`, "site = 'b'", "just before the newest commit"},
		{`["(site#7 = b)"]`, "((site#1 = b) AND NOT site#1 IN (c,d))", "just before the newest commit"},
		{`["(id#7L < 5)"]`, "site = 'b'", "just before the newest commit"},
	} {
		table := raceTable(t, again(tt.logged))
		out, stderr, code := deltaskip(t, "check", table, "--where", tt.where)
		if code != exitConflict {
			t.Errorf("%s: exit %d, %s", tt.where, code, stderr)
		}
		checkSays(t, out, tt.says)
	}
}

func TestTableFolder(t *testing.T) {
	for name, want := range map[string]string{
		"delta.`/data/events`": "/data/events", "spark_catalog.delta.`file:/data/events`": "/data/events",
		"file:/data/events": "/data/events", "file:///data/events": "/data/events",
		"/data/events/_delta_log": "/data/events", "/data/events/_delta_log/00000000000000000012.json": "/data/events",
		"file:///my%20data": "/my data", "/a/_delta_logs/t": "/a/_delta_logs/t",
		"s3://bucket/t/_delta_log?region=x": "s3://bucket/t?region=x",
		"s3://bucket/events/_delta_log/":    "s3://bucket/events", "./events": "./events",
		"default.events": "default.events", "_delta_log": "_delta_log",
	} {
		if got := filepath.ToSlash(base.TableFolder(name)); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestTheLineOfTrinosClient(t *testing.T) {
	table := raceTable(t, lines(info("UPDATE"), siteAdd("x", "c", 0, 9)), lines(info("WRITE"), siteAdd("y", "d", 0, 9)))
	message := writeFile(t, "trino.txt",
		"Query 20260131_120000_00007_abcde failed: Failed to write Delta Lake transaction log entry\n")
	for flags, want := range map[string]string{
		"":                   "Conflict with version 4",
		"--where site='c'":   "Conflict with version 3: ConcurrentAppendException",
		"--where site='far'": "Conflict with version 4: ConcurrentWriteException",
		"--lost-to 3":        "Conflict with version 3",
	} {
		args := append([]string{"check", table, "--error", message}, strings.Fields(flags)...)
		out, stderr, code := deltaskip(t, args...)
		if code != exitConflict {
			t.Fatalf("%s: exit %d: %s%s", flags, code, out, stderr)
		}
		checkSays(t, out, want, "any failure to commit", "--debug")
	}
}
