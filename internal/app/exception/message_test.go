package exception

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
)

// A sample is a line of testdata/messages.jsonl. Its sentences are those of its source; names and numbers are those of
// the table in the command's TestRealMessages, which checks winners and remedies.
type sample struct{ Name, Engine, Kind, Table, Partition, Text string }

func samples(t testing.TB) (list []sample) {
	data, err := os.ReadFile("testdata/messages.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		var s sample
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			t.Fatal(err)
		}
		list = append(list, s)
	}
	return list
}

func readOne(t *testing.T, text string) *Message {
	t.Helper()
	list, err := Read(strings.NewReader(text))
	if err != nil || len(list) != 1 {
		t.Fatalf("%d messages, %v, in: %.2000s", len(list), err, text)
	}
	return list[0]
}

func eachLine(change func(n int, line string) string) func(string) string {
	return func(text string) string {
		lines := strings.Split(text, "\n")
		for n, line := range lines {
			lines[n] = change(n, line)
		}
		return strings.Join(lines, "\n")
	}
}

func cutAt(width int) func(string) string {
	return eachLine(func(_ int, line string) (cut string) {
		for ; len(line) > width; line = line[width:] {
			cut += line[:width] + "\n"
		}
		return cut + line
	})
}

func asJSON(text string) string {
	quoted, _ := json.Marshal(text)
	return `{"version":9,"timestamp":1,"message":` + string(quoted) + `,"operation":"log","txnId":"other"}`
}

var (
	withTimes = eachLine(func(n int, line string) string {
		return fmt.Sprintf("[2026-01-31, 12:00:%02d UTC] {logging_mixin.py:188} INFO - %s", n, line)
	})
	inMail = eachLine(func(_ int, line string) string { return "> " + line })
)

// disguises are the ways in which a message arrives.
var disguises = map[string]func(string) string{
	"cut at 80":            cutAt(80),
	"cut at 37":            cutAt(37),
	"on one line":          func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
	"with CRLF":            func(s string) string { return strings.ReplaceAll(cutAt(80)(s), "\n", "\r\n") },
	"as JSON":              asJSON,
	"as JSON in JSON":      func(s string) string { return asJSON(asJSON(s)) },
	"each line as JSON":    eachLine(func(_ int, line string) string { return asJSON(line + "\n") }),
	"as CSV":               func(s string) string { return `7,"` + strings.ReplaceAll(s, `"`, `""`) + `"` },
	"as HTML":              strings.NewReplacer(`"`, "&quot;", "\n", "<br>").Replace,
	"with log prefixes":    withTimes,
	"cut, with prefixes":   func(s string) string { return withTimes("Task failed\n" + cutAt(80)(s)) },
	"cut, in a mail":       func(s string) string { return inMail(cutAt(72)(s)) },
	"in colour":            eachLine(func(_ int, line string) string { return "\x1b[0;31m" + line + "\x1b[0m" }),
	"repeated by a caller": func(s string) string { return s + "\nDuring handling of the above exception:\n" + s },
}

func TestMessagesInEveryDisguise(t *testing.T) {
	for _, s := range samples(t) {
		want := readOne(t, s.Text)
		if want.Kind.Exception() != s.Kind || want.Engine.String() != s.Engine || want.Table != s.Table ||
			want.Partition != s.Partition {
			t.Errorf("%s: %+v", s.Name, want)
		}
		for name, disguise := range disguises {
			t.Run(s.Name+"/"+name, func(t *testing.T) {
				if diff := cmp.Diff(want, readOne(t, disguise(s.Text))); diff != "" {
					t.Error(diff)
				}
			})
		}
	}
}

func TestMessageAnywhereInALongLog(t *testing.T) {
	const line = "26/11/30 10:30:00 INFO TaskSetManager: Finished task 1.0 in stage 4.0 (TID 5) in 20 ms\n"
	message := samples(t)[3].Text
	want := readOne(t, message)
	for _, offset := range []int{0, windowBytes - 250, windowBytes - overlapBytes - 100, 2*windowBytes + 5} {
		log := strings.Repeat(line, offset/len(line)) + message + "\n" + strings.Repeat(line, 13_000)
		if diff := cmp.Diff(want, readOne(t, log)); diff != "" {
			t.Errorf("at %d: %s", offset, diff)
		}
	}
}

