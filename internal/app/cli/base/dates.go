package base

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// dayFirst and yearFirst are dates as people type them: 31.01.2026, 1/31/2026, 2026/1/31.
var (
	dayFirst  = lazy.Regexp(`\b(\d{1,2})([./-])(\d{1,2})[./-](\d{4})\b`)
	yearFirst = lazy.Regexp(`(['"]?)\b(\d{4})([./-])(\d{1,2})[./-](\d{1,2})\b`)
)

// withDates adds to an error how to write the dates of a text, if it has dates in another form.
func withDates(err error, text string) error {
	if forms := sqlDates(text); len(forms) > 0 {
		return fmt.Errorf("%w: write dates as DATE %s", err, strings.Join(forms, " or DATE "))
	}
	return err
}

// sqlDates returns the first date of a text as SQL wants it, in quotes. There are two if day and month can't be told
// apart. There are none if the text has no dates, or has them in the right form.
func sqlDates(text string) (forms []string) {
	if len(text) > maxPastedBytes {
		return nil
	}
	add := func(year, month, day string) {
		y, _ := strconv.Atoi(year)
		m, _ := strconv.Atoi(month)
		d, _ := strconv.Atoi(day)
		at := time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC)
		if form := at.Format("'2006-01-02'"); at.Month() == time.Month(m) && at.Day() == d &&
			(len(forms) == 0 || forms[0] != form) {
			forms = append(forms, form)
		}
	}
	if m := dayFirst().FindStringSubmatch(text); m != nil {
		add(m[4], m[3], m[1])
		if m[2] != "." { // dots put the day first everywhere
			add(m[4], m[1], m[3])
		}
		return forms
	}
	if m := yearFirst().FindStringSubmatch(text); m != nil && (m[1] == "" || m[3] != "-") {
		add(m[2], m[4], m[5])
	}
	return forms
}
