package rowfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// A kind is what a text in CSV looks like.
type kind int

const (
	boolean kind = iota
	integer      // small enough for a double to hold it exactly
	bigInteger
	fraction
	date
	localTime
	instant
	localNumber   // the first kind that has no type: a number that needs an option, or can't be read
	ambiguousDate // it may begin with the day or the month
	reversedDate  // day and month are in another order than in the rest of its column
	localDate     // a date in a form that isn't read
	unusualDate   // 12/31/2999; the other values of its column decide
	slotOrInstant // 2026-01-31 10:00-11:00; they decide this, too
	dateOrCode    // 10-20-4100, or a time slot whose end is no offset
	missing       // n/a and the like
	longFraction  // a fraction that a double would change
	code          // digits that a number would change: 007, or too many
	freeText      // all else
	kinds
)

var (
	missingValue = lazy.Regexp(`^(?i:null|none|nil|n/?a|\\N|-+|#[A-Z/0]+[!?]?)$`)
	// numberLike matches numbers with groups, decimal commas, currencies, percent signs, and the signs of accountants.
	numberLike = lazy.Regexp(`^[-+−(]?\p{Sc}? ?(?:\p{Nd}{1,3}(?:[.,'’\pZ]\p{Nd}{3})+|\p{Nd}+)(?:[.,]\p{Nd}+)?` +
		`\pZ?[\p{Sc}%]?[-)]?$`)
	dateLike = lazy.Regexp(`^(?:\d{1,2}[-/.]\d{1,2}[-/.]\d{4}|\d{1,2}/\d{1,2}/\d\d|\d{4}-\d\d-\d\d|` +
		`(?i:\d{1,2}[- ]` + monthName + `[- ]\d{2,4}|` + monthName + ` \d{1,2},? \d{4}))(?:,?[ T]\d{1,2}:\d.*)?$`)
)

const monthName = `(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\.?`

// isoTime matches a timestamp of ISO 8601.
var isoTime = lazy.Regexp(`^\d{4}-\d\d-\d\d[ Tt]\d\d:\d\d(?::\d\d(?:[.,]\d+)?)? ?([Zz]|UTC|[-+][\d:]{2,5})?$`)

// The kinds of numbers and of dates, in any spelling.
var (
	numberKinds = []kind{integer, bigInteger, fraction, localNumber, longFraction, code}
	dateKinds   = []kind{
		date, localTime, instant, ambiguousDate, reversedDate, localDate, unusualDate, slotOrInstant, dateOrCode,
	}
)

// classify returns the kind of a text without spaces around it.
func (d *dialect) classify(text string) kind {
	if k, ok := d.classifyPlain(text); ok {
		return k
	}
	return d.classifyAny(text)
}

// classifyPlain is a shortcut for the most common forms. It reports false for all others.
func (d *dialect) classifyPlain(text string) (kind, bool) {
	first := 0
	if text != "" && text[0] == '-' {
		first = 1
	}
	end := skipDigits(text, first)
	switch whole := end - first; {
	case whole == 0:
		return boolean, strings.EqualFold(text, "true") || len(text) == len("false") && strings.EqualFold(text, "false")
	case whole > rowbuild.SafeDigits || whole > 1 && text[first] == '0':
		return 0, false
	case end == len(text):
		return integer, true
	case text[end] == '.':
		isShort := len(text)-first-len(".") <= rowbuild.SafeDigits
		return fraction, isShort && skipDigits(text, end+1) == len(text) && d.pointIsDecimal()
	}
	s := rowbuild.BytesOf(text)
	if _, _, _, ok := rowbuild.PlainDate(s); !ok || len(s) == len(time.DateOnly) {
		return date, ok
	}
	s = s[len(time.DateOnly):]
	_, length := rowbuild.PlainClock(s)
	if length == len(s) {
		return localTime, true
	}
	return instant, length > 0 && length+rowbuild.UTCLength(s[length:]) == len(s)
}

// cutForm returns the rest of a text that begins with a form, in which 0 stands for any digit.
func cutForm(text, form string) (rest string, ok bool) {
	if len(text) < len(form) {
		return "", false
	}
	for i := range len(form) {
		if text[i] != form[i] && (form[i] != '0' || text[i]-'0' > 9) {
			return "", false
		}
	}
	return text[len(form):], true
}

