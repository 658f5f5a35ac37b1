package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestPropertiesOfNewTables(t *testing.T) {
	const vectors = "delta.enableDeletionVectors"
	key := []string{"id"}
	tests := []struct {
		name                string
		config              Config
		log, files, vectors string
	}{
		{"appends need no vectors", Config{Interval: DefaultInterval}, "interval 72 hours", "interval 72 hours", ""},
		{"upserts keep fewer files", Config{Interval: DefaultInterval, Keys: key},
			"interval 72 hours", "interval 24 hours", "true"},
		{"half a second", Config{Interval: time.Second / 2, Keys: key},
			"interval 24 hours", "interval 3 hours", "true"},
		{"never too short", Config{Interval: time.Millisecond}, "interval 24 hours", "interval 2 hours", ""},
		{"never longer than Delta's", Config{Interval: 1 << 62}, "interval 720 hours", "interval 168 hours", ""},
		{"the user decides on both", Config{Properties: map[string]string{fileRetention: "9 days"}}, "", "9 days", ""},
		{"in any letter case", Config{Keys: key, Properties: map[string]string{
			"delta.logretentionduration": "9 days", "delta.enabledeletionvectors": "false"}}, "", "", ""},
	}
	for _, tt := range tests {
		p := tt.config.tableProperties()
		if p[logRetention] != tt.log || p[fileRetention] != tt.files || p[vectors] != tt.vectors {
			t.Errorf("%s: got %v", tt.name, p)
		}
	}
}

func TestWarningOfALongLog(t *testing.T) {
	if warning := (&Config{Interval: time.Second}).longLogWarning(); !strings.Contains(warning, "86400 commits") {
		t.Errorf("an interval of a second: %q", warning)
	}
	chosen := map[string]string{logRetention: "9 days"}
	for _, c := range []*Config{{Interval: 2 * time.Second}, {Interval: time.Second, Properties: chosen}} {
		if warning := c.longLogWarning(); warning != "" {
			t.Errorf("%s, %v: %s", c.Interval, c.Properties, warning)
		}
	}
}

func TestIntervalOfNewTables(t *testing.T) {
	tests := []struct {
		name   string
		config Config
		want   string
	}{
		{"the default leaves room for other engines", Config{Interval: DefaultInterval}, "2s"},
		{"a shorter --interval stays possible", Config{Interval: time.Second / 2}, ""},
		{"the user decides", Config{Interval: DefaultInterval,
			Properties: map[string]string{conflict.IntervalProperty: "0s"}}, "0s"},
	}
	for _, tt := range tests {
		if got := tt.config.tableProperties()[conflict.IntervalProperty]; got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
