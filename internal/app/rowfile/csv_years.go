package rowfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// shortYear matches a date that ends with a year of two digits. Its groups are the text before, the year, and a time.
var shortYear = regexp.MustCompile(`^(\d\d?[-/.]\d\d?[-/.]|(?i:\d\d?[- ]` + monthName + `[- ]))(\d\d)(,?[ T]\d.*)?$`)

// withCentury completes a year of two digits, if the user has said how. It returns other text as it is.
func (d *dialect) withCentury(text string) string {
	if d.firstYear == 0 {
		return text
	}
	m := shortYear.FindStringSubmatch(text)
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
	if o.CSV.FirstYear != 0 || !shortYear.MatchString(text) {
		return ""
	}
	return "if it ends with a year from 1950 to 2049, add --first-year 1950"
}

// Outside these years, digits such as 10-20-4100 are more likely an account or a version than a date.
const (
	firstLikelyYear = 1700
	lastLikelyYear  = 2100
)

var (
	// placeholderDates stand for "always" and "never" in many databases.
	placeholderDates = []string{"0001-01-01", "9999-01-01", "9999-12-31"}
	// timeSlot matches 10:00-11:00, whose end looks like the offset of a time zone.
	timeSlot = regexp.MustCompile(`[ T]\d\d?:\d\d(?:\pZ?(?i:[ap]m))?-\d`)
	// versionLike matches 1.2.10 and 10.2.10, but not 01.02.10.
	versionLike = regexp.MustCompile(`^(?:\d[-.]\d\d?|\d\d[-.]\d)[-.]\d\d$`)
)

// isUnlikelyDate reports whether a text that can be read as a date may well be something else. It limits only
// inference: a column of dates takes such a text.
func (d *dialect) isUnlikelyDate(text string) bool {
	if _, isISO := cutForm(text, "0000-00-00"); isISO {
		return timeSlot.MatchString(text) && !isoTime.MatchString(text) // classifyOffset judges the others
	}
	if timeSlot.MatchString(text) || versionLike.MatchString(text) {
		return true
	}
	m := typedTime.FindStringSubmatch(d.withCentury(text))
	if m == nil { // it has the name of a month
		return false
	}
	year := max(digitsValue(m[1]), digitsValue(m[3]))
	if firstLikelyYear <= year && year <= lastLikelyYear {
		return false
	}
	iso, err := d.time(text)
	return err != nil || !slices.Contains(placeholderDates, iso[:min(len(iso), len(time.DateOnly))])
}

// classifyOffset returns the kind of a text that can be read as an instant. Programs write 2026-01-31 10:00-05:00 for
// an instant, and people write a time slot in the same form.
func classifyOffset(text string) kind {
	if _, ok := cutForm(text, "0000-00-00 00:00-00:00"); !ok {
		return instant
	}
	const westernmost = "12:00"
	_, times, _ := strings.Cut(text, " ")
	switch start, end, _ := strings.Cut(times, "-"); {
	case end > westernmost:
		return unlikelyDate
	case end > start:
		return slotOrInstant
	}
	return instant
}

// settleSlots counts the values that may be time slots as instants if the column has a clear instant.
func (g *guess) settleSlots() {
	k := unlikelyDate
	if g.counts[instant] > 0 {
		k = instant
	}
	g.counts[k] += g.counts[slotOrInstant]
	g.counts[slotOrInstant] = 0
	g.examples[k] = cmp.Or(g.examples[k], g.examples[slotOrInstant])
}
