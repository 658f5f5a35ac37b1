package admin

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

func TestTheJSONOfCleanLeavesOutEmptyMembers(t *testing.T) {
	full := &cleanAnswer{DryRun: true, LogKept: true, Unverified: true, Data: dataAnswer{
		Files: 2, Bytes: 3, Names: []string{"a", `<"`}, Foreign: []string{"k", "o"}, Kept: []string{"k"},
		Orphans: []string{"o"}, Waiting: 4, WaitUntil: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
	}}
	for answer, wantEnd := range map[*cleanAnswer]string{
		{}: `},"data":{"files":0,"bytes":0}}`,
		full: `},"data":{"files":2,"bytes":3,"names":["a","<\""],"foreign":["k","o"],"kept":["k"],"orphans":["o"],` +
			`"waiting":4,"waitUntil":"2026-01-02T03:04:05Z"},"logKept":true,"unverified":true}`,
	} {
		var out strings.Builder
		err := base.Buffered(&out, func(w *bufio.Writer) error { return base.PrintObject(w, answer.writeJSON) })
		if err != nil || !strings.HasSuffix(out.String(), wantEnd+"\n") {
			t.Errorf("got %s, %v; want the end %s", &out, err, wantEnd)
		}
	}
}
