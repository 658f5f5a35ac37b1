package predicate

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/unicode15"
	"github.com/deltaskip/deltaskip/schema"
)

func (env *Env) zone() *time.Location {
	if env == nil || env.Zone == nil {
		return time.UTC
	}
	return env.Zone
}

// castAllowed returns an error unless Spark supports the cast in ANSI mode (Cast.canAnsiCast). The error is a
// [*BindError].
func castAllowed(from, to schema.Type) error {
	f, t := from.Kind, to.Kind
	ok := false
	switch {
	case f == schema.Void || f == schema.Invalid || f == schema.Variant || f == schema.Unknown || t == schema.Unknown ||
		from.Equal(to):
		ok = true
	case t == schema.String:
		ok = true
	case f == schema.String:
		ok = t <= schema.TimestampNTZ || t == schema.Interval || t == schema.Variant
	case numeric(f):
		ok = numeric(t) || t == schema.Boolean || t == schema.Timestamp || t == schema.Interval
	case f == schema.Boolean:
		ok = numeric(t)
	case f == schema.Date, f == schema.TimestampNTZ:
		ok = datetime(t)
	case f == schema.Timestamp:
		ok = datetime(t) || numeric(t)
	case f == schema.Interval:
		ok = t == schema.Interval || numeric(t)
	case f == t: // whether the element types can be cast is not checked
		ok = true
	}
	if t == schema.Variant && (f <= schema.TimestampNTZ || f == schema.Array) {
		ok = true
	}
	if ok {
		return nil
	}
	class := "DATATYPE_MISMATCH.CAST_WITHOUT_SUGGESTION"
	switch {
	case f == schema.Date && numeric(t), numeric(f) && t == schema.Date:
		class = "DATATYPE_MISMATCH.CAST_WITH_FUNC_SUGGESTION"
	case integral(f) && t == schema.Binary, f == schema.Boolean && t == schema.Timestamp,
		(f == schema.Timestamp || f == schema.Date) && t == schema.Boolean:
		class = "DATATYPE_MISMATCH.CAST_WITH_CONF_SUGGESTION"
	}
	return bindError(class, "a %s cannot be cast to %s", from, to)
}

// CastValue casts a value like Spark in ANSI mode. Casts between dates, timestamps and text use the time zone of env.
// The error is an [*EvalError] if Spark fails, too. It is an [*UnsupportedError] if the types are not supported, or if
// the result depends on an unknown time zone.
func CastValue(v Value, to schema.Type, env *Env) (Value, error) {
	return certain(castBetween(v, to, env))
}

// castBetween is like CastValue, but supports unknown time zones: the result is between lo and hi.
func castBetween(v Value, to schema.Type, env *Env) (lo, hi Value, err error) {
	if datetime(to.Kind) && !v.Null && v.Type != to {
		return castToDatetime(v, to, env)
	}
	lo, err = cast(v, to, env)
	return lo, lo, err
}

func cast(v Value, to schema.Type, env *Env) (Value, error) {
	from := v.Type
	if v.Null {
		return NullOf(to), nil
	}
	if from == to {
		return v, nil
	}
	switch to.Kind {
	case schema.Boolean:
		return castToBoolean(v)
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return castToIntegral(v, to)
	case schema.Float, schema.Double:
		return castToFloat(v, to)
	case schema.Decimal:
		return castToDecimal(v, to)
	case schema.String:
		text, err := castToString(v, env)
		return Value{Type: to, S: text}, err
	case schema.Array, schema.Map, schema.Struct:
		return castContainer(v, to, env)
	case schema.Binary:
		if from.Kind == schema.String {
			return Value{Type: to, S: v.S}, nil
		}
	case schema.Interval:
		// Only casts to more units are supported. Fewer units could lose data, and Spark has its own rules for that
		// error.
		if wider, ok := widerInterval(from, to); ok && wider.Equal(to) {
			return Value{Type: wider, I: v.I}, nil
		}
	}
	return Value{}, &UnsupportedError{Reason: fmt.Sprintf("casts from %s to %s are not evaluated", from, to)}
}

func castInvalid(v Value, to schema.Type) error {
	return &EvalError{
		Class: "CAST_INVALID_INPUT", Message: fmt.Sprintf("%s cannot be cast to %s: it is malformed", v.SQL(), to),
	}
}

func castOverflow(v Value, to schema.Type) error {
	return &EvalError{
		Class: "CAST_OVERFLOW", Message: fmt.Sprintf("%s cannot be cast to %s: it is out of range", v.SQL(), to),
	}
}

