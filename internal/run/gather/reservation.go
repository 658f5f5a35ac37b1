package gather

import "time"

const (
	leastReservation = time.Second
	reservedRuns     = 2
)

// ReservationTime returns for how long a call may hold back others, given how long such work took the last time. Work
// that takes longer may be stuck, so the reservation then lapses.
func ReservationTime(lastRun time.Duration) time.Duration {
	return leastReservation + reservedRuns*lastRun
}
