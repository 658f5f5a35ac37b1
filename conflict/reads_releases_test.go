package conflict

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/value/civil"
)

// For the partition value k, an expression has one value in Spark 4.3, another one in 4.1, and the third in neither.
// Invariant 1.
func TestPartitionsCountInBothReleases(t *testing.T) {
	for _, tt := range []struct{ column, k, sql, latest, former, neither string }{
		{"string", "é", "reverse(binary(k))", "X'A9C3'", "X'C3A9'", "X'C3'"},
		{"string", "za", "hex(translate(k, 'a', chr(0)))", "'7A00'", "'7A'", "'00'"},
		{"string", "😀1", "regexp_instr(k, '1')", "2", "3", "4"},
		{"timestamp", "2020-11-15T12:00:00Z", "unix_seconds(date_trunc('month', k))",
			"1604206800", "1604203200", "1604210400"},
	} {
		txn := keyedBy(t, tt.column)
		txn.Env.Zone, _ = civil.LoadZone("America/Havana")
		winner := mustParseWinner(t, 2, addTo(fmt.Sprintf(`{"k":%q}`, tt.k)))
		for sql, want := range map[string]Outcome{
			tt.sql + " = " + tt.latest:             Conflicting,
			tt.sql + " = " + tt.former:             Conflicting,
			tt.sql + " = " + tt.neither:            Clear,
			tt.sql + " NOT IN (" + tt.latest + ")": Conflicting,
			"NOT " + tt.sql + " <=> " + tt.former:  Conflicting,
			"NOT " + tt.sql + " <> " + tt.neither:  Clear,
		} {
			reads := map[string][]Read{
				"SQL":      {{SQL: sql}},
				"prepared": {mustPrepare(t, txn.Metadata, sql).With()},
			}
			for id := range allcases.Share(20, 100) {
				reads["many"] = append(reads["many"], Read{SQL: fmt.Sprintf("%s AND id = %d", sql, id)})
			}
			for name, list := range reads {
				txn.Reads = list
				for _, e := range []Engine{{}, {PartitionsOnly: true}, {ForeignReads: true}} {
					if r, err := e.Check(t.Context(), txn, winner); r.Outcome != want {
						t.Errorf("%s as %s: %s, %v", sql, name, r.Outcome, err)
					}
				}
			}
		}
	}
}
