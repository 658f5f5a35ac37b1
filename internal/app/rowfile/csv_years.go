package rowfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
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
	// slotLike matches 10:00-11:00, whose end looks like the offset of a time zone. Its groups are the start, AM or
	// PM, and the end.
	slotLike = regexp.MustCompile(`[ T](\d\d?:\d\d)(\pZ?(?i:[ap]m))?-(\d\d?(?::\d\d)?)$`)
	// versionLike matches 1.2.10 and 10.2.10, but not 01.02.10.
	versionLike = regexp.MustCompile(`^(?:\d[-.]\d\d?|\d\d[-.]\d)[-.]\d\d$`)
)

// isUnlikelyDate reports whether a text that can be read as a date may well be an account or a version. It limits only
// inference: a column of dates takes such a text.
func (d *dialect) isUnlikelyDate(text string) bool {
	if _, isISO := cutForm(text, "0000-00-00"); isISO {
		return false
	}
	if versionLike.MatchString(text) {
		return true
	}
	m := typedTime.FindStringSubmatch(d.withCentury(text))
	if m == nil || m[4] != "" { // it has the name of a month, or a time of day
		return false
	}
	year := max(digitsValue(m[1]), digitsValue(m[3]))
	if firstLikelyYear <= year && year <= lastLikelyYear {
		return false
	}
	iso, err := d.time(text)
	return err != nil || !slices.Contains(placeholderDates, iso)
}

// classifyOffset returns the kind of a text that can be read as an instant. Programs write 2026-01-31 10:00-05:00 for
// an instant, and people write a time slot in the same form.
func classifyOffset(text string) kind {
	m := slotLike.FindStringSubmatch(text)
	if m == nil {
		return instant
	}
	if _, spaced := cutForm(text, "0000-00-00 00:00-00:00"); !spaced && isoTime.MatchString(text) {
		return instant
	}
	const westernmost = "12:00"
	start := fmt.Sprintf("%05s", m[1])
	end := m[3]
	endHour, _ := cutDigits(end)
	switch {
	case len(endHour) == 1, end > westernmost: // no offset is written like this
		return timeSlot
	case end > start, m[2] != "":
		return slotOrInstant
	}
	return instant
}

// settleDoubts lets one clear value prove the spelling of its column: the doubtful ones then count as dates or
// instants.
func (g *guess) settleDoubts() {
	if g.counts[date]+g.counts[localTime]+g.counts[instant]+g.counts[ambiguousDate] > 0 {
		g.recount(unlikelyDate, date)
	}
	if g.counts[instant] > 0 {
		g.recount(slotOrInstant, instant)
	}
	g.recount(slotOrInstant, unlikelyDate)
	g.recount(timeSlot, unlikelyDate)
}

// recount counts all values of one kind as another.
func (g *guess) recount(from, to kind) {
	if g.counts[from] == 0 {
		return
	}
	g.counts[to] += g.counts[from]
	g.counts[from] = 0
	g.examples[to] = cmp.Or(g.examples[to], g.examples[from])
}
