package costs

import (
	"fmt"
	"time"
)

// window returns checkpoint.Options.AheadBytes, or its default.
func (s *selection) window() int64 {
	switch {
	case s.aheadBytes > 0:
		return s.aheadBytes
	case s.early:
		return min(max(int64(s.workers)*8*mib, 16*mib), 32*mib)
	}
	return 32 * mib
}

// readAhead returns how many bytes arrive in one round trip, as checkpoint.Options.AheadBytes states.
func (s *selection) readAhead() int64 {
	const earlyFactor = 8
	// A reader of all actions streams large row groups, and streams send no early requests.
	if s.early && s.pause != longPause && s.format.indexed && s.route.chunks == nil {
		return earlyFactor * s.window()
	}
	return s.window()
}

// checkTrips checks law 2. Decoding takes no simulated time, so all time that neither the consumer nor the bandwidth
// explains is latency.
func (s *selection) checkTrips(passes []pass, responses map[string][]span, elapsed time.Duration) {
	const (
		tripsOfPass = 5 // one for the page indexes, one for each of three steps, and one to spare
		// Requests don't fill the read-ahead exactly. In the worst case, each takes just over half of it.
		tripsOfWindow = 2
	)
	transfer := time.Duration(totalBytes(responses)) * s.perByte
	trips := float64(max(0, elapsed-s.paused-transfer)) / float64(s.trip)
	windows := float64(neededBytes(passes)) / float64(s.readAhead())
	bound := float64(tripsOfPass*len(passes)) + tripsOfWindow*windows
	s.within("round trips", trips, bound, fmt.Sprintf("for %.1f times the read-ahead", windows))
}
