package predicate

import (
	"math"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// Spark 4.3 has these results. 1 / x and i DIV l fail for the row.
func TestArgumentsAreEvaluatedOnlyIfNeeded(t *testing.T) {
	table := optimizerTable(t)
	row := namedRow{
		"x": FloatOf(schema.Double, 0), "f": FloatOf(schema.Float, math.NaN()),
		"i": integer(1), "l": IntOf(schema.Long, 0),
		"s": NullOf(stringType), "m": NullOf(decimalType(10, 0)), "d": IntOf(schema.Date, 0),
	}
	const fails = "DIVIDE_BY_ZERO"
	for sql, wantClass := range map[string]string{
		"nanvl(x, 1 / x) = 0":                      "",
		"nanvl(x, 1 / 0) = 0":                      "",
		"nanvl(f, 1 / x) = 0":                      fails,
		"elt(i, 'a', string(1 / x)) = 'a'":         "",
		"elt(i + 1, 'a', string(1 / x)) = 'a'":     fails,
		"elt(i + 2, 'a', string(1 / x)) = 'a'":     "INVALID_ARRAY_INDEX",
		"elt(int(m), 'a', string(1 / x)) IS NULL":  "",
		"locate(s, string(1 / x)) IS NULL":         "",
		"locate(string(1 / x), 'a', int(m)) = 0":   "",
		"locate(string(1 / x), s, i) IS NULL":      fails,
		"pmod(i DIV l, m) IS NULL":                 "",
		"pmod(m, i DIV l) IS NULL":                 fails,
		"trim(string(1 / x), s) IS NULL":           "",
		"trim(s, string(1 / x)) IS NULL":           fails,
		"to_timestamp_ntz(d, s) IS NOT NULL":       "",
		"unix_timestamp(d, string(1 / x)) < 86400": "",
	} {
		v, err := mustBind(t, sql, table).Eval(row)
		if ErrorClass(err) != wantClass || wantClass == "" && v != BoolOf(true) {
			t.Errorf("%s: %v, %v", sql, v, err)
		}
	}
}
