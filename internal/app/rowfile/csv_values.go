package rowfile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// A dialect rewrites values as people write them into the forms that package records reads. It returns other text as it
// is. Each of its errors is the rest of a sentence about the text.
type dialect struct {
	decimalMark   byte   // 0 if the user gave none
	pointMayGroup bool   // the file may come from a country that writes a thousand as 1.000
	dateOrder     string // "" if the user gave none
	firstYear     int    // 0 if the user gave none

	// columnOrder returns the order that the column's dates with a separator show, or nil. It is nil itself for text
	// outside a column, such as a header, where 6/28/2019 is a name.
	columnOrder func(separator byte) *dateEvidence
}

// pointIsDecimal reports whether the point in a number such as 1.234 always comes before its fraction.
func (d *dialect) pointIsDecimal() bool {
	return d.decimalMark == '.' || d.decimalMark == 0 && !d.pointMayGroup
}

// rewriter returns the function for the values of a type, or nil if they need none.
func (d *dialect) rewriter(t arrow.DataType) func(string) (string, error) {
	switch id := t.ID(); {
	case arrow.IsInteger(id):
		return d.integer
	case arrow.IsFloating(id), arrow.IsDecimal(id):
		return d.number
	case id == arrow.DATE32, id == arrow.TIMESTAMP:
		return d.time
	case id == arrow.BOOL:
		return truth
	}
	return nil
}

func truth(text string) (string, error) {
	if value, ok := rowbuild.Truth(text); ok {
		return strconv.FormatBool(value), nil
	}
	return text, nil
}

// A number is the text of a decimal number, in parts.
type number struct {
	whole, fraction       string // digits
	exponent              int
	hasPoint, hasExponent bool
}

// cutDigits splits a text after its leading digits.
func cutDigits(text string) (digits, rest string) {
	i := skipDigits(text, 0)
	return text[:i], text[i:]
}

// skipDigits returns the position of the first byte from i on that is not a digit.
func skipDigits(text string, i int) int {
	for uint(i) < uint(len(text)) && text[i]-'0' <= 9 {
		i++
	}
	return i
}

// splitNumber splits text such as -12.5e3.
func splitNumber(text string) (n number, ok bool) {
	if text != "" && (text[0] == '-' || text[0] == '+') {
		text = text[1:]
	}
	n.whole, text = cutDigits(text)
	if text, n.hasPoint = strings.CutPrefix(text, "."); n.hasPoint {
		n.fraction, text = cutDigits(text)
	}
	ok = n.whole != "" || n.fraction != ""
	n.hasExponent = ok && text != "" && (text[0] == 'e' || text[0] == 'E')
	if n.hasExponent {
		exponent, err := strconv.ParseInt(text[1:], 10, 16)
		n.exponent = int(exponent)
		return n, err == nil
	}
	return n, ok && text == ""
}

// mayBeGrouped reports whether the point of a number may separate thousands, as in 12.000.
func (n number) mayBeGrouped() bool {
	return len(n.fraction) == 3 && !n.hasExponent && len(n.whole) >= 1 && len(n.whole) <= 3 && n.whole[0] != '0'
}

var (
	// grouped matches digits in groups of three, if the decimal mark is a point.
	grouped    = lazy.Regexp(`^[-+]?[1-9]\d{0,2}(?:[,'’\pZ]\d{3})+(?:\.\d*)?$`)
	groupMarks = lazy.Regexp(`[,'’\pZ]`)
	swapMarks  = strings.NewReplacer(",", ".", ".", ",")
	errGrouped = errors.New("may have a fraction or a separator of thousands: add --decimal-mark . or --decimal-mark ,")
)

// number removes what the decimal mark explains: groups of digits, and a decimal comma.
func (d *dialect) number(text string) (string, error) {
	if d.decimalMark == 0 {
		if d.pointMayGroup {
			if n, ok := splitNumber(text); ok && n.mayBeGrouped() {
				return "", errGrouped
			}
		}
		return text, nil
	}
	plain := text
	if d.decimalMark == ',' {
		plain = swapMarks.Replace(text)
	}
	switch _, ok := splitNumber(plain); {
	case ok:
		return plain, nil
	case grouped().MatchString(plain):
		return groupMarks().ReplaceAllString(plain, ""), nil
	case numberLike().MatchString(text):
		return "", fmt.Errorf("is not a number with the decimal mark %q", d.decimalMark)
	}
	return text, nil
}

func (d *dialect) integer(text string) (string, error) {
	if _, rest := cutDigits(text); rest == "" {
		return text, nil
	}
	plain, err := d.number(text)
	switch n, ok := splitNumber(plain); {
	case !ok:
	case d.decimalMark == 0 && n.mayBeGrouped():
		err = errGrouped
	case n.exponent > len(n.fraction):
		err = errors.New("may have been rounded, as spreadsheets round long numbers: write all its digits")
	}
	return strings.TrimSuffix(plain, ".000"), err
}

func isNumber(t arrow.DataType) bool {
	return arrow.IsInteger(t.ID()) || arrow.IsFloating(t.ID()) || arrow.IsDecimal(t.ID())
}

const encodingAdvice = "give the encoding, such as --encoding windows-1252 or --encoding utf-16le"

// advice returns the flag that may help with a text that is no value of a type, or "".
func (o *Options) advice(text string, t arrow.DataType) string {
	switch {
	case !utf8.ValidString(text):
		return encodingAdvice
	case isText(t):
	case missingValue().MatchString(text):
		return nullAdvice(text)
	case isNumber(t) && groupMarks().MatchString(text):
		return o.decimalMarkAdvice(text)
	case t.ID() == arrow.DATE32, t.ID() == arrow.TIMESTAMP:
		return o.centuryAdvice(text)
	}
	return ""
}

// nullAdvice returns the flags with which some texts are NULL.
func nullAdvice(texts ...string) string {
	var advice strings.Builder
	advice.WriteString("if that means NULL, add")
	for _, text := range texts {
		advice.WriteString(" --null " + shellword.Quote(text))
	}
	return advice.String()
}

// decimalMarkAdvice returns the flags with which a text is a number, or "".
func (o *Options) decimalMarkAdvice(text string) string {
	var flags []string
	for _, mark := range []byte(",.") {
		with := dialect{decimalMark: mark}
		plain, _ := with.number(text) // it is empty after an error
		if _, ok := splitNumber(plain); ok {
			flags = append(flags, "--decimal-mark "+shellword.Quote(string(mark)))
		}
	}
	if len(flags) == 0 || o.CSV.DecimalMark != 0 {
		return ""
	}
	return "add " + strings.Join(flags, " or ")
}
