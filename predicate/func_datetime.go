package predicate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/schema"
)

var datetimeAliases = map[string]string{
	"day": "dayofmonth", "dateadd": "date_add", "date_diff": "datediff", "datepart": "date_part",
	"curdate": "current_date", "now": "current_timestamp", "to_unix_timestamp": "unix_timestamp",
	"make_timestamp_ltz":     "make_timestamp",
	"try_make_timestamp_ltz": "try_make_timestamp", "to_timestamp_ltz": "to_timestamp",
}

var datetimeFunctions = []Function{
	// Fields of dates and times. The binder casts timestamps to dates for the fields of dates.
	{Name: "year", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("year"),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "quarter", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("quarter")},
	{Name: "month", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("month")},
	{Name: "dayofmonth", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("dayofmonth")},
	{Name: "dayofyear", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("dayofyear")},
	{Name: "dayofweek", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("dayofweek")},
	{Name: "weekday", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("weekday")},
	{Name: "weekofyear", NullIn: true, resolve: signature(toInteger, 0, aDate), Eval: ofDate("weekofyear")},
	{Name: "dayname", NullIn: true, resolve: signature(toString, 0, aDate), Eval: pure(func(a []Value) Value {
		return StringOf(civil.WeekdayNames[civil.Weekday(a[0].I)][:3])
	})},
	{Name: "monthname", NullIn: true, resolve: signature(toString, 0, aDate), Eval: pure(func(a []Value) Value {
		_, month, _ := civil.Date(a[0].I)
		return StringOf(civil.MonthNames[month-1][:3])
	})},
	{Name: "hour", NullIn: true, Zoned: true, resolve: resolveOfTime, Eval: ofTime("hour")},
	{Name: "minute", NullIn: true, Zoned: true, resolve: resolveOfTime, Eval: ofTime("minute")},
	{Name: "second", NullIn: true, Zoned: true, resolve: resolveOfTime, Eval: ofTime("second")},
	{Name: "date_part", NullIn: true, Zoned: true, resolve: resolveDatePart, Eval: datePart,
		Monotonic: func(args []Expr) monotone.Direction {
			if field, ok := literalAt(args, 0); ok {
				if name := civil.FieldNamed(field.S); (name == "year" || name == "yearofweek") &&
					!isLiteral(args[1]) {
					return monotone.NonDecreasing
				}
			}
			return monotone.Unordered
		}},

	// Calendar arithmetic.
	{Name: "date_add", NullIn: true, resolve: signature(toDate, 0, aDate, aDayCount), Eval: addDays(1),
		Monotonic: moves(monotone.NonDecreasing, monotone.NonDecreasing)},
	{Name: "date_sub", NullIn: true, resolve: signature(toDate, 0, aDate, aDayCount), Eval: addDays(-1),
		Monotonic: moves(monotone.NonDecreasing, monotone.NonIncreasing)},
	{Name: "datediff", NullIn: true, resolve: signature(toInteger, 0, aDate, aDate),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			return int32OrDoubt(t, a[0].I-a[1].I)
		}, Monotonic: moves(monotone.NonDecreasing, monotone.NonIncreasing)},
	{Name: "add_months", NullIn: true, resolve: signature(toDate, 0, aDate, anInteger),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			days := civil.AddMonths(a[0].I, a[1].I)
			if days != int64(int32(days)) {
				return Value{}, &EvalError{Class: "ARITHMETIC_OVERFLOW", Message: "the date is out of range"}
			}
			return Value{Type: t, I: days}, nil
		}, Monotonic: moves(monotone.NonDecreasing, monotone.NonDecreasing)},
	{Name: "months_between", NullIn: true, Zoned: true,
		resolve: signature(toDouble, 1, aTimestamp, aTimestamp, aBoolean), Eval: monthsBetween},
	{Name: "last_day", NullIn: true, resolve: signature(toDate, 0, aDate), Monotonic: moves(monotone.NonDecreasing),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			return int32OrDoubt(t, civil.LastDay(a[0].I))
		}},
	{Name: "next_day", NullIn: true, resolve: signature(toDate, 0, aDate, aString), Eval: nextDay,
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "trunc", NullIn: true, resolve: signature(toDate, 0, aDate, aString),
		Monotonic: moves(monotone.NonDecreasing),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			unit := civil.UnitNamed(a[1].S)
			if unit < civil.ToWeek {
				return NullOf(t), nil
			}
			return int32OrDoubt(t, civil.TruncateDate(a[0].I, unit))
		}},
	{Name: "date_trunc", offset: offsetCancels, NullIn: true, Zoned: true,
		resolve:   signature(toTimestamp, 0, aString, aTimestamp),
		Monotonic: moves(monotone.Unordered, monotone.NonDecreasing),
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			unit := civil.UnitNamed(a[0].S)
			if unit == civil.NoUnit {
				return NullOf(t), nil
			}
			micros, ok := civil.TruncateTime(a[1].I, unit, env.zone())
			if !ok {
				return Value{}, errTimeRange
			}
			return Value{Type: t, I: micros}, saturated(micros)
		}},
	{Name: "timestampadd", offset: offsetCancels, NullIn: true, Zoned: true, resolve: resolveTimestampAdd,
		Eval:      timestampAdd,
		Monotonic: moves(monotone.Unordered, monotone.NonDecreasing, monotone.NonDecreasing), Disorder: disorderOfAdd},
	{Name: "timestampdiff", NullIn: true, Zoned: true, resolve: signature(toLong, 0, aString, aTimestamp, aTimestamp),
		Eval:      timestampDiff,
		Monotonic: moves(monotone.Unordered, monotone.NonIncreasing, monotone.NonDecreasing), Disorder: disorderOfDiff},

	// Conversions between dates or timestamps and numbers.
	{Name: "make_date", NullIn: true, resolve: signature(toDate, 0, anInteger, anInteger, anInteger),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			days, err := dateOf(a[0].I, a[1].I, a[2].I)
			if err != nil {
				return Value{}, err
			}
			if days != int64(int32(days)) {
				return Value{}, overflow("the date")
			}
			return Value{Type: t, I: days}, nil
		}},
	{Name: "make_timestamp", offset: offsetShifts, named: true, NullIn: true, Zoned: true,
		resolve: timestampParts(schema.Timestamp, 1), Eval: makeTimestamp},
	{Name: "make_timestamp_ntz", NullIn: true, resolve: timestampParts(schema.TimestampNTZ, 0), Eval: makeTimestamp},
	{Name: "try_make_timestamp", offset: offsetShifts, named: true, NullIn: true, Zoned: true,
		resolve: timestampParts(schema.Timestamp, 1), Eval: nullOnError(makeTimestamp)},
	{Name: "try_make_timestamp_ntz", NullIn: true, resolve: timestampParts(schema.TimestampNTZ, 0),
		Eval: nullOnError(makeTimestamp)},
	{Name: "date_from_unix_date", NullIn: true, resolve: signature(toDate, 0, anInteger),
		Monotonic: moves(monotone.NonDecreasing), Eval: pure(func(a []Value) Value {
			return IntOf(schema.Date, a[0].I)
		})},
	{Name: "unix_date", NullIn: true, resolve: signature(toInteger, 0, only(schema.Date)),
		Monotonic: moves(monotone.NonDecreasing), Eval: pure(func(a []Value) Value {
			return IntOf(schema.Integer, a[0].I)
		})},
	{Name: "unix_seconds", NullIn: true, resolve: signature(toLong, 0, aStrictTimestamp),
		Monotonic: moves(monotone.NonDecreasing), Eval: epoch(microsPerSecond)},
	{Name: "unix_millis", NullIn: true, resolve: signature(toLong, 0, aStrictTimestamp),
		Monotonic: moves(monotone.NonDecreasing), Eval: epoch(1000)},
	{Name: "unix_micros", NullIn: true, resolve: signature(toLong, 0, aStrictTimestamp),
		Monotonic: moves(monotone.NonDecreasing), Eval: epoch(1)},
	{Name: "timestamp_seconds", NullIn: true, resolve: signature(toTimestamp, 0, aStrictNumber), Eval: timestampSeconds,
		Monotonic: func(args []Expr) monotone.Direction {
			switch t := args[0].Type(); {
			case t.Kind == schema.Float || t.Kind == schema.Double, t.Scale > 6:
				// Infinity becomes NULL, and a value that is not a whole number of microseconds is an error.
				return monotone.Unordered
			}
			return monotone.NonDecreasing
		}},
	{Name: "timestamp_millis", NullIn: true, resolve: signature(toTimestamp, 0, anIntegral), Eval: fromEpoch(1000),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "timestamp_micros", NullIn: true, resolve: signature(toTimestamp, 0, anIntegral), Eval: fromEpoch(1),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "unix_timestamp", offset: offsetShifts, clock: true, NullIn: true, Zoned: true, lazy: lazyFormat,
		resolve: resolveUnixTimestamp, Eval: unixTimestamp, Monotonic: func(args []Expr) monotone.Direction {
			if len(args) == 0 || args[0].Type().Kind == schema.String {
				return monotone.Unordered
			}
			return moves(monotone.NonDecreasing)(args)
		}},

	// Time zones.
	{Name: "from_utc_timestamp", named: true, NullIn: true, resolve: signature(toTimestamp, 0, aTimestamp, aString),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			zone, err := zoneArgument(a[1].S)
			local := civil.Local(a[0].I, zone)
			return Value{Type: t, I: local}, cmp.Or(err, saturated(local))
		}},
	{Name: "to_utc_timestamp", named: true, NullIn: true, resolve: signature(toTimestamp, 0, aTimestamp, aString),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			zone, err := zoneArgument(a[1].S)
			instant := civil.Instant(a[0].I, zone)
			return Value{Type: t, I: instant}, cmp.Or(err, saturated(instant))
		}},
	{Name: "convert_timezone", named: true, NullIn: true, Zoned: true, resolve: resolveConvertTimezone,
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			from, err := env.zone(), error(nil)
			if len(a) == 3 {
				from, err = zoneArgument(a[0].S)
				a = a[1:]
			}
			to, err2 := zoneArgument(a[0].S)
			instant := civil.Instant(a[1].I, from)
			local := civil.Local(instant, to)
			return Value{Type: t, I: local}, cmp.Or(errors.Join(err, err2), saturated(instant), saturated(local))
		}},

	// Formatting and parsing.
	{Name: "date_format", NullIn: true, Zoned: true,
		resolve: withFormat(forPrinting, signature(toString, 0, aTimestamp, aString)), Eval: dateFormat},
	{Name: "from_unixtime", NullIn: true, Zoned: true,
		resolve: withFormat(forPrinting, signature(toString, 1, aLong, aString)),
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			micros, ok := civil.MulAdd(a[0].I, microsPerSecond, 0)
			if !ok {
				return Value{}, errTimeRange
			}
			format := StringOf(defaultFormat)
			if len(a) > 1 {
				format = a[1]
			}
			return dateFormat(env, []Value{IntOf(schema.Timestamp, micros), format}, t)
		}},
	{Name: "to_date", viaText: true, Rewrite: counted(1, 2, func(a []Expr) (Expr, error) {
		if len(a) == 2 {
			return &Cast{X: &Call{Name: "to_timestamp", Args: a}, To: schema.Type{Kind: schema.Date}}, nil
		}
		return &Cast{X: a[0], To: schema.Type{Kind: schema.Date}}, nil
	})},
	{Name: "try_to_date", viaText: true, Rewrite: counted(1, 2, func(a []Expr) (Expr, error) {
		if len(a) == 2 {
			return &Cast{X: &Call{Name: "try_to_timestamp", Args: a}, To: schema.Type{Kind: schema.Date}}, nil
		}
		return &Cast{X: a[0], To: schema.Type{Kind: schema.Date}, Try: true}, nil
	})},
	{Name: "to_timestamp", offset: offsetShifts, Rewrite: castUnlessFormat(schema.Timestamp, failIfInvalid),
		NullIn: true, Zoned: true, lazy: lazyFormat, viaText: true,
		resolve: withFormat(forParsing, signature(toTimestamp, 0, aDatetimeText, aString)), Eval: parseDatetime},
	{Name: "try_to_timestamp", offset: offsetShifts, Rewrite: castUnlessFormat(schema.Timestamp, nullIfInvalid),
		NullIn: true, Zoned: true, lazy: lazyFormat, viaText: true,
		resolve: withFormat(forParsing, signature(toTimestamp, 0, aDatetimeText, aString)),
		Eval:    nullOnError(parseDatetime)},
	{Name: "to_timestamp_ntz", Rewrite: castUnlessFormat(schema.TimestampNTZ, failIfInvalid), NullIn: true, Zoned: true,
		resolve: withFormat(forParsing, signature(always(schema.TimestampNTZ), 0, aDatetimeText, aString)),
		Eval:    parseDatetime, lazy: lazyFormat, viaText: true},

	// Current time.
	{Name: "current_date", offset: offsetShifts, clock: true, Zoned: true, resolve: signature(toDate, 0),
		Eval: present(func(env *Env, micros int64) Value {
			return IntOf(schema.Date, civil.FloorDiv(civil.Local(micros, env.zone()), microsPerDay))
		})},
	{Name: "current_timestamp", clock: true, resolve: signature(toTimestamp, 0),
		Eval: present(func(_ *Env, micros int64) Value {
			return IntOf(schema.Timestamp, micros)
		})},
	{Name: "localtimestamp", offset: offsetShifts, clock: true, Zoned: true,
		resolve: signature(always(schema.TimestampNTZ), 0), Eval: present(func(env *Env, micros int64) Value {
			return IntOf(schema.TimestampNTZ, civil.Local(micros, env.zone()))
		})},
}

