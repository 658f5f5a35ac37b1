package predicate

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/javamath"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/schema"
)

var mathAliases = map[string]string{
	"ceiling": "ceil", "signum": "sign", "power": "pow",
	"<<": "shiftleft", ">>": "shiftright", ">>>": "shiftrightunsigned", "getbit": "bit_get",
}

var mathFunctions = []Function{
	{Name: "abs", NullIn: true, resolve: signature(asFirst, 0, aNumber),
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			if v := a[0]; v.I < 0 || v.F < 0 || v.D.Sign() < 0 {
				return negative(env, a, t)
			}
			return Value{Type: t, I: a[0].I, F: math.Abs(a[0].F), D: a[0].D}, nil
		}},
	{Name: "negative", NullIn: true, resolve: signature(asFirst, 0, aNumber), Eval: negative,
		Monotonic: moves(monotone.NonIncreasing)},
	{Name: "positive", NullIn: true, resolve: signature(asFirst, 0, aNumber),
		Eval: pure(func(a []Value) Value { return a[0] }), Monotonic: moves(monotone.NonDecreasing)},
	{Name: "sign", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(func(x float64) float64 {
		if x == 0 || math.IsNaN(x) {
			return x
		}
		return math.Copysign(1, x)
	}), Monotonic: moves(monotone.NonDecreasing)},

	{Name: "ceil", NullIn: true, resolve: resolveFloor, Eval: toWhole(math.Ceil, up),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "floor", NullIn: true, resolve: resolveFloor, Eval: toWhole(math.Floor, down),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "round", NullIn: true, resolve: resolveRound, Eval: round(halfUp), Monotonic: moves(monotone.NonDecreasing)},
	{Name: "bround", NullIn: true, resolve: resolveRound, Eval: round(halfEven),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "rint", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(math.RoundToEven),
		Monotonic: moves(monotone.NonDecreasing)},

	{Name: "sqrt", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(math.Sqrt)},
	{Name: "cbrt", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(math.Cbrt), Inexact: true},
	{Name: "exp", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(javamath.Exp)},
	{Name: "expm1", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: onDouble(math.Expm1), Inexact: true},
	{Name: "ln", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: logarithm(javamath.Log, 0)},
	{Name: "log10", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: logarithm(javamath.Log10, 0)},
	{Name: "log2", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: logarithm(javamath.Log2, 0)},
	{Name: "log1p", NullIn: true, resolve: signature(toDouble, 0, aDouble), Eval: logarithm(math.Log1p, -1),
		Inexact: true},
	{Name: "log", NullIn: true, resolve: signature(toDouble, 1, aDouble, aDouble),
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			if len(a) == 1 {
				return logarithm(javamath.Log, 0)(env, a, t)
			}
			if a[0].F <= 0 || a[1].F <= 0 {
				return NullOf(t), nil
			}
			return FloatOf(schema.Double, javamath.Log(a[1].F)/javamath.Log(a[0].F)), nil
		}},
	{Name: "pow", NullIn: true, resolve: signature(toDouble, 0, aDouble, aDouble), Eval: pure(func(a []Value) Value {
		return FloatOf(schema.Double, javamath.Pow(a[0].F, a[1].F))
	})},
	{Name: "pi", resolve: signature(toDouble, 0),
		Eval: pure(func([]Value) Value { return FloatOf(schema.Double, math.Pi) })},
	{Name: "e", resolve: signature(toDouble, 0),
		Eval: pure(func([]Value) Value { return FloatOf(schema.Double, math.E) })},
	{Name: "factorial", NullIn: true, resolve: signature(toLong, 0, anInteger), Eval: pure(func(a []Value) Value {
		n := a[0].I
		if n < 0 || n > 20 {
			return NullOf(schema.Type{Kind: schema.Long})
		}
		product := int64(1)
		for ; n > 1; n-- {
			product *= n
		}
		return IntOf(schema.Long, product)
	})},
	{Name: "width_bucket", NullIn: true, resolve: signature(toLong, 0, aDouble, aDouble, aDouble, aLong),
		Eval: pure(widthBucket), Monotonic: func(args []Expr) monotone.Direction {
			low, _ := literalAt(args, 1)
			high, _ := literalAt(args, 2)
			switch {
			case low.Type.Kind != schema.Double || high.Type.Kind != schema.Double || !isLiteral(args[3]):
				return monotone.Unordered
			case low.F < high.F:
				return monotone.NonDecreasing
			case low.F > high.F:
				return monotone.NonIncreasing
			}
			return monotone.Unordered
		}},

	{Name: "pmod", NullIn: true, lastFirst: true, resolve: resolvePmod, Eval: pmod},
	{Name: "greatest", resolve: resolveExtreme, Eval: extreme(1), Monotonic: rising},
	{Name: "least", resolve: resolveExtreme, Eval: extreme(-1), Monotonic: rising},

	{Name: "isnan", resolve: signature(toBoolean, 0, oneOf(schema.Double, schema.Float)),
		Eval: pure(func(a []Value) Value {
			return BoolOf(!a[0].Null && math.IsNaN(a[0].F))
		})},
	{Name: "nanvl", resolve: resolveNanvl, lazy: lazyNanvl, Eval: pure(func(a []Value) Value {
		if !a[0].Null && math.IsNaN(a[0].F) {
			return a[1]
		}
		return a[0]
	})},

	{Name: "&", NullIn: true, resolve: resolveBits, Eval: onBits(func(a, b int64) int64 { return a & b })},
	{Name: "|", NullIn: true, resolve: resolveBits, Eval: onBits(func(a, b int64) int64 { return a | b })},
	{Name: "^", NullIn: true, resolve: resolveBits, Eval: onBits(func(a, b int64) int64 { return a ^ b })},
	{Name: "~", NullIn: true, resolve: signature(asFirst, 0, anIntegral), Eval: pure(func(a []Value) Value {
		return Value{Type: a[0].Type, I: ^a[0].I}
	}), Monotonic: moves(monotone.NonIncreasing)},
	{Name: "shiftleft", NullIn: true, resolve: signature(asFirst, 0, anIntegerOrLong, anInteger), Eval: shift(
		func(i int64, n uint) int64 { return i << n }, func(i int32, n uint) int32 { return i << n })},
	{Name: "shiftright", NullIn: true, resolve: signature(asFirst, 0, anIntegerOrLong, anInteger), Eval: shift(
		func(i int64, n uint) int64 { return i >> n }, func(i int32, n uint) int32 { return i >> n }),
		Monotonic: moves(monotone.NonDecreasing)},
	{Name: "shiftrightunsigned", NullIn: true, resolve: signature(asFirst, 0, anIntegerOrLong, anInteger), Eval: shift(
		func(i int64, n uint) int64 {
			return int64(uint64(i) >> n)
		}, func(i int32, n uint) int32 { return int32(uint32(i) >> n) })},
	{Name: "bit_count", NullIn: true,
		resolve: signature(toInteger, 0, only(schema.Integer, schema.Byte, schema.Short, schema.Long, schema.Boolean)),
		Eval: pure(func(a []Value) Value {
			return integer(bits.OnesCount64(uint64(a[0].I)))
		})},
	{Name: "bit_get", NullIn: true, resolve: signature(always(schema.Byte), 0, anIntegral, anInteger),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			if a[1].I < 0 || a[1].I >= 8*sizeOf(a[0].Type.Kind) {
				return Value{}, &EvalError{
					Class:   "INVALID_PARAMETER_VALUE.BIT_POSITION_RANGE",
					Message: "there is no bit " + strconv.FormatInt(a[1].I, 10),
				}
			}
			return Value{Type: t, I: a[0].I >> a[1].I & 1}, nil
		}},
}