func decimalOverflow(what string, to schema.Type) error {
	return &EvalError{
		Class: "NUMERIC_VALUE_OUT_OF_RANGE.WITH_SUGGESTION", Message: fmt.Sprintf("%s does not fit %s", what, to),
	}
}

func castUnsupported(v Value, to schema.Type) error {
	return &UnsupportedError{Reason: fmt.Sprintf("casts from %s to %s are not evaluated", v.Type, to)}
}

func castToBoolean(v Value) (Value, error) {
	switch k := v.Type.Kind; {
	case k == schema.String:
		switch strings.ToLower(trimAll(v.S)) {
		case "t", "true", "y", "yes", "1":
			return BoolOf(true), nil
		case "f", "false", "n", "no", "0":
			return BoolOf(false), nil
		}
		return Value{}, castInvalid(v, booleanType)
	case integral(k):
		return BoolOf(v.I != 0), nil
	case k == schema.Float || k == schema.Double:
		return BoolOf(v.F != 0), nil
	case k == schema.Decimal:
		return BoolOf(v.D.Sign() != 0), nil
	}
	return Value{}, castUnsupported(v, booleanType)
}

// integralBits returns the width of an integral kind in bits.
func integralBits(k schema.Kind) int {
	switch k {
	case schema.Byte:
		return 8
	case schema.Short:
		return 16
	case schema.Integer, schema.Date:
		return 32
	}
	return 64
}

// fitsBits reports whether n fits a signed integer of the given width.
func fitsBits(n int64, bits int) bool {
	shift := 64 - bits
	return n<<shift>>shift == n
}

func castToIntegral(v Value, to schema.Type) (Value, error) {
	width := integralBits(to.Kind)
	var n int64
	switch k := v.Type.Kind; {
	case k == schema.Boolean || integral(k):
		n = v.I
	case k == schema.String:
		text := trimAll(v.S)
		digits := strings.TrimPrefix(strings.TrimPrefix(text, "+"), "-")
		parsed, err := strconv.ParseInt(text, 10, width)
		if err != nil || len(text)-len(digits) > 1 {
			return Value{}, castInvalid(v, to)
		}
		n = parsed
	case k == schema.Float || k == schema.Double:
		// The value is rounded toward zero. A double represents the limits exactly, except the maximum of long, where
		// limit is one above it.
		limit := math.Ldexp(1, width-1)
		f := math.Trunc(v.F)
		switch {
		case f >= -limit && f < limit:
			n = int64(f)
		case width == 64 && f == limit:
			n = math.MaxInt64 // Spark compares with (double) Long.MaxValue, which is 2^63
		default:
			return Value{}, castOverflow(v, to)
		}
	case k == schema.Decimal:
		whole := new(big.Int).Quo(v.D.BigInt(), pow10(int(v.Type.Scale)))
		if !whole.IsInt64() {
			return Value{}, castOverflow(v, to)
		}
		n = whole.Int64()
		// For types narrower than long, Spark converts the decimal to a double first, which may round up to the next
		// integer. The exception is a decimal that Spark stores as a long, such as a value of a column with up to 18
		// digits.
		if near := int64(decimalToFloat(v.D, v.Type.Scale, 64)); near != n && width < 64 {
			if v.Type.Precision <= maxLongDigits {
				return Value{}, &UnsupportedError{Reason: "a decimal that a double takes for a whole number"}
			}
			n = near
		}
	case k == schema.Timestamp:
		n = civil.FloorDiv(v.I, microsPerSecond)
	default:
		return Value{}, castUnsupported(v, to)
	}
	if !fitsBits(n, width) {
		return Value{}, castOverflow(v, to)
	}
	return Value{Type: to, I: n}, nil
}

func castToFloat(v Value, to schema.Type) (Value, error) {
	size := 64
	if to.Kind == schema.Float {
		size = 32
	}
	var f float64
	switch k := v.Type.Kind; {
	case k == schema.Boolean:
		f = float64(v.I)
	case integral(k):
		f = float64(v.I)
		if size == 32 {
			f = float64(float32(v.I)) // convert directly: a double in between would round twice
		}
	case k == schema.Float || k == schema.Double:
		f = v.F
		if size == 32 {
			f = float64(float32(f))
		}
	case k == schema.Decimal:
		f = decimalToFloat(v.D, v.Type.Scale, size)
	case k == schema.Timestamp:
		f = float64(v.I) / microsPerSecond
		if size == 32 {
			f = float64(float32(f))
		}
	case k == schema.String:
		var ok bool
		if f, ok = parseFloat(v.S, size); !ok {
			return Value{}, castInvalid(v, to)
		}
	default:
		return Value{}, castUnsupported(v, to)
	}
	return Value{Type: to, F: f}, nil
}

