package conflict_test

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/txnfile"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestRecordedRaces compares mode Off with Delta's own conflict checker in races between all kinds of transactions,
// including the rebased actions. See testdata/README.md.
func TestRecordedRaces(t *testing.T) {
	data, err := os.ReadFile("testdata/races.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data) {
		var race struct {
			Table   []json.RawMessage // protocol and metaData at the version that the loser read
			Mark    *int64            // high-water mark of row ids, at the same version
			Txn     json.RawMessage
			Winners []struct {
				Modified int64 // milliseconds since 1970
				Actions  []json.RawMessage
			}
			Committed []json.RawMessage // the committed actions, if it could commit
			Conflict  string            // otherwise, the exception
			Winner    int64             // version of the winner that the exception is about
		}
		if err := json.Unmarshal(line, &race); err != nil {
			t.Fatal(err)
		}
		txn, err := txnfile.Parse(race.Txn)
		if err != nil {
			t.Fatal(err)
		}
		txn.RowIDHighWaterMark = race.Mark
		txn.Txns = map[string]*action.Txn{} // the log has only the winners
		for _, raw := range race.Table {
			a, err := action.Parse(raw)
			if err != nil {
				t.Fatal(err)
			}
			switch a := a.(type) {
			case *action.Protocol:
				txn.Protocol = a
			case *action.Metadata:
				txn.Metadata = a
			}
		}
		store := &storetest.Mem{}
		for i, w := range race.Winners {
			name := deltalog.CommitName(txn.ReadVersion + 1 + int64(i))
			if err := store.PutIfAbsent(context.Background(), name,
				bytes.Join(rawBytes(w.Actions), []byte("\n"))); err != nil {
				t.Fatal(err)
			}
			store.SetModTime(name, time.UnixMilli(w.Modified))
		}
		checker, err := conflict.NewChecker(deltalog.Open(store, deltalog.Options{}), conflict.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got, err := checker.Check(context.Background(), txn, conflict.Newest)
		switch {
		case err != nil:
			t.Errorf("%v\n%s", err, line)
		case race.Conflict != "":
			if got.Conflict == nil || got.Conflict.Kind.Exception() != race.Conflict ||
				got.Conflict.Winner.Version != race.Winner {
				t.Errorf("%v: %v, want %s with version %d\n%s",
					got.Outcome, got.Conflict, race.Conflict, race.Winner, line)
			}
		case got.Outcome != conflict.Clear:
			t.Errorf("%v, want a commit\n%s", got.Conflict, line)
		default:
			var actions [][]byte
			for _, a := range got.Actions {
				actions = append(actions, action.Append(nil, a))
			}
			if diff := cmp.Diff(decoded(t, rawBytes(race.Committed)), decoded(t, actions)); diff != "" {
				t.Errorf("rebased actions (-Delta's +ours):\n%s\n%s", diff, line)
			}
		}
	}
}

func rawBytes(list []json.RawMessage) (out [][]byte) {
	for _, raw := range list {
		out = append(out, raw)
	}
	return out
}

func decoded(t *testing.T, actions [][]byte) (list []map[string]any) {
	t.Helper()
	for _, a := range actions {
		var one map[string]any
		if err := json.Unmarshal(a, &one); err != nil {
			t.Fatal(err)
		}
		list = append(list, one)
	}
	return list
}
