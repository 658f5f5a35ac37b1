package civil

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

func TestCalendar(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		days := rapid.Int64Range(-800_000, 3_000_000).Draw(t, "days")
		want := time.Unix(days*24*60*60, 0).UTC()
		year, month, day := Date(days)
		if int(year) != want.Year() || month != int(want.Month()) || day != want.Day() {
			t.Fatalf("%d is %d-%d-%d, want %s", days, year, month, day, want)
		}
		if back := Days(year, month, day); back != days {
			t.Fatalf("%d comes back as %d", days, back)
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		days := rapid.Int64Range(-1<<40, 1<<40).Draw(t, "days")
		if year, month, day := Date(days); Days(year, month, day) != days {
			t.Fatalf("%d comes back as %d", days, Days(year, month, day))
		}
	})
}

// The calendar repeats after an era, so one era has all cases.
func TestEveryDayOfAnEra(t *testing.T) {
	for days := int64(-eraDays / 2); days <= eraDays/2; days++ {
		date := time.Unix(days*secondsPerDay, 0).UTC()
		isoYear, week := date.ISOWeek()
		for name, want := range map[string]int{
			"year": date.Year(), "month": int(date.Month()), "dayofmonth": date.Day(), "dayofyear": date.YearDay(),
			"dayofweek": int(date.Weekday()) + 1, "weekofyear": week, "yearofweek": isoYear,
		} {
			if got := DateFields[name](days); got != int64(want) {
				t.Fatalf("%s of %s is %d, want %d", name, date, got, want)
			}
		}
	}
}

func FuzzFormat(f *testing.F) {
	f.Add("yyyy-MM-dd'T'HH:mm:ss.SSSXXX QQQQ EEE", int64(-1))
	f.Fuzz(func(t *testing.T, pattern string, micros int64) {
		format, err := ParseFormat(pattern)
		if text := format.Append(nil, micros, FarWest); err == nil && len(text) > 8*len(pattern) {
			t.Fatalf("%q makes %q of %d", pattern, text, micros)
		}
	})
}
