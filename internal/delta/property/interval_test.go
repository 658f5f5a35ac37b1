package property

import (
	"math"
	"testing"
)

func TestIntervalsOfTableProperties(t *testing.T) {
	for text, want := range map[string]float64{
		"interval 30 days":                  30 * 86400,
		"INTERVAL 1 Week 12 hours":          7*86400 + 12*3600,
		"  2 minutes ":                      120,
		"interval 0 days":                   0,
		"interval 1 day -86399 seconds":     1,
		"interval + 1 second - 0.5 seconds": 0.5,
		"interval 60 second 1 microsecond":  60.000001,
		"1500 milliseconds":                 1.5,
		"interval 1000000 weeks":            1e6 * 7 * 86400,
	} {
		if got, err := ParseInterval(text); err != nil || math.Abs(got-want) > 1e-9 {
			t.Errorf("%q: %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "interval", "interval days", "30", "interval 1 month", "interval 1 year", "1.5 days", "1e3 days",
		"0x10 days", "nan days", "infinity seconds",
		"1 day 2", "--1 day", "1..5 seconds", ". seconds", "-", "+ -", "1day", "P30D", "interval '30' days",
		"intervals 3 days", "1 dayss",
	} {
		if got, err := ParseInterval(text); err == nil {
			t.Errorf("%q is read as %v seconds", text, got)
		}
	}
}

func FuzzInterval(f *testing.F) {
	f.Add("interval 30 days")
	f.Add("+ 1 week -0.5 seconds")
	f.Fuzz(func(t *testing.T, text string) {
		seconds, err := ParseInterval(text)
		if err != nil {
			return
		}
		again, err := ParseInterval("interval 1 day " + text)
		if err == nil && !math.IsInf(seconds, 0) && again < seconds {
			t.Errorf("%q has %v seconds, and with a day before it %v", text, seconds, again)
		}
	})
}
