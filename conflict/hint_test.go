package conflict

import (
	"strings"
	"testing"
)

func TestHintNamesTheStatisticThatIsMissing(t *testing.T) {
	stats := `"stats":"{\"numRecords\":2,\"minValues\":{\"id\":8},\"maxValues\":{\"id\":9}}"`
	r, err := Check(t.Context(), readsOnly(t, "", Read{SQL: "id < 5"}), mustParseWinner(t, 2, add("w", stats)))
	if r.Conflict == nil || !strings.Contains(r.Conflict.Hint(), "nullCount") {
		t.Errorf("%v, %v", r.Conflict, err)
	}
}

// A remedy that works for one engine can be refused by another, so each hint about an added file has to name the
// writers that it helps.
func TestHintsNameTheWritersTheyHelp(t *testing.T) {
	for _, reason := range []Reason{
		WholeTableRead, UnpartitionedTable, PartitionsOverlap, PredicateNotUsable, RangesOverlap,
	} {
		if hint := (&Conflict{Kind: ConcurrentAppend, Reason: reason}).Hint(); !strings.Contains(hint,
			"Delta on Spark") {
			t.Errorf("%s: the hint doesn't say what helps Delta on Spark: %s", reason, hint)
		}
	}
	blind := &Conflict{
		Kind: ConcurrentAppend, Reason: RangesOverlap, Winner: WinnerInfo{BlindAppend: true},
		Isolation: Isolation{Level: Serializable},
	}
	if hint := blind.Hint(); !strings.Contains(hint, "Delta on Spark rejects it") {
		t.Errorf("the hint recommends an isolation level that Delta on Spark refuses: %s", hint)
	}
}