func TestTheLastMessageComesFirst(t *testing.T) {
	var log strings.Builder
	for version := range 100 {
		fmt.Fprintf(&log, "12:00:01 ERROR a concurrent MERGE added data to table t committed at version %d.\n", version)
	}
	list, err := Read(strings.NewReader(log.String()))
	if err != nil || len(list) != maxMessages || *list[0].Version != 99 || *list[1].Version != 98 {
		t.Errorf("%d messages, %v", len(list), err)
	}
}

func TestACutOffCommitHidesNoLaterMessage(t *testing.T) {
	const cutOff = "Files were added to the root of the table by a concurrent update.\nConflicting commit: " +
		"{\"timestamp\":1,\"a\":{\n"
	list, err := Read(strings.NewReader(strings.Repeat(cutOff, 3) + samples(t)[3].Text))
	if err != nil || len(list) != 2 || list[0].TxnID == "" || list[1].TxnID != "" {
		t.Errorf("%d messages, %v", len(list), err)
	}
}

func TestTextsWithoutAConflict(t *testing.T) {
	for text, want := range map[string]error{
		"CommitFailedError: Failed to commit transaction: 15":                      ErrOutOfAttempts,
		"This commit has failed as it has been tried 10 times but did not succeed": ErrOutOfAttempts,
		"Delta transaction failed, version 10 already exists.":                     ErrOutOfAttempts,
		"java.lang.OutOfMemoryError\n\tat java.util.concurrent.FutureTask.run":     ErrNoMessage,
		"INFO added data to table events; 3 files were added to the index":         ErrNoMessage,
		"CommitFailedError: Writer features must be specified":                     ErrNoMessage,
		"except CommitFailedError\nVersion mismatch":                               ErrOutOfAttempts,
		"deltaskip: t: the table has a commit coordinator":                         ErrOwnError,
		"Failed to write Delta Lake transaction log entry: Access Denied":          ErrNoMessage,
		"Failed to write Delta Lake transaction log entry\nCaused by: IOException": ErrNoMessage,
		"checksum 92D521": ErrNoMessage,
		"":                ErrNoMessage,
	} {
		if _, err := Read(strings.NewReader(text)); !errors.Is(err, want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if _, err := Read(iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}

// The page on troubleshooting has messages in block quotes, and in the first column of tables headed "message".
func TestMessagesOfTheManualAreKnown(t *testing.T) {
	page, err := os.ReadFile("../../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := []string{"CommitFailedError", "CommitConflict", "SQLSTATE: 2D521", "Expected transaction log version"}
	quoted := regexp.MustCompile("`[A-Z][A-Za-z_]{12,}`|\"[^\"]+\"")
	for paragraph := range strings.SplitSeq(string(page), "\n\n") {
		if strings.HasPrefix(paragraph, "> ") {
			text := strings.ReplaceAll(paragraph[len("> "):], "\n> ", " ")
			if strings.HasSuffix(text, ".") {
				listed = append(listed, text)
			} else {
				listed = append(listed, strings.Split(text, ", ")...)
			}
		}
		if !strings.HasPrefix(paragraph, "| message |") {
			continue
		}
		for _, row := range strings.Split(strings.TrimSpace(paragraph), "\n")[2:] {
			cell := strings.Split(row, "|")[1]
			if several := quoted.FindAllString(cell, -1); several != nil {
				listed = append(listed, several...)
			} else {
				listed = append(listed, cell)
			}
		}
	}
	if len(listed) < 25 {
		t.Errorf("found only %q", listed)
	}
	for _, text := range listed {
		if _, err := Read(strings.NewReader(text)); errors.Is(err, ErrNoMessage) {
			t.Errorf("%s is not recognized", text)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, s := range samples(f) {
		f.Add(s.Text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, err := Read(strings.NewReader(text))
		if (err == nil) != (len(list) > 0) {
			t.Errorf("%d messages, %v", len(list), err)
		}
		for _, m := range list {
			if m.Kind == 0 || m.Engine == 0 {
				t.Errorf("%+v", m)
			}
		}
	})
}
