package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
)

// deltaskip runs the command and returns what it printed and its exit code.
func deltaskip(t testing.TB, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(context.Background(), OpenLocal, args, &out, &errs)
	return out.String(), errs.String(), code
}

// TestSkippingCorpus holds `files --queries` to what Spark keeps and to what truly matches: matching ⊆ ours ⊆
// candidates.
func TestSkippingCorpus(t *testing.T) {
	dirs := corpus.Glob(t, "skipping", "*", "cases.jsonl")
	var cases, answered, tighter, errors int
	for i, file := range dirs {
		if !allcases.Includes(8, i) {
			continue
		}
		dir := filepath.Dir(file)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			expected := corpus.SkippingCases(t, file)
			out, stderr, code := deltaskip(t, "files", filepath.Join(dir, "table"), "--queries", file, "--nan-ordered")
			if anyFailed := strings.Contains(out, `"error":{`); (code == exitDone) == anyFailed {
				t.Fatalf("exit %d: %s", code, stderr)
			}
			dec := json.NewDecoder(strings.NewReader(out))
			for _, c := range expected {
				var got answerJSON
				if err := dec.Decode(&got); err != nil {
					t.Fatalf("%s: %v", c.ID, err)
				}
				if got.ID != c.ID {
					t.Fatalf("answer to %v where %s was asked", got.ID, c.ID)
				}
				cases++
				if c.Error != nil {
					errors++
					// Spark read clustered_plike with a setting that evaluates data predicates on statistics like
					// partition values, and so failed on predicates that fail on no row here.
					if got.Error == nil && filepath.Base(dir) != "clustered_plike" {
						t.Errorf("%s %s: no error, want %s", c.ID, c.Predicate, *c.Error)
					} else if got.Error != nil && got.Error.Class != *c.Error {
						t.Logf("%s %s: error %s where Spark says %s", c.ID, c.Predicate, got.Error.Class, *c.Error)
					}
					continue
				}
				if got.Error != nil {
					t.Errorf("%s %s: error %s: %s", c.ID, c.Predicate, got.Error.Class, got.Error.Message)
					continue
				}
				answered++
				// The nullCount of b in one file says that all of it is NULL, which is false. Spark happens not to ask
				// here.
				lie := filepath.Base(dir) == "malformed_b" && c.ID == "rand-004"
				if !lie && !slices.Contains(c.Tags, "false-stats") {
					if lost := without(c.Matching, got.Candidates); len(lost) > 0 {
						t.Errorf("%s UNSOUND %s: lost %v", c.ID, c.Predicate, lost)
					}
				}
				if strings.HasPrefix(filepath.Base(dir), "malformed_") {
					continue
				}
				if kept := without(got.Candidates, c.Candidates); len(kept) > 0 &&
					!slices.Contains(c.Tags, "spark-unsound") {
					t.Errorf("%s LOOSE %s: kept %d of %d files that Spark skips, such as %s",
						c.ID, c.Predicate, len(kept), len(got.Candidates), kept[0])
				}
				if len(got.Candidates) < len(c.Candidates) {
					tighter++
				}
			}
		})
	}
	t.Logf("%d cases: %d answered, %d errors as in Spark, fewer files than Spark in %d",
		cases, answered, errors, tighter)
}

// without returns the members of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// An expectation is one mode's outcome of a scenario of the conflicts corpus.
type expectation struct {
	Outcome string `json:"outcome"`
	Version int64  `json:"version"`
	Error   string `json:"error"`
}

