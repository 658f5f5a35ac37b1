package rowfile

import (
	"fmt"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// shortYear matches a date that ends with a year of two digits. Its groups are the text before, the year, and a time.
var shortYear = lazy.Regexp(`^(\d\d?[-/.]\d\d?[-/.]|(?i:\d\d?[- ]` + monthName + `[- ]))(\d\d)(,?[ T]\d.*)?$`)

// withCentury completes a year of two digits, if the user has said how. It returns other text as it is.
func (d *dialect) withCentury(text string) string {
	if d.firstYear == 0 {
		return text
	}
	m := shortYear().FindStringSubmatch(text)
	if m == nil {
		return text
	}
	const century = 100
	year := d.firstYear - d.firstYear%century + digitsValue(m[2])
	if year < d.firstYear {
		year += century
	}
	return fmt.Sprintf("%s%04d%s", m[1], year, m[3])
}

// centuryAdvice returns the flag that a date with a year of two digits needs, or "".
func (o *Options) centuryAdvice(text string) string {
	if o.CSV.FirstYear != 0 || !shortYear().MatchString(text) {
		return ""
	}
	return "if it ends with a year from 1950 to 2049, add --first-year 1950"
}
