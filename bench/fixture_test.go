package bench

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// Environment variables of the checkpoint benchmarks.
const (
	addsVariable = "DELTASKIP_BENCH_ADDS" // number of adds in a checkpoint, such as 10000000
	dirVariable  = "DELTASKIP_BENCH_DIR"  // folder that keeps the checkpoints for later runs
	runVariable  = "DELTASKIP_BENCH_RUN"  // internal: see peakOf
	makeVariable = "DELTASKIP_BENCH_MAKE" // internal: see runMaker
)

func TestMain(m *testing.M) {
	if os.Getenv(runVariable) != "" {
		os.Exit(runMeasured(os.Args[1:]))
	}
	if os.Getenv(makeVariable) != "" {
		os.Exit(runMaker(os.Args[1:]))
	}
	flag.Parse()
	shortenBenchtime()
	code := m.Run()
	if fixtures.temporary {
		os.RemoveAll(fixtures.dir)
	}
	os.Exit(code)
}

// shortenBenchtime lowers the default of -benchtime with -short, so that the cases of BenchmarkPetabyte with
// -cpu 1,2 take about a minute.
func shortenBenchtime() {
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.benchtime" })
	if testing.Short() && !given {
		_ = flag.Set("test.benchtime", "200ms") // the value is valid
	}
}

// checkpointAdds returns the number of adds in the benchmarks' checkpoints.
func checkpointAdds(b *testing.B) int {
	text := os.Getenv(addsVariable)
	switch {
	case text == "" && testing.Short():
		return 20_000
	case text == "":
		return 1_000_000
	}
	n, err := strconv.Atoi(text)
	if err != nil || n <= 0 {
		b.Fatalf("%s=%s: give a number of adds", addsVariable, text)
	}
	return n
}

// fixtures are created by separate processes, so that they don't affect the memory of the measured process.
var fixtures struct {
	sync.Mutex
	dir       string
	temporary bool
	command   string // path of the command deltaskip
}

func fixtureDir(tb testing.TB) string {
	if fixtures.dir != "" {
		return fixtures.dir
	}
	if fixtures.dir = os.Getenv(dirVariable); fixtures.dir == "" {
		dir, err := os.MkdirTemp("", "deltaskip-bench-")
		if err != nil {
			tb.Fatal(err)
		}
		fixtures.dir, fixtures.temporary = dir, true
	}
	return fixtures.dir
}

// deltaskip builds the command and returns its path.
func deltaskip(tb testing.TB) string {
	tb.Helper()
	fixtures.Lock()
	defer fixtures.Unlock()
	if fixtures.command == "" {
		name := filepath.Join(fixtureDir(tb), "deltaskip")
		if out, err := exec.Command("go", "build", "-o", name, "../cmd/deltaskip").CombinedOutput(); err != nil {
			tb.Fatalf("building the command: %v\n%s", err, out)
		}
		fixtures.command = name
	}
	return fixtures.command
}

// fixture returns the folder of a table that deltaskip gen creates with the given flags.
func fixture(tb testing.TB, flags ...string) string {
	tb.Helper()
	command := deltaskip(tb)
	fixtures.Lock()
	defer fixtures.Unlock()
	dir := filepath.Join(fixtures.dir, strings.ReplaceAll(strings.TrimLeft(strings.Join(flags, "-"), "-"), "--", "_"))
	done := dir + ".complete"
	if _, err := os.Stat(done); err == nil {
		return dir
	}
	if err := os.RemoveAll(dir); err != nil { // left by an interrupted run
		tb.Fatal(err)
	}
	if out, err := exec.Command(command, append([]string{"gen", dir}, flags...)...).CombinedOutput(); err != nil {
		tb.Fatalf("gen: %v\n%s", err, out)
	}
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		tb.Fatal(err)
	}
	return dir
}

// openLog opens the log of a table. It is read by the given number of workers; 0 means one per processor.
func openLog(tb testing.TB, dir string, workers int) *deltalog.Log {
	tb.Helper()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { store.Close() })
	o := deltalog.Options{Workers: workers}
	o.Checkpoint.Workers = workers
	return deltalog.Open(store, o)
}

// peakOf runs a command and returns its peak resident set size in bytes. The number comes from the system's accounting
// for the waiting parent. It is 0 on systems without it.
//
// On Linux the peak of a new process starts at the resident set size of the process that forked it. This process may be
// large. So it starts its own program again, as a small process, and that process runs the command with runMeasured.
func peakOf(tb testing.TB, command ...string) int64 {
	tb.Helper()
	self, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	cmd := exec.Command(self, command...)
	cmd.Env = append(os.Environ(), runVariable+"=1")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%v: %v\n%s", command, err, &stderr)
	}
	peak, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	if err != nil {
		tb.Fatal(err)
	}
	return peak
}

// runMeasured runs a command and prints its peak resident set size in bytes.
func runMeasured(command []string) int {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println(maxResident(cmd.ProcessState))
	return 0
}

// TestPeakOf checks that the size of this process doesn't affect the result.
func TestPeakOf(t *testing.T) {
	big := make([]byte, 256<<20)
	for i := 0; i < len(big); i += os.Getpagesize() {
		big[i] = 1
	}
	peak := peakOf(t, "go", "version")
	if peakRSS() == 0 || peak == 0 {
		t.Skip("the system does not say")
	}
	if peak > 100<<20 || peakRSS() < 256<<20 || big[0] != 1 {
		t.Errorf("the command takes %d MiB, this process %d", peak>>20, peakRSS()>>20)
	}
}