func digitsValue(digits string) (v int) {
	for i := range len(digits) {
		v = 10*v + int(digits[i]-'0')
	}
	return v
}

func (d *dialect) classifyAny(text string) kind {
	if plain, err := d.number(text); err == nil {
		if n, ok := splitNumber(plain); ok {
			return classifyNumber(plain, n)
		}
	}
	switch k, ok := d.classifyTime(text); {
	case k == instant:
		return classifyOffset(text)
	case ok:
		return d.doubtDate(text, k)
	}
	switch word := strings.ToLower(text); {
	case word == "true" || word == "false":
		return boolean
	case slices.Contains([]string{"nan", "inf", "-inf", "infinity", "-infinity"}, word):
		return fraction
	case missingValue().MatchString(text):
		return missing
	case numberLike().MatchString(text):
		return localNumber
	case dateLike().MatchString(text):
		return d.doubtDate(text, localDate)
	}
	return freeText
}

// classifyTime reports false unless a text is a date or a timestamp in a form that is read.
func (d *dialect) classifyTime(text string) (kind, bool) {
	iso, err := d.time(text)
	switch {
	case errors.Is(err, errDateOrder):
		return ambiguousDate, true
	case err != nil:
		return reversedDate, true
	}
	if _, err := time.Parse(time.DateOnly, iso); err == nil {
		return date, true
	}
	m := isoTime().FindStringSubmatch(iso)
	if m != nil && m[1] != "" {
		return instant, true
	}
	return localTime, m != nil
}

func classifyNumber(text string, n number) kind {
	switch {
	case len(n.whole) > 1 && n.whole[0] == '0', text[0] == '+' && !n.hasPoint: // a postal code, a phone number
		return code
	case n.hasPoint || n.hasExponent:
		if !survivesDouble(text) {
			return longFraction
		}
		return fraction
	}
	switch v, err := strconv.ParseInt(text, 10, 64); {
	case err != nil:
		return code
	case v < -1<<53 || v > 1<<53:
		return bigInteger
	}
	return integer
}

// survivesDouble reports whether the double that is nearest to a number is printed with the same digits.
func survivesDouble(text string) bool {
	v, err := strconv.ParseFloat(text, 64)
	n, _ := rowbuild.ParseNumber(rowbuild.BytesOf(text))
	return err == nil && n.IsTextOf(v)
}

// A guess has the evidence for the type of a column.
type guess struct {
	values   int
	counts   [kinds]int
	examples [kinds]example  // the first of each kind
	samples  [kinds][]string // the first few distinct ones: see sample
	shift    example         // the first instant that may be a night shift
	isText   atomic.Bool     // there is enough text, so further values don't count
}

func (d *csvDecoder) describe(c *columns) error {
	if err := d.readHeader(c.known); err != nil {
		return err
	}
	if err := d.checkNewNames(c.known); err != nil {
		return err
	}
	d.prepareDateOrders(c.known)
	guesses := make([]*guess, len(d.header))
	open := false
	for i, name := range d.header {
		if name == "" {
			continue
		}
		guesses[i] = c.addText(name).guess
		open = open || guesses[i] != nil
	}
	if !open {
		return nil
	}
	blocks := d.cutter()
	trial := d.o.trial
	if trial != nil {
		blocks.once = true
		trial.header = d.header
		trial.delimiter = d.delimiter
	}
	return d.inBlocks(blocks, func(b *block) part {
		own := make([]*guess, len(guesses))
		for i, g := range guesses {
			if g != nil {
				own[i] = &guess{}
				own[i].isText.Store(g.isText.Load())
			}
		}
		rows := d.decoderOf(b)
		err := rows.see(own)
		return part{settle: func() error {
			if err := cmp.Or(err, c.count(rows.seenBytes)); err != nil {
				return err
			}
			if trial != nil {
				trial.sample(b)
			}
			if !addGuesses(guesses, own) {
				_ = d.decoderOf(b).see(guesses) // it has succeeded once
			}
			return d.addTotals(rows, b)
		}}
	}, nil)
}

