package format

import (
	"math"

	"github.com/tidwall/gjson"
)

// By default, Debezium sends an interval as microseconds, and gives each month a twelfth of 365.25 days. A number of
// that size may have been months, or only days. No reader can tell.
const (
	intervalInMicros = "io.debezium.time.MicroDuration"
	microsPerMonth   = 365.25 / 12 * 24 * 60 * 60 * 1e6
)

// hasLongInterval reports whether a value, or a part of it, is an interval of a month or more in microseconds.
func (t *dataType) hasLongInterval(v gjson.Result) bool {
	switch {
	case t == nil || !t.hasIntervals || v.Type == gjson.Null:
		return false
	case t.Name == intervalInMicros:
		return math.Abs(v.Float()) >= microsPerMonth
	case t.branches != nil:
		branch, value := t.branch(v)
		return branch.hasLongInterval(value)
	}
	for key, element := range v.ForEach {
		part := t.Items
		if t.Type == "struct" {
			part = t.fields[key.Str]
		} else if t.Type == "map" && v.IsArray() { // pairs of key and value
			element = element.Get("1")
		}
		if part.hasLongInterval(element) {
			return true
		}
	}
	return false
}
