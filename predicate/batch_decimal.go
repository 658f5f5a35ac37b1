package predicate

import (
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/decimal256"
)

// decimalSource reads decimals of any width. It returns false if no decimal type of SQL holds all values exactly.
func decimalSource(a arrow.Array) (source, bool) {
	var unscaled func(row int) decimal256.Num
	switch a := a.(type) {
	case *array.Decimal32:
		unscaled = func(row int) decimal256.Num { return decimal256.FromI64(int64(a.Value(row))) }
	case *array.Decimal64:
		unscaled = func(row int) decimal256.Num { return decimal256.FromI64(int64(a.Value(row))) }
	case *array.Decimal128:
		unscaled = func(row int) decimal256.Num { return decimal256.FromDecimal128(a.Value(row)) }
	case *array.Decimal256:
		unscaled = a.Value
	}
	t := a.DataType().(arrow.DecimalType)
	precision := int(t.GetPrecision())
	scale := int(t.GetScale())
	if precision < 1 || precision > maxPrecision || scale < 0 || scale > precision {
		return rescaledSource(a, unscaled, scale)
	}
	return source{typ: decimalType(precision, scale), read: func(v *Value, row int) bool {
		words := unscaled(row).Array() // least significant first
		v.D = decimal128.New(int64(words[1]), words[0])
		return false
	}}, true
}

// rescaledSource reads decimals of a type that SQL lacks, as the smallest type that holds their values.
func rescaledSource(a arrow.Array, unscaled func(row int) decimal256.Num, given int) (source, bool) {
	if given < -maxPrecision || given > decimal256.MaxScale {
		return source{}, false
	}
	unit := new(big.Rat).SetFrac(pow10(max(-given, 0)), pow10(max(given, 0)))
	number := func(row int) *big.Rat {
		n := new(big.Rat)
		if a.IsValid(row) {
			n.SetInt(unscaled(row).BigInt())
		}
		return n.Mul(n, unit)
	}
	scale := 0
	for row := range a.Len() {
		digits, _ := number(row).FloatPrec() // exact, because the unit is a power of ten
		scale = max(scale, digits)
	}
	unit.Mul(unit, new(big.Rat).SetInt(pow10(scale))) // all numbers are integers now
	precision := max(scale, 1)
	values := make([]decimal128.Num, a.Len())
	for row := range values {
		n := number(row).Num()
		precision = max(precision, decimalDigits(n))
		if precision > maxPrecision {
			return source{}, false
		}
		values[row] = decimal128.FromBigInt(n)
	}
	return source{typ: decimalType(precision, scale), read: func(v *Value, row int) bool {
		v.D = values[row]
		return false
	}}, true
}