const (
	microsPerMinute = 60 * microsPerSecond
	microsPerHour   = 60 * microsPerMinute
)

// These are parameters and results with dates and times.
var (
	aBoolean      = exactly(schema.Boolean)
	aDate         = exactly(schema.Date)
	aTimestamp    = exactly(schema.Timestamp)
	anyTimestamp  = oneOf(schema.Timestamp, schema.TimestampNTZ)
	aStrictNumber = only(schema.Double, schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float,
		schema.Decimal)
	aStrictTimestamp = only(schema.Timestamp, schema.TimestampNTZ)
	aDatetimeText    = oneOf(schema.String, schema.Date, schema.Timestamp, schema.TimestampNTZ)

	toDate      = always(schema.Date)
	toTimestamp = always(schema.Timestamp)
)

var errTimeRange = &UnsupportedError{Reason: "dates beyond the range of their type"}

// saturated returns an error for a time at a limit of its type. Conversions between zones stop there, but Spark fails.
func saturated(micros int64) error {
	if micros == math.MinInt64 || micros == math.MaxInt64 {
		return errTimeRange
	}
	return nil
}

// aDayCount accepts integers other than long, and strings.
func aDayCount(t schema.Type) (schema.Type, bool) {
	switch t.Kind {
	case schema.Byte, schema.Short, schema.Integer, schema.String, schema.Void:
		return schema.Type{Kind: schema.Integer}, true
	}
	return schema.Type{}, false
}

