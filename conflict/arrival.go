package conflict

import (
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
)

// An Arrival is the beginning of a call. An open table passes it to [GroupCommitter.UnlessOvertaken]. Programs don't
// use it.
type Arrival struct {
	at     time.Time
	known  *deltalog.Head // the newest version that was known; may be nil
	seen   time.Time      // no later version existed at this time; zero if unknown
	polled *polledEnd     // of the first poll that began during the call; may be nil
}

// A polledEnd has the newest version that was known after a poll of the log. It is nil until that poll has succeeded.
type polledEnd struct{ atomic.Pointer[deltalog.Head] }