// These are parameters and results of numeric functions.
var (
	aDouble         = exactly(schema.Double)
	toDouble        = always(schema.Double)
	anIntegerOrLong = oneOf(schema.Integer, schema.Long)
	anIntegral      = only(schema.Integer, schema.Byte, schema.Short, schema.Long)
)

// aNumber accepts numbers unchanged, and casts strings and NULL to double.
func aNumber(t schema.Type) (schema.Type, bool) {
	if numeric(t.Kind) {
		return t, true
	}
	return doubleType, t.Kind == schema.String || t.Kind == schema.Void
}

// aDecimal casts each numeric type to the decimal type that Spark uses for it.
func aDecimal(t schema.Type) (schema.Type, bool) {
	switch t.Kind {
	case schema.Decimal:
		return t, true
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return decimalOfKind(t.Kind), true
	case schema.Float:
		return decimalType(14, 7), true
	case schema.Double:
		return decimalType(30, 15), true
	case schema.String:
		return decimalType(38, 18), true
	}
	return decimalType(38, 18), t.Kind == schema.Void
}

func sizeOf(k schema.Kind) int64 { // size of an integral kind in bytes
	return 1 << (k - schema.Byte)
}

func onDouble(f func(float64) float64) evalFunc {
	return pure(func(a []Value) Value { return FloatOf(schema.Double, f(a[0].F)) })
}

