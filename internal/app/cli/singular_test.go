package cli

import (
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestOneIsSingular(t *testing.T) {
	dir := t.TempDir()
	out, _, _ := deltaskip(t, "gen", dir, "--adds", "1")
	checkSays(t, out, "wrote 1 add up to")
	out, _, _ = deltaskip(t, "checkpoint", dir)
	checkSays(t, out, ": 1 file,")
	_, stderr, _ := deltaskip(t, "dv", dir)
	checkSays(t, stderr, "not 1 argument (")

	checkSays(t, judgement(conflict.Judged{Settled: 1}), "1 of its file actions is compatible")
	var read conflict.Judged
	read.Counts.FilesRead, read.Counts.SkippedByRows = 1, 1
	checkSays(t, judgement(read), "of 1 file; 1 file contains no row")
}
