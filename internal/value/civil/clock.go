package civil

import (
	"math"
	"math/bits"
	"time"
)

// This file converts between instants and wall clock times. Both are microseconds since 1970.

const (
	microsPerSecond = 1_000_000
	microsPerMinute = 60 * microsPerSecond
	microsPerHour   = 60 * microsPerMinute
	microsPerDay    = secondsPerDay * microsPerSecond
)

// These are the time zones with the smallest and the largest possible UTC offset.
var FarWest, FarEast = time.FixedZone("", -Reach), time.FixedZone("", Reach)

// Offset returns the offset of a zone from UTC in seconds, at an instant in seconds since 1970.
func Offset(second int64, zone *time.Location) int64 {
	if zone == nil || zone == time.UTC {
		return 0
	}
	_, offset := time.Unix(second, 0).In(zone).Zone()
	return int64(offset)
}

// Local returns the wall clock time at an instant, in microseconds since 1970-01-01T00:00:00 on the wall clock.
// It saturates.
func Local(micros int64, zone *time.Location) int64 {
	offset := Offset(FloorDiv(micros, microsPerSecond), zone) * microsPerSecond
	return SaturatingAdd(micros, offset)
}

// Instant returns the instant of a wall clock time. It is the inverse of Local. If the wall clock time
// occurs twice, the result is the earlier instant. If it is skipped, the result is later by the length of the gap
// (java.time.ZonedDateTime.of).
func Instant(local int64, zone *time.Location) int64 {
	second := FloorDiv(local, microsPerSecond)
	before := Offset(second-secondsPerDay, zone)
	if before != Offset(second-before, zone) {
		// The offset changed within the last day. If neither offset yields this wall clock time, it is skipped.
		if after := Offset(second+secondsPerDay, zone); Offset(second-after, zone) == after && after != before {
			return SaturatingAdd(local, -after*microsPerSecond)
		}
	}
	return SaturatingAdd(local, -before*microsPerSecond)
}

// sameOffset returns the instant of a wall clock time. If the wall clock time occurs twice, it returns the instant with
// the same offset as micros (java.time.ZonedDateTime.ofLocal with a preferred offset).
func sameOffset(micros, local int64, zone *time.Location) int64 {
	offset := Offset(FloorDiv(micros, microsPerSecond), zone)
	instant := SaturatingAdd(local, -offset*microsPerSecond)
	if Offset(FloorDiv(instant, microsPerSecond), zone) == offset {
		return instant
	}
	return Instant(local, zone)
}

// MulAdd returns a*b+c, and false on overflow.
func MulAdd(a, b, c int64) (int64, bool) {
	hi, lo := bits.Mul64(uint64(max(a, -a)), uint64(max(b, -b)))
	if hi != 0 || lo > 1<<63 {
		return 0, false
	}
	product := int64(lo)
	if (a < 0) != (b < 0) {
		product = -product
	} else if lo == 1<<63 {
		return 0, false
	}
	sum := product + c
	return sum, (sum > product) == (c > 0)
}

// SaturatingAdd returns a+b, or the nearest int64 on overflow.
func SaturatingAdd(a, b int64) int64 {
	sum := a + b
	if (sum > a) != (b > 0) && b != 0 {
		if b > 0 {
			return math.MaxInt64
		}
		return math.MinInt64
	}
	return sum
}

// Day returns the day since 1970-01-01 of a wall clock time.
func Day(local int64) int64 { return FloorDiv(local, microsPerDay) }

// TimeOfDay returns the microseconds since midnight of a wall clock time.
func TimeOfDay(local int64) int64 { return local - Day(local)*microsPerDay }