// logarithm returns the Eval of a logarithm. The result is NULL at and below the pole.
func logarithm(f func(float64) float64, pole float64) evalFunc {
	return pure(func(a []Value) Value {
		if a[0].F <= pole {
			return NullOf(doubleType)
		}
		return FloatOf(schema.Double, f(a[0].F))
	})
}

func overflow(what string) error {
	return &EvalError{Class: "ARITHMETIC_OVERFLOW", Message: what + " exceeds its type"}
}

func negative(_ *Env, a []Value, t schema.Type) (Value, error) {
	v := a[0]
	if integral(t.Kind) && v.I == math.MinInt64>>(64-8*sizeOf(t.Kind)) {
		return Value{}, overflow("the negation of " + strconv.FormatInt(v.I, 10))
	}
	if t.Kind == schema.Decimal && v.D.BigInt().CmpAbs(pow10(34)) >= 0 {
		// Scala's unary minus rounds to 34 digits, the precision of its default context.
		return Value{}, &UnsupportedError{Reason: "the negation of a decimal of more than 34 digits"}
	}
	return Value{Type: t, I: -v.I, F: -v.F, D: v.D.Negate()}, nil
}

// A rounding decides whether to round away from zero after a division with a remainder. half is the result of comparing
// twice the remainder with the divisor.
type rounding func(negative bool, quotient *big.Int, half int) bool

func up(negative bool, _ *big.Int, _ int) bool   { return !negative }
func down(negative bool, _ *big.Int, _ int) bool { return negative }
func halfUp(_ bool, _ *big.Int, half int) bool   { return half >= 0 }
func halfEven(_ bool, quotient *big.Int, half int) bool {
	return half > 0 || half == 0 && quotient.Bit(0) == 1
}

// roundTo divides n by 10^digits and rounds the quotient. digits must not be negative.
func roundTo(n *big.Int, digits int, mode rounding) *big.Int {
	divisor := pow10(digits)
	quotient, rest := new(big.Int).QuoRem(n, divisor, new(big.Int))
	if rest.Sign() == 0 {
		return quotient
	}
	half := rest.Lsh(rest, 1).CmpAbs(divisor)
	if mode(n.Sign() < 0, quotient, half) {
		quotient.Add(quotient, big.NewInt(int64(n.Sign())))
	}
	return quotient
}

// resolveFloor resolves ceil and floor. The result is a whole number, or a decimal if a scale is given.
func resolveFloor(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) > 1 {
		if scale := args[1]; !isLiteral(scale) || scale.Type().Kind != schema.Integer {
			return nil, schema.Type{}, &BindError{
				Class: "NON_FOLDABLE_ARGUMENT", Message: "the scale must be an integer constant",
			}
		}
		return resolveScale(aDecimal, args)
	}
	types, err := resolveParams(args, 1, []param{oneOf(schema.Double, schema.Decimal, schema.Long)})
	if err != nil {
		return nil, schema.Type{}, err
	}
	t := types[0]
	switch {
	case t.Kind != schema.Decimal:
		return types, longType, nil
	case t.Scale == 0:
		return types, t, nil
	}
	return types, decimalType(min(int(t.Precision-t.Scale)+1, maxPrecision), 0), nil
}

// resolveRound resolves round and bround.
func resolveRound(args []Expr) ([]schema.Type, schema.Type, error) {
	return resolveScale(aNumber, args)
}

