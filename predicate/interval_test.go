package predicate

import (
	"math"
	"testing"
)

func TestEndsOfTheRangeOfIntervals(t *testing.T) {
	for sql, want := range map[string]int64{
		"INTERVAL '106751991 04:00:54.775807' DAY TO SECOND":  math.MaxInt64,
		"INTERVAL '-106751991 04:00:54.775808' DAY TO SECOND": math.MinInt64,
		"INTERVAL -'-9223372036854.775807' SECOND":            math.MaxInt64,
		"INTERVAL '-178956970-8' YEAR TO MONTH":               math.MinInt32,
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil || e.(*Literal).Value.I != want {
			t.Errorf("%s: got %v, %v", sql, e, err)
		}
	}
	for _, sql := range []string{
		"INTERVAL '106751991 04:00:54.775808' DAY TO SECOND",
		"INTERVAL '-106751991 04:00:54.775809' DAY TO SECOND",
		"INTERVAL '9223372036854.9' SECOND",
		"INTERVAL '178956970-8' YEAR TO MONTH",
	} {
		if e, err := Parse(sql, ParseOptions{}); err == nil {
			t.Errorf("%s was read as %v", sql, e)
		}
	}
}