// see adds all rows to the guesses, which are parallel to the header and may be nil. Notes come when the rows are read.
func (d *csvDecoder) see(guesses []*guess) error {
	dialects := make([]*dialect, len(guesses))
	for i := range dialects {
		dialects[i] = d.dialectOf(i)
	}
	for {
		if more, err := d.nextRow(false); !more {
			return err
		}
		for i, g := range guesses {
			if g == nil {
				continue
			}
			if err := d.seeField(g, dialects[i], d.fields[i]); err != nil {
				return err
			}
		}
		for rows := d.nextGrid(); rows != nil; rows = d.nextGrid() {
			for i, g := range guesses {
				if g != nil {
					d.seeColumn(g, dialects[i], rows, i)
				}
			}
		}
	}
}

// seeColumn adds column k of a grid to its guess.
func (d *csvDecoder) seeColumn(g *guess, values *dialect, rows *grid, k int) {
	nullIsPlain := slices.ContainsFunc(d.o.CSV.Null, func(null string) bool {
		_, ok := values.classifyPlain(null)
		return ok
	})
	for row := 0; row < rows.rows(); row++ {
		isText := g.isText.Load()
		if isText && d.o.MaxUpsertBytes == 0 { // only this limit needs the size of further values
			return
		}
		if !isText && !nullIsPlain {
			n, bytes := g.countPlain(values, rows.column(k, row, rows.rows()))
			d.seenBytes += g.sizeOf(n, bytes)
			row += n
			if row == rows.rows() {
				return
			}
		}
		d.line = rows.lines[row] + 1
		_ = d.seeField(g, values, rows.field(row, k)) // a grid is valid UTF-8
	}
}

// countPlain counts fields as long as see would do nothing else with them. It returns their number and their bytes.
func (g *guess) countPlain(values *dialect, fields *rowbuild.Fields) (n, bytes int) {
	var onlyCounted [kinds]bool                                        // the kinds that need no more examples
	for _, k := range [...]kind{boolean, integer, fraction, instant} { // a plain instant is in UTC, and no time slot
		onlyCounted[k] = g.counts[k] > 0
	}
	for _, k := range [...]kind{date, localTime} {
		onlyCounted[k] = len(g.samples[k]) == maxListed
	}
	for ; n < fields.Len; n++ {
		from, to := fields.Unquoted(n)
		if from == to { // NULL
			continue
		}
		k, ok := values.classifyPlain(rowbuild.View(fields.Text)[from:to])
		if !ok || !onlyCounted[k] {
			break
		}
		g.count(k)
		bytes += to - from
	}
	return n, bytes
}

// seeField adds a field of any form to a guess.
func (d *csvDecoder) seeField(g *guess, values *dialect, f field) error {
	text, null := d.value(f)
	if !null {
		if !d.isUTF8 && !utf8.ValidString(text) {
			return fmt.Errorf("line %d: %.60q is not UTF-8: %s", d.line, text, encodingAdvice)
		}
		g.see(text, values, d)
	}
	d.seenBytes += g.sizeOf(1, len(text))
	return nil
}

// enoughText is the number of values of one kind without a type after which a column counts as text.
const enoughText = 100

func (g *guess) see(text string, values *dialect, d *csvDecoder) {
	if g.isText.Load() {
		return
	}
	k := values.classify(text)
	if g.count(k) {
		g.examples[k] = example{strings.Clone(text), d.name, d.line}
	}
	g.sample(k, text)
	if (k == instant || k == slotOrInstant) && g.shift.text == "" && mayBeSlot(text) {
		g.shift = example{strings.Clone(text), d.name, d.line}
	}
	if g.counts[freeText] == enoughText {
		g.isText.Store(true)
	}
}

// sizeOf returns about how much memory n values take, going by the values so far. Their texts have the given bytes.
func (g *guess) sizeOf(n, bytes int) int64 {
	const offset, number, day = 4, 8, 4
	switch {
	case g.counts[freeText]+g.counts[code] > 0 || g.isText.Load():
		return int64(offset*n + bytes)
	case g.counts[boolean] == g.values:
		return 0
	case g.counts[date] > 0:
		return int64(day * n)
	}
	return int64(number * n)
}

// count counts a value, and reports whether it is the first of its kind.
func (g *guess) count(k kind) (isFirst bool) {
	g.values++
	g.counts[k]++
	return g.counts[k] == 1
}

