package javamath

import "math"

// Pow returns x^y. It computes log2(x) and its product with y in two parts each, and raises 2 to that power.
func Pow(x, y float64) float64 {
	switch {
	case y == 0:
		return 1
	case math.IsNaN(x), math.IsNaN(y), math.IsInf(y, 0) && math.Abs(x) == 1: // math.Pow returns 1 for some of these
		return math.NaN()
	case y == 1:
		return x
	case y == -1:
		return 1 / x
	case y == 2:
		return mul(x, x)
	case y == 0.5, math.IsInf(y, 0), math.IsInf(x, 0), x == 0, x == 1:
		return math.Pow(x, y) // a square root, or an exact result
	case x > 0:
		return positivePow(x, y)
	case y != math.Trunc(y):
		return math.NaN()
	case math.Mod(y, 2) != 0:
		return -positivePow(-x, y)
	}
	return positivePow(-x, y)
}

// positivePow is Pow for finite arguments and a positive x.
func positivePow(x, y float64) float64 {
	const (
		huge     = 0x41e00000 // the top of 2^31
		belowOne = 0x3fefffff // the least top of an x within 2^-20 of 1
		aboveOne = 0x3ff00000 // the greatest
	)
	var high, low float64
	switch {
	case top(y) <= huge:
		high, low = log2Parts(x)
	case belowOne <= top(x) && top(x) <= aboveOne:
		high, low = log2NearOne(x)
	case x > 1 == (y > 0):
		return math.Inf(1)
	default:
		return 0
	}
	return exp2Parts(mul(head(y), high), mul(y-head(y), high)+mul(y, low))
}

// log2NearOne is like log2Parts for an x within 2^-20 of 1. It uses four terms of the Taylor series.
func log2NearOne(x float64) (high, low float64) {
	const ( // log2(e) is their sum
		eHigh = 0x1.715476p0
		eLow  = 0x1.4ae0bf85ddf44p-26
	)
	t := x - 1
	rest := mul(mul(t, t), 0.5-mul(t, 1.0/3-mul(t, 0.25)))
	u := mul(eHigh, t)
	v := mul(t, eLow) - mul(rest, math.Log2E)
	high = head(u + v)
	return high, v - (high - u)
}

// log2Parts returns log2(x) as the sum of a head and a small rest. It reduces x to 2^e m, with m near a center of 1 or
// 1.5, and approximates the logarithm of m/center by a series in s = (m-center)/(m+center).
func log2Parts(x float64) (high, low float64) {
	const (
		sqrt1_5 = 0x3988e // the top fraction of the square root of 1.5
		sqrt3   = 0xbb67a
	)
	m, e := split(x)
	center := 1.0
	var centerHigh, centerLow float64 // log2(center) is their sum
	switch fraction := top(m) & topFraction; {
	case fraction >= sqrt3:
		m = mul(m, 0.5)
		e++
	case fraction > sqrt1_5:
		center = 1.5
		centerHigh, centerLow = 0x1.2b8034p-1, 0x1.cfdeb43cfd006p-27
	}

	difference := m - center
	inverse := 1 / (m + center)
	s := mul(difference, inverse)
	sHigh := head(s)
	sumHigh := sumHead(m, center)
	sumLow := m - (sumHigh - center)
	sLow := mul(inverse, (difference-mul(sHigh, sumHigh))-mul(sHigh, sumLow))

	// 1.5 ln(m/center) is s t, with t = 3 + s² + r.
	s2 := mul(s, s)
	r := mul(mul(s2, s2), polynomial(s2,
		0x1.3333333333303p-1, 0x1.b6db6db6fabffp-2, 0x1.55555518f264dp-2, 0x1.17460a91d4101p-2,
		0x1.d864a93c9db65p-3, 0x1.a7e284a454eefp-3))
	r += mul(sLow, sHigh+s)
	square := mul(sHigh, sHigh)
	tHigh := head(3 + square + r)
	tLow := r - ((tHigh - 3) - square)
	u := mul(sHigh, tHigh)
	v := mul(sLow, tHigh) + mul(tLow, s)
	productHigh := head(u + v)
	productLow := v - (productHigh - u)

	const (
		scale     = 0x1.ec709dc3a03fdp-1 // 2/(3 ln 2), and its parts
		scaleHigh = 0x1.ec709ep-1
		scaleLow  = -0x1.e2fe0145b01f5p-28
	)
	zHigh := mul(scaleHigh, productHigh)
	zLow := mul(scaleLow, productHigh) + mul(productLow, scale) + centerLow
	high = head(zHigh + zLow + centerHigh + float64(e))
	return high, zLow - (((high - float64(e)) - centerHigh) - zHigh)
}

// sumHead returns a head near m + center. It adds in the bits of m, so it is less near for an m below 1.
func sumHead(m, center float64) float64 {
	bits := (top(m)>>1 | 1<<29) + 1<<19
	if center > 1 {
		bits += 1 << 18
	}
	return math.Float64frombits(uint64(bits) << 32)
}

// exp2Parts returns 2^(high+low).
func exp2Parts(high, low float64) float64 {
	const (
		margin  = 8.0085662595372944372e-17 // by which an exponent below 1024 still rounds to infinity
		half    = 0x3fe00000                // the top of 0.5
		lnHigh  = 0x1.62e43p-1              // ln 2 is the sum of these parts
		lnLow   = -0x1.05c610ca86c39p-29
		highest = 1024
		lowest  = -1075
	)
	z := low + high
	switch {
	case z > highest, z == highest && low+margin > z-high:
		return math.Inf(1)
	case z < lowest, z == lowest && low <= z-high:
		return 0
	}
	var whole float64
	if top(z) > half {
		whole = math.Round(z)
	}
	high -= whole
	t := head(low + high)
	u := mul(t, lnHigh)
	v := mul(low-(t-high), math.Ln2) + mul(t, lnLow)
	r := u + v
	lost := v - (r - u)
	c := expTerm(r)
	correction := mul(r, c)/(c-2) - (lost + mul(r, lost))
	return math.Ldexp(1-(correction-r), int(whole))
}
