package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/testing/crash"
	"github.com/deltaskip/deltaskip/internal/testing/servicetest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// asProgram makes the test binary run the service.
const asProgram = "DELTASKIP_TEST_SERVICE"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	goleak.VerifyTestMain(m)
}

// TestEachEventIsInTheTableOnce kills processes at random system calls and starts them again, while sources send every
// batch until it is acknowledged, to any of the processes. Module cloud has the same test with MinIO.
func TestEachEventIsInTheTableOnce(t *testing.T) {
	dir := t.TempDir()
	events := servicetest.Run(t, servicetest.Setup{
		Program: func(address string) *exec.Cmd {
			cmd := exec.Command(os.Args[0], "-listen", address, "-delay", "20ms", dir)
			cmd.Env = append(os.Environ(), asProgram+"=1")
			return cmd
		},
		RunAndKill: func(program *exec.Cmd, n int) error { return runAndKill(program, dir, n) },
		Folder:     func() string { return dir },
	})
	servicetest.Spark(t, "../../spark", dir, events)
}

// runAndKill runs the service until its n-th system call that changes the table's folder. Where programs can't be
// traced, it kills the service after some time.
func runAndKill(program *exec.Cmd, dir string, n int) error {
	again := *program
	r, err := crash.Run(program, dir, n)
	if errors.Is(err, crash.ErrUnsupported) {
		return servicetest.KillLater(&again, n)
	}
	if err == nil && !r.Killed {
		err = fmt.Errorf("the service ended with status %d: %s", r.Status, r.Stderr)
	}
	return err
}

func TestTimesAreCutToMicroseconds(t *testing.T) {
	for _, text := range []string{"2026-01-31T12:00:00.123456789Z", `2026-01-31T13:00:00.123456\u002B01:00`} {
		rows, err := parse(strings.NewReader(`{"id": "a", "time": "` + text + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := rows[0].Column(1).(*array.Timestamp).Value(0); got != 1769860800_123456 {
			t.Errorf("%s is stored as %d", text, got)
		}
	}
}

func TestLongFirstLineNamesTheLimit(t *testing.T) {
	r, w := httptest.NewRequest("PUT", "/", strings.NewReader(strings.Repeat("b", maxBody+1))), httptest.NewRecorder()
	r.SetPathValue("batch", "1")
	if new(service).put(w, r); w.Code != http.StatusBadRequest ||
		!strings.Contains(w.Body.String(), "the limit is 16 MiB") {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

func TestPortInUseIsNotAnnounced(t *testing.T) {
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	cmd := exec.Command(os.Args[0], "-listen", other.Listener.Addr().String(), t.TempDir())
	cmd.Env = append(os.Environ(), asProgram+"=1")
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "listen tcp") || strings.Contains(string(out), "takes events") {
		t.Errorf("got %v: %s", err, out)
	}
}

func TestBadEventsAreRefusedByLineAndColumn(t *testing.T) {
	table, err := deltaskip.Create(t.Context(), &storetest.Mem{}, events, definition.Options{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	s := &service{table: table, rows: &deltaskip.Collector{Table: table, MaxRows: 1}}
	for _, tt := range []struct{ source, batch, line, want string }{
		{"s", "1", `{"value": 1}`, "line 2, column id: a value is required"},
		{"s", "1", `{"id": "b", "value": true}`, "line 2, column value: "},
		{"s", "1", `{"id": "b", "time": "noon"}`, "line 2, column time: expected RFC 3339"},
		{"s", "1", `{"id": "b", "time": 1769860800}`, "line 2, column time: expected RFC 3339"},
		{"s", "1", `{"id": "b", "time": "2026-01-31T12:00:00"}`, "line 2, column time: expected RFC 3339"},
		{"s", "1", `{"id": "b", "valeu": 1}`, "line 2, column valeu: the table has no such column"},
		{"s", "1", `{"id": "b"`, "line 2 is not a JSON object"},
		{"s", "1", "{\"id\": \"\xff\"}", "line 2 is not a JSON object in UTF-8"},
		{"s", "1", `{"id": "` + strings.Repeat("b", maxBody), "the limit is 16 MiB"},
		{"s", "first", "", "the number of the batch"},
		{"\xff", "1", "", "UTF-8"},
	} {
		r, w := httptest.NewRequest("PUT", "/", strings.NewReader(`{"id": "a"}`+"\n"+tt.line)), httptest.NewRecorder()
		r.SetPathValue("source", tt.source)
		r.SetPathValue("batch", tt.batch)
		if s.put(w, r); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("got %d %s, want %s", w.Code, w.Body, tt.want)
		}
	}
	if v := table.Head().Version; v != 0 {
		t.Errorf("the table is at version %d", v)
	}
}

func TestByteOrderMarkAndBlankLines(t *testing.T) {
	rows, err := parse(strings.NewReader("\ufeff" + `{"id": "a"}` + "\r\n\r\n \n" + `{"id": "b"}` + "\n\n"))
	if err != nil || rows[0].NumRows() != 2 || rows[0].Column(0).ValueStr(0) != "a" {
		t.Errorf("got %v, %v", rows, err)
	}
	if _, err := parse(strings.NewReader("\n\n{")); err == nil || !strings.HasPrefix(err.Error(), "line 3 ") {
		t.Errorf("blank lines don't count as lines: %v", err)
	}
}

func TestStopDoesNotWaitForTheDelay(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs signals")
	}
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // kills a service that hangs
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-listen", "127.0.0.1:0", "-delay", "24h", t.TempDir())
	cmd.Env = append(os.Environ(), asProgram+"=1")
	stderr, err := cmd.StderrPipe()
	must(err)
	must(cmd.Start())
	line, err := bufio.NewReader(stderr).ReadString('\n')
	must(err)
	_, url, _ := strings.Cut(strings.TrimSpace(line), "takes events on ")

	// The server sends "100 Continue" when the handler starts to read the body.
	trace := &httptrace.ClientTrace{Got100Continue: func() { _ = cmd.Process.Signal(os.Interrupt) }}
	r, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), "PUT", url+"/s/1",
		strings.NewReader(`{"id": "a"}`))
	must(err)
	r.Header.Set("Expect", "100-continue")
	answer, err := http.DefaultClient.Do(r)
	must(err)
	answer.Body.Close()
	if err := cmd.Wait(); err != nil || answer.StatusCode != http.StatusOK {
		t.Errorf("the service answered %s, and ended with %v", answer.Status, err)
	}
}
