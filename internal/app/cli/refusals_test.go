package cli

import (
	"os"
	"slices"
	"testing"
)

func TestCheckpointFailsWithoutItsHint(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.write("t/_delta_log/_last_checkpoint/in-the-way", nil)
	s.run("checkpoint t", exitError, "the checkpoint is written", "_last_checkpoint")
}

func TestCleanDeletesTheOtherFilesAndFails(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	s.write("t/held=1/"+orphanName, nil)
	s.write("t/"+orphanName, nil)
	makeOld(t, "t")
	orPanic(0, os.Chmod("t/held=1", 0o500))
	defer func() { orPanic(0, os.Chmod("t/held=1", 0o700)) }()
	if os.WriteFile("t/held=1/probe", nil, 0o600) == nil {
		t.Skip("this user may change any directory")
	}
	s.run("clean t --files --orphans --yes", exitError,
		"deleted 1 file, but not all", "held=1", "check the permissions")
	if slices.Contains(s.files(), "t/"+orphanName) {
		t.Error("the other file is still there")
	}
}
