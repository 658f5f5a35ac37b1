package conflict

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// Invariant 14.
func TestSummedCountsMeanWhatEachMemberMeant(t *testing.T) {
	const none = `"numTargetRowsInserted":"0","numTargetRowsUpdated":"0","numTargetRowsDeleted":"0"`
	type report struct{ operation, metrics string }
	reports := []report{
		{"MERGE", ``},
		{"MERGE", none},
		{"UPDATE", none},
		{"DELETE", none},
		{"MERGE", `"numTargetRowsInserted":1,"numTargetRowsUpdated":0,"numTargetRowsCopied":0`},
		{"MERGE", `"numTargetRowsUpdated":"0","numTargetRowsCopied":"00"`},
		{"MERGE", `"numTargetRowsCopied":"5"`},
		{"MERGE", `"num_target_rows_copied":5`},
		{"MERGE", `"numTargetRowsCopied":-1`},
		{"UPDATE", `"numCopiedRows":"0"`},
		{"UPDATE", `"num_copied_rows":0`},
	}
	play := func(t *testing.T, feed bool, pair ...report) {
		store := tableOf(t, `{"protocol":{"minReaderVersion":1,"minWriterVersion":4}}`,
			table(fmt.Sprint("delta.enableChangeDataFeed=", feed)))
		head := readTxn(t, store)
		conclusions := func(info *action.CommitInfo) [2]bool {
			s := operation.SummaryOf(info)
			return [2]bool{s.MergedNothing(), s.ReplacesRows(head.Protocol, head.Metadata)}
		}
		q := gathering(t, store, sharingChanges())
		want := map[string][2]bool{}
		for id, r := range pair {
			name := fmt.Sprint("m", id)
			txn := replacing(t, store, name, id)
			txn.CommitInfo.SetString("operation", r.operation)
			txn.CommitInfo.Set("operationMetrics", []byte("{"+r.metrics+"}"))
			want[name] = conclusions(txn.CommitInfo)
			q.submit(t.Context(), name, txn)
		}
		for name := range want {
			got := <-q.answers[name]
			if got.err != nil || conclusions(got.Written.Info) != want[name] {
				t.Errorf("feed %t, %v: readers misjudge %s: %v", feed, pair, name, got.err)
			}
		}
	}
	for _, one := range reports {
		for _, other := range reports {
			for _, feed := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) { play(t, feed, one, other) })
			}
		}
	}
}

func TestCountsAreSummedAsNumbersAndAsStrings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		q := gathering(t, store, sharingChanges())
		for id, metrics := range []string{`{"numRows":1,"timeMs":1,"numFiles":1}`, `{"numRows":"2","timeMs":1}`} {
			name := fmt.Sprint("m", id)
			txn := replacing(t, store, name, id)
			txn.CommitInfo.Set("operationMetrics", []byte(metrics))
			q.submit(t.Context(), name, txn)
		}
		got := <-q.answers["m0"]
		if got.err != nil || string(got.Written.Info.Get("operationMetrics")) != `{"numRows":"3"}` {
			t.Errorf("%v: %s", got.err, lines(t, store, 1))
		}
	})
}

func TestNoTextOfACommitIsTooLongForSpark(t *testing.T) {
	const limit = 20_000_000
	txn := readTxn(t, newTable(t), add("a"))
	txn.Describe("WRITE", "test")
	txn.CommitInfo.Set("operationParameters", []byte(`{"list":["`+strings.Repeat("x", limit)+`"],"n":1e400}`))
	result, err := Check(t.Context(), txn)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(result.Commit()); len(text) >= limit || !strings.Contains(text, `x..."],"n":1e400}`) {
		t.Errorf("the commit has %d bytes", len(text))
	}
	if len(txn.CommitInfo.Get("operationParameters")) < limit {
		t.Error("the caller's transaction has changed")
	}
}

// Readers trust statistics by their engine. No single version was read, because each change follows those before it.
func TestASharedVersionClaimsOnlyWhatHoldsForAllMembers(t *testing.T) {
	for other, want := range map[string]string{"one": "one", "another": "deltaskip"} {
		synctest.Test(t, func(t *testing.T) {
			store := newTable(t)
			q := gathering(t, store, sharingChanges())
			for id, engine := range []string{"one", other} {
				name := fmt.Sprint("m", id)
				txn := replacing(t, store, name, id)
				txn.CommitInfo.SetString("engineInfo", engine)
				q.submit(t.Context(), name, txn)
			}
			got := <-q.answers["m0"]
			if got.err != nil || got.Written.Info.EngineInfo() != want || got.Written.Info.ReadVersion() != nil {
				t.Errorf("%v: %s", got.err, lines(t, store, 1))
			}
		})
	}
}