// resolveScale resolves functions that round a number to a constant scale (RoundBase.dataType).
func resolveScale(number param, args []Expr) ([]schema.Type, schema.Type, error) {
	types, err := resolveParams(args, 1, []param{number, anInteger})
	if err != nil {
		return nil, schema.Type{}, err
	}
	t := types[0]
	if len(args) > 1 && !isLiteral(args[1]) {
		return nil, t, &BindError{
			Class: "DATATYPE_MISMATCH.NON_FOLDABLE_INPUT", Message: "the scale must be a constant",
		}
	}
	if t.Kind != schema.Decimal {
		return types, t, nil
	}
	scale := 0
	if v, ok := literalAt(args, 1); ok {
		if v, err = CastValue(v, schema.Type{Kind: schema.Integer}, nil); err != nil {
			return nil, t, &UnsupportedError{Reason: "a scale that is not an integer"}
		}
		scale = int(max(min(v.I, maxPrecision), -maxPrecision))
	}
	// Rounding up may add a digit, as from 9.9 to 10. A negative scale needs room for its zeros.
	fraction := min(max(scale, 0), int(t.Scale))
	whole := max(int(t.Precision-t.Scale), -scale)
	return types, decimalType(min(fraction+whole+1, maxPrecision), fraction), nil
}

// toWhole is the Eval of ceil and floor. Like Java, it converts NaN to 0.
func toWhole(f func(float64) float64, mode rounding) evalFunc {
	rounded := round(mode)
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		switch v := a[0]; v.Type.Kind {
		case schema.Decimal:
			return rounded(env, a, t)
		case schema.Long:
			return v, nil
		}
		whole := f(a[0].F)
		if whole < math.MinInt64 || whole >= 1<<63 {
			return Value{}, overflow("a rounded double")
		}
		return IntOf(schema.Long, saturate(whole)), nil
	}
}

// saturate converts a double to a long like a cast in Java.
func saturate(f float64) int64 {
	switch {
	case math.IsNaN(f):
		return 0
	case f >= math.MaxInt64:
		return math.MaxInt64
	case f <= math.MinInt64:
		return math.MinInt64
	}
	return int64(f)
}

// round is the Eval of functions that round to a scale. The scale is the second argument, or 0 without one.
func round(mode rounding) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) {
		v, scale := a[0], int64(0)
		if len(a) > 1 {
			scale = a[1].I
		}
		switch {
		case !fitsBits(scale, 16):
			return Value{}, &UnsupportedError{Reason: "rounding to so many digits that Spark may fail"}
		case t.Kind == schema.Decimal:
			return roundDecimal(v, scale, t, mode)
		case integral(t.Kind):
			return roundInteger(v, scale, mode)
		case scale >= 0 && v.F != 0 && v.F == math.Trunc(v.F):
			return v, nil
		}
		return byText(v, func(v Value) (Value, error) { return roundFloat(v, scale, mode) })
	}
}

func roundDecimal(v Value, scale int64, t schema.Type, mode rounding) (Value, error) {
	n := v.D.BigInt()
	if drop := int64(v.Type.Scale) - scale; drop > 2*maxPrecision {
		n = roundTo(n, 2*maxPrecision, mode) // the result has no digits of n left in any case
		n.Mul(n, pow10(maxPrecision))
	} else if drop > 0 {
		n = roundTo(n, int(drop), mode)
		if scale < 0 {
			n.Mul(n, pow10(int(-scale)))
		}
	}
	out, ok := fitDecimal(n, int(t.Scale), t)
	if !ok {
		return Value{}, &EvalError{
			Class:   "NUMERIC_VALUE_OUT_OF_RANGE.WITHOUT_SUGGESTION",
			Message: "the rounded number has more digits than " + t.String(),
		}
	}
	return out, nil
}

func roundInteger(v Value, scale int64, mode rounding) (Value, error) {
	switch {
	case scale >= 0:
		return v, nil
	case scale < -19:
		return Value{Type: v.Type}, nil
	}
	n := roundTo(big.NewInt(v.I), int(-scale), mode)
	n.Mul(n, pow10(int(-scale)))
	limit := big.NewInt(1)
	limit.Lsh(limit, uint(8*sizeOf(v.Type.Kind)-1))
	if n.CmpAbs(limit) > 0 || n.Cmp(limit) == 0 {
		return Value{}, overflow("a rounded integer")
	}
	return Value{Type: v.Type, I: n.Int64()}, nil
}

