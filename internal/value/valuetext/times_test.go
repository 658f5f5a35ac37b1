package valuetext

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// The fast path for the usual form accepts nothing that the general parser would reject.
func TestMillis(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := []byte(
			rapid.StringMatching(`[0-9]{4}-[01][0-9]-[0-3][0-9]T[0-2][0-9]:[0-6][0-9]:[0-6][0-9]\.[0-9]{3}Z?`).Draw(t,
				"text"))
		if rapid.Bool().Draw(t, "spoil") {
			text[rapid.IntRange(0, len(text)-1).Draw(t, "at")] = rapid.SampledFrom([]byte("/:-.TZ 0a\xff")).Draw(t,
				"byte")
		}
		micros, utc, ok := Millis(text)
		form := "2006-01-02T15:04:05.000"
		if utc {
			form += "Z"
		}
		want, err := time.Parse(form, string(text))
		valid := err == nil && want.Format(form) == string(text) // time.Parse is more lenient than this
		if ok != valid || ok && micros != want.UnixMicro() {
			t.Fatalf("%q: %d %t, want %v %v", text, micros, ok, want, err)
		}
	})
}

func TestDate(t *testing.T) {
	for days := int64(-800_000); days < 2_932_897; days += 37 {
		want := time.Unix(days*secondsPerDay, 0).UTC()
		if want.Year() < 0 {
			continue
		}
		got, year, rest, ok := Date([]byte(want.Format("2006-01-02")))
		if !ok || got != days || year != int64(want.Year()) || len(rest) != 0 {
			t.Fatalf("%s: %d of year %d %t", want.Format("2006-01-02"), got, year, ok)
		}
	}
}
