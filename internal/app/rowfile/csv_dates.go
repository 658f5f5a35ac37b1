package rowfile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// The values of CSVOptions.DateOrder.
const (
	dayFirst   = "dmy"
	monthFirst = "mdy"
)

// typedTime matches a date in digits, and perhaps a time, in the forms that spreadsheets save.
var typedTime = lazy.Regexp(
	`^(\d{4}|\d\d?)[-/.](\d\d?)[-/.](\d{4}|\d\d?)(?:,?[ T](\d\d?)(:[\d:.]+)(?:\pZ?((?i)[ap]m))?(.*))?$`)

const dateSeparators = "-/."

const dateOrderAdvice = "add --date-order dmy or --date-order mdy"

var errDateOrder = errors.New("may begin with the day or the month: " + dateOrderAdvice)

// time rewrites a date or a timestamp as ISO 8601 has it.
func (d *dialect) time(text string) (string, error) {
	if n := len(text); n >= 10 && text[4] == '-' && text[7] == '-' &&
		(n == 10 || n > 13 && text[13] == ':' && !strings.ContainsAny(text[n-1:], "mM")) {
		return text, nil
	}
	text = d.withCentury(text)
	m := typedTime().FindStringSubmatch(text)
	if m == nil && d.columnOrder != nil {
		text = withoutMonthName(text)
		m = typedTime().FindStringSubmatch(text)
	}
	if m == nil || (len(m[1]) == 4) == (len(m[3]) == 4) {
		return text, nil
	}
	year := m[1]
	month := m[2]
	day := m[3]
	if len(year) != 4 {
		order, err := d.orderFor(m[1], text[len(m[1])], m[2])
		if err != nil {
			return "", err
		}
		year, day = day, year
		if order == monthFirst {
			month, day = day, month
		}
	}
	date := fmt.Sprintf("%s-%02s-%02s", year, month, day)
	if m[4] == "" {
		return date, nil
	}
	hour, _ := strconv.Atoi(m[4]) // it has one or two digits
	if m[6] != "" {
		if hour < 1 || hour > 12 {
			return text, nil
		}
		hour %= 12
		if strings.EqualFold(m[6], "pm") {
			hour += 12
		}
	}
	return fmt.Sprintf("%sT%02d%s%s", date, hour, m[5], m[7]), nil
}

// namedDate matches a date with the name of its month, at the start of a text.
var namedDate = lazy.Regexp(`^(?i:\d\d?[- ]` + monthName + `[- ]|` + monthName + ` \d\d?,? )\d{4}`)

// withoutMonthName rewrites a date such as Jan 31, 2026, and keeps the time after it. It returns other text as it is.
func withoutMonthName(text string) string {
	named := namedDate().FindString(text)
	if named == "" || !dateLike().MatchString(text) {
		return text
	}
	words := strings.FieldsFunc(strings.ToLower(named), func(r rune) bool { return strings.ContainsRune(" ,.-", r) })
	plain := strings.Replace(strings.Join(words, " "), "sept ", "sep ", 1)
	for _, layout := range []string{"Jan 2 2006", "January 2 2006", "2 Jan 2006", "2 January 2006"} {
		if t, err := time.Parse(layout, plain); err == nil {
			return t.Format(time.DateOnly) + text[len(named):]
		}
	}
	return text
}

// orderFor returns the order of a date that ends with its year, given its first two numbers and their separator.
func (d *dialect) orderFor(first string, separator byte, second string) (string, error) {
	own := onlyOrder(first, second)
	switch {
	case d.dateOrder != "" && own != "" && own != d.dateOrder:
		return "", fmt.Errorf("is not a date in the order %s", d.dateOrder)
	case d.dateOrder != "":
		return d.dateOrder, nil
	case d.columnOrder == nil:
		return "", errDateOrder
	}
	switch shown := d.columnOrder(separator); {
	case shown != nil && own != "" && own != shown.order:
		return "", fmt.Errorf("has day and month in another order than line %d: write all dates alike", shown.line)
	case own != "":
		return own, nil
	case digitsValue(first) == digitsValue(second) || digitsValue(first) > months:
		return dayFirst, nil // both orders give the same date, or neither gives one
	case shown != nil:
		shown.used.Store(true)
		return shown.order, nil
	}
	return "", errDateOrder
}

const months = 12

// onlyOrder returns the order of a date that begins with two numbers, or "" unless exactly one can be the month.
func onlyOrder(first, second string) string {
	firstIsDay := digitsValue(first) > months
	secondIsDay := digitsValue(second) > months
	switch {
	case firstIsDay == secondIsDay:
		return ""
	case firstIsDay:
		return dayFirst
	}
	return monthFirst
}

// A spelling is a way to write the dates of a column. 6/28/2019 says nothing about 1.2.2019, which another program or
// person has written.
type spelling struct {
	column    int // its position in the header
	separator byte
}

// dateEvidence describes the first date of a spelling that has only one reading.
type dateEvidence struct {
	example
	order string
	used  atomic.Bool // it has decided a date with two readings
}

// findDateOrders returns the evidence in the remaining rows. The first date is enough, because a later one in the other
// order rejects the input. Errors are left to the pass that converts the rows.
func (d *csvDecoder) findDateOrders() map[spelling]*dateEvidence {
	found := map[spelling]*dateEvidence{}
	for more, _ := d.next(); more; more, _ = d.next() {
		for i, f := range d.fields {
			text, null := d.value(f)
			digits, rest := cutDigits(text)
			if null || digits == "" || len(digits) > 2 || len(text) < len("1/13/26") {
				continue
			}
			s := spelling{i, rest[0]}
			if found[s] != nil || !strings.ContainsAny(rest[1:], dateSeparators) {
				continue
			}
			m := typedTime().FindStringSubmatch(d.values.withCentury(text))
			if m == nil || len(m[3]) != 4 {
				continue
			}
			if order := onlyOrder(m[1], m[2]); order != "" {
				found[s] = &dateEvidence{example: example{strings.Clone(text), d.name, d.line}, order: order}
			}
		}
	}
	return found
}

// prepareDateOrders sets d.dateOrders, once the header has been read. The search costs a pass over the source, so it
// waits until a date needs it. In a pipe that isn't kept, it covers only the text that came with the header.
func (d *csvDecoder) prepareDateOrders(known names) {
	start := d.decoderOf(&block{text: d.text, lines: d.lines})
	d.dateOrders = sync.OnceValue(func() map[spelling]*dateEvidence {
		if d.readAgain == nil {
			d.evidence = start.findDateOrders()
			return d.evidence
		}
		_ = d.readAgain(func(all *csvDecoder) error { // without evidence, ambiguous dates are rejected
			if err := all.readHeader(known); err != nil {
				return err
			}
			d.evidence = all.findDateOrders()
			return nil
		})
		return d.evidence
	})
}

// noteDateOrders says how the dates with two readings were read. Call it after the last row.
func (d *csvDecoder) noteDateOrders() {
	first := map[string]string{dayFirst: "day", monthFirst: "month"}
	for i, name := range d.header {
		for _, separator := range []byte(dateSeparators) {
			if e := d.evidence[spelling{i, separator}]; e != nil && e.used.Load() {
				d.o.Note(fmt.Sprintf("Dates with %q in column %s are read with the %s first (%s), because %s.",
					separator, name, first[e.order], e.order, e.example))
			}
		}
	}
}

// dialectOf returns the dialect for the column at a position of the header.
func (d *csvDecoder) dialectOf(column int) *dialect {
	values := d.values
	values.columnOrder = func(separator byte) *dateEvidence { return d.dateOrders()[spelling{column, separator}] }
	return &values
}
