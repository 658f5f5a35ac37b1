package records_test

import (
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/records"
)

func TestParseTime(t *testing.T) {
	o := records.JSONOptions{Zone: time.UTC, EpochUnit: time.Second}
	for text, micros := range map[string]int64{
		"1970-01-01T01:00+01": 0, "1970-01-02": 86400e6, "-0.5": -5e5, "1970-01-01 00:00:00.000001": 1,
	} {
		if got, err := records.ParseTime(text, o); err != nil || got.UnixMicro() != micros {
			t.Errorf("%s: %v, %v, want %d µs", text, got, err, micros)
		}
	}
	for _, text := range []string{"", "today", "1e30", "0.0000001"} {
		if got, err := records.ParseTime(text, o); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}
