package servicetest

import (
	"bytes"
	_ "embed" // for count.py
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
)

//go:embed count.py
var countPy string

// idsIn counts how many times each id is in the table.
func idsIn(t *testing.T, dir string) map[string]int {
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	times := map[string]int{}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(filepath.Join(dir, add.Path))
		if err != nil {
			t.Fatal(err)
		}
		mem := zeroed.Allocator(arrowtest.Allocator(t)) // Arrow's reader relies on zeros
		rows, err := pqarrow.ReadTable(t.Context(), f, nil, pqarrow.ArrowReadProperties{}, mem)
		if err != nil {
			t.Fatal(err)
		}
		for _, chunk := range rows.Column(rows.Schema().FieldIndices("id")[0]).Data().Chunks() {
			for i := range chunk.Len() {
				times[chunk.(*array.String).Value(i)]++
			}
		}
		rows.Release()
		f.Close()
	}
	t.Logf("version %d", s.Version)
	return times
}

// readByOthers counts the events with delta-rs and DuckDB.
func readByOthers(t *testing.T, dir string, events int) {
	python := os.Getenv("DELTASKIP_PYTHON")
	if python == "" && os.Getenv("CI") != "" {
		t.Fatal("DELTASKIP_PYTHON does not say which Python has delta-rs and DuckDB")
	}
	if python == "" {
		t.Log("NOT TESTED: whether delta-rs and DuckDB read the table. Set DELTASKIP_PYTHON to a Python with " +
			"checkpoint/testdata/requirements.txt.")
		return
	}
	compare(t, events, exec.Command(python, "-c", countPy, dir), "delta-rs", "DuckDB")
}

// Spark counts the events in a table with Spark, if spark/setup.sh has installed it. sparkDir is that folder, and
// settings are Spark's: NAME=VALUE.
func Spark(t *testing.T, sparkDir, table string, events int, settings ...string) {
	t.Helper()
	if cmd := sparkCommand(t, sparkDir, append([]string{table}, settings...)); cmd != nil {
		compare(t, events, cmd, "Spark")
	}
}

// SparkVersions reads versions of a table with [Spark]. want has the sorted values of the column id for each version.
func SparkVersions(t *testing.T, sparkDir, table string, want map[int64][]int64) {
	t.Helper()
	args, versions := []string{table}, slices.Sorted(maps.Keys(want))
	for _, version := range versions {
		args = append(args, fmt.Sprintf("--version=%d", version))
	}
	if cmd := sparkCommand(t, sparkDir, args); cmd != nil {
		if got := answer[map[int64][]int64](t, cmd); !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("Spark finds %v, want %v", got, want)
		}
		t.Logf("Spark has read the versions %v", versions)
	}
}

// sparkCommand returns the command that runs spark/count.py. It returns nil in short tests, and if Spark is not
// installed.
func sparkCommand(t *testing.T, sparkDir string, args []string) *exec.Cmd {
	t.Helper()
	jars := filepath.Join(sparkDir, ".jars")
	if _, err := os.Stat(jars); err != nil || testing.Short() {
		t.Log("NOT TESTED: whether Spark reads the table. Run spark/setup.sh, and the test without -short.")
		return nil
	}
	cmd := exec.Command(filepath.Join(sparkDir, ".venv", "bin", "python"),
		append([]string{"-B", filepath.Join(sparkDir, "count.py"), jars}, args...)...)
	cmd.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1")
	return cmd
}

// compare runs a program that prints, for each reader, how many events it found, and how many different ones.
func compare(t *testing.T, events int, program *exec.Cmd, readers ...string) {
	t.Helper()
	counts := answer[map[string][2]int](t, program)
	for _, reader := range readers {
		if found := counts[reader]; found != [2]int{events, events} {
			t.Errorf("%s finds %d events, %d of them different; want %d", reader, found[0], found[1], events)
		}
	}
	t.Logf("%v", counts)
}

// answer runs a program and parses the JSON that it prints.
func answer[T any](t *testing.T, program *exec.Cmd) (parsed T) {
	t.Helper()
	var stderr bytes.Buffer
	program.Stderr = &stderr
	out, err := program.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	if err := json.Unmarshal(out, &parsed); err != nil {
		t.Fatalf("%v in %q", err, out)
	}
	return parsed
}