// parseFloat parses a float like Java, and accepts Spark's names for infinity and NaN.
func parseFloat(s string, size int) (float64, bool) {
	s = trimJava(s)
	if s == "+NaN" || s == "-NaN" {
		return math.NaN(), true
	}
	switch strings.ToLower(s) {
	case "inf", "+inf", "infinity", "+infinity":
		return math.Inf(1), true
	case "-inf", "-infinity":
		return math.Inf(-1), true
	case "nan":
		return math.NaN(), true
	}
	lower := strings.ToLower(s)
	hexadecimal := strings.Contains(lower, "x")
	if !hexadecimal || strings.Contains(lower, "p") {
		lower = strings.TrimSuffix(strings.TrimSuffix(lower, "d"), "f")
		if len(lower) < len(s)-1 {
			return 0, false // both suffixes are present
		}
	}
	// Go accepts underscores, words, and hexadecimal floats without an exponent. Java does not.
	if strings.Trim(lower, "0123456789+-.e") != "" && !hexadecimal || hexadecimal && !strings.Contains(lower, "p") ||
		strings.Contains(lower, "_") {
		return 0, false
	}
	f, err := strconv.ParseFloat(lower, size)
	if err != nil && !math.IsInf(f, 0) {
		return 0, false
	}
	return f, true
}

func castToDecimal(v Value, to schema.Type) (Value, error) {
	return byText(v, func(v Value) (Value, error) { return toDecimal(v, to) })
}

func toDecimal(v Value, to schema.Type) (Value, error) {
	var n *big.Int
	scale := 0
	switch k := v.Type.Kind; {
	case k == schema.Boolean || integral(k):
		n = big.NewInt(v.I)
	case k == schema.Decimal:
		n, scale = v.D.BigInt(), int(v.Type.Scale)
	case k == schema.Timestamp:
		n, scale = big.NewInt(v.I), 6
	case k == schema.Float || k == schema.Double:
		if math.IsNaN(v.F) || math.IsInf(v.F, 0) {
			return NullOf(to), nil // Spark's conversion yields NULL here and raises no error
		}
		// Spark converts the text of Double.toString, which is the shortest text that parses to the same number.
		var ok bool
		if n, scale, ok = parseDecimal(strconv.FormatFloat(v.F, 'e', -1, 64)); !ok {
			return Value{}, decimalOverflow(v.SQL(), to)
		}
	case k == schema.String:
		if hasOtherDigits(v.S) {
			return Value{}, &UnsupportedError{Reason: "a decimal in digits of another script"}
		}
		var ok bool
		if n, scale, ok = parseDecimal(trimJava(v.S)); !ok {
			return Value{}, castInvalid(v, to)
		}
		if n.Sign() != 0 && decimalDigits(n)-scale > maxPrecision {
			return Value{}, &EvalError{
				Class: "NUMERIC_OUT_OF_SUPPORTED_RANGE", Message: v.SQL() + " has more than 38 digits",
			}
		}
	default:
		return Value{}, castUnsupported(v, to)
	}
	// A number with many more integer digits than the maximum never fits. Return early, because writing out its digits
	// is expensive.
	if n.Sign() != 0 && decimalDigits(n)-scale > maxPrecision {
		return Value{}, decimalOverflow(v.SQL(), to)
	}
	if n.Sign() == 0 || scale-decimalDigits(n) > maxPrecision {
		return Value{Type: to, D: decimal128.Num{}}, nil
	}
	out, ok := fitDecimal(n, scale, to)
	if !ok {
		return Value{}, decimalOverflow(v.SQL(), to)
	}
	return out, nil
}

// hasOtherDigits reports whether s has digits beyond ASCII. Java reads such digits as numbers. The digits
// that came after Unicode 15 take two of its chars, so it reads none of them.
func hasOtherDigits(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool {
		return r >= utf8.RuneSelf && unicode.IsDigit(r) && unicode15.Has(r)
	})
}