// ofDate returns the Eval of a function that returns a field of a date.
func ofDate(name string) evalFunc {
	field := civil.DateFields[name]
	return pure(func(a []Value) Value { return IntOf(schema.Integer, field(a[0].I)) })
}

// resolveOfTime resolves hour, minute and second.
func resolveOfTime(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) > 1 { // releases of Spark ignore the others, or reject them
		return nil, schema.Type{Kind: schema.Integer}, errOtherArguments
	}
	return signature(toInteger, 0, anyTimestamp)(args)
}

// ofTime returns the Eval of a function that returns a field of the time of day.
func ofTime(name string) evalFunc {
	field := civil.TimeFields[name]
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		return Value{Type: t, I: field(wallMicros(a[0], env))}, nil
	}
}

// wallMicros returns the wall clock time of a timestamp, in microseconds since 1970-01-01T00:00:00 on the wall clock.
func wallMicros(v Value, env *Env) int64 {
	if v.Type.Kind == schema.TimestampNTZ {
		return v.I
	}
	return civil.Local(v.I, env.zone())
}

func resolveDatePart(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) != 2 {
		return nil, schema.Type{}, wrongCount(len(args), 2, 2)
	}
	field, ok := literalAt(args, 0)
	if !ok {
		if isLiteral(args[0]) {
			return []schema.Type{stringType, args[1].Type()}, doubleType, nil // the field is NULL
		}
		return nil, schema.Type{}, &BindError{
			Class: "NON_FOLDABLE_ARGUMENT", Message: "the field of date_part is not a constant",
		}
	}
	p, t := aDate, schema.Type{Kind: schema.Integer}
	switch civil.FieldNamed(field.S) {
	case "":
		return nil, t, &BindError{
			Class: "INVALID_EXTRACT_FIELD", Message: "date_part does not take the field " + field.S,
		}
	case "second":
		p, t = anyTimestamp, decimalType(8, 6)
	case "hour", "minute":
		p = anyTimestamp
	}
	return signature(func([]schema.Type) schema.Type { return t }, 0, aString, p)(args)
}

