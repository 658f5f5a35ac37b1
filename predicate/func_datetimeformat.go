package predicate

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

const defaultFormat = "yyyy-MM-dd HH:mm:ss"

// These say what a function does with its format.
const (
	forParsing  = true
	forPrinting = false
)

// withFormat returns a resolver that rejects unsupported formats during binding, if the second argument is constant.
func withFormat(parsing bool, resolve resolveFunc) resolveFunc {
	return checked(resolve, func(args []Expr) error {
		format, ok := literalAt(args, 1)
		if !ok || format.Type.Kind != schema.String {
			return nil
		}
		items, err := splitFormat(format.S)
		if err == nil && parsing {
			err = checkParsing(items)
		}
		return err
	})
}

// splitFormat parses a pattern. An error is an [*UnsupportedError].
func splitFormat(pattern string) (civil.Format, error) {
	if !utf8.ValidString(pattern) {
		return nil, errInvalidUTF8
	}
	format, err := civil.ParseFormat(pattern)
	if err != nil {
		return nil, &UnsupportedError{Reason: err.Error()}
	}
	return format, nil
}

func dateFormat(env *Env, a []Value, _ schema.Type) (Value, error) {
	format, err := splitFormat(a[1].S)
	if err != nil {
		return Value{}, err
	}
	return StringOf(string(format.Append(nil, a[0].I, env.zone()))), nil
}

// checkParsing returns an UnsupportedError for patterns that have a surprising meaning when parsing, or that need more
// of java.time than is implemented here.
func checkParsing(items civil.Format) error {
	unsupported := func(what string) error {
		return &UnsupportedError{Reason: "reading a date by a format with " + what}
	}
	seen := map[byte]bool{}
	numeric := func(it civil.FormatItem) bool {
		return strings.IndexByte("yMdHhmsS", it.Letter) >= 0 && it.Letter != 0 && it.Count < 3 || it.Letter == 'y' ||
			it.Letter == 'S'
	}
	for i, it := range items {
		name := string(it.Letter)
		switch it.Letter {
		case 0:
			if !sqltext.IsASCII(it.Literal) {
				return unsupported(it.Literal)
			}
			continue
		case 'y':
			if it.Count == 3 || it.Count > 4 {
				return unsupported("a year of " + strconv.Itoa(it.Count) + " digits")
			}
		case 'M', 'd', 'H', 'h', 'm', 's', 'S', 'a':
		case 'X':
			if it.Count != 3 {
				return unsupported(name)
			}
		default:
			return unsupported(name)
		}
		if seen[it.Letter] {
			return unsupported("the letter " + name + " twice")
		}
		seen[it.Letter] = true
		// Adjacent numbers can be separated only if their widths are fixed. A four-digit year counts as fixed.
		if i > 0 && numeric(it) && numeric(items[i-1]) {
			fixed := func(it civil.FormatItem) bool {
				return it.Count == 2 && it.Letter != 'S' || it.Letter == 'y' && it.Count == 4
			}
			if !fixed(it) || !fixed(items[i-1]) {
				return unsupported("numbers without anything between them")
			}
		}
	}
	switch {
	case seen['H'] && (seen['h'] || seen['a']), seen['a'] && !seen['h']:
		return unsupported("hours given twice or in part")
	}
	return nil
}

var formatsForParsing = cache[civil.Format]{parse: func(pattern string) (civil.Format, error) {
	items, err := splitFormat(pattern)
	if err != nil {
		return nil, err
	}
	return items, checkParsing(items)
}}

func cannotParse(s string) error {
	return &EvalError{Class: "CANNOT_PARSE_TIMESTAMP", Message: strconv.Quote(s) + " is not of the format"}
}

// parseDatetime is the Eval of to_timestamp and similar functions with a format. If the argument is a timestamp, Spark
// returns its microseconds unchanged, even if one type is an instant and the other a wall clock time.
func parseDatetime(env *Env, a []Value, t schema.Type) (Value, error) {
	switch a[0].Type.Kind {
	case schema.Date:
		v, err := CastValue(a[0], schema.Type{Kind: schema.Timestamp}, env)
		return Value{Type: t, I: v.I}, err
	case schema.Timestamp, schema.TimestampNTZ:
		return Value{Type: t, I: a[0].I}, nil
	}
	items, err := formatsForParsing.get(a[1].S)
	if err != nil {
		return Value{}, err
	}
	if !sqltext.IsASCII(a[0].S) {
		return Value{}, &UnsupportedError{Reason: "reading a date that is not ASCII"}
	}
	local, zone, err := parseByFormat(a[0].S, items, env.zone())
	if err != nil || t.Kind == schema.TimestampNTZ {
		return Value{Type: t, I: local}, err
	}
	return Value{Type: t, I: civil.Instant(local, zone)}, nil
}

