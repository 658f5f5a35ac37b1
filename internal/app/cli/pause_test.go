package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestPauseRunsACommand(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n"})
	s.run("append t a.csv --create", exitDone)
	for _, line := range []string{"pause t", "pause t ls", "pause -- ls", "pause t -- no-such-program"} {
		s.run(line, exitUsage)
	}
	if _, err := exec.LookPath("sh"); err != nil { // the rest needs a shell, which Windows lacks
		return
	}
	s.run(`pause t -- sh -c 'cat t/$DELTASKIP_PAUSE'`, exitDone, `"format":1`, "paused, since version")
	s.run(`pause t -- sh -c 'exit 7'`, 7)
	s.run("log t", exitDone, "PAUSE")
	if left, err := os.ReadDir(filepath.Join("t", "_delta_log", "_deltaskip", "claims")); len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}

func TestAnInterruptedPauseTellsHowItsCommandEnded(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs bash or another shell")
	}
	s := newSandbox(t, map[string]string{"a.csv": "id\n1\n"})
	s.run("append t a.csv --create", exitDone)
	for _, tt := range []struct {
		trap, says string
		code       int
	}{
		{`trap "exit 0" TERM`, "ended with exit code 0", exitDone},
		{`trap "exit 7" TERM`, "ended with exit code 7", 7},
		{`:`, "the command was stopped (signal: terminated)", exitError},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		go func() {
			for ctx.Err() == nil && os.Remove("begun") != nil {
				time.Sleep(time.Millisecond)
			}
			interrupt()
		}()
		script := tt.trap + "; : >begun; while :; do sleep 0.01; done"
		_, stderr, code := atTerminal(ctx, nil, "pause", "t", "--", "sh", "-c", script)
		interrupt()
		if code != tt.code || !strings.Contains(stderr, tt.says) {
			t.Errorf("%s: exit %d, %s", tt.trap, code, stderr)
		}
	}
}