// parseDecimal parses a number like java.math.BigDecimal: digits with an optional sign, point and exponent. The result
// is n / 10^scale.
func parseDecimal(s string) (n *big.Int, scale int, ok bool) {
	mantissa := s
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		exponent, err := strconv.ParseInt(s[i+1:], 10, 32)
		if err != nil {
			return nil, 0, false
		}
		mantissa, scale = s[:i], -int(exponent)
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole, "+-")
	if len(whole)-len(digits) > 1 || digits == "" && fraction == "" ||
		strings.Trim(digits+fraction, "0123456789") != "" {
		return nil, 0, false
	}
	if len(mantissa) > 4096 {
		return nil, 0, false // unrealistically long, and parsing takes quadratic time
	}
	n, ok = new(big.Int).SetString(whole[:len(whole)-len(digits)]+digits+fraction, 10)
	return n, scale + len(fraction), ok
}

func castToString(v Value, env *Env) (string, error) {
	switch v.Type.Kind {
	case schema.Boolean:
		return strconv.FormatBool(v.I != 0), nil
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return strconv.FormatInt(v.I, 10), nil
	case schema.Float, schema.Double:
		size := 64
		if v.Type.Kind == schema.Float {
			size = 32
		}
		if text := javatext.Float(v.F, size); !javaDependent(v.F, text, size) {
			return text, nil
		}
		return "", &UnsupportedError{Reason: "the text of " + v.SQL() + " depends on the version of Java"}
	case schema.Decimal:
		return formatDecimal(v.D, v.Type.Scale), nil
	case schema.String, schema.Binary:
		return v.S, nil
	case schema.Date:
		return formatDate(v.I), nil
	case schema.Timestamp:
		if !knows(env.session(), v.I) {
			return "", errUnknownZone
		}
		return formatTimestamp(v.I, env.zone()), nil
	case schema.TimestampNTZ:
		return formatTimestamp(v.I, nil), nil
	case schema.Interval:
		return formatInterval(v), nil
	case schema.Array, schema.Map, schema.Struct:
		return containerText(v, env)
	}
	return "", castUnsupported(v, stringType)
}

// javaDependent reports whether Java versions before 19 may print more digits than necessary (JDK-4511638). That
// affects powers of two, and integers too large for the type to represent all their neighbors. It does not matter if
// the text is exact and the number fits a long.
func javaDependent(f float64, text string, size int) bool {
	if !strings.Contains(text, "E") {
		return false
	}
	mantissa, _ := math.Frexp(math.Abs(f))
	whole := f == math.Trunc(f) && (size == 32 || math.Abs(f) >= 1<<53)
	if mantissa != 0.5 && !whole {
		return false
	}
	return math.Abs(f) >= 1<<63 || !isExact(text, f)
}

// isExact reports whether a text is the exact value of f, not just closer to f than to any other float.
func isExact(text string, f float64) bool {
	exact, ok := new(big.Rat).SetString(text)
	return ok && exact.Cmp(new(big.Rat).SetFloat64(f)) == 0
}

// byText applies a function that in Spark depends on the text of a number. The text of some floats and doubles depends
// on the Java version, but always lies between the neighbors of the number. So the result is certain only if both
// neighbors have the same result.
func byText(v Value, f func(Value) (Value, error)) (Value, error) {
	out, err := f(v)
	if k := v.Type.Kind; k != schema.Float && k != schema.Double || !digitsDepend(v.F) {
		return out, err
	}
	for _, end := range []float64{math.Inf(-1), math.Inf(1)} {
		next := Value{Type: v.Type, F: math.Nextafter(v.F, end)}
		other, otherErr := f(next)
		if !math.IsInf(next.F, 0) &&
			(other.Null != out.Null || other.D != out.D || other.F != out.F || (otherErr == nil) != (err == nil)) {
			return Value{}, &UnsupportedError{Reason: "digits of a number that depend on the version of Java"}
		}
	}
	return out, err
}

// digitsDepend is like [javaDependent] for doubles, but excludes two kinds of numbers that all Java versions print
// alike: numbers with up to 15 digits, and numbers, other than powers of two, that are too large to be computed with
// longs.
func digitsDepend(f float64) bool {
	a := math.Abs(f)
	if fraction, _ := math.Frexp(a); fraction != 0.5 && (a < 1<<53 || a >= 1e28) {
		return false
	}
	text := javatext.Float(f, 64)
	digits, _, scientific := strings.Cut(text, "E")
	return scientific && (!isExact(text, f) || a >= 1<<63 && len(strings.Trim(digits, "-0.")) > len("1.")+14)
}

