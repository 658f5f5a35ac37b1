package catalyst

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A constant has the values that a bare text may stand for. It has none if the text can't be read.
type constant struct {
	values  []predicate.Expr
	isRange bool // it may also be anything between the two values
}

func oneOf(values ...predicate.Expr) constant { return constant{values: values} }

const (
	wholeNumber = `-?\d+`
	fraction    = wholeNumber + `(\.\d+)?(E[-+]?\d+)?`
	day         = `\d{4}-\d\d-\d\d`
	moment      = day + ` \d\d:\d\d:\d\d(\.\d{1,6})?`
)

func whole(pattern string) func() *regexp.Regexp { return lazy.Regexp(`^(?s:` + pattern + `)$`) }

// spellings match what Spark prints for a type. A cast accepts more, such as the year 19723, by which Spark 3.1 meant
// the days since 1970.
var spellings = map[schema.Kind]func() *regexp.Regexp{
	schema.Boolean:      whole(`true|false`),
	schema.Byte:         whole(wholeNumber),
	schema.Short:        whole(wholeNumber),
	schema.Integer:      whole(wholeNumber),
	schema.Long:         whole(wholeNumber),
	schema.Float:        whole(fraction + `|NaN|-?Infinity`),
	schema.Double:       whole(fraction + `|NaN|-?Infinity`),
	schema.Decimal:      whole(fraction),
	schema.Date:         whole(day),
	schema.Timestamp:    whole(moment),
	schema.TimestampNTZ: whole(moment),
	schema.Binary:       whole(`0x([0-9A-F]{2})*`),
}

var (
	// cut matches what Spark prints in place of the end of a long list.
	cut = lazy.Regexp(`\.\.\. \d+ more fields$`)
	// computed matches a text that may be an expression on constants. Spark doesn't always fold these before it prints.
	computed = whole(`[\w.]+\(.*\)|CASE WHEN .* END|if \(.*\) .* else .*|.*[)\]]\[.*\]`)
	// quoted matches a string to which a person may have added the quotes.
	quoted       = whole(`'([^'\\]*)'`)
	castConstant = whole(`cast\((.*) as (\w+(?:\(\d+,\d+\))?)\)`)
)

// constant reads a bare text as a value of a type.
func (r *reader) constant(text string, t schema.Type) constant {
	switch {
	case t.Kind == schema.String:
		return stringConstant(text)
	case text == "null":
		return oneOf(predicate.Lit(nil))
	case strings.HasPrefix(text, "cast("):
		return r.castConstant(text)
	case spellings[t.Kind] == nil || !spellings[t.Kind]().MatchString(text):
		return constant{}
	case t.Kind == schema.Timestamp:
		return r.instants(text)
	case t.Kind == schema.Decimal: // with its own digits, so that nothing is rounded
		return parsed(text + "BD")
	case t.Kind == schema.Binary:
		return parsed("X'" + strings.TrimPrefix(text, "0x") + "'")
	}
	v, err := predicate.CastValue(predicate.StringOf(text), t, &predicate.Env{})
	switch {
	case err != nil:
		return constant{}
	case t.Kind == schema.Long: // people write 2, not 2L
		return parsed(text)
	}
	return oneOf(predicate.Lit(v))
}

func parsed(sql string) constant {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		return constant{}
	}
	return oneOf(e)
}

func stringConstant(text string) constant {
	asIs := predicate.Lit(text)
	switch {
	case text == "null":
		return oneOf(asIs, predicate.Lit(nil))
	case quoted().MatchString(text):
		return oneOf(asIs, predicate.Lit(strings.Trim(text, "'")))
	case strings.HasPrefix(text, "'"), computed().MatchString(text):
		return constant{}
	}
	return oneOf(asIs)
}

// maxCastBytes limits the nesting of casts, each of which reads the rest of the text again.
const maxCastBytes = 256

// castConstant reads "cast(2 as bigint)". The type of the operand isn't printed.
func (r *reader) castConstant(text string) (c constant) {
	m := castConstant().FindStringSubmatch(text)
	if m == nil || len(text) > maxCastBytes {
		return constant{}
	}
	operand := m[1]
	to, err := schema.ParseType(m[2])
	if err != nil || to.Kind == schema.String || to.Kind == schema.Binary { // 0x61 may be a string of four bytes
		return constant{}
	}
	if to.Kind == schema.Timestamp && spellings[schema.Date]().MatchString(operand) {
		operand += " 00:00:00"
	}
	sources := r.constant(operand, to)
	if !isNumber(to.Kind) {
		if strings.HasPrefix(operand, "cast(") { // the inner cast may have another type
			return constant{}
		}
		return sources
	}
	if strings.Contains(operand, ".") && spellings[schema.Float]().MatchString(operand) && len(sources.values) > 0 {
		// The float 0.1 is another number than the decimal 0.1.
		sources.values = append(sources.values, r.constant(operand, schema.Type{Kind: schema.Float}).values...)
	}
	for _, source := range sources.values {
		v, err := predicate.BindValue(&predicate.Cast{X: source, To: to}, r.table, r.env)
		if err != nil || sources.isRange {
			return constant{}
		}
		c.values = append(c.values, v)
	}
	c.values = slices.CompactFunc(c.values, func(a, b predicate.Expr) bool { return a.String() == b.String() })
	return c
}

// maxOffset is the largest offset from UTC that a session of Spark can have.
const maxOffset = 18 * time.Hour

// instants reads a time, which Spark prints in the session's zone. When clocks go back, it stands for two instants.
func (r *reader) instants(text string) (c constant) {
	local, err := time.Parse(time.DateTime, text)
	if err != nil {
		return constant{}
	}
	first := local.Add(-maxOffset)
	last := local.Add(maxOffset)
	if r.env.Zone == nil {
		r.NeedsZone = true
		return constant{values: []predicate.Expr{predicate.Lit(first), predicate.Lit(last)}, isRange: true}
	}
	var offsets []int
	for probe := first; !probe.After(last); probe = probe.Add(time.Hour) { // each offset lasts longer than an hour
		_, offset := probe.In(r.env.Zone).Zone()
		offsets = append(offsets, offset)
	}
	for _, offset := range slices.Compact(offsets) {
		instant := local.Add(-time.Duration(offset) * time.Second)
		if _, actual := instant.In(r.env.Zone).Zone(); actual == offset {
			c.values = append(c.values, predicate.Lit(instant))
		}
	}
	return c
}

func isNumber(k schema.Kind) bool {
	switch k {
	case schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double, schema.Decimal:
		return true
	}
	return false
}
