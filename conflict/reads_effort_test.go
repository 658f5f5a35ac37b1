package conflict

import (
	"context"
	"testing"

	"github.com/deltaskip/deltaskip/internal/run/effort"
)

// Binding and compiling the reads is most of the work of a check whose winners are cached. So each read is bound once,
// and the reads are compiled once, whatever the check goes on to ask.
func TestReadsAreBoundAndCompiledOncePerCheck(t *testing.T) {
	const sql = "p = 1 AND id < 1000 AND id + 1 > 5"
	for _, tt := range []struct {
		name                   string
		mode                   Mode
		sql                    string
		winner                 string
		outcome                Outcome
		bindings, compilations int64
	}{
		{"off", Off, sql, inPartition(1, "w", ids(2000, 3000)), Conflicting, 1, 1},
		{"stats, no file matches", Stats, sql, inPartition(1, "w", ids(2000, 3000)), Clear, 1, 1},
		{"stats, a file may match", Stats, sql, inPartition(1, "w", ids(0, 3000)), Conflicting, 1, 1},
		{"stats, no conjunct excludes files", Stats, "p = 1 AND rand() > 0.5", inPartition(1, "w", ids(0, 3000)),
			Conflicting, 1, 1},
		{"exact, the file can't be read", Exact, sql, inPartition(1, "w", ids(0, 3000)), Conflicting, 1, 1},
		// Delta's own question is another one, and only needed if statistics fail.
		{"statistics fail", Stats, "p = 2 AND missing < 5", inPartition(1, "w", ids(0, 3000)), Clear, 2, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := race{
				table: partitionedTable(), loser: []string{remove("f"), add("n")},
				reads: func(txn *Transaction) { txn.Reads = []Read{{SQL: tt.sql}} },
			}
			c := checker(t, logOf(t, 2, []string{tt.winner}), Options{Mode: tt.mode})
			txn := r.transaction(t)
			// The first check on a table may also plan a template, which later checks share.
			if _, err := c.Check(context.Background(), txn, Newest); err != nil {
				t.Fatal(err)
			}
			bindings, compilations := effort.Bindings.Load(), effort.Compilations.Load()
			result, err := c.Check(context.Background(), txn, Newest)
			if err != nil {
				t.Fatal(err)
			}
			bindings, compilations = effort.Bindings.Load()-bindings, effort.Compilations.Load()-compilations
			if result.Outcome != tt.outcome {
				t.Errorf("%s, want %s: %+v", result.Outcome, tt.outcome, result.Conflict)
			}
			if bindings != tt.bindings || compilations != tt.compilations {
				t.Errorf("%d bindings and %d compilations, want %d and %d",
					bindings, compilations, tt.bindings, tt.compilations)
			}
		})
	}
}

// A read with a syntax error may have seen any file. It doesn't prevent the other reads from being explained.
func TestReadsWithASyntaxError(t *testing.T) {
	r := race{
		table: partitionedTable(), loser: []string{remove("f"), add("n")},
		winners: [][]string{{inPartition(1, "w", ids(0, 3000))}},
		reads:   func(txn *Transaction) { txn.Reads = []Read{{SQL: "p = 2"}, {SQL: "id <"}} },
	}
	for mode, reason := range map[Mode]Reason{Off: PartitionsOverlap, Stats: SkippingFailed} {
		c := checker(t, logOf(t, 2, r.winners...), Options{Mode: mode})
		result, err := c.Check(context.Background(), r.transaction(t), Newest)
		if err != nil || result.Outcome != Conflicting || result.Conflict.Reason != reason ||
			result.Conflict.Read != 1 {
			t.Errorf("%s: %+v, %v", mode, result.Conflict, err)
		}
		e, err := c.Explain(context.Background(), r.transaction(t), Newest)
		if err != nil || len(e.Unusable) != 1 || e.Unusable[0].Read != 1 || e.Unusable[0].Conjunct != "id <" {
			t.Errorf("%s: %+v, %v", mode, e, err)
		}
	}
}
