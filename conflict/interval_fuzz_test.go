package conflict

import (
	"fmt"
	"testing"
	"time"
)

// FuzzCommitInterval checks that no value of the property makes writers wait for a negative time or for more than a
// minute, and that Go's and Spark's spellings of a time agree.
func FuzzCommitInterval(f *testing.F) {
	for i, text := range []string{
		"", "0", "500ms", "1m", "1m1ns", "-1s", "2 seconds", "interval 1 minute -0.5 seconds", "-1 week", "NaN seconds",
		"99999999999999999999 weeks", "1 month",
	} {
		f.Add(text, int16(20*i-40))
	}
	f.Fuzz(func(t *testing.T, text string, seconds int16) {
		d, err := parseInterval(text)
		if d < 0 || d > maxInterval || err != nil && d != 0 {
			t.Fatalf("%q is read as %v, %v", text, d, err)
		}
		if again, err := parseInterval(d.String()); err != nil || again != d {
			t.Errorf("%q is read as %v, and that as %v, %v", text, d, again, err)
		}

		want := time.Duration(seconds) * time.Second
		valid := want >= 0 && want <= maxInterval
		for _, format := range []string{"%ds", "%d seconds", "INTERVAL %d SECOND"} {
			text := fmt.Sprintf(format, seconds)
			if got, err := parseInterval(text); (err == nil) != valid || valid && got != want {
				t.Errorf("%q is read as %v, %v", text, got, err)
			}
		}
	})
}
