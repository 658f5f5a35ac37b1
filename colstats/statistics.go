package colstats

import (
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// Statistics is the JSON text of one add's statistics, for callers that need a few of its values. For predicates over
// many files use a [Builder]: it is faster, and knows which statistics can be trusted.
type Statistics []byte

// Value returns the JSON of one value: a member such as "numRecords", or the value of a column in a member such as
// "minValues". The column is given by its physical name. Value returns nil if the value is missing or the text isn't a
// JSON object. It also returns nil if one of the names is a duplicate, because readers disagree on which one counts.
func (s Statistics) Value(member string, column ...string) []byte {
	value, _ := jsonscan.Member(s, member)
	for _, name := range column {
		value, _ = jsonscan.Member(value, name)
	}
	return value
}

// NumRecords returns the number of physical rows in the file. ok is false if it is missing or not a count.
func (s Statistics) NumRecords() (n int64, ok bool) { return count(s.Value("numRecords")) }

// NullCount returns the number of rows that are NULL in a column, given by its physical name. ok is false if the number
// is missing or not a count, or if bounds are wide: then the number may include deleted rows.
func (s Statistics) NullCount(column ...string) (n int64, ok bool) {
	if tight, unique := jsonscan.Member(s, "tightBounds"); !unique ||
		tight != nil && string(tight) != "true" && string(tight) != "null" {
		return 0, false
	}
	return count(s.Value("nullCount", column...))
}

func count(value []byte) (n int64, ok bool) {
	n, ok = valuetext.Int(value)
	return n, ok && n >= 0
}

// Widen returns a file's statistics with bounds marked as wide, for a file whose rows were deleted after the statistics
// were written. Text that is no JSON object stays as it is, because no reader can use it. Bounds that cannot be trusted
// are left out, because the new text no longer shows that they come from a file's footer.
func Widen(stats string) string {
	data := []byte(stats)
	out, believed := []byte{'{'}, !FromFooter(data)
	_, err := jsonscan.Object(data, jsonscan.Space(data, 0), func(key []byte, start, end int) error {
		isBounds := string(key) == "minValues" || string(key) == "maxValues"
		if string(key) != "tightBounds" && (believed || !isBounds) {
			out = append(append(append(jsonscan.Quote(out, string(key)), ':'), data[start:end]...), ',')
		}
		return nil
	})
	if err != nil || strings.TrimSpace(stats) == "" {
		return stats
	}
	return string(append(out, `"tightBounds":false}`...))
}
