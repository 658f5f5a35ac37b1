package rowfile

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// An Order compares the strings of a column by their meaning. It reads numbers and times as CSV does. It looks only at
// the two values, so the result doesn't depend on other rows, and also holds for the rows of a table.
type Order struct {
	column string
	values dialect
	zone   *time.Location // of local times; nil if the user gave none
}

// Order returns the order of a column of strings.
func (r *Reader) Order(column string) *Order {
	values := dialect{decimalMark: r.o.CSV.DecimalMark, dateOrder: r.o.CSV.DateOrder, firstYear: r.o.CSV.FirstYear}
	values.columnOrder = func(byte) *dateEvidence { return nil } // a date has to show its own order
	return &Order{column, values, r.o.Zone}
}

// Compare returns a result like that of [strings.Compare]. It fails if the order of two texts is in doubt. It is safe
// for concurrent use.
func (o *Order) Compare(a, b string) (int, error) {
	a = strings.TrimSpace(a)
	b = strings.TrimSpace(b)
	if a == b || a == "" || b == "" { // an empty text is the smallest, like NULL
		return strings.Compare(a, b), nil
	}
	if order, ok := compareClocks(a, b); ok {
		return order, nil
	}
	first := o.read(a)
	second := o.read(b)
	both := func(kinds ...kind) bool { return first.is(kinds...) && second.is(kinds...) }
	switch {
	case both(fraction):
		return compareNumbers(first.text, second.text), nil
	case both(instant), both(localTime):
		return first.compareTime(second), nil
	case both(instant, localTime):
		return 0, o.doubt(a, b, "only one has a time zone, so add --zone")
	case both(freeText, missing) && !countsAgainstText(a, b):
		return strings.Compare(a, b), nil
	case both(freeText, fraction) && haveOneWidth(a, b): // codes of one width, such as 0f and 10
		return strings.Compare(a, b), nil
	case both(localNumber) && haveOneForm(a, b):
		return strings.Compare(a, b), nil
	case first.is(ambiguousDate) || second.is(ambiguousDate):
		return 0, o.doubt(a, b, dateOrderAdvice)
	}
	return 0, o.doubt(a, b, "write all values as plain numbers, or as times such as 2026-01-31T12:00:00Z")
}

func (o *Order) doubt(a, b, advice string) error {
	name := schema.QuoteName(o.column)
	return fmt.Errorf("column %s has %.60q and %.60q, whose order is unclear: %s; or order them as text with %s",
		name, a, b, advice, schemaFlag(name+" string"))
}

// A meaning is what a text stands for. Every number has the kind fraction, and a date is a time.
type meaning struct {
	kind kind
	text string    // of a number or a time, in its plain form
	time time.Time // without the digits below a microsecond
}

func (m meaning) is(kinds ...kind) bool { return slices.Contains(kinds, m.kind) }

func (o *Order) read(text string) meaning {
	plain, _ := o.values.number(text) // it is empty after an error
	switch n, isNumber := splitNumber(plain); {
	case isNumber && n.hasExponent && !n.hasPoint && len(n.whole) > 1: // 12e4 is more likely hexadecimal
		return meaning{kind: freeText}
	case isNumber:
		return meaning{kind: fraction, text: plain}
	case isIdentifier(text) && !timeInOneWord.MatchString(text): // it saves the slow checks below
		return meaning{kind: freeText}
	}
	if m, ok := o.readTime(text); ok {
		return m
	}
	if unsortedTime.MatchString(text) || timeInOneWord.MatchString(text) {
		return meaning{kind: localDate}
	}
	switch k := o.values.classify(text); k {
	case missing, localNumber, ambiguousDate:
		return meaning{kind: k}
	case date, localTime, instant, reversedDate, localDate, slotOrInstant:
		return meaning{kind: localDate} // it looks like a time, but can't be read
	}
	return meaning{kind: freeText}
}

// unsortedTime matches times that are not read, and whose text has another order.
var unsortedTime = regexp.MustCompile(`(?i)^(?:` +
	`\d\d?(?:[-/](?:19|20)|/)\d\d$|` + // a month or a week before its year
	`(?:mon|tue|wed|thu|fri|sat|sun)\pL*,? .*\d:\d\d|` + // mail and HTTP
	`(?:\d+[-/. ]+)?` + monthName + `[-/., ]+\d|` + // Feb 2026, and the logs of Unix and web servers
	`\d\d?[:\d.]*\pZ?[ap]\.?m\b)`)

// timeInOneWord matches such times if they begin like identifiers: 31DEC2025, Q4-2025 and 9AM.
var timeInOneWord = regexp.MustCompile(`(?i)^(?:\d\d?` + monthName + `\d+(?::|$)|q[1-4]\W\d+$|\d\d?[ap]m$)`)

// countsAgainstText reports whether two texts first differ in a number that gives them the other order, as in v9 and
// v10, or in PostgreSQL's positions 0/FF and 0/A00. Texts of one width are codes, whose digits are no numbers.
func countsAgainstText(a, b string) bool {
	if haveOneWidth(a, b) {
		return false
	}
	const decimal = "0123456789"
	hasDigits := strings.ContainsAny(a, decimal) && strings.ContainsAny(b, decimal) // unlike words such as add and be
	textOrder := strings.Compare(a, b)
	return hasDigits && (compareCounts(a, b, decimal) == -textOrder ||
		compareCounts(a, b, decimal+"abcdefABCDEF") == -textOrder)
}

