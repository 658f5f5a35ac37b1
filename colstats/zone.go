package colstats

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
)

// inZone returns the first and the last instant, in seconds, at which a clock in zone may have shown the time local.
// They differ near clock changes, because writers disagree there. If the zone's offset isn't known, they span every
// possible offset.
func inZone(local int64, zone *time.Location) (lo, hi int64) {
	if !civil.Known(zone, local) {
		return local - civil.Reach, local + civil.Reach
	}
	if zone == time.UTC {
		return local, local
	}
	_, before := time.Unix(local-secondsPerDay, 0).In(zone).Zone()
	_, after := time.Unix(local+secondsPerDay, 0).In(zone).Zone()
	lo, hi = local-int64(before), local-int64(after)
	return min(lo, hi), max(lo, hi)
}