func datePart(env *Env, a []Value, t schema.Type) (Value, error) {
	switch name := civil.FieldNamed(a[0].S); name {
	case "second": // including the fraction
		micros := civil.TimeOfDay(wallMicros(a[1], env)) % microsPerMinute
		return DecimalOf(decimal128.FromI64(micros), t.Precision, t.Scale), nil
	case "hour", "minute":
		return Value{Type: t, I: civil.TimeFields[name](wallMicros(a[1], env))}, nil
	default:
		return Value{Type: t, I: civil.DateFields[name](a[1].I)}, nil
	}
}

// int32OrDoubt returns an UnsupportedError on overflow, because Spark would overflow silently.
func int32OrDoubt(t schema.Type, n int64) (Value, error) {
	if n != int64(int32(n)) {
		return Value{}, errTimeRange
	}
	return Value{Type: t, I: n}, nil
}

func addDays(sign int64) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) { return int32OrDoubt(t, a[0].I+sign*a[1].I) }
}

func monthsBetween(env *Env, a []Value, _ schema.Type) (Value, error) {
	var months, day, untilEnd, seconds [2]int64
	for i, v := range a[:2] {
		days := civil.FloorDiv(civil.Local(v.I, env.zone()), microsPerDay)
		y, m, d := civil.Date(days)
		months[i] = y*12 + int64(m)
		day[i] = int64(d)
		untilEnd[i] = int64(civil.DaysIn(y, m) - d)
		midnight, ok := civil.MulAdd(days, microsPerDay, 0)
		if !ok {
			return Value{}, errTimeRange
		}
		seconds[i] = (v.I - civil.Instant(midnight, env.zone())) / microsPerSecond
	}
	diff := float64(months[0] - months[1])
	if day[0] != day[1] && (untilEnd[0] != 0 || untilEnd[1] != 0) {
		// Spark assumes that every month has 31 days.
		diff += float64((day[0]-day[1])*secondsPerDay+seconds[0]-seconds[1]) / (31 * secondsPerDay)
		if len(a) < 3 || a[2].I != 0 {
			diff = float64(saturate(math.Floor(diff*1e8+0.5))) / 1e8
		}
	}
	return FloatOf(schema.Double, diff), nil
}

