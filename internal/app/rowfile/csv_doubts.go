package rowfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/schema"
)

// This file tells dates from accounts and versions, and instants from time slots. A column that stays in doubt becomes
// text, which loses nothing. That limits only inference: a column of dates takes all these values.

// Outside the likely years, digits such as 10-20-4100 may be an account or a version.
const (
	firstLikelyYear = 1700
	lastLikelyYear  = 2100
	lastLeaseYear   = 2199 // long contracts end by then
)

var (
	// placeholderDates stand for "always" and "never" in many databases.
	placeholderDates = []string{"0001-01-01", "9999-01-01", "9999-12-31"}
	// placeholderLike matches other dates that people and programs choose for these.
	placeholderLike = lazy.Regexp(`-12-31$|^\d999-|^(?:\d000|1601)-01-01$`)
	// slotLike matches 10:00-11:00, whose end looks like the offset of a time zone. Its groups are the start, AM or
	// PM, and the end.
	slotLike = lazy.Regexp(`[ T](\d\d?:\d\d)(\pZ?(?i:[ap]m))?-(\d\d?(?::\d\d)?)$`)
	// westernOffset matches the offsets that time zones west of Greenwich have, without their sign.
	westernOffset = lazy.Regexp(`^(?:(?:0\d|1[0-2])(?::00)?|0[2349]:30)$`)
	// versionLike matches 1.2.10 and 10.2.10, but not 01.02.10.
	versionLike = lazy.Regexp(`^(?:\d[-.]\d\d?|\d\d[-.]\d)[-.]\d\d$`)
)

// doubtDate returns the kind of a text that has the form of a date. k is its kind if there is no doubt.
func (d *dialect) doubtDate(text string, k kind) kind {
	if _, isISO := cutForm(text, "0000-00-00"); isISO {
		return k
	}
	if versionLike().MatchString(text) {
		return unusualDate
	}
	m := typedTime().FindStringSubmatch(d.withCentury(text))
	if m == nil || m[4] != "" || max(len(m[1]), len(m[3])) < 4 { // it has the name of a month, a time, or no century
		return k
	}
	year := max(digitsValue(m[1]), digitsValue(m[3]))
	iso, _ := d.time(text) // empty if the order of day and month is unclear
	switch {
	case firstLikelyYear <= year && year <= lastLikelyYear, slices.Contains(placeholderDates, iso):
		return k
	case k == localDate, k == reversedDate:
		return dateOrCode
	case placeholderLike().MatchString(iso), lastLikelyYear < year && year <= lastLeaseYear:
		return unusualDate
	case strings.Contains(text, "/"): // few codes have slashes
		return unusualDate
	}
	return dateOrCode
}

// classifyOffset returns the kind of a text that can be read as an instant. Programs write 2026-01-31 10:00-05:00 for
// an instant, and people write a time slot in the same form.
func classifyOffset(text string) kind {
	m := slotLike().FindStringSubmatch(text)
	if m == nil {
		return instant
	}
	start := fmt.Sprintf("%05s", m[1])
	end := m[3]
	switch {
	case !westernOffset().MatchString(end):
		return dateOrCode
	case !mayBeSlot(text):
		return instant
	case end > start, m[2] != "":
		return slotOrInstant
	}
	return instant
}

// mayBeSlot reports whether people write time slots in the form of an instant. They put no T before the time, and no
// other value of the column can tell the offset of 22:00-06:00 from the end of a night shift.
func mayBeSlot(text string) bool {
	_, hasSeconds := cutForm(text[strings.IndexByte(text, ':')+1:], "00:00")
	if hasSeconds || !slotLike().MatchString(text) { // the first spares most instants the slow pattern
		return false
	}
	_, spaced := cutForm(text, "0000-00-00 00:00-00:00")
	return spaced || !isoTime().MatchString(text)
}

// sample keeps the part of a value that settleDoubts or a message needs.
func (g *guess) sample(k kind, text string) {
	switch k {
	case missing, date, localTime, ambiguousDate, unusualDate:
		g.addSample(k, text)
	case instant, slotOrInstant:
		if offset := text[strings.LastIndexByte(text, '-')+1:]; len(offset) <= len("00:00") {
			g.addSample(k, offset)
		}
	}
}

func (g *guess) addSample(k kind, text string) {
	if len(g.samples[k]) < maxListed && !slices.Contains(g.samples[k], text) {
		g.samples[k] = append(g.samples[k], strings.Clone(text))
	}
}

// settleDoubts counts the doubtful values as dates or instants if the rest of their column supports that, and otherwise
// as dateOrCode.
func (g *guess) settleDoubts() {
	if g.unusualDatesAreFew() {
		g.recount(unusualDate, date)
	}
	// A zone's offset also follows later times of day. A night shift looks like an instant, but has its own end.
	unseen := func(offset string) bool { return !slices.Contains(g.samples[instant], offset) }
	if !slices.ContainsFunc(g.samples[slotOrInstant], unseen) {
		g.recount(slotOrInstant, instant)
	}
	g.recount(unusualDate, dateOrCode)
	g.recount(slotOrInstant, dateOrCode)
}

// unusualDatesAreFew reports whether the column has at least as many ordinary dates as unusual ones. It counts distinct
// values as far as it knows them, because most rows may have the same "never".
func (g *guess) unusualDatesAreFew() bool {
	ordinary := g.counts[instant]
	distinct := g.counts[instant]
	for _, k := range []kind{date, localTime, ambiguousDate} {
		ordinary += g.counts[k]
		distinct += len(g.samples[k])
	}
	if unusual := len(g.samples[unusualDate]); unusual < maxListed {
		return unusual <= distinct
	}
	return distinct >= maxListed && g.counts[unusualDate] <= ordinary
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

// offsetAdvice is for a column whose values may be instants or time slots.
func offsetAdvice(name string) string {
	return "that may be a time slot: if its end is the offset of a time zone, add " +
		SchemaFlag(schema.QuoteName(name)+" timestamp")
}

// doubtNote says why a column with values of the kind dateOrCode is text.
func (g *guess) doubtNote(name string) string {
	e := g.examples[dateOrCode]
	other, typeName := "a code", "date"
	if slotLike().MatchString(e.text) {
		other, typeName = "a time slot", "timestamp"
	}
	return fmt.Sprintf("Column %s is a string, because %s, which may be %s. If it is a %s, use %s.",
		name, e, other, typeName, SchemaFlag(schema.QuoteName(name)+" "+typeName))
}
