package vectorized

import (
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/predicate"
)

// TestRangesOfTimes evaluates functions on ranges of times, and checks the result against single values in each range.
// The ranges are around the ends of months, and around changes of the UTC offset: by an hour, by half an hour, by a
// day, and at midnight.
func TestRangesOfTimes(t *testing.T) {
	functions := []string{
		"date_trunc('HOUR', x)", "date_trunc('DAY', x)", "date_trunc('MONTH', x)", "timestampadd(HOUR, 5, x)",
		"timestampadd(DAY, 1, x)",
		"timestampadd(WEEK, -1, x)", "timestampadd(MONTH, 1, x)", "timestampadd(YEAR, -1, x)",
		"x + INTERVAL '1 02' DAY TO HOUR",
		"timestampdiff(MONTH, x, TIMESTAMP'2024-05-01 06:00:00')",
		"timestampdiff(QUARTER, TIMESTAMP'2023-12-31 06:00:00', x)",
		"timestampdiff(DAY, x, TIMESTAMP'2024-05-01 06:00:00')", "CAST(x AS DATE)", "CAST(x AS TIMESTAMP_NTZ)",
		"CAST(x AS TIMESTAMP)",
		"CAST(CAST(x AS DATE) AS TIMESTAMP)", "unix_timestamp(x)", "add_months(x, 1)",
	}
	for _, around := range []struct{ zone, first string }{
		{"UTC", "2024-02-28"}, {"UTC", "2024-01-29"}, {"America/New_York", "2024-03-09"}, {"America/New_York",
			"2024-11-02"},
		{"Australia/Lord_Howe", "2024-04-06"}, {"Pacific/Apia", "2011-12-29"}, {"America/Sao_Paulo",
			"2018-11-03"}, {"America/Havana", "2024-11-02"},
	} {
		zone, err := time.LoadLocation(around.zone)
		if err != nil {
			t.Fatal(err)
		}
		first, err := time.Parse(time.DateOnly, around.first)
		if err != nil {
			t.Fatal(err)
		}
		for _, column := range []string{"ts", "tn"} {
			for _, f := range functions {
				sql := strings.NewReplacer("x)", column+")", "x,", column+",", "x ", column+" ").Replace(f)
				checkTimes(t, sql, column, first, &predicate.Env{Zone: zone})
			}
		}
	}
}

// checkTimes evaluates a function of a column on ranges within three days from first on, in steps of half an hour.
func checkTimes(t *testing.T, sql, column string, first time.Time, env *predicate.Env) {
	t.Helper()
	e, err := predicate.Parse("("+sql+") IS NULL", predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	p, err := predicate.Bind(e, testTable, *env)
	if err != nil {
		t.Fatal(err)
	}
	f, col := p.Root.(*predicate.IsNull).X, testColumn(column)
	var times, values []predicate.Value
	for i := range 3 * 48 {
		at := predicate.IntOf(col.Type.Kind, first.Add(time.Duration(i)*30*time.Minute).UnixMicro())
		v, err := predicate.Eval(f, env, testRow{col: at})
		if err != nil {
			t.Fatalf("%s at %s: %v", sql, at, err)
		}
		times, values = append(times, at), append(values, v)
	}
	c := newCompiler()
	n := c.node(f, env)
	for _, length := range []int{1, 2, 3, 47, 49, 80} {
		for from := range len(times) - length {
			c.ev.columns[0] = valueSet{lo: times[from], hi: times[from+length], hasLo: true, hasHi: true}
			s := c.ev.valueSet(n)
			for i := from; i <= from+length; i++ {
				if s.hasLo && values[i].Compare(s.lo) < 0 || s.hasHi && values[i].Compare(s.hi) > 0 {
					t.Errorf("%s in %s, from %s to %s: in [%s, %s], but %s at %s",
						sql, env.Zone, times[from], times[from+length], s.lo, s.hi, values[i], times[i])
					return
				}
			}
		}
	}
}