func nextDay(_ *Env, a []Value, t schema.Type) (Value, error) {
	if a[0].I < civil.FirstForNextDay {
		return Value{}, errTimeRange
	}
	if day, ok := civil.WeekdayNamed(a[1].S); ok {
		return int32OrDoubt(t, civil.NextDay(a[0].I, day))
	}
	return Value{}, &EvalError{Class: "ILLEGAL_DAY_OF_WEEK", Message: a[1].S + " is not a day of the week"}
}

func resolveTimestampAdd(args []Expr) ([]schema.Type, schema.Type, error) {
	types, err := resolveParams(args, 3, []param{aString, aLong, anyTimestamp})
	if err != nil {
		return nil, schema.Type{}, err
	}
	return types, types[2], nil
}

func timestampAdd(env *Env, a []Value, t schema.Type) (Value, error) {
	unit, known := civil.SpanNamed(a[0].S)
	if !known {
		return Value{}, &UnsupportedError{Reason: "the unit " + a[0].S}
	}
	zone := env.zone()
	if t.Kind == schema.TimestampNTZ {
		zone = time.UTC
	}
	micros, ok := unit.Add(a[2].I, a[1].I, zone)
	if !ok {
		return Value{}, &EvalError{Class: "DATETIME_OVERFLOW", Message: "timestampadd leaves the range of timestamps"}
	}
	return Value{Type: t, I: micros}, nil
}

