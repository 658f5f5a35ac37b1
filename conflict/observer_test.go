package conflict

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestObservers(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))
	var counters Counters
	store := newTable(t)
	commit := func(txn *Transaction, fault storetest.Fault) error { // by a committer that knows nothing of the others
		o := CommitOptions{
			Clock: fixedClock{time.UnixMilli(1)},
			Mode:  Stats, Observer: Observers(Log(log), &counters),
		}
		_, err := newCommitter(t, storetest.Faulty(store, storetest.OnCall(storetest.PutIfAbsent, 1, fault)), o).Commit(
			t.Context(), txn)
		return err
	}
	reader := func(sql string, lines ...string) *Transaction {
		txn := readTxn(t, store, lines...)
		txn.Reads = []Read{{SQL: sql}}
		return txn
	}
	skips, falls, loses := reader("id < 5", remove("f")), reader("id < 'abc'",
		remove("g")), reader("id > 5", remove("h"))
	if err := commit(readTxn(t, store, add("a", ids(10, 20))), storetest.Fail(errNetwork)); err != nil {
		t.Fatal(err)
	}
	if err := commit(skips, nil); err != nil {
		t.Fatal(err)
	}
	for _, txn := range []*Transaction{falls, loses} {
		if err := commit(txn, nil); err == nil {
			t.Fatal("no conflict")
		}
	}
	for name, tt := range map[string]struct{ got, want int64 }{
		"checks":      {counters.Checks.Load(), 5}, // two for the write that failed
		"conflicts":   {counters.Conflicts.Load(), 2},
		"appends":     {counters.OfKind(ConcurrentAppend), 2},
		"fallbacks":   {counters.Fallbacks.Load(), 1},
		"noConflicts": {counters.NoConflicts.Load(), 1},
		"skipped":     {counters.SkippedByStats.Load(), 1},
		"attempts":    {counters.Attempts.Load(), 6},
		"members":     {counters.Members.Load(), 2},
		"commits":     {counters.Commits.Load(), 2},
		"failed":      {counters.Failed.Load(), 2},
		"unknown":     {counters.Unknown.Load(), 0},
		"passed":      {counters.VersionsPassed.Load(), 1},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: %d, want %d", name, tt.got, tt.want)
		}
	}
	for _, says := range []string{
		"level=WARN msg=\"data skipping failed, falling back to partitions\"", "class=CAST_INVALID_INPUT",
		"level=INFO msg=\"no conflict, by data skipping\"", "filesSkipped=1", "level=WARN msg=conflict",
		"kind=ConcurrentAppendException reason=RANGES_OVERLAP",
		"level=INFO msg=committed", "level=DEBUG msg=\"commit attempt\"",
		"level=DEBUG msg=\"waiting to retry\"", "level=WARN msg=\"not committed\"",
	} {
		if !strings.Contains(out.String(), says) {
			t.Errorf("the log lacks %s:\n%s", says, out.String())
		}
	}
}
