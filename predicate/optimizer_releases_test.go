package predicate

import (
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// Each condition is TRUE in Spark 4.1, and not in 4.3.
func TestBothOptimizationsCoversTheFormerRelease(t *testing.T) {
	table := optimizerTable(t)
	row := namedRow{"s": StringOf("é😀a"), "i": integer(-1 << 31), "l": IntOf(schema.Long, 22)}
	for _, sql := range []string{
		"reverse(binary(s)) = 'a😀é'",
		"length(reverse(binary(s))) = 3",
		"hex(reverse(X'C3A9')) = 'C3A9'",
		"hex(reverse(if(i < 0, X'C3A9', X'00'))) = 'C3A9'",
		"exists(array(s), e -> regexp_instr(e, 'a') = 4)",
		"translate(s, 'aé', concat(chr(0), 'e')) = 'e😀'",
		"translate(s, 'a', chr(l - 22)) = 'é😀'",
		"regexp_instr(s, 'a') = 4",
		"regexp_instr(s, 'a') = 4 AND reverse(binary(s)) = 'a😀é'",
		"substring(binary(s), i, 1) = binary(s)",
		"substr(X'0102', -2147483648, 1) = X'0102'",
		"overlay(s, 'x', i, 2) = concat(s, 'x', s)",
		"s NOT LIKE '_😀a'",
		"s NOT ILIKE '%😀%A'",
		"s NOT LIKE s",
		"'😀' NOT LIKE '😀%'",
		"array_join(array('a', 'b'), ',', s) IS NULL",
	} {
		plain := parsedFilter(t, sql)
		if mayMatch(t, plain, table, Env{}, row) {
			t.Errorf("%s matches in its plain meaning", sql)
		}
		if !mayMatch(t, BothOptimizations(plain, table, Env{}), table, Env{}, row) {
			t.Errorf("%s misses the row", sql)
		}
	}
}

func TestUnchangedCallsHaveOneMeaning(t *testing.T) {
	table := optimizerTable(t)
	for _, zone := range []string{"UTC", "America/New_York", "Europe/London"} {
		env := Env{Zone: zoneNamed(t, zone)}
		for _, sql := range []string{
			"m / l > 1", "s LIKE 'a_'", "s LIKE '😀%'", "s NOT LIKE '%😀%'", "reverse(s) = 'a'",
			"translate(s, 'ab', 'c') = 'c'", "substring(s, i, 2) = 'a'", "substring(binary(s), -2, 2) = X'00'",
			"overlay(s, 'x', 2, 1) = 'a'", "array_join(array(s), ',', '') = 'a'", "ceil(x) = 1",
			"date_trunc('month', ts) = TIMESTAMP '2020-07-01 00:00:00'",
		} {
			if e := parsedFilter(t, sql); BothOptimizations(e, table, env) != e {
				t.Errorf("in %s, %s has several meanings", zone, sql)
			}
		}
	}
}
