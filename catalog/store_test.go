package catalog

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
)

// onPost returns a plan that plays faults for the first changes of a table, in this order.
func onPost(faults ...ucserver.Fault) func(*http.Request) ucserver.Fault {
	next := make(chan ucserver.Fault, len(faults))
	for _, f := range faults {
		next <- f
	}
	return func(r *http.Request) ucserver.Fault {
		if r.Method != http.MethodPost {
			return ucserver.None
		}
		select {
		case f := <-next:
			return f
		default:
			return ucserver.None
		}
	}
}

// Invariant 4. The server fails the test if a version is reported too early.
func TestCommitIsPublishedAndReported(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	server.Requests()
	for v := range int64(12) { // more than may be unpublished
		if err := put(s, v+1, string(rune('a'+v))); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wantVersions(t, folder, 12)
	if table.Unpublished() != 0 || table.Latest() != 12 {
		t.Errorf("%d commits up to %d are unpublished", table.Unpublished(), table.Latest())
	}
}

func TestTakenVersionExists(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	table.Commit(add("theirs"))
	wantError(t, put(s, 1, "late"), logstore.ErrExists)
	if holds(t, s, 1, "late") {
		t.Error("the loser is in the log")
	}
	wantError(t, put(s, 1, "again"), logstore.ErrExists)
	if err := put(s, 2, "next"); err != nil {
		t.Error(err)
	}
	wantVersions(t, s, 2)
}

// Invariants 3 and 5. Files in the folder are no commits, and staged files aren't either.
func TestLogHasOnlyWhatTheCatalogAccepted(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	table.Commit(add("theirs"))
	for _, name := range []string{
		deltalog.CommitName(2), "_delta_log/00000000000000000007.checkpoint.parquet",
		"_delta_log/00000000000000000002.crc",
	} {
		if err := folder.PutIfAbsent(ctx, name, text("foreign", 1)); err != nil {
			t.Fatal(err)
		}
	}
	wantVersions(t, s, 1)
	for e := range s.List(ctx, deltalog.Dir, "") {
		if !strings.HasSuffix(e.Name, ".json") {
			t.Errorf("%s is listed", e.Name)
		}
	}
	if _, _, err := s.Get(ctx, deltalog.CommitName(2), 1<<20); err == nil {
		t.Error("a file that the catalog hasn't accepted can be read as a commit")
	}
	// A published file counts only if the catalog has forgotten the staged one.
	if err := folder.PutIfAbsent(ctx, deltalog.CommitName(1), text("forged", 1)); err != nil {
		t.Fatal(err)
	}
	if holds(t, s, 1, "forged") {
		t.Error("the published file took precedence over the catalog's")
	}
	if _, err := s.Publish(ctx); err == nil {
		t.Error("a forged commit was taken for a published one")
	}
	if table.Unpublished() != 1 {
		t.Error("a forged commit was reported as published")
	}
}

// An entry stays the same while its commit is published, reported and forgotten.
func TestEntriesAreStable(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	if err := put(s, 1, "own"); err != nil {
		t.Fatal(err)
	}
	entries := func() (all []logstore.Entry) {
		for e, err := range s.List(ctx, deltalog.Dir, deltalog.CommitName(0)) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, e)
		}
		_, e, err := s.Get(ctx, deltalog.CommitName(1), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		return append(all, e)
	}
	before := entries()
	if _, err := s.Publish(ctx); err != nil {
		t.Fatal(err)
	}
	if err := s.publisher.report(ctx); err != nil {
		t.Fatal(err)
	}
	after := entries()
	if len(before) != 2 || len(after) != 2 || before[0] != before[1] || before[0] != after[0] || before[0] != after[1] {
		t.Errorf("before %+v, after %+v", before, after)
	}
}

// Invariant 2. Without an answer, the outcome is unknown. Trying the same commit again decides it, and writes nothing
// twice.
func TestLostAnswers(t *testing.T) {
	for name, fault := range map[string]ucserver.Fault{
		"request lost": ucserver.Drop, "answer lost": ucserver.Lose, "late": ucserver.Late,
		"500 without an effect": ucserver.FailBefore,
		"500 with an effect":    ucserver.FailAfter, "answer garbled": ucserver.Garble,
	} {
		for _, strict := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				server := ucserver.New(t)
				server.Strict = strict
				server.Plan = onPost(fault)
				table, folder := newTable(t, server)
				s := open(t, client(t, server, ClientOptions{}), folder)
				wantError(t, put(s, 1, "own"), logstore.ErrOutcomeUnknown)
				if err := put(s, 1, "own"); err != nil {
					wantError(t, err, logstore.ErrExists)
				}
				if !holds(t, s, 1, "own") {
					t.Error("the commit is lost")
				}
				if err := put(s, 2, "next"); err != nil {
					t.Error(err)
				}
				if err := s.Close(); err != nil {
					t.Error(err)
				}
				wantVersions(t, folder, 2)
				if table.Unpublished() != 0 {
					t.Error("commits stay unpublished")
				}
			})
		}
	}
}