// haveOneWidth reports whether two texts are equally long, and so are their first words.
func haveOneWidth(a, b string) bool {
	return len(a) == len(b) && len(firstWord(a)) == len(firstWord(b))
}

// compareCounts compares the runs of some digits in which two texts first differ. It returns 0 if a text has none.
func compareCounts(a, b, digits string) int {
	shared := 0
	for shared < min(len(a), len(b)) && a[shared] == b[shared] {
		shared++
	}
	start := len(strings.TrimRight(a[:shared], digits))
	first := strings.TrimSuffix(a[start:], strings.TrimLeft(a[start:], digits))
	second := strings.TrimSuffix(b[start:], strings.TrimLeft(b[start:], digits))
	if first == "" || second == "" {
		return 0
	}
	first = strings.TrimLeft(first, "0")
	second = strings.TrimLeft(second, "0")
	return cmp.Or(cmp.Compare(len(first), len(second)), strings.Compare(first, second))
}

// isIdentifier reports whether the first word of a text has both letters and digits, as in most UUIDs and hashes.
func isIdentifier(text string) bool {
	word := firstWord(text)
	return strings.ContainsFunc(word, unicode.IsLetter) && strings.ContainsFunc(word, unicode.IsDigit)
}

func firstWord(text string) string {
	endsWord := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	if end := strings.IndexFunc(text, endsWord); end >= 0 {
		return text[:end]
	}
	return text
}

func (o *Order) readTime(text string) (meaning, bool) {
	iso, _ := o.values.time(text) // it is empty after an error
	if len(iso) < len(time.DateOnly) {
		return meaning{}, false
	}
	t, err := records.ParseTime(iso, records.JSONOptions{Zone: cmp.Or(o.zone, time.UTC), TruncateTimes: true})
	m := meaning{kind: localTime, text: iso, time: t}
	if hasZone := strings.ContainsAny(iso[len(time.DateOnly):], "+-ZzU"); hasZone || o.zone != nil {
		m.kind = instant
	}
	return m, err == nil
}

func (m meaning) compareTime(other meaning) int {
	if order := m.time.Compare(other.time); order != 0 {
		return order
	}
	return strings.Compare(fractionOf(m.text), fractionOf(other.text))
}

// fractionOf returns the digits of a time's fraction of a second, without the zeros at their end.
func fractionOf(iso string) string {
	mark := strings.IndexAny(iso, ".,")
	if mark < 0 {
		return ""
	}
	digits, _ := cutDigits(iso[mark+1:])
	return strings.TrimRight(digits, "0")
}

// compareNumbers compares two texts that splitNumber takes. Rounding never reverses an order, so only numbers that
// become the same double need exact arithmetic.
func compareNumbers(a, b string) int {
	first, _ := strconv.ParseFloat(a, 64) // beyond the range, it is infinite
	second, _ := strconv.ParseFloat(b, 64)
	if first != second {
		return cmp.Compare(first, second)
	}
	var x, y big.Rat
	x.SetString(a)
	y.SetString(b)
	return x.Cmp(&y)
}

// haveOneForm reports whether two numbers in a local form are not negative, and differ only in their digits.
func haveOneForm(a, b string) bool {
	form := strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return '0'
		}
		return r
	}, a)
	rest, ok := cutForm(b, form)
	return ok && rest == "" && !strings.ContainsAny(a, "-−(")
}

// compareClocks compares two times that begin as in ISO 8601, and end with the same text, such as an offset or the name
// of a zone. It reports false for all others. It parses nothing, so the most common values are cheap.
func compareClocks(a, b string) (order int, ok bool) {
	clockA, endA := cutClock(a)
	clockB, endB := cutClock(b)
	if clockA == "" || clockB == "" || endA != endB || hasTwelveHours(endA) {
		return 0, false
	}
	for i := 0; order == 0 && i < max(len(clockA), len(clockB)); i++ {
		order = cmp.Compare(digitAt(clockA, i), digitAt(clockB, i))
	}
	return order, true
}

// cutClock splits a text after its date and time. The first part is empty if the text doesn't begin with them.
func cutClock(text string) (clock, end string) {
	end, ok := cutForm(text, "0000-00-00T00:00")
	if !ok {
		end, ok = cutForm(text, "0000-00-00 00:00")
	}
	if !ok {
		return "", text
	}
	if afterSeconds, ok := cutForm(end, ":00"); ok {
		end = afterSeconds
		if end != "" && (end[0] == '.' || end[0] == ',') {
			_, end = cutDigits(end[1:])
		}
	}
	return text[:len(text)-len(end)], end
}

// hasTwelveHours reports whether the text after a time may begin with AM or PM.
func hasTwelveHours(end string) bool {
	end = strings.TrimLeftFunc(end, unicode.IsSpace)
	return len(end) >= len("AM") && strings.ContainsAny(end[:1], "AaPp") && strings.ContainsAny(end[1:2], "Mm.")
}

// digitAt returns the value of a digit. Separators and the places beyond the text count as 0.
func digitAt(text string, i int) byte {
	if i >= len(text) || text[i]-'0' > 9 {
		return 0
	}
	return text[i] - '0'
}