// disorderOfAdd is the Disorder of timestampadd. It is 0 if the timestamp is constant and only the number varies,
// because the time of day doesn't change.
func disorderOfAdd(args []Expr, offsetChanges bool) (micros int64) {
	name, _ := literalAt(args, 0)
	unit, _ := civil.SpanNamed(name.S)
	if isLiteral(args[2]) || unit.Months == 0 && unit.Micros < microsPerDay {
		return 0
	}
	if unit.Months != 0 { // several days map to the last day of a shorter month, and each keeps its time of day
		micros += microsPerDay
	}
	// Wall clock times that the time zone skips are moved to later times.
	if offsetChanges && args[2].Type().Kind == schema.Timestamp {
		micros += microsPerDay
	}
	return micros
}

// disorderOfDiff is the Disorder of timestampdiff. If the end has an earlier time of day than the start, its last day
// doesn't count. Between two months, that day can count as several.
func disorderOfDiff(args []Expr, _ bool) int64 {
	name, _ := literalAt(args, 0)
	unit, _ := civil.SpanNamed(name.S)
	if unit.Months == 0 || isLiteral(args[1]) {
		return 0
	}
	return 1
}

func timestampDiff(env *Env, a []Value, t schema.Type) (Value, error) {
	unit, known := civil.SpanNamed(a[0].S)
	if !known || strings.EqualFold(a[0].S, "DAYOFYEAR") {
		return Value{}, &UnsupportedError{Reason: "the unit " + a[0].S}
	}
	n, ok := unit.Between(wallMicros(a[1], env), wallMicros(a[2], env))
	if !ok {
		return Value{}, errTimeRange
	}
	return Value{Type: t, I: n}, nil
}

func outOfBounds(what string) error {
	return &EvalError{Class: "DATETIME_FIELD_OUT_OF_BOUNDS.WITHOUT_SUGGESTION", Message: what + " does not exist"}
}

func dateOf(year, month, day int64) (int64, error) {
	if month < 1 || month > 12 || day < 1 || day > int64(civil.DaysIn(year, int(month))) || year < -999999999 ||
		year > 999999999 {
		return 0, outOfBounds(fmt.Sprintf("the date %d-%02d-%02d", year, month, day))
	}
	return civil.Days(year, int(month), int(day)), nil
}

