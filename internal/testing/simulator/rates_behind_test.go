package simulator

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// A distant writer starves beside a busy one if the log grows faster than its checks get on. So it reads the files of
// many winners at once, and asks its rivals to wait before a long check is over. Nothing races here, so the round trips
// can be counted.
func TestCatchingUp(t *testing.T) {
	const (
		trip    = 300 * time.Millisecond
		winners = 40
		// Both count from the write that loses. A claim after the check takes 8 round trips, and reading the files one
		// by one adds one for each winner.
		maxTripsToClaim  = 6
		maxTripsToCommit = 16
	)
	synctest.Test(t, func(t *testing.T) {
		b := newVisits(t, false)
		rival := openVisits(t, b.Store(bucket.Line{}), nil)
		contested := deltalog.CommitName(rival.Head().Version + 1)
		lostAt := sync.OnceValue(func() time.Time {
			for i := range int64(winners) {
				rows := []visitRow{{ID: i}, {ID: fleetRows - 1 - i}} // statistics can't exclude the keys in between
				if _, err := deltaskip.UpsertRows(t.Context(), rival, rows, "id"); err != nil {
					t.Error(err)
				}
			}
			return time.Now()
		})
		claimedAt := sync.OnceValue(time.Now)
		line := bucket.Line{Trip: trip, Timing: bucket.Exact}
		line.Sent = func(op bucket.Op, name string, _ int64) {
			switch {
			case op == bucket.PutIfAbsent && name == contested:
				lostAt()
			case strings.HasPrefix(name, claims.Dir+"/"):
				claimedAt()
			}
		}
		if err := countVisit(t.Context(), openVisits(t, b.Store(line), nil), fleetRows/2); err != nil {
			t.Fatal(err)
		}

		toClaim := int(claimedAt().Sub(lostAt()) / trip)
		toCommit := int(time.Since(lostAt()) / trip)
		t.Logf("%d round trips until the claim, %d until the commit", toClaim, toCommit)
		if toClaim > maxTripsToClaim || toCommit > maxTripsToCommit {
			t.Errorf("out of bounds: want at most %d and %d", maxTripsToClaim, maxTripsToCommit)
		}
	})
}
