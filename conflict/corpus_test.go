package conflict_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/txnfile"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

// A scenario is what a txn.json contains about the right answers.
type scenario struct {
	IsolationLevel string
	Expected       map[string]struct {
		Outcome        string
		Version        int64
		Error          string
		ErrorClass     string
		WinningVersion int64
		CommitFile     string
		DeletedRows    map[string][]int64 // rowLevel: the rows that the files lack, by path
		Fallback       bool
	}
}

// open returns a log and the transaction in a folder of the corpora, completed with what it read of the table's state.
// The log is a copy in memory, because the files in the corpus don't have the times that they had as commits.
func open(t testing.TB, table, txnFile string) (*deltalog.Log, *conflict.Transaction) {
	t.Helper()
	return openEdited(t, table, txnFile, func(_ string, data []byte) []byte { return data })
}

// openEdited is like open, but passes the files of the log through edit.
func openEdited(
	t testing.TB, table, txnFile string, edit func(name string, data []byte) []byte,
) (*deltalog.Log, *conflict.Transaction) {
	t.Helper()
	store := &storetest.Mem{}
	err := fs.WalkDir(os.DirFS(table), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(table, name))
		if err != nil {
			return err
		}
		data = edit(name, data)
		if err := store.PutIfAbsent(context.Background(), name, data); err != nil {
			return err
		}
		if path.Dir(name) != deltalog.Dir || path.Ext(name) != ".json" {
			return nil
		}
		for a, err := range action.All(bytes.NewReader(data), 0) {
			if info, ok := a.(*action.CommitInfo); err == nil && ok && info.Timestamp() != nil {
				store.SetModTime(name, time.UnixMilli(*info.Timestamp()))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	log := deltalog.Open(store, deltalog.Options{})
	data, err := os.ReadFile(txnFile)
	if err != nil {
		t.Fatal(err)
	}
	txn, err := txnfile.Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := log.Snapshot(context.Background(), deltalog.SnapshotOptions{Version: &txn.ReadVersion})
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	if err := txn.ReadFrom(snapshot); err != nil {
		t.Fatal(err)
	}
	txn.Env.Zone = time.UTC // the zone in which Spark ran
	return log, txn
}

// An eventLog collects events.
type eventLog struct {
	mu     sync.Mutex
	events []conflict.Event
}

func (l *eventLog) Observe(_ context.Context, e conflict.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
}

func eventsOf[E conflict.Event](l *eventLog) (list []E) {
	for _, e := range l.events {
		if e, ok := e.(E); ok {
			list = append(list, e)
		}
	}
	return list
}

// TestConflictCorpus checks each scenario in each mode against what Delta-Spark did.
func TestConflictCorpus(t *testing.T) {
	dir := corpus.Dir(t, "conflicts")
	names, err := filepath.Glob(filepath.Join(dir, "*", "txn.json"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no scenarios in %s: %v", dir, err)
	}
	names = allcases.Sample(3, names)
	right, tighter := map[string]int{}, []string{}
	for _, name := range names {
		folder := filepath.Dir(name)
		t.Run(filepath.Base(folder), func(t *testing.T) {
			var s scenario
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal(data, &s); err != nil {
				t.Fatal(err)
			}
			log, txn := open(t, filepath.Join(folder, "table"), name)
			for mode, expected := range map[conflict.Mode]string{
				conflict.Off: "off", conflict.Stats: "skipping", conflict.Exact: "exact",
			} {
				want := s.Expected[expected]
				var events eventLog
				checker, err := conflict.NewChecker(log, conflict.Options{Mode: mode, Observer: &events})
				if err != nil {
					t.Fatal(err)
				}
				got, err := checker.Check(context.Background(), txn, conflict.Newest)
				switch {
				case want.Outcome == "error":
					if err == nil && got.Outcome != conflict.Conflicting {
						t.Errorf("%s: %v, want an error or a conflict", mode, got.Outcome)
						continue
					}
				case err != nil:
					t.Errorf("%s: %v", mode, err)
					continue
				case want.Outcome == "conflict" && got.Outcome == conflict.Clear && mode == conflict.Stats &&
					s.Expected["exact"].Outcome == "commit":
					tighter = append(tighter, filepath.Base(folder))
					sameActions(t, mode, folder, s.Expected["exact"].CommitFile, got)
				case want.Outcome == "conflict":
					if got.Outcome != conflict.Conflicting {
						t.Errorf("%s: %v, want %s", mode, got.Outcome, want.Error)
						continue
					}
					f := got.Conflict
					if f.Kind.Exception() != want.Error || f.ErrorClass() != want.ErrorClass ||
						f.Winner.Version != want.WinningVersion {
						t.Errorf("%s: %s %s at version %d, want %s %s at %d: %v", mode,
							f.Kind.Exception(), f.ErrorClass(), f.Winner.Version, want.Error, want.ErrorClass,
							want.WinningVersion, f)
						continue
					}
				default:
					if got.Outcome != conflict.Clear || got.Version != want.Version {
						t.Errorf("%s: %v as %d, want a commit as %d: %v",
							mode, got.Outcome, got.Version, want.Version, got.Conflict)
						continue
					}
					sameActions(t, mode, folder, want.CommitFile, got)
				}
				checkEvents(t, mode, &events, want.Fallback, got, s.Expected["off"].Outcome)
				right[expected]++
			}
		})
	}
	slices.Sort(tighter)
	t.Logf("right of %d: off %d, exact %d, skipping %d, of which %d commit where only exact does: %s",
		len(names), right["off"], right["exact"], right["skipping"], len(tighter), strings.Join(tighter, " "))
}

// TestEngineOnConflictCorpus asks an Engine about each scenario, with the winners as bytes. The answers must be those
// of a Checker, which the other tests compare with Delta's.
func TestEngineOnConflictCorpus(t *testing.T) {
	for _, name := range allcases.Sample(3, corpus.Glob(t, "conflicts", "*", "txn.json")) {
		table := filepath.Join(filepath.Dir(name), "table")
		t.Run(filepath.Base(filepath.Dir(name)), func(t *testing.T) {
			log, txn := open(t, table, name)
			if slices.ContainsFunc(txn.Actions, func(a action.Action) bool { return a.Name() == "txn" }) {
				sameAsCommitter(t, log, txn, winnersIn(t, table, txn.ReadVersion))
				return
			}
			winners := winnersIn(t, table, txn.ReadVersion)
			files := func(_ context.Context, name string) (conflict.File, error) {
				return os.Open(filepath.Join(table, name))
			}
			for _, way := range []struct {
				engine  conflict.Engine
				options conflict.Options
				byRows  bool
			}{
				{engine: conflict.Engine{PartitionsOnly: true}},
				{options: conflict.Options{Mode: conflict.Stats}},
				{engine: conflict.Engine{Open: files}, options: conflict.Options{Mode: conflict.Stats, RowLevel: true}},
				{engine: conflict.Engine{Open: files}, byRows: true},
			} {
				txn.ByRows = way.byRows
				checker, err := conflict.NewChecker(log, way.options)
				if err != nil {
					t.Fatal(err)
				}
				want, _ := checker.Check(t.Context(), txn, conflict.Newest)
				got, err := way.engine.Check(t.Context(), txn, winners...)
				if predicate.ErrorClass(err) == "CAST_INVALID_INPUT" { // id < 'abc'
					way.engine.ForeignReads = true
					got, _ = way.engine.Check(t.Context(), txn, winners...)
				}
				if diff := cmp.Diff(answerOf(want), answerOf(got)); diff != "" {
					t.Errorf("%+v (-Checker +Engine):\n%s", way, diff)
				}
				if diff := cmp.Diff(answerOf(got), answerOf(stepwise(t, way.engine, txn, winners))); diff != "" {
					t.Errorf("%+v (-Check +Resume):\n%s", way, diff)
				}
			}
		})
	}
}

// stepwise checks a transaction that loses to one winner after the other.
func stepwise(t *testing.T, e conflict.Engine, txn *conflict.Transaction, winners []*conflict.Winner) conflict.Result {
	r, _ := e.Check(t.Context(), txn) // the result has the error, too
	for _, w := range winners {
		if r.Outcome == conflict.Clear {
			r, _ = r.Resume(t.Context(), w)
		}
	}
	return r
}

// sameAsCommitter compares an Engine with a Committer. Unlike Delta and a Checker, both count the application ids that
// a transaction writes as read.
func sameAsCommitter(t *testing.T, log *deltalog.Log, txn *conflict.Transaction, winners []*conflict.Winner) {
	got, err := conflict.Engine{PartitionsOnly: true}.Check(t.Context(), txn, winners...)
	if err != nil {
		t.Fatal(err)
	}
	committer, err := conflict.NewCommitter(t.Context(), log, conflict.CommitOptions{SkipProbe: true})
	if err != nil {
		t.Fatal(err)
	}
	defer committer.Close()
	committed, err := committer.Commit(t.Context(), txn)
	want, _ := errors.AsType[*conflict.Conflict](err)
	if got.Version != committed.Version || want != nil && got.Conflict.Reason != want.Reason {
		t.Errorf("%s as version %d: %v; a Committer: version %d, %v",
			got.Outcome, got.Version, got.Conflict, committed.Version, err)
	}
}

// winnersIn parses the commits after a version of the table in a folder.
func winnersIn(t *testing.T, table string, after int64) (winners []*conflict.Winner) {
	for version := after + 1; ; version++ {
		data, err := os.ReadFile(filepath.Join(table, deltalog.CommitName(version)))
		if errors.Is(err, fs.ErrNotExist) {
			return winners
		}
		if err != nil {
			t.Fatal(err)
		}
		w, err := conflict.ParseWinner(version, data)
		if err != nil {
			t.Fatal(err)
		}
		winners = append(winners, w)
	}
}

// vectorNames finds the random names of files of deletion vectors.
var vectorNames = regexp.MustCompile(`"pathOrInlineDv":"[^"]*"`)

// answerOf returns what two checks of one race have in common.
func answerOf(r conflict.Result) []any {
	if r.Conflict != nil {
		r.Conflict.Winner.Timestamp = time.Time{} // it may be the time of the file
	}
	var vectors [][]byte
	for _, f := range r.Files {
		vectors = append(vectors, f.Data)
	}
	commit := vectorNames.ReplaceAllString(string(r.Commit()), "")
	return []any{r.Outcome, r.Version, r.Conflict, fmt.Sprint(r.Err), r.Counts, commit, vectors}
}

// TestOffDoesNotLookAtStatistics removes the statistics from every commit of every scenario. The answer of mode Off
// must stay exactly the same. (That it is Delta's answer is checked by [TestConflictCorpus].)
func TestOffDoesNotLookAtStatistics(t *testing.T) {
	names, err := filepath.Glob(filepath.Join(corpus.Dir(t, "conflicts"), "*", "txn.json"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	names = allcases.Sample(5, names)
	removed, outcomes := 0, map[conflict.Outcome]int{}
	strip := func(name string, data []byte) []byte {
		if !strings.HasSuffix(name, ".json") {
			return data
		}
		var out bytes.Buffer
		for line := range bytes.Lines(data) {
			var a map[string]map[string]json.RawMessage
			if err := json.Unmarshal(line, &a); err != nil || a["add"]["stats"] == nil {
				out.Write(line)
				continue
			}
			delete(a["add"], "stats")
			removed++
			if err := json.NewEncoder(&out).Encode(a); err != nil {
				t.Fatal(err)
			}
		}
		return out.Bytes()
	}
	answer := func(log *deltalog.Log, txn *conflict.Transaction) string {
		checker, err := conflict.NewChecker(log, conflict.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got, err := checker.Check(context.Background(), txn, conflict.Newest)
		outcomes[got.Outcome]++
		text := fmt.Sprintln(got.Outcome, got.Version, got.Conflict, err)
		for _, a := range got.Actions {
			text += string(action.Append(nil, a)) + "\n"
		}
		return text
	}
	for _, name := range names {
		table := filepath.Join(filepath.Dir(name), "table")
		with := answer(open(t, table, name))
		if without := answer(openEdited(t, table, name, strip)); with != without {
			t.Errorf("%s: with statistics\n%swithout\n%s", name, with, without)
		}
	}
	if removed == 0 || outcomes[conflict.Clear] == 0 || outcomes[conflict.Conflicting] == 0 {
		t.Errorf("%d statistics taken out, outcomes %v", removed, outcomes)
	}
	t.Logf("%d scenarios, %d statistics taken out, outcomes %v", len(names), removed, outcomes)
}

// TestRowLevelCorpus checks each scenario with deletion vectors, in mode Stats with RowLevel alone.
func TestRowLevelCorpus(t *testing.T) {
	names := corpus.Glob(t, "conflicts", "*", "txn.json")
	checked, merged := 0, 0
	for _, name := range allcases.Sample(4, names) {
		var s scenario
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(data, &s); err != nil {
			t.Fatal(err)
		}
		key := "rowLevel"
		want, ok := s.Expected[key]
		if !ok { // nothing to merge: the answer is that of mode Stats
			key = "skipping"
			want = s.Expected[key]
		}
		folder := filepath.Dir(name)
		t.Run(filepath.Base(folder), func(t *testing.T) {
			log, txn := open(t, filepath.Join(folder, "table"), name)
			checker, err := conflict.NewChecker(log, conflict.Options{Mode: conflict.Stats, RowLevel: true})
			if err != nil {
				t.Fatal(err)
			}
			got, err := checker.Check(context.Background(), txn, conflict.Newest)
			checked++
			switch {
			case want.Outcome == "error":
				if err == nil && got.Outcome != conflict.Conflicting {
					t.Errorf("%v, want an error or a conflict", got.Outcome)
				}
			case err != nil:
				t.Error(err)
			case key == "skipping" && want.Outcome == "conflict" && got.Outcome == conflict.Clear &&
				s.Expected["exact"].Outcome == "commit":
			case want.Outcome == "conflict":
				if got.Outcome != conflict.Conflicting {
					t.Fatalf("%v, want %s", got.Outcome, want.Error)
				}
				if s.IsolationLevel == "SnapshotIsolation" {
					want.Error = s.Expected["skipping"].Error // rowLevel was determined as if added files counted
				}
				if f := got.Conflict; f.Kind.Exception() != want.Error || f.Winner.Version != want.WinningVersion {
					t.Errorf("%s at version %d, want %s at %d: %v",
						f.Kind.Exception(), f.Winner.Version, want.Error, want.WinningVersion, f)
				}
			case got.Outcome != conflict.Clear || got.Version != want.Version:
				t.Errorf("%v as %d, want a commit as %d: %v", got.Outcome, got.Version, want.Version, got.Conflict)
			default:
				for path, rows := range want.DeletedRows {
					lacks(t, log, got, path, rows)
					merged++
				}
			}
		})
	}
	t.Logf("%d scenarios, %d files with merged vectors", checked, merged)
}

// lacks writes the vectors that a result asks for, and checks which rows a file then lacks.
func lacks(t *testing.T, log *deltalog.Log, got conflict.Result, path string, want []int64) {
	t.Helper()
	for _, f := range got.Files {
		if err := log.Store().PutIfAbsent(context.Background(), f.Path, f.Data); err != nil &&
			!errors.Is(err, logstore.ErrExists) {
			t.Fatal(err)
		}
	}
	for _, a := range got.Actions {
		if a, ok := a.(*action.Add); ok && a.Path == path {
			v, err := rows.Source{Table: log.Store()}.Vector(context.Background(), a.DeletionVector, -1)
			if err != nil {
				t.Fatal(err)
			}
			if rows := slices.Collect(v.All()); !slices.Equal(rows, want) {
				t.Errorf("%s lacks rows %v, want %v", path, rows, want)
			}
			return
		}
	}
	t.Errorf("%s is not among the adds", path)
}

// sameActions compares the rebased actions with those that Delta wrote, except for what differs from run to run.
func sameActions(t *testing.T, mode conflict.Mode, folder, file string, got conflict.Result) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(folder, file))
	if err != nil {
		t.Fatal(err)
	}
	var want []map[string]map[string]any
	if err := json.Unmarshal(data, &want); err != nil {
		t.Fatal(err)
	}
	var have []map[string]map[string]any
	for _, a := range got.Actions {
		var one map[string]map[string]any
		if err := json.Unmarshal(action.Append(nil, a), &one); err != nil {
			t.Fatal(err)
		}
		have = append(have, one)
	}
	for _, list := range [][]map[string]map[string]any{want, have} {
		for _, a := range list {
			if info := a["commitInfo"]; info != nil {
				// Each mode was recorded in a run of its own, so attribute numbers in predicates and times differ.
				for _, key := range []string{"txnId", "timestamp", "operationParameters"} {
					delete(info, key)
				}
				if file != "commit.off.json" {
					delete(info, "inCommitTimestamp")
				}
			}
		}
	}
	if diff := cmp.Diff(want, have); diff != "" {
		t.Errorf("%s: rebased actions (-Delta's +ours):\n%s", mode, diff)
	}
}

// checkEvents compares events with those that the outcomes require.
func checkEvents(t *testing.T, mode conflict.Mode, l *eventLog, fallback bool, got conflict.Result, off string) {
	t.Helper()
	fallbacks, removed := eventsOf[conflict.Fallback](l), eventsOf[conflict.NoConflict](l)
	if mode == conflict.Off {
		fallback = false
	}
	if (len(fallbacks) > 0) != fallback {
		t.Errorf("%s: fallback events %v, want some: %t", mode, fallbacks, fallback)
	}
	seen := map[int64]bool{}
	for _, e := range fallbacks {
		if seen[e.Winner] {
			t.Errorf("%s: two fallback events of winner %d", mode, e.Winner)
		}
		seen[e.Winner] = true
		if e.Class == "" || e.Message == "" {
			t.Errorf("%s: an empty fallback event: %+v", mode, e)
		}
	}
	for _, e := range removed {
		if seen[e.Winner] || got.Conflict != nil && got.Conflict.Winner.Version == e.Winner {
			t.Errorf("%s: noConflict of winner %d, which fell back or conflicts", mode, e.Winner)
		}
		if mode == conflict.Off || e.FilesSkipped == 0 || e.FilesSkipped > e.FilesConsidered {
			t.Errorf("%s: %+v", mode, e)
		}
	}
	if mode != conflict.Off && got.Outcome == conflict.Clear && (len(removed) > 0) != (off == "conflict") {
		t.Errorf("%s: noConflict events %v although mode off says %s", mode, removed, off)
	}
}

// TestBugCorpus checks the inputs that broke other implementations.
func TestBugCorpus(t *testing.T) {
	folders := corpus.Glob(t, "bugs", "*")
	var hard, precise, precision int
	for _, folder := range folders {
		data, err := os.ReadFile(filepath.Join(folder, "expected.json"))
		if err != nil {
			continue
		}
		var bug struct {
			Check  string
			Checks []struct{ Loser, Expected, ConflictType, Note string }
		}
		if err := json.Unmarshal(data, &bug); err != nil {
			t.Fatal(err)
		}
		if bug.Check != "conflict" {
			continue
		}
		for i, check := range bug.Checks {
			t.Run(fmt.Sprintf("%s/%d", filepath.Base(folder), i+1), func(t *testing.T) {
				log, txn := open(t, folder, txnOfBug(t, filepath.Join(folder, check.Loser)))
				checker, err := conflict.NewChecker(log, conflict.Options{Mode: conflict.Stats})
				if err != nil {
					t.Fatal(err)
				}
				got, err := checker.Check(context.Background(), txn, conflict.Newest)
				if err != nil {
					t.Fatal(err)
				}
				if check.Expected != "conflict" {
					precision++
					if got.Outcome == conflict.Clear {
						precise++
					} else {
						t.Logf("a conflict where there need be none (%s): %s %s",
							check.Expected, got.Conflict.Kind, got.Conflict.Reason)
					}
					return
				}
				hard++
				if got.Outcome != conflict.Conflicting {
					t.Fatalf("%v, want a conflict (%s)", got.Outcome, check.Note)
				}
				kind := strings.TrimSuffix(got.Conflict.Kind.Exception(), "Exception")
				if filepath.Base(folder) == "34-rearranging-winner" && kind == "ConcurrentAppend" {
					return // the corpus lists the kinds of a checker that recognizes compactions, see spec 4.3
				}
				if check.ConflictType != "" && !slices.Contains(strings.Split(check.ConflictType, "|"), kind) {
					t.Errorf("%s, want %s", kind, check.ConflictType)
				}
			})
		}
	}
	t.Logf("%d conflicts right, %d of %d others without a conflict", hard, precise, precision)
}

// txnOfBug rewrites a loser of the bug corpus as a transaction file. Its predicates are trees, with the SQL beside
// them.
func txnOfBug(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	var loser map[string]json.RawMessage
	if err := json.Unmarshal(data, &loser); err != nil {
		t.Fatal(err)
	}
	loser["readPredicates"] = loser["readPredicatesSql"]
	data, err = json.Marshal(loser)
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "txn.json")
	if err := os.WriteFile(out, data, 0o666); err != nil {
		t.Fatal(err)
	}
	return out
}