// roundFloat rounds the shortest decimal text of a double, like Spark. So 1.005 rounded to two digits is 1.01, although
// the double is slightly less than 1.005. A float is converted to a double first.
func roundFloat(v Value, scale int64, mode rounding) (Value, error) {
	switch {
	case v.F == 0:
		return Value{Type: v.Type}, nil // decimals have no negative zero
	case math.IsNaN(v.F), math.IsInf(v.F, 0):
		return v, nil
	}
	if math.Abs(v.F) < 1e-300 {
		// Java prints subnormal numbers with other digits.
		return Value{}, &UnsupportedError{Reason: "rounding a number next to zero"}
	}
	bitSize := 64
	if v.Type.Kind == schema.Float {
		bitSize = 32
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(v.F, 'e', -1, 64), "e")
	digits := strings.Replace(mantissa, ".", "", 1)
	exp, _ := strconv.ParseInt(exponent, 10, 64)
	exp -= int64(len(strings.TrimLeft(digits, "-")) - 1) // now v = digits * 10^exp
	drop := -exp - scale
	if drop <= 0 {
		return v, nil
	}
	n, _ := new(big.Int).SetString(digits, 10)
	if drop > 400 {
		n.SetInt64(0)
	} else {
		n = roundTo(n, int(drop), mode)
	}
	f, err := strconv.ParseFloat(n.String()+"e"+strconv.FormatInt(-scale, 10), bitSize)
	if err != nil {
		return v, nil // the result overflows, and Spark returns the number unchanged
	}
	return Value{Type: v.Type, F: f}, nil
}

// widthBucket divides a range into equal buckets, numbered from 1, and returns the bucket of a value. The range
// excludes its end. One more bucket lies on each side of it.
func widthBucket(a []Value) Value {
	direction := math.Copysign(1, a[2].F-a[1].F) // mirrors a falling range, which rounds nothing
	x := direction * a[0].F
	start := direction * a[1].F
	end := direction * a[2].F
	buckets := a[3].I
	isRange := math.Inf(-1) < start && start < end && end < math.Inf(1)
	if isRange && 0 < buckets && buckets < math.MaxInt64 {
		switch { // NaN is in no bucket
		case start <= x && x < end:
			before := float64(buckets) * (x - start) / (end - start) // this order rounds as Spark does
			return IntOf(schema.Long, saturate(before)+1)
		case x < start:
			return IntOf(schema.Long, 0)
		case x >= end:
			return IntOf(schema.Long, buckets+1)
		}
	}
	return NullOf(longType)
}

// resolvePmod resolves pmod, with the types of the remainder operator.
func resolvePmod(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) != 2 {
		return nil, schema.Type{}, wrongCount(len(args), 2, 2)
	}
	l, r := literalDecimal(args[0], args[1]), literalDecimal(args[1], args[0])
	common, ok := widerType(l, r)
	if common.Kind == schema.Void {
		common = doubleType
	}
	switch {
	case l.Kind == schema.Invalid || r.Kind == schema.Invalid:
		return nil, schema.Type{}, &UnsupportedError{Reason: "an operand is not known"}
	case !ok || !numeric(common.Kind):
		return nil, schema.Type{}, wrongOperands("pmod", l, r)
	case common.Kind != schema.Decimal:
		return []schema.Type{common, common}, common, nil
	}
	params := decimalOperands(l, r, common)
	return params, decimalResult(Mod, params[0], params[1]), nil
}