// TestConflictsCorpus holds `check --txn` to the outcome and the error class of every race.
func TestConflictsCorpus(t *testing.T) {
	files := allcases.Sample(8, corpus.Glob(t, "conflicts", "*", "txn.json"))
	for _, mode := range []struct {
		flag, key string
		more      []string
	}{
		{"off", "off", nil}, {"stats", "skipping", nil}, {"exact", "exact", nil}, {"stats", "rowLevel",
			[]string{"--row-level"}},
	} {
		t.Run(mode.key, func(t *testing.T) {
			tighter := 0
			for _, file := range files {
				name := filepath.Base(filepath.Dir(file))
				var scenario struct {
					IsolationLevel string                 `json:"isolationLevel"`
					Expected       map[string]expectation `json:"expected"`
				}
				data, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				if err := json.Unmarshal(data, &scenario); err != nil {
					t.Fatal(err)
				}
				want, ok := scenario.Expected[mode.key]
				if !ok {
					continue // without deletion vectors there is no row level
				}
				if mode.key == "rowLevel" && scenario.IsolationLevel == "SnapshotIsolation" {
					want.Error = scenario.Expected["skipping"].Error // it was worked out as if added files counted
				}
				args := []string{
					"check", filepath.Join(filepath.Dir(file), "table"), "--txn", file, "--mode", mode.flag,
					"--format", "json",
				}
				out, stderr, code := deltaskip(t, append(args, mode.more...)...)
				var got struct {
					Outcome string `json:"outcome"`
					Version int64  `json:"version"`
					Error   string `json:"error"`
				}
				if err := json.Unmarshal([]byte(out), &got); err != nil {
					t.Errorf("%s: exit %d, %v, %s", name, code, err, stderr)
					continue
				}
				switch {
				case want.Outcome == "error":
					if got.Outcome == "commit" {
						t.Errorf("%s: committed where the predicate cannot be evaluated", name)
					}
				case got.Outcome == want.Outcome:
					if got.Outcome == "conflict" && got.Error != want.Error {
						t.Errorf("%s: %s, want %s", name, got.Error, want.Error)
					}
					if got.Outcome == "commit" && got.Version != want.Version {
						t.Errorf("%s: version %d, want %d", name, got.Version, want.Version)
					}
				case mode.key == "skipping" && got.Outcome == "commit" &&
					scenario.Expected["exact"].Outcome == "commit":
					tighter++
				default:
					t.Errorf("%s: %s %s, want %s %s", name, got.Outcome, got.Error, want.Outcome, want.Error)
				}
				if wantCode := map[string]int{
					"commit": exitDone, "conflict": exitConflict, "error": exitError,
				}[got.Outcome]; code != wantCode {
					t.Errorf("%s: exit %d for the outcome %s", name, code, got.Outcome)
				}
			}
			t.Logf("%d scenarios, %d committed that only rows clear in Spark", len(files), tighter)
		})
	}
}

// TestGoldenCorpus holds `snapshot` to the snapshots of other projects' test tables, or to their refusal.
func TestGoldenCorpus(t *testing.T) {
	dir := corpus.Dir(t, "golden")
	files, err := filepath.Glob(filepath.Join(dir, "expected", "*", "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	equal, refused := 0, 0
	for _, file := range files {
		source, name := filepath.Base(filepath.Dir(file)), strings.TrimSuffix(filepath.Base(file), ".json")
		name, version, _ := strings.Cut(name, "@")
		t.Run(source+"/"+name+"@"+version, func(t *testing.T) {
			var want struct {
				Version          int64
				NumFiles         int
				PartitionColumns []string
				Configuration    map[string]string
				Error            *string
				Files            []struct {
					Path            string
					PartitionValues map[string]*string
					Size            int64
					StatsRaw        *string
					DV              *action.DeletionVector
				}
			}
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal(data, &want); err != nil {
				t.Fatal(err)
			}
			args := []string{"snapshot", filepath.Join(dir, source, name), "--format", "json"}
			if version != "" {
				args = append(args, "--version", version)
			}
			out, stderr, code := deltaskip(t, args...)
			if want.Error != nil {
				if code != exitError || strings.Count(stderr, "\n") != 1 {
					t.Errorf("exit %d, %q, want the refusal %s", code, stderr, *want.Error)
				}
				refused++
				return
			}
			if code != exitDone {
				t.Fatalf("exit %d: %s", code, stderr)
			}
			var got struct {
				Version  int64
				NumFiles int
				Metadata struct {
					PartitionColumns []string
					Configuration    map[string]string
				}
				Files []diagnose.FileJSON
			}
			if err := json.Unmarshal([]byte(out), &got); err != nil {
				t.Fatal(err)
			}
			if got.Version != want.Version || got.NumFiles != want.NumFiles || len(got.Files) != len(want.Files) {
				t.Fatalf("version %d, %d files, want version %d, %d files",
					got.Version, got.NumFiles, want.Version, want.NumFiles)
			}
			if !slices.Equal(got.Metadata.PartitionColumns, want.PartitionColumns) ||
				!maps.Equal(got.Metadata.Configuration, want.Configuration) {
				t.Errorf("metadata %+v", got.Metadata)
			}
			for i, w := range want.Files {
				g := got.Files[i]
				if g.Path != w.Path || g.Size != w.Size || !reflect.DeepEqual(g.PartitionValues, w.PartitionValues) ||
					!reflect.DeepEqual(g.DeletionVector, w.DV) {
					t.Errorf("file %+v, want %+v", g, w)
				}
				if w.StatsRaw != nil && (g.Stats == nil || *g.Stats != *w.StatsRaw) {
					t.Errorf("%s: statistics %v, want %s", w.Path, g.Stats, *w.StatsRaw)
				}
			}
			equal++
		})
	}
	t.Logf("%d snapshots equal, %d refused", equal, refused)
}

// run executes a command line without a terminal, and returns the exit code.
func run(ctx context.Context, open base.OpenStore, args []string, stdout, stderr io.Writer) int {
	return execute(ctx, base.NewApp(open, OpenLocalInCatalog, nil, stdout, stderr), args)
}
