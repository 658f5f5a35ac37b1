package cli

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
)

// writes are commands that change the table that withTwoVersions makes.
var writes = []string{
	"append t b.jsonl",
	"upsert t b.jsonl --key id",
	"merge t b.jsonl --sql 'MERGE INTO t USING s ON false WHEN NOT MATCHED THEN INSERT (id) VALUES (id)' --yes",
	"overwrite t b.jsonl --yes",
	"update t --where true --set-expr 'id = id + 1' --yes",
	"delete t --where 'id = 1' --yes",
	"restore t --version 0 --yes",
}

func withTwoVersions(t *testing.T, flags string) sandbox {
	s := newSandbox(t, people)
	s.run("append t a.csv --create "+flags, exitDone)
	return s
}

func (s sandbox) isAt(version string) {
	s.Helper()
	s.run("snapshot t --json", exitDone, `{"version":`+version+",")
}

func TestARepeatedBatchChangesNothing(t *testing.T) {
	idle := []string{
		"append t header.csv", "upsert t header.csv --key id", "delete t --where 'id > 9' --yes",
		"update t --where 'id > 9' --set name=x --yes", "restore t --version 1 --yes",
	}
	for _, write := range append(idle, writes...) {
		t.Run(write, func(t *testing.T) {
			s := withTwoVersions(t, "")
			s.run(write+" --app-id job --batch 010 --if-version 1", exitDone)
			s.run(write+" --app-id job --batch 10 --if-version 1", exitDone, `already has batch 10 of "job"`)
			s.run(write+" --app-id job --batch 9 --json", exitDone, `"alreadyCommitted":true,"lastBatch":10`)
			s.run(write+" --app-id job --batch 11 --if-version 1", exitConflict)
			s.isAt("2")
			s.run(write+" --app-id job --batch 11", exitDone)
			s.run(write+" --app-id other --batch 0", exitDone)
			s.isAt("4")
		})
	}
}

func TestIfVersionRefusesOtherVersions(t *testing.T) {
	for _, write := range append([]string{"alter t --set a=b"}, writes...) {
		t.Run(write, func(t *testing.T) {
			s := withTwoVersions(t, "")
			s.run(write+" --if-version 0", exitConflict, "changed since version 0: it has version 1", "--if-version")
			s.run(write+" --if-version 2", exitConflict, "has no version 2")
			s.isAt("1")
			s.run(write+" --if-version 1", exitDone, "version 2")
		})
	}
}

func TestRepeatFlagsRefuseMistakes(t *testing.T) {
	s := newSandbox(t, people)
	for _, flags := range []string{
		"--batch 1", "--app-id a", "--app-id '' --batch 1", "--app-id a --batch -1", "--if-version ''",
		"--if-version 0",
	} {
		s.run("append t a.csv --create "+flags, exitUsage)
	}
}

// whileReading runs a command that reads rows from a pipe, and runs another after the first has opened the table.
func (s sandbox) whileReading(line, other string, code int, says ...string) {
	pipe := pipeIn(s.T)
	var rival sync.WaitGroup
	defer rival.Wait()
	defer os.Stdin.Close() // the command may fail before it reads
	rival.Go(func() {
		// The pipe can't hold the blank lines. So the write ends only after the command has begun to read.
		_, err := pipe.WriteString(`{"id":1,"name":"x"}` + strings.Repeat("\n", 1<<20))
		s.run(other, exitDone)
		if err = errors.Join(err, pipe.Close()); err != nil {
			s.Error(err)
		}
	})
	s.run(line, code, says...)
}

func TestRepeatFlagsHoldAtTheCommit(t *testing.T) {
	for _, create := range []string{"", "--property deltaskip.sharedVersions=true"} {
		for _, write := range []string{"append t", "upsert t --key id", "overwrite t --where 'id = 1' --yes"} {
			t.Run(write+" "+create, func(t *testing.T) {
				const rival = "append t b.jsonl"
				s := withTwoVersions(t, create)
				s.whileReading(write+" --if-version 1", rival, exitConflict, "it has version 2")
				batch := " --app-id job --batch 1 --if-version 2"
				s.whileReading(write+batch, rival+batch, exitDone, "already has batch 1")
				batch = " --app-id job --batch 2"
				s.whileReading(write+batch, rival+batch, exitDone, "already has batch 2")
				s.whileReading(write+batch, "snapshot t", exitDone, "already has batch 2") // it empties the pipe
				s.isAt("4")
			})
		}
	}
}

func TestIfVersionHoldsAfterTheQuestion(t *testing.T) {
	for _, write := range writes[2:] {
		t.Run(write, func(t *testing.T) {
			s := withTwoVersions(t, "")
			meanwhile := func() string { s.run("append t header.csv --app-id a --batch 1", exitDone); return "y" }
			line := strings.TrimSuffix(write, "--yes") + "--if-version 1"
			s.answer(&typist{meanwhile}, line, exitConflict, "it has version 2")
			s.isAt("2")
		})
	}
}