// addGuesses adds the evidence of a block to that of the blocks before it. If a column gets enough text in the block,
// only the values up to there count. Then addGuesses adds nothing, and reports false.
func addGuesses(guesses, block []*guess) bool {
	for i, g := range guesses {
		if g != nil && !g.isText.Load() && g.counts[freeText]+block[i].counts[freeText] >= enoughText {
			return false
		}
	}
	for i, g := range guesses {
		if g == nil || g.isText.Load() {
			continue
		}
		g.values += block[i].values
		g.shift = cmp.Or(g.shift, block[i].shift)
		for k, n := range block[i].counts {
			g.counts[k] = g.counts[k] + n
			g.examples[k] = cmp.Or(g.examples[k], block[i].examples[k])
			for _, text := range block[i].samples[k] {
				g.addSample(kind(k), text)
			}
		}
	}
	return true
}

// only reports whether all values have one of the given kinds.
func (g *guess) only(allowed ...kind) bool {
	n := 0
	for _, k := range allowed {
		n += g.counts[k]
	}
	return n == g.values
}

// decide returns a type that fits all values. It fails for a column that would be text only because its numbers or
// dates need an option.
func (g *guess) decide(name string, o *Options) (arrow.DataType, *unclearType) {
	refuse := func(k kind, advice string) (arrow.DataType, *unclearType) {
		if k != missing && len(g.samples[missing]) > 0 {
			advice += fmt.Sprintf("; %s: %s", g.examples[missing], nullAdvice(g.samples[missing]...))
		}
		return nil, &unclearType{name, g.examples[k], advice}
	}
	g.settleDoubts()
	onlyNumbers := g.only(integer, bigInteger, fraction, localNumber, missing)
	onlyDates := g.only(date, localTime, instant, ambiguousDate, reversedDate, localDate, dateOrCode, missing)
	switch {
	case g.only(missing): // also a column without values
	case g.only(boolean):
		return arrow.FixedWidthTypes.Boolean, nil
	case g.only(integer, bigInteger):
		return arrow.PrimitiveTypes.Int64, nil
	case g.only(integer, fraction):
		return arrow.PrimitiveTypes.Float64, nil
	case g.only(date):
		return arrow.FixedWidthTypes.Date32, nil
	case g.only(instant), g.only(date, localTime, instant) && o.Zone != nil:
		if g.shift.text != "" {
			return nil, &unclearType{name, g.shift, offsetAdvice(name)}
		}
		return arrow.FixedWidthTypes.Timestamp_us, nil
	case g.only(date, localTime):
		return &arrow.TimestampType{Unit: arrow.Microsecond}, nil
	case g.only(date, localTime, instant):
		return refuse(instant, "other values have no time zone, so add --zone")
	case g.counts[localNumber] > 0 && onlyNumbers:
		return refuse(localNumber, cmp.Or(o.decimalMarkAdvice(g.examples[localNumber].text), "write plain numbers"))
	case g.counts[dateOrCode] > 0 && onlyDates:
		o.Note(g.doubtNote(name))
	case g.counts[localDate] > 0 && onlyDates:
		return refuse(localDate, cmp.Or(o.centuryAdvice(g.examples[localDate].text), "write dates as 2026-01-31"))
	case g.counts[reversedDate] > 0 && onlyDates && o.CSV.DateOrder != "":
		return refuse(reversedDate, "that is not a date in the order "+o.CSV.DateOrder+", so correct one of them")
	case g.counts[reversedDate] > 0 && onlyDates:
		return refuse(reversedDate, "earlier dates have day and month in the other order, so write all alike")
	case g.counts[ambiguousDate] > 0 && onlyDates:
		return refuse(ambiguousDate, dateOrderAdvice)
	case g.counts[missing] > 0 && (onlyNumbers || g.only(boolean, missing) || onlyDates):
		return refuse(missing, nullAdvice(g.samples[missing]...))
	case g.counts[longFraction] > 0 && g.only(integer, bigInteger, fraction, longFraction):
		o.Note(fmt.Sprintf("Column %s is a string, because %s, which a double would round. "+
			"For numbers, give a decimal type or double with --schema.", name, g.examples[longFraction]))
	case 2*g.counts[freeText] < g.values && g.counts[freeText] > 0:
		o.Note(fmt.Sprintf("Column %s is a string, because %s.", name, g.examples[freeText]))
	}
	return arrow.BinaryTypes.String, nil
}