// pmod returns the remainder. If it is negative, pmod moves it into the range between zero and the divisor.
func pmod(_ *Env, a []Value, t schema.Type) (Value, error) {
	r, err := ArithValue(Mod, a[0], a[1], t)
	if err != nil || !(r.I < 0 || r.F < 0 || r.D.Sign() < 0) {
		return r, err
	}
	switch t.Kind {
	case schema.Integer:
		r.I = int64(int32(r.I + a[1].I)) // the sum of two Java ints wraps around
	case schema.Decimal:
		if a[1].D.Sign() < 0 {
			return r, nil
		}
		return ArithValue(Add, r, a[1], t) // t has the scale of both, so this rounds nothing
	default:
		r.I, r.F = r.I+a[1].I, r.F+a[1].F
		if t.Kind == schema.Float {
			r.F = float64(float32(r.F))
		}
	}
	return ArithValue(Mod, r, a[1], t)
}

// resolveExtreme resolves greatest and least. Unlike other functions, they don't cast strings to other types.
func resolveExtreme(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) < 2 {
		return nil, schema.Type{}, wrongCount(len(args), 2, math.MaxInt32)
	}
	types, err := resolveParams(args, len(args), slices.Repeat([]param{asItIs}, len(args)))
	if err != nil {
		return nil, schema.Type{}, err
	}
	isText := func(t schema.Type) bool { return t.Kind == schema.String }
	isOther := func(t schema.Type) bool { return t.Kind != schema.String && t.Kind != schema.Void }
	common, ok := widerTypeOf(types)
	if !ok || renamesFields(args, common) || slices.ContainsFunc(types, isText) && slices.ContainsFunc(types, isOther) {
		return nil, schema.Type{}, &BindError{
			Class: "DATATYPE_MISMATCH.DATA_DIFF_TYPES", Message: "the arguments have different types",
		}
	}
	return slices.Repeat([]schema.Type{common}, len(args)), common, nil
}

// extreme is the Eval of greatest and least. It ignores NULLs, unless all arguments are NULL.
func extreme(sign int) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) {
		best := NullOf(t)
		for _, v := range a {
			if !v.Null && (best.Null || sign*v.Compare(best) > 0) {
				best = v
			}
		}
		return best, nil
	}
}

// rising is the Monotonic of a function whose result never decreases if one argument increases.
func rising(args []Expr) monotone.Direction {
	return moves(slices.Repeat([]monotone.Direction{monotone.NonDecreasing}, len(args))...)(args)
}

// resolveNanvl resolves nanvl. The result is a float if both arguments are floats, otherwise a double.
func resolveNanvl(args []Expr) ([]schema.Type, schema.Type, error) {
	p := oneOf(schema.Double, schema.Float)
	types, err := resolveParams(args, 2, []param{p, p})
	if err != nil {
		return nil, schema.Type{}, err
	}
	switch {
	case types[0].Kind == types[1].Kind:
	case args[0].Type().Kind == schema.Void:
		types[0] = types[1]
	case args[1].Type().Kind == schema.Void:
		types[1] = types[0]
	default:
		types[0], types[1] = doubleType, doubleType
	}
	return types, types[0], nil
}

// resolveBits resolves the bitwise operators. Both operands get the wider integer type.
func resolveBits(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) != 2 {
		return nil, schema.Type{}, wrongCount(len(args), 2, 2)
	}
	l, r := args[0].Type(), args[1].Type()
	common, ok := widerType(l, r)
	if common.Kind == schema.Void {
		common.Kind = schema.Integer
	}
	switch {
	case l.Kind == schema.Invalid || r.Kind == schema.Invalid:
		return nil, schema.Type{}, &UnsupportedError{Reason: "an operand is not known"}
	case ok && integral(common.Kind):
		return []schema.Type{common, common}, common, nil
	}
	return nil, schema.Type{}, wrongOperands("a bitwise operator", l, r)
}

func onBits(f func(a, b int64) int64) evalFunc {
	return pure(func(a []Value) Value { return Value{Type: a[0].Type, I: f(a[0].I, a[1].I)} })
}

// shift is the Eval of the shift functions. Like Java, it takes the distance modulo the width in bits.
func shift(long func(int64, uint) int64, integer func(int32, uint) int32) evalFunc {
	return pure(func(a []Value) Value {
		if a[0].Type.Kind == schema.Long {
			return Value{Type: a[0].Type, I: long(a[0].I, uint(a[1].I&63))}
		}
		return Value{Type: a[0].Type, I: int64(integer(int32(a[0].I), uint(a[1].I&31)))}
	})
}
