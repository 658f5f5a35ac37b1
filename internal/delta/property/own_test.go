package property

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestOwnProperties(t *testing.T) {
	for given, want := range map[string]string{
		"deltaskip.Keys=id": "", "DELTASKIP.autovacuum=TRUE": "", "deltaskip.minCommitInterval=interval 2 seconds": "",
		"deltaskip.kafka.unit.at=micros": "", "deltaskip.ofALaterRelease=1": "", "keys=id": "", "team.keys=a": "",

		"deltaskip.key=id":                     "did you mean deltaskip.keys?",
		"deltaskp.keys=id":                     "did you mean deltaskip.keys?",
		"deltaskip_keys=id":                    "did you mean deltaskip.keys?",
		"deltaskip.vacuum=true":                "did you mean deltaskip.autoVacuum?",
		"deltaskip.shared_versions=true":       "did you mean deltaskip.sharedVersions?",
		"deltaskip.commitInterval=2s":          "did you mean deltaskip.minCommitInterval?",
		"deltaskip.enableDeletionVectors=true": "did you mean delta.enableDeletionVectors?",
		"deltaskip.autoVacuum=yes":             "must be true or false",
		"deltaskip.sharedversions=on":          "must be true or false",
		"deltaskip.kafka.vacuum=1":             "must be true or false",
		"deltaskip.minCommitInterval=2":        "must be a time of up to a minute",
	} {
		key, value, _ := strings.Cut(given, "=")
		err := CheckOwn(Normalize(key, value))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", given, err, want)
		}
	}
	if err := CheckOwn("deltaskip.autovacuum", "true"); err == nil {
		t.Error("a key in another letter case is accepted as it is, although nothing reads it")
	}
}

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
		d, ok := ParseCommitInterval(text)
		if d < 0 || d > MaxCommitInterval || !ok && d != 0 {
			t.Fatalf("%q is read as %v, %v", text, d, ok)
		}
		if again, ok := ParseCommitInterval(d.String()); !ok || again != d {
			t.Errorf("%q is read as %v, and that as %v, %v", text, d, again, ok)
		}

		want := time.Duration(seconds) * time.Second
		valid := want >= 0 && want <= MaxCommitInterval
		for _, format := range []string{"%ds", "%d seconds", "INTERVAL %d SECOND"} {
			text := fmt.Sprintf(format, seconds)
			if got, ok := ParseCommitInterval(text); ok != valid || valid && got != want {
				t.Errorf("%q is read as %v, %v", text, got, ok)
			}
		}
	})
}
