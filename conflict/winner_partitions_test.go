package conflict

import (
	"context"
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

// A read that fails on a new partition would not have returned its rows, even if a later conjunct excludes the file.
func TestAnErrorOnANewPartitionIsAConflict(t *testing.T) {
	findNothing := func(context.Context, *action.Add, func(int64) bool) (int64, bool, error) { return 0, false, nil }
	for _, tt := range []struct {
		value      string // of the partition column k, as JSON
		conditions []string
		want       Outcome
	}{
		{`"x"`, []string{`k LIKE 'x!!' ESCAPE '!'`}, Clear},
		{`"x"`, []string{`k LIKE 'x!' ESCAPE '!'`}, Conflicting},
		{`"x"`, []string{`k ILIKE 'xA' ESCAPE 'a'`}, Conflicting},
		{`"x"`, []string{`'x' LIKE k ESCAPE '!'`}, Clear},
		{`"x!"`, []string{`'x' LIKE k ESCAPE '!'`}, Conflicting},
		{`"x"`, []string{`CAST(k AS INT) = 1`}, Conflicting},
		{`""`, []string{`CAST(k AS INT) = 1`}, Clear}, // an empty text is NULL
		{`""`, []string{`CAST(nvl2(k, '1', 'x') AS INT) = 1`}, Conflicting},
		{`null`, []string{`CAST(k AS INT) = 1`}, Clear},
		{`"x"`, []string{`k <> 'x' AND CAST(k AS INT) = 1`}, Clear},
		{`"x"`, []string{`k <> 'x' AND CAST(k AS INT) = 1`, `CAST(k AS INT) > 1`}, Conflicting},
	} {
		log := logOf(t, 2, []string{addTo(`{"k":` + tt.value + `}`)})
		for _, mode := range []Mode{Off, Stats, Exact} {
			txn := keyedBy(t, "string")
			for _, condition := range tt.conditions {
				txn.Reads = append(txn.Reads, Read{SQL: condition + " AND k > 'z'"})
			}
			if mode == Exact { // statistics keep the file, and its rows rule it out
				txn.Reads = append(txn.Reads, Read{SQL: "id = 5"})
				txn.FindRow = findNothing
			}
			result, err := checker(t, log, Options{Mode: mode}).Check(t.Context(), txn, Newest)
			if result.Outcome != tt.want {
				t.Errorf("%q on %s in mode %s: %s, %v", tt.conditions, tt.value, mode, result.Outcome, err)
			}
		}
	}
}

func TestADamagedAddEndsTheSearchForPartitions(t *testing.T) {
	w := mustParseWinner(t, 2, add("damaged", `"tags":7`), add("sound"))
	if _, err := w.parsed.distinctPartitions([]string{"k"}); err == nil || errors.As(err, new(*PanicError)) {
		t.Errorf("got %v, want an error about the add", err)
	}
}
