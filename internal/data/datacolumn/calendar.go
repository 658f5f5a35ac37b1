package datacolumn

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Spark before version 3, and later versions if configured, write dates before 15 October 1582 in the Julian calendar.
// For times before 1900 they also assume the standard offset that the time zone has today. Readers keep the date and
// the time of day that the writer meant, and compute the number again. From these values on, the number stays the same:
const (
	firstGregorianDay = -141_427
	firstCommonMicros = -2_208_988_800_000_000
)

// An oldCalendar converts the dates and timestamps of a file that Spark wrote in its old calendar.
type oldCalendar struct {
	zone     *time.Location // of the writer
	standard int64          // the standard offset of the zone, in seconds
	err      error          // why timestamps before 1900 can't be converted
}

// revisedZones have another standard offset or early history today than in the table by which Spark converts
// timestamps. The list was measured against Spark 4.1 and release 2025b of the zone database, and leaves out those of
// [civil.Disputed].
var revisedZones = strings.Fields(`Africa/Casablanca Africa/El_Aaiun Africa/Maputo America/Asuncion
	America/Chihuahua America/Godthab America/Matamoros America/Nipigon America/Nuuk America/Ojinaga
	America/Rainy_River America/Scoresbysund America/Thunder_Bay America/Yellowknife Antarctica/Casey
	Antarctica/Vostok Asia/Almaty Asia/Amman Asia/Choibalsan Asia/Damascus Asia/Manila Asia/Qostanay Europe/Uzhgorod
	Europe/Zaporozhye`)

func (f *File) oldCalendar() *oldCalendar {
	if f.calendar != nil {
		return f.calendar
	}
	c := &oldCalendar{zone: f.zone}
	if name, _ := f.Metadata("org.apache.spark.timeZone"); name != "" {
		c.zone, c.err = predicate.ParseZone(name)
	}
	switch {
	case c.err != nil:
	case c.zone == nil || c.zone == civil.UnknownZone:
		c.err = errors.New("the file doesn't name its time zone: set the zone of the table's writers in the options")
	case civil.Disputed(c.zone) || slices.Contains(revisedZones, c.zone.String()):
		c.err = fmt.Errorf("zone databases disagree about the history of %s: rewrite the file with Spark", c.zone)
	default:
		_, winter := time.Date(2025, time.January, 1, 0, 0, 0, 0, c.zone).Zone()
		_, summer := time.Date(2025, time.July, 1, 0, 0, 0, 0, c.zone).Zone()
		c.standard = int64(min(winter, summer))
	}
	f.calendar = c
	return c
}

// convert is like [Convert], and changes old values to today's calendar.
func (c *oldCalendar) convert(
	from arrow.Array, t schema.Type, to arrow.DataType, mem memory.Allocator,
) (arrow.Array, error) {
	if dates, ok := from.(*array.Date32); ok {
		b := array.NewDate32Builder(mem)
		defer b.Release()
		for i, day := range dates.Date32Values() {
			if dates.IsNull(i) {
				b.AppendNull()
			} else {
				b.Append(arrow.Date32(gregorianDay(int64(day))))
			}
		}
		from = b.NewArray()
		defer from.Release()
	}
	converted, err := Convert(from, t, to, mem)
	if err != nil || t.Kind != schema.Timestamp { // Spark never writes a timestamp without a zone in the old calendar
		return converted, err
	}
	defer converted.Release()
	b := array.NewTimestampBuilder(mem, to.(*arrow.TimestampType))
	defer b.Release()
	for i, v := range converted.(*array.Timestamp).TimestampValues() {
		if converted.IsNull(i) {
			b.AppendNull()
			continue
		}
		micros, err := c.gregorianMicros(int64(v))
		if err != nil {
			return nil, fmt.Errorf("a timestamp before 1900 in Spark's old calendar can't be converted: %w", err)
		}
		b.Append(arrow.Timestamp(micros))
	}
	return b.NewArray(), nil
}

// gregorianDay returns the day that has the same year, month and day in today's calendar as the given one has in the
// old calendar. A 29 February that today's calendar lacks becomes 1 March.
func gregorianDay(day int64) int64 {
	if day >= firstGregorianDay {
		return day
	}
	const julianMarchOfYear0 = -719_470
	sinceMarch := day - julianMarchOfYear0
	year := civil.FloorDiv(4*sinceMarch+3, 1461) // years begin in March here, so that the leap day is the last one
	return civil.Days(year, 3, 1) + sinceMarch - civil.FloorDiv(1461*year, 4)
}

// gregorianMicros does the same for the date and the time of day of a timestamp in the writer's zone.
func (c *oldCalendar) gregorianMicros(micros int64) (int64, error) {
	const secondsPerDay = 24 * 60 * 60
	if micros >= firstCommonMicros {
		return micros, nil
	}
	if c.err != nil {
		return 0, c.err
	}
	second := civil.FloorDiv(micros, 1e6)
	day := civil.FloorDiv(second+c.standard, secondsPerDay)
	local := second + c.standard + (gregorianDay(day)-day)*secondsPerDay
	offsetAt := func(second int64) int64 {
		_, offset := time.Unix(second, 0).In(c.zone).Zone()
		return int64(offset)
	}
	offset := offsetAt(local - c.standard)
	if offset != c.standard && offsetAt(local-civil.Reach) != offsetAt(local+civil.Reach) {
		return 0, fmt.Errorf("the clocks of %s were changed on its day: rewrite the file with Spark", c.zone)
	}
	return micros + (local-offset-second)*1e6, nil
}
