package conflict

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestAnEngineReadsTheVectorsOfWinnersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const versions = 40
		m := newOneFileTable(t)
		var txns []*Transaction
		for id := range int64(versions + 1) {
			txns = append(txns, m.update(id))
		}
		sameRow := m.update(versions - 1)
		g := newGroup(t, m.store, sharingChanges())
		defer g.Close()
		for _, txn := range txns[:versions] {
			if _, err := g.Commit(t.Context(), txn); err != nil {
				t.Fatal(err)
			}
		}
		distant := storetest.Distant(m.store)
		engine := Engine{Open: OpenFrom(distant)}
		wrapping := Engine{Open: func(ctx context.Context, name string) (File, error) { return engine.Open(ctx, name) }}
		newWinners := func() []*Winner { // they remember the vectors that were read
			var winners []*Winner
			for v := int64(1); v <= versions; v++ {
				w, err := ParseWinner(v, []byte(strings.Join(lines(t, m.store, v), "\n")))
				if err != nil {
					t.Fatal(err)
				}
				winners = append(winners, w)
			}
			return winners
		}
		for txn, want := range map[*Transaction]Outcome{txns[versions]: Clear, sameRow: Conflicting} {
			var got Result
			trips, _ := distant.Trips(func() { got, _ = engine.Check(t.Context(), txn, newWinners()...) })
			if got.Outcome != want || trips > 4 {
				t.Errorf("%s after %d round trips, want %s: %v", got.Outcome, trips, want, got.Err)
			}
			trips, requests := distant.Trips(func() { got, _ = wrapping.Check(t.Context(), txn, newWinners()...) })
			if got.Outcome != want || trips != len(requests) {
				t.Errorf("with the caller's own Open: %s, %d requests in %d trips", got.Outcome, len(requests), trips)
			}
		}
	})
}