// timestampParts returns the resolver of functions that take year, month, day, hour, minute and second.
func timestampParts(result schema.Kind, optional int) resolveFunc {
	seconds := func(t schema.Type) (schema.Type, bool) {
		return decimalType(16, 6), numeric(t.Kind) || t.Kind == schema.String || t.Kind == schema.Void
	}
	six := signature(always(result), optional, anInteger, anInteger, anInteger, anInteger, anInteger, seconds, aString)
	if optional == 0 {
		six = signature(always(result), 0, anInteger, anInteger, anInteger, anInteger, anInteger, seconds)
	}
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if len(args) == 2 || len(args) == 3 || len(args) == 1 && result == schema.Timestamp {
			return nil, schema.Type{Kind: result}, &UnsupportedError{Reason: "values of the type time"}
		}
		return six(args)
	}
}

func makeTimestamp(env *Env, a []Value, t schema.Type) (Value, error) {
	zone, err := env.zone(), error(nil)
	if len(a) > 6 {
		if zone, err = zoneArgument(a[6].S); err != nil {
			return Value{}, err
		}
	}
	// second is in microseconds; its 16 digits fit an int64.
	hour := a[3].I
	minute := a[4].I
	second := int64(a[5].D.LowBits())
	if !fitsBits(second, 32) {
		return Value{}, &UnsupportedError{Reason: "seconds beyond 32 bits of microseconds, which wrap around"}
	}
	if second > 60*microsPerSecond && second < 61*microsPerSecond {
		return Value{}, &EvalError{Class: "INVALID_FRACTION_OF_SECOND", Message: "a second of 60 has no fraction"}
	}
	days, err := dateOf(a[0].I, a[1].I, a[2].I)
	if err != nil {
		return Value{}, err
	}
	if hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 60*microsPerSecond {
		return Value{}, outOfBounds(fmt.Sprintf("the time %d:%d", hour, minute))
	}
	local, ok := civil.MulAdd(days, microsPerDay, hour*microsPerHour+minute*microsPerMinute+second)
	if !ok {
		return Value{}, &EvalError{Class: javaArithmetic, Message: "the timestamp is out of range"}
	}
	if t.Kind == schema.TimestampNTZ {
		return Value{Type: t, I: local}, nil
	}
	return Value{Type: t, I: civil.Instant(local, zone)}, nil
}

// javaArithmetic is the class of the errors that Spark passes on from Java's arithmetic.
const javaArithmetic = "ArithmeticException"

// nullOnError returns NULL if eval fails with an error that Spark would raise and catch.
func nullOnError(eval evalFunc) evalFunc {
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		v, err := eval(env, a, t)
		if failed, ok := errors.AsType[*EvalError](err); ok && failed.Class != javaArithmetic {
			return NullOf(t), nil
		}
		return v, err
	}
}

func epoch(unit int64) evalFunc {
	return pure(func(a []Value) Value { return IntOf(schema.Long, civil.FloorDiv(a[0].I, unit)) })
}

var errTimestampOverflow = &EvalError{Class: "DATETIME_OVERFLOW", Message: "the timestamp is out of range"}

func fromEpoch(unit int64) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) {
		micros, ok := civil.MulAdd(a[0].I, unit, 0)
		if unit == 1 {
			micros, ok = a[0].I, true
		}
		if !ok {
			return Value{}, errTimestampOverflow
		}
		return Value{Type: t, I: micros}, nil
	}
}

