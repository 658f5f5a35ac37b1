package compaction

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestACommitAfterCloseStartsNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := Deferral{Expired: func() { t.Error("expired after Close") }}
		if d.Ended(1, 1) {
			t.Fatal("the poll isn't deferred")
		}
		d.Close()
		d.Ended(2, 2)
		time.Sleep(2 * maxDeferral)
	})
}
