package civil

import (
	"math"
	"testing"
)

func TestTimesAsText(t *testing.T) {
	for _, tt := range []struct {
		v, perSecond int64
		full, short  string
	}{
		{10, 1, "1970-01-01T00:00:10", "1970-01-01T00:00:10"},
		{10_000, 1e3, "1970-01-01T00:00:10.000", "1970-01-01T00:00:10"},
		{-999_950, 1e6, "1969-12-31T23:59:59.000050", "1969-12-31T23:59:59.00005"},
		{1, 1e9, "1970-01-01T00:00:00.000000001", "1970-01-01T00:00:00.000000001"},
		{-62_167_219_201, 1, "-0001-12-31T23:59:59", "-0001-12-31T23:59:59"},
		{253_402_300_800, 1, "+10000-01-01T00:00:00", "+10000-01-01T00:00:00"},
		{math.MinInt64, 1e6, "-290308-12-21T19:59:05.224192", "-290308-12-21T19:59:05.224192"},
	} {
		full, short := AppendTime(nil, tt.v, tt.perSecond, 'T'), AppendShortTime(nil, tt.v, tt.perSecond, 'T')
		if string(full) != tt.full || string(short) != tt.short {
			t.Errorf("%d / %d: %s and %s", tt.v, tt.perSecond, full, short)
		}
	}
}
