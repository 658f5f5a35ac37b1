package predicate

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

func TestCheckQuotes(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]string{
		`"dt" >= '2026-01-03'`:        "write `dt` for the column, or 'dt' for the text",
		`i > 0 AND upper("S") <> 'x'`: "write `s` for the column, or 'S' for the text",
		`"st.x" IS NOT NULL`:          "write st.x for the column",
		`"st".x > 0`:                  "write `st` for the column",
		`trunc(s, "i") IS NULL`:       "write `i` for the column",
		`s = "berlin"`:                "",
		`s = 'dt'`:                    "",
		"`dt` IS NULL":                "",
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		err = CheckQuotes(e, table)
		if errors.Is(err, ErrAmbiguousQuotes) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", sql, err, want)
		}
	}
}

func TestUnitsInDoubleQuotes(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"day","type":"date"},
		{"name":"month","type":"integer"},{"name":"year","type":"string"},{"name":"dd","type":"integer"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for sql, ambiguous := range map[string]bool{
		`date_trunc("day", day) = '2026-03-01'`:   false,
		`DATE_PART(("month"), day) = 3`:           false,
		`trunc(day, "month") = '2026-03-01'`:      false,
		`date_format(day, "dd") = '01'`:           false,
		`date_trunc("year", day) = '2026-01-01'`:  true, // the column may have units
		`date_trunc('day', "day") = '2026-03-01'`: true,
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckQuotes(e, table); (err != nil) != ambiguous {
			t.Errorf("%s: %v", sql, err)
		}
		if widened := BothQuotings(e, table, Env{}) != e; widened != ambiguous {
			t.Errorf("%s: widened: %t", sql, widened)
		}
	}
}
