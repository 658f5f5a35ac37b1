package main

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
)

// maxInDoubt is the most calls of one id whose subsets the model tries.
const maxInDoubt = 20

// readAdded returns the visits that were added to a table from createCounters. Each id must have exactly one row.
func readAdded(t testing.TB, table *deltaskip.Table, rows int64) visits {
	added := visits{}
	seen := make([]bool, rows)
	for c, err := range deltaskip.ScanRows[counter](t.Context(), table, deltaskip.Query{}) {
		check(t, err)
		if c.ID < 0 || c.ID >= rows || seen[c.ID] {
			t.Fatalf("the table has an extra row with id %d", c.ID)
		}
		seen[c.ID] = true
		if more := c.Visits - visitsBefore(c.ID); more != 0 {
			added[c.ID] = more
		}
	}
	if id := slices.Index(seen, false); id >= 0 {
		t.Fatalf("the table has no row with id %d", id)
	}
	return added
}

// compareRows checks that the added visits are those of all acknowledged calls, and of some whole calls in doubt.
func compareRows(added visits, calls []call) error {
	surplus := maps.Clone(added)
	var doubtful []visits
	for _, c := range calls {
		switch c.outcome {
		case acknowledged:
			subtract(surplus, c.visits)
		case inDoubt:
			doubtful = append(doubtful, c.visits)
		}
	}
	// A popular id has too many subsets of calls. The other ids of those calls decide most of them first.
	for len(doubtful) > 0 {
		id, candidates := rarestID(doubtful)
		if len(candidates) > maxInDoubt {
			return fmt.Errorf("can't check id %d: %d of its calls are in doubt", id, len(candidates))
		}
		applied, _ := subsetWithSum(candidates, id, surplus[id]) // without one, the surplus stays and is reported
		for _, more := range applied {
			subtract(surplus, more)
		}
		doubtful = slices.DeleteFunc(doubtful, func(more visits) bool { return more[id] != 0 })
	}
	maps.DeleteFunc(surplus, func(_, n int64) bool { return n == 0 })
	if len(surplus) == 0 {
		return nil
	}
	id := slices.Min(slices.Collect(maps.Keys(surplus)))
	return fmt.Errorf("%d rows differ from the calls; id %d is off by %d visits", len(surplus), id, surplus[id])
}

func subtract(from, more visits) {
	for id, n := range more {
		from[id] -= n
	}
}

// rarestID returns the id that the fewest calls have, and those calls.
func rarestID(calls []visits) (rarest int64, fewest []visits) {
	byID := map[int64][]visits{}
	for _, more := range calls {
		for id := range more {
			byID[id] = append(byID[id], more)
		}
	}
	for id, sharing := range byID {
		if fewest == nil || len(sharing) < len(fewest) {
			rarest = id
			fewest = sharing
		}
	}
	return rarest, fewest
}

// subsetWithSum returns calls whose visits of an id add up to a sum. Amounts are random, so only one subset does.
func subsetWithSum(calls []visits, id, sum int64) (subset []visits, found bool) {
	if sum <= 0 || len(calls) == 0 {
		return nil, sum == 0
	}
	first, rest := calls[0], calls[1:]
	if subset, found := subsetWithSum(rest, id, sum-first[id]); found {
		return append(subset, first), true
	}
	return subsetWithSum(rest, id, sum)
}

func TestModelFindsWrongRows(t *testing.T) {
	calls := []call{
		{visits: visits{1: 1, 2: 1}, outcome: acknowledged},
		{visits: visits{2: 10, 3: 10}, outcome: inDoubt},
		{visits: visits{2: 100, 3: 100}, outcome: inDoubt},
	}
	tests := []struct {
		name  string
		added visits
		right bool
	}{
		{name: "no call in doubt is applied", added: visits{1: 1, 2: 1}, right: true},
		{name: "one call in doubt is applied", added: visits{1: 1, 2: 101, 3: 100}, right: true},
		{name: "all calls are applied", added: visits{1: 1, 2: 111, 3: 110}, right: true},
		{name: "an acknowledged call is lost", added: visits{2: 10, 3: 10}},
		{name: "a visit is in the wrong row", added: visits{1: 1, 4: 1}},
		{name: "half a call in doubt is applied", added: visits{1: 1, 2: 1, 3: 10}},
		{name: "a call in doubt is applied twice", added: visits{1: 1, 2: 21, 3: 20}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if err := compareRows(tt.added, calls); (err == nil) != tt.right {
				t.Errorf("compareRows returned %v", err)
			}
		})
	}
}