// A commit is published, too, if its committer only learns from the log that it was accepted.
func TestCommitWithoutAnAnswerIsPublished(t *testing.T) {
	server := ucserver.New(t)
	server.Plan = onPost(ucserver.Lose)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	wantError(t, put(s, 1, "own"), logstore.ErrOutcomeUnknown)
	if !holds(t, s, 1, "own") {
		t.Error("the commit is lost")
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if table.Unpublished() != 0 {
		t.Error("the commit stays unpublished")
	}
}

func TestThrottledCommitIsSentAgain(t *testing.T) {
	server := ucserver.New(t)
	server.Plan = onPost(ucserver.Throttle, ucserver.Throttle)
	_, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	if err := put(s, 1, "own"); err != nil {
		t.Fatal(err)
	}
}

// Another writer that never publishes doesn't stop this one.
func TestUnpublishedCommitsOfOthersArePublished(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	for range 10 {
		table.Commit(add("theirs"))
	}
	if err := put(s, 11, "own"); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wantVersions(t, folder, 11)
	if table.Unpublished() != 0 {
		t.Errorf("%d commits are unpublished", table.Unpublished())
	}
}

func TestTableUnderAnotherIDIsRefused(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	newTable(t, server)
	wantError(t, put(s, 1, "own"), ErrReplaced)
	for _, err := range s.List(ctx, deltalog.Dir, "") {
		wantError(t, err, ErrReplaced)
	}
	server.Drop(name0)
	wantError(t, put(s, 1, "own"), ErrNotFound)
}

func TestMissingCommitIsDamage(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	if err := put(s, 1, "own"); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := folder.Delete(ctx, deltalog.CommitName(1)); err != nil {
		t.Fatal(err)
	}
	s = open(t, client(t, server, ClientOptions{}), folder)
	for _, err := range s.List(ctx, deltalog.Dir, "") {
		wantError(t, err, ErrDamaged)
	}
}

// Invariant 4. A file that some other program has written under the name of an accepted commit may well have its size.
func TestForgedCommitOfTheSameSizeIsNotReported(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	table.Commit(add("theirs"))
	accepted, _, err := s.Get(ctx, deltalog.CommitName(1), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	if err := folder.PutIfAbsent(ctx, deltalog.CommitName(1),
		bytes.Replace(accepted, []byte("theirs"), []byte("forged"), 1)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Publish(ctx); err == nil {
		t.Error("a forged commit was taken for a published one")
	}
	s.Close()
	if table.Unpublished() != 1 {
		t.Error("a forged commit was reported as published, and the catalog has forgotten the accepted one")
	}
}

// The catalog may accept a commit and then answer as if the table were an ordinary one.
func TestAnswerWithoutPropertiesIsNoOutcome(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		recorded := httptest.NewRecorder()
		server.ServeHTTP(recorded, r)
		text := recorded.Body.String()
		if r.Method == http.MethodPost {
			text = strings.NewReplacer("delta.feature.catalogManaged",
				"other", "latest-table-version", "other").Replace(text)
		}
		w.WriteHeader(recorded.Code)
		fmt.Fprint(w, text)
	}))
	defer proxy.Close()
	c, err := NewClient(proxy.URL, ClientOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.o.HTTP.CloseIdleConnections)
	s := open(t, c, folder)
	wantError(t, put(s, 1, "own"), logstore.ErrOutcomeUnknown)
	if !holds(t, s, 1, "own") {
		t.Error("the accepted commit isn't in the log")
	}
}

func TestClosedStoreHidesNoCommit(t *testing.T) {
	server := ucserver.New(t)
	table, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	for want := 2; want <= 3; want++ { // the store is closed in the first loop, and before the second
		table.Commit(add("theirs"))
		var listed int
		var failure error
		for e, err := range s.List(t.Context(), deltalog.Dir, "") {
			s.Close()
			failure = err
			if strings.HasSuffix(e.Name, ".json") {
				listed++
			}
		}
		if failure == nil && listed != want {
			t.Errorf("%d commits and no error, want %d", listed, want)
		}
	}
	if err := put(s, 3, "own"); (err == nil) != (table.Latest() == 3) {
		t.Errorf("the newest version is %d, and committing version 3 gave: %v", table.Latest(), err)
	}
}