func castToDatetime(v Value, to schema.Type, env *Env) (lo, hi Value, err error) {
	zone := env.session()
	from, instant := v.Type.Kind, to.Kind == schema.Timestamp
	local := v.I // wall clock time; not used if the value is an instant
	switch from {
	case schema.String:
		ok := false
		if to.Kind == schema.Date {
			local, ok = parseDate(v.S)
		} else {
			local, zone, ok, err = readTimestamp(v.S, zone)
		}
		switch {
		case err != nil:
			return lo, hi, &UnsupportedError{Reason: err.Error()}
		case !ok && instant && isTimeAlone(v.S):
			return lo, hi, &UnsupportedError{Reason: "a time without a date is of the day of evaluation"}
		case !ok:
			return lo, hi, castInvalid(v, to)
		}
	case schema.Date:
		ok := false
		if local, ok = civil.MulAdd(v.I, microsPerDay, 0); !ok {
			return lo, hi, &EvalError{
				Class: "ArithmeticException", Message: v.SQL() + " is out of the range of " + to.String(),
			}
		}
	case schema.TimestampNTZ:
		if to.Kind == schema.Date {
			local = civil.FloorDiv(local, microsPerDay)
		}
	case schema.Timestamp:
		lo, hi = Value{Type: to}, Value{Type: to}
		lo.I, hi.I = locals(v.I, zone)
		if to.Kind == schema.Date {
			lo.I, hi.I = civil.FloorDiv(lo.I, microsPerDay), civil.FloorDiv(hi.I, microsPerDay)
		}
		return lo, hi, nil
	default:
		lo, err = numberToTimestamp(v, to)
		return lo, lo, err
	}
	lo, hi = Value{Type: to, I: local}, Value{Type: to, I: local}
	if instant {
		lo.I, hi.I = instants(local, zone)
	}
	return lo, hi, nil
}

// numberToTimestamp converts a number of seconds since 1970.
func numberToTimestamp(v Value, to schema.Type) (Value, error) {
	out := Value{Type: to}
	if to.Kind != schema.Timestamp {
		return Value{}, castUnsupported(v, to)
	}
	switch k := v.Type.Kind; {
	case integral(k):
		// Spark's conversion saturates (java.util.concurrent.TimeUnit.SECONDS.toMicros).
		if micros, ok := civil.MulAdd(v.I, microsPerSecond, 0); ok {
			out.I = micros
		} else if v.I < 0 {
			out.I = math.MinInt64
		} else {
			out.I = math.MaxInt64
		}
		return out, nil
	case k == schema.Float || k == schema.Double:
		micros := v.F * microsPerSecond
		switch {
		case math.IsNaN(v.F) || math.IsInf(v.F, 0):
			return Value{}, castInvalid(v, to)
		case micros >= math.MaxInt64 || micros < math.MinInt64:
			return Value{}, castOverflow(v, to)
		default:
			out.I = int64(micros)
		}
		return out, nil
	case k == schema.Decimal:
		n := v.D.BigInt()
		if decimalDigits(n) > 34 {
			return Value{}, &UnsupportedError{
				Reason: "a decimal of more than 34 digits as a timestamp, which Spark rounds",
			}
		}
		n.Mul(n, pow10(6)).Quo(n, pow10(int(v.Type.Scale)))
		if !n.IsInt64() {
			return Value{}, errTimeRange // Spark wraps around silently
		}
		out.I = n.Int64()
		return out, nil
	}
	return Value{}, castUnsupported(v, to)
}

// specialDatetime binds a cast of 'today' and similar words.
func (b *binder) specialDatetime(cast *Cast, s string) Expr {
	word := strings.ToLower(trimJava(s))
	if word == "epoch" {
		return &Literal{Value: Value{Type: cast.To}} // UTC, whatever the session time zone
	}
	name, days := "current_date", map[string]int64{"today": 0, "tomorrow": 1, "yesterday": -1}
	if word == "now" {
		name = "current_timestamp"
	}
	// The day depends on the clock, and the start of the day depends on the time zone.
	fn := registry()[name]
	lo, hi, err := fn.between(b.env, nil, schema.Type{
		Kind: map[string]schema.Kind{"current_date": schema.Date, "current_timestamp": schema.Timestamp}[name],
	})
	if err == nil {
		lo.I, hi.I = lo.I+days[word], hi.I+days[word]
		if lo, _, err = castBetween(lo, cast.To, b.env); err == nil {
			_, hi, err = castBetween(hi, cast.To, b.env)
		}
	}
	if err != nil {
		return opaque(cast, fmt.Sprintf("%q depends on the time of evaluation", word), cast.To)
	}
	return constantBetween(cast, lo, hi)
}