// parseByFormat parses a text by the strict rules of java.time. Missing fields default to 1970-01-01T00:00:00. The
// returned zone is the one in the text, if any, otherwise the given one.
func parseByFormat(s string, items civil.Format, zone *time.Location) (local int64, _ *time.Location, err error) {
	const noHour = -1
	fields := ['z']int64{'y': 1970, 'M': 1, 'd': 1, 'h': noHour} // by letter
	rest := s
	fail := func() (int64, *time.Location, error) { return 0, nil, cannotParse(s) }
	for i, it := range items {
		switch {
		case it.Letter == 0:
			if len(rest) < len(it.Literal) || !strings.EqualFold(rest[:len(it.Literal)], it.Literal) {
				return fail()
			}
			rest = rest[len(it.Literal):]
		case it.Letter == 'M' && it.Count >= 3:
			month := int64(0)
			for m, name := range civil.MonthNames {
				if it.Count == 3 {
					name = name[:3]
				}
				if len(rest) >= len(name) && strings.EqualFold(rest[:len(name)], name) {
					month, rest = int64(m+1), rest[len(name):]
					break
				}
			}
			if month == 0 {
				return fail()
			}
			fields['M'] = month
		case it.Letter == 'a':
			switch {
			case len(rest) < 2:
				return fail()
			case strings.EqualFold(rest[:2], "PM"):
				fields['a'] = 12
			case !strings.EqualFold(rest[:2], "AM"):
				return fail()
			}
			rest = rest[2:]
		case it.Letter == 'X':
			n := len("+00:00")
			if rest != "" && (rest[0] == 'Z' || rest[0] == 'z') {
				n = 1
			}
			if len(rest) < n || n > 1 && rest[3] != ':' {
				return fail()
			}
			var ok bool
			if zone, ok, _ = parseZone(strings.ToUpper(rest[:n])); !ok { // an offset needs no loading
				return fail()
			}
			rest = rest[n:]
		default:
			n := digitCount(rest, it, items[i+1:])
			if n == 0 {
				if it.Letter == 'y' && rest != "" && (rest[0] == '-' || rest[0] == '+') {
					return 0, nil, &UnsupportedError{Reason: "reading a year with a sign"}
				}
				return fail()
			}
			v, err := strconv.ParseInt(rest[:n], 10, 64)
			if err != nil {
				return fail()
			}
			switch {
			case it.Letter == 'y' && it.Count == 2:
				v += 2000
			case it.Letter == 'S':
				for range 9 - n {
					v *= 10
				}
				v /= 1000 // nanoseconds to microseconds
			}
			fields[it.Letter] = v
			rest = rest[n:]
		}
	}
	hour := fields['H']
	if h := fields['h']; h != noHour {
		if h < 1 || h > 12 {
			return fail()
		}
		hour = h%12 + fields['a']
	}
	days, err := dateOf(fields['y'], fields['M'], fields['d'])
	if err != nil || rest != "" || hour > 23 || fields['m'] > 59 || fields['s'] > 59 {
		return fail()
	}
	local, ok := civil.MulAdd(days, microsPerDay, ((hour*60+fields['m'])*60+fields['s'])*microsPerSecond+fields['S'])
	if !ok {
		return 0, nil, errTimeRange
	}
	return local, zone, nil
}

// digitCount returns how many digits at the start of s belong to the number that it describes. It returns 0 if there
// are too few or too many digits.
func digitCount(s string, it civil.FormatItem, next civil.Format) int {
	run := 0
	for run < len(s) && '0' <= s[run] && s[run] <= '9' {
		run++
	}
	switch {
	case it.Letter == 'S':
		if run > it.Count {
			return 0
		}
		return run
	case it.Count == 1:
		if run > 19 {
			return 0
		}
		return run
	case it.Letter == 'y' && it.Count == 4:
		// Each of the adjacent numbers that follow has two digits.
		for _, n := range next {
			if n.Count != 2 || n.Letter == 0 {
				break
			}
			run -= 2
		}
		if run != 4 {
			return 0
		}
		return 4
	case run < 2:
		return 0
	}
	return 2
}
