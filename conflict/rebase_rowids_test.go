package conflict

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

// A caller may have numbered a new file for an earlier attempt: wholly, in part, or not at all.
func TestNewRowsGetTheNextIDsWhateverTheCallerGave(t *testing.T) {
	const readMark = 19
	winners := []*Winner{
		mustParseWinner(t, 2, mark(24), add("v", stats(5), idsFrom(20, 2))),
		mustParseWinner(t, 3, mark(29), add("w", stats(5), idsFrom(25, 3))),
	}
	for _, base := range []*int64{nil, new(int64(readMark + 1)), new(int64(99))} {
		for _, version := range []*int64{nil, new(int64(2)), new(int64(9))} {
			for lost := range len(winners) + 1 {
				txn := trackingRace(readMark, add("n", stats(3))).transaction(t)
				given := first[*action.Add](txn.Actions)
				given.BaseRowID, given.DefaultRowCommitVersion = base, version
				result, err := Check(t.Context(), txn, winners[:lost]...)
				last := readMark + 5*lost
				got := string(result.Commit())
				if !strings.Contains(got, idsFrom(last+1, 2+lost)) || !strings.Contains(got, mark(last+3)) {
					t.Errorf("%s, after %d winners: %s, %v", describeRowIDs(given), lost, got, err)
				}
			}
		}
	}
}

func trackingRace(mark int64, loser ...string) race {
	return race{protocol: listing("deletionVectors", "rowTracking domainMetadata"), mark: &mark, loser: loser}
}

func TestWhichRowIDsAnAddKeeps(t *testing.T) {
	marked := add("f", stats(1), inlineVector, idsFrom(20, 1))
	for _, tt := range []struct {
		name  string
		loser []string
		want  string
	}{
		{"the id at the mark is old", []string{add("f", stats(1), idsFrom(19, 1))}, idsFrom(19, 1)},
		{"old ids need no statistics", []string{add("f", idsFrom(10, 1))}, idsFrom(10, 1)},
		{"old ids without a version", []string{add("f", stats(1), `"baseRowId":10`)}, idsFrom(10, 3)},
		{"old ids with the version of the attempt", []string{add("f", stats(1), idsFrom(10, 2))}, idsFrom(10, 3)},
		{"the remove shows that ids are old", []string{remove("f", idsFrom(20, 1)), marked}, idsFrom(20, 1)},
		{"the remove has other ids", []string{remove("f", idsFrom(10, 1)), marked}, idsFrom(30, 1)},
		{"the remove has no ids", []string{remove("f"), marked}, idsFrom(30, 1)},
	} {
		r := trackingRace(19, tt.loser...)
		r.winners = [][]string{{mark(29)}}
		result, err := checkRace(t, r, Off)
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		added := first[*action.Add](result.Actions)
		if got := string(action.Append(nil, added)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestRowIDsNeverOverflow(t *testing.T) {
	for rows, want := range map[int]string{2: "clear", 3: "run out of row ids", 4: "run out of row ids"} {
		txn := trackingRace(math.MaxInt64-4, add("a", stats(1)), add("b", stats(rows))).transaction(t)
		if got := outcomeOf(Check(t.Context(), txn)); !strings.Contains(got, want) {
			t.Errorf("%d rows: %s, want %s", rows, got, want)
		}
	}
}

func TestARemovedDomainIsNoMark(t *testing.T) {
	removed := text([]action.Action{&action.DomainMetadata{Domain: rowTrackingDomain, Removed: true}})
	r := trackingRace(19, add("n", stats(1)))
	r.winners = [][]string{{removed}}
	if got := outcome(t, r, Off); !strings.Contains(got, idsFrom(20, 3)) {
		t.Errorf("the winner removes it: %s", got)
	}
	result, err := Check(t.Context(), trackingRace(19, removed).transaction(t))
	if !strings.Contains(string(result.Commit()), removed) {
		t.Errorf("the transaction removes it: %s, %v", result.Commit(), err)
	}
}

// Invariant 4.
func TestTheNameOfABackfillExcusesNothing(t *testing.T) {
	again := add("f", ids(1, 9), noDataChange)
	for _, operation := range []string{backfillOperation, unbackfillOperation} {
		for other, want := range map[string]string{
			add("g", noDataChange):    "clear",
			add("g"):                  string(RangesOverlap),
			remove("g", noDataChange): string(RangesOverlap),
			changeDataLine:            string(RangesOverlap),
		} {
			winner := mustParseWinner(t, 2, infoLine(operation), again, other)
			txn := race{reads: where("id = 5")}.transaction(t)
			if got := outcomeOf(Check(t.Context(), txn, winner)); got != want {
				t.Errorf("%s with %s: %s, want %s", operation, other, got, want)
			}
		}
	}
}

func TestAnUnbackfillTakesTheFilesAsTheWinnerLeftThem(t *testing.T) {
	for _, given := range []string{idsFrom(0, 2), `"baseRowId":0`, `"defaultRowCommitVersion":2`} {
		r := trackingRace(19, infoLine(unbackfillOperation), add("f", noDataChange))
		r.table = table(propRowTrackingSuspended + "=true")
		r.winners = [][]string{{remove("f"), add("g", given)}}
		result, err := checkRace(t, r, Off)
		want := fmt.Sprint(infoLine(unbackfillOperation), "\n", add("g", noDataChange))
		if got := text(result.Actions); got != want {
			t.Errorf("%s: %s, %v", given, got, err)
		}
	}
}

func TestATagReplacesTagsThatAreNoObject(t *testing.T) {
	for _, heading := range []string{"WRITE", "WRITE, tags=null", `WRITE, tags={"a":"old"}`} {
		info := first[*action.CommitInfo](parse(t, infoLine(heading)))
		setTag(info, "a", "new")
		if got := string(info.Get("tags")); got != `{"a":"new"}` {
			t.Errorf("%s: the tags are %s", heading, got)
		}
	}
}

func TestRowIDsNeedOnlyTheWinnersMark(t *testing.T) {
	for name, added := range map[string]string{
		"an add without ids": add("w", stats(5)),
		"a damaged add":      add("w", `"baseRowId":"x"`),
	} {
		txn := trackingRace(19, infoLine("isBlindAppend=true"), add("n", stats(1))).transaction(t)
		result, err := Check(t.Context(), txn, mustParseWinner(t, 2, mark(29), added))
		if !strings.Contains(string(result.Commit()), idsFrom(30, 3)) {
			t.Errorf("%s: %s, %v", name, result.Commit(), err)
		}
	}
}

func TestATableWithoutRowTrackingIgnoresTheWinnersIDs(t *testing.T) {
	for name, winner := range map[string][]string{
		"a damaged mark": {domain(rowTrackingDomain, "{")},
		"a backfill":     {infoLine(backfillOperation), add("f", noDataChange, idsFrom(0, 2))},
	} {
		result, err := checkRace(t, race{loser: []string{remove("f")}, winners: [][]string{winner}}, Off)
		if !strings.Contains(text(result.Actions), remove("f")) {
			t.Errorf("%s: %s, %v", name, text(result.Actions), err)
		}
	}
}
