package civil

import (
	"testing"
	"time"
)

func TestKnown(t *testing.T) {
	amsterdam, err := time.LoadLocation("Europe/Amsterdam")
	if err != nil {
		t.Fatal(err)
	}
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	at := func(year int) int64 { return time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC).Unix() }
	for _, tt := range []struct {
		name   string
		zone   *time.Location
		second int64
		want   bool
	}{
		{"nobody told the zone", nil, at(2024), false},
		{"the zone is said to be unknown", UnknownZone, at(2024), false},
		{"UTC is always the same", time.UTC, at(1800), true},
		{"an offset is always the same", time.FixedZone("", 3600), at(1800), true},
		{"databases agree on recent years", amsterdam, at(1980), true},
		{"databases agree on the history of New York", newYork, at(1900), true},
		{"databases differ in the history of Amsterdam", amsterdam, at(1900), false},
	} {
		if got := Known(tt.zone, tt.second); got != tt.want {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
}
