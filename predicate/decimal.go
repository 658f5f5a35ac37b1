package predicate

import (
	"math/big"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/schema"
)

// maxPrecision is the maximum number of digits of a decimal.
const maxPrecision = 38

// workingDigits is the number of digits of Spark's intermediate results.
const workingDigits = maxPrecision + 1

// maxLongDigits is the largest precision at which every decimal fits a long.
const maxLongDigits = 18

// minAdjustedScale is the number of fraction digits that Spark keeps, if there are that many, when it reduces the
// precision of a result to the maximum (DecimalType.adjustPrecisionScale).
const minAdjustedScale = 6

var powersOf10 = func() [80]*big.Int {
	var powers [80]*big.Int
	powers[0] = big.NewInt(1)
	for i := 1; i < len(powers); i++ {
		powers[i] = new(big.Int).Mul(powers[i-1], big.NewInt(10))
	}
	return powers
}()

// pow10 returns 10^n for n >= 0. Callers must not modify the result.
func pow10(n int) *big.Int {
	if n < len(powersOf10) {
		return powersOf10[n]
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// decimalDigits returns the number of decimal digits of n; it is 0 for zero.
func decimalDigits(n *big.Int) int {
	if n.Sign() == 0 {
		return 0
	}
	return len(new(big.Int).Abs(n).String())
}

func decimalType(precision, scale int) schema.Type {
	return schema.Type{Kind: schema.Decimal, Precision: uint8(precision), Scale: uint8(scale)}
}

// decimalOfKind returns the smallest decimal type that holds all values of an integral kind.
func decimalOfKind(k schema.Kind) schema.Type {
	switch k {
	case schema.Byte:
		return decimalType(3, 0)
	case schema.Short:
		return decimalType(5, 0)
	case schema.Integer:
		return decimalType(10, 0)
	}
	return decimalType(20, 0)
}

// widerDecimal returns the type to which decimals are cast when they are compared or combined. If it would exceed the
// maximum precision, it keeps the integer digits and drops fraction digits.
func widerDecimal(a, b schema.Type) schema.Type {
	scale := int(max(a.Scale, b.Scale))
	whole := int(max(a.Precision-a.Scale, b.Precision-b.Scale))
	if whole+scale > maxPrecision {
		return decimalType(maxPrecision, max(0, maxPrecision-whole))
	}
	return decimalType(whole+scale, scale)
}

// adjusted returns a result type. It drops fraction digits if the precision exceeds the maximum.
func adjusted(precision, scale int) schema.Type {
	excess := max(precision-maxPrecision, 0)
	spare := max(scale-minAdjustedScale, 0)
	return decimalType(precision-excess, scale-min(excess, spare))
}

// decimalResult returns the result type of an arithmetic operation on two decimals.
func decimalResult(op ArithOp, a, b schema.Type) schema.Type {
	p1 := int(a.Precision)
	s1 := int(a.Scale)
	p2 := int(b.Precision)
	s2 := int(b.Scale)
	switch op {
	case Add, Sub:
		scale := max(s1, s2)
		return adjusted(max(p1-s1, p2-s2)+scale+1, scale)
	case Mul:
		return adjusted(p1+p2+1, s1+s2)
	case Div:
		scale := max(minAdjustedScale, s1+p2+1)
		return adjusted(p1-s1+s2+scale, scale)
	case Mod:
		scale := max(s1, s2)
		return adjusted(min(p1-s1, p2-s2)+scale, scale)
	}
	return longType
}

// decimalOperands returns the types to which the operands of decimal arithmetic are cast. Each operand keeps its own
// precision, because the type of the result depends on both.
func decimalOperands(l, r, common schema.Type) []schema.Type {
	types := []schema.Type{l, r}
	for i, t := range types {
		switch {
		case integral(t.Kind):
			types[i] = decimalOfKind(t.Kind)
		case t.Kind == schema.Void:
			types[i] = common
		}
	}
	return types
}

// rescale converts n from one scale to another. It rounds half away from zero.
func rescale(n *big.Int, from, to int) *big.Int {
	if to >= from {
		return new(big.Int).Mul(n, pow10(to-from))
	}
	return divideHalfUp(n, pow10(from-to))
}

// divideHalfUp divides and rounds half away from zero.
func divideHalfUp(n, d *big.Int) *big.Int {
	quotient, rest := new(big.Int).QuoRem(n, d, new(big.Int))
	if rest.Abs(rest).Lsh(rest, 1).CmpAbs(d) >= 0 {
		if n.Sign()*d.Sign() < 0 {
			return quotient.Sub(quotient, big.NewInt(1))
		}
		return quotient.Add(quotient, big.NewInt(1))
	}
	return quotient
}

// exceedsWorkingDigits reports whether n has more than workingDigits digits, apart from zeros at its end. Spark fails
// to compute a remainder that has such a quotient, even in try_mod.
func exceedsWorkingDigits(n *big.Int) bool {
	if n.CmpAbs(pow10(workingDigits)) < 0 {
		return false
	}
	cut := new(big.Int).Rem(n, pow10(decimalDigits(n)-workingDigits))
	return cut.Sign() != 0
}

// fitDecimal converts an unscaled number at the given scale to a value of type t. It returns false if t has too few
// digits.
func fitDecimal(n *big.Int, scale int, t schema.Type) (Value, bool) {
	n = rescale(n, scale, int(t.Scale))
	if n.CmpAbs(pow10(int(t.Precision))) >= 0 {
		return Value{}, false
	}
	return Value{Type: t, D: decimal128.FromBigInt(n)}, true
}

// compareDecimals compares two unscaled numbers exactly, even if their scales differ.
func compareDecimals(a decimal128.Num, aScale uint8, b decimal128.Num, bScale uint8) int {
	if aScale == bScale {
		return a.Cmp(b)
	}
	scale := int(max(aScale, bScale))
	return rescale(a.BigInt(), int(aScale), scale).Cmp(rescale(b.BigInt(), int(bScale), scale))
}

// decimalToFloat rounds a decimal to the nearest float of the given size.
func decimalToFloat(d decimal128.Num, scale uint8, bits int) float64 {
	r := new(big.Rat).SetFrac(d.BigInt(), pow10(int(scale)))
	if bits == 32 {
		f, _ := r.Float32()
		return float64(f)
	}
	f, _ := r.Float64()
	return f
}

// formatDecimal formats a decimal with all fraction digits of its scale, without an exponent.
func formatDecimal(d decimal128.Num, scale uint8) string {
	return string(javatext.AppendDecimal(nil, d, int(scale)))
}
