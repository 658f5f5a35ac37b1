package property

import (
	"fmt"
	"strconv"
	"strings"
)

// units are the units that an interval may have, in seconds. Delta rejects months and years in table properties,
// because they have no fixed length.
var units = map[string]float64{
	"week": 7 * 86400, "day": 86400, "hour": 3600, "minute": 60, "second": 1, "millisecond": 1e-3, "microsecond": 1e-6,
}

// ParseInterval parses an interval as Spark does in table properties, such as "interval 30 days" or "1 week 12 hours".
// It returns the length in seconds.
func ParseInterval(text string) (seconds float64, err error) {
	words := strings.Fields(strings.ToLower(text))
	if len(words) > 0 && words[0] == "interval" {
		words = words[1:]
	}
	if len(words) == 0 {
		return 0, fmt.Errorf("interval %q: it has no number", text)
	}
	for len(words) > 0 {
		sign := 1.0
		if words[0][0] == '-' {
			sign = -1
		}
		if strings.IndexByte("+-", words[0][0]) >= 0 {
			if words[0] = words[0][1:]; words[0] == "" { // a space may follow the sign
				words = words[1:]
			}
		}
		if len(words) < 2 {
			return 0, fmt.Errorf("interval %q: it ends without a number and its unit", text)
		}
		length, ok := units[strings.TrimSuffix(words[1], "s")]
		if !ok {
			return 0, fmt.Errorf("interval %q: unit %q has no fixed length", text, words[1])
		}
		if strings.Trim(words[0], "0123456789") != "" &&
			(length != 1 || strings.Trim(strings.Replace(words[0], ".", "", 1), "0123456789") != "") {
			return 0, fmt.Errorf("interval %q: %q is not a whole number", text, words[0])
		}
		n, err := strconv.ParseFloat(words[0], 64)
		if err != nil {
			return 0, fmt.Errorf("interval %q: %w", text, err)
		}
		seconds += sign * n * length
		words = words[2:]
	}
	return seconds, nil
}