func timestampSeconds(env *Env, a []Value, t schema.Type) (Value, error) {
	switch v := a[0]; v.Type.Kind {
	case schema.Float, schema.Double:
		if math.IsNaN(v.F) || math.IsInf(v.F, 0) {
			return NullOf(t), nil
		}
		return Value{Type: t, I: saturate(v.F * microsPerSecond)}, nil
	case schema.Decimal: // the result must be exact
		micros, rest := v.D.BigInt(), new(big.Int)
		micros.Mul(micros, big.NewInt(microsPerSecond))
		micros.QuoRem(micros, pow10(int(v.Type.Scale)), rest)
		if !micros.IsInt64() {
			return Value{}, errTimestampOverflow
		}
		if rest.Sign() != 0 {
			return Value{}, &EvalError{Class: javaArithmetic, Message: "the timestamp has no exact value"}
		}
		return Value{Type: t, I: micros.Int64()}, nil
	}
	return fromEpoch(microsPerSecond)(env, a, t)
}

// resolveUnixTimestamp resolves the variants of unix_timestamp: without arguments, with a date or timestamp, and with a
// text and a format.
func resolveUnixTimestamp(args []Expr) ([]schema.Type, schema.Type, error) {
	p := only(schema.String, schema.Date, schema.Timestamp, schema.TimestampNTZ)
	return withFormat(forParsing, signature(toLong, 2, p, only(schema.String)))(args)
}

func unixTimestamp(env *Env, a []Value, t schema.Type) (Value, error) {
	if len(a) == 0 {
		return present(func(_ *Env, micros int64) Value {
			return Value{Type: t, I: micros / microsPerSecond}
		})(env, a, t)
	}
	if len(a) == 1 {
		a = []Value{a[0], StringOf(defaultFormat)}
	}
	v, err := parseDatetime(env, a, schema.Type{Kind: schema.Timestamp})
	return Value{Type: t, I: v.I / microsPerSecond}, err // rounds toward zero, unlike unix_seconds
}

// ParseZone parses a time zone as Spark does, both for the session and in functions: Europe/Paris, +05:30, GMT-1, Z. An
// error is an [*EvalError].
func ParseZone(name string) (*time.Location, error) {
	zone, err := zoneArgument(name)
	if unloaded, ok := errors.AsType[*UnsupportedError](err); ok {
		return nil, &EvalError{Class: "INVALID_TIMEZONE", Message: unloaded.Reason}
	}
	return zone, err
}

// zoneArgument is like [ParseZone], but returns an [*UnsupportedError] for a zone that only Spark may know.
func zoneArgument(name string) (*time.Location, error) {
	zone, ok, err := parseZone(name)
	if err != nil {
		return nil, &UnsupportedError{Reason: err.Error()}
	}
	if !ok || name == "" {
		return nil, &EvalError{Class: "INVALID_TIMEZONE", Message: "there is no time zone " + name}
	}
	return zone, nil
}

func resolveConvertTimezone(args []Expr) ([]schema.Type, schema.Type, error) {
	ntz := exactly(schema.TimestampNTZ)
	if len(args) == 2 {
		return signature(always(schema.TimestampNTZ), 0, aString, ntz)(args)
	}
	return signature(always(schema.TimestampNTZ), 0, aString, aString, ntz)(args)
}

// These say what becomes of text that can't be cast.
const (
	nullIfInvalid = true
	failIfInvalid = false
)

// castUnlessFormat rewrites to_timestamp and similar functions to a cast if there is no format argument.
func castUnlessFormat(to schema.Kind, try bool) func([]Expr) (Expr, error) {
	return counted(1, 2, func(a []Expr) (Expr, error) {
		if len(a) == 2 {
			return nil, nil
		}
		return &Cast{X: a[0], To: schema.Type{Kind: to}, Try: try}, nil
	})
}

// present returns the Eval of a function that depends on the time of the query. That time may be unknown.
func present(f func(env *Env, micros int64) Value) evalFunc {
	return func(env *Env, _ []Value, _ schema.Type) (Value, error) {
		if env == nil || env.Now.IsZero() {
			return Value{}, &UnsupportedError{Reason: "the time at which the query runs is not known"}
		}
		return f(env, env.Now.UnixMicro()), nil
	}
}
