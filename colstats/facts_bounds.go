package colstats

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// closeBounds completes the bounds of the files that are marked as bounded, of which at least one is known. A missing
// bound becomes the outermost value of the type. A minimum above the maximum makes both unusable.
func (r *reader) closeBounds(c *columnBuilder, e *evidence, result *Encoded) {
	f := &result.Entries
	switch e.bounds[minimum].DataType().ID() {
	case arrow.BOOL:
		closeBooleans(e, f)
	case arrow.INT8:
		closeIntegers[int8](e, f)
	case arrow.INT16:
		closeIntegers[int16](e, f)
	case arrow.INT32, arrow.DATE32:
		closeIntegers[int32](e, f)
	case arrow.INT64, arrow.TIMESTAMP, arrow.DECIMAL64:
		closeIntegers[int64](e, f)
	case arrow.FLOAT32:
		closeFloats[float32](r, c, e, f)
	case arrow.FLOAT64:
		closeFloats[float64](r, c, e, f)
	case arrow.DECIMAL128:
		r.closeDecimals(c, e, f)
	default:
		closeTexts(e, f)
	}
	f.Lower, f.Upper = e.bounds[minimum], e.bounds[maximum]
	if c.class == texts && f.Lower != f.Upper {
		dropInvertedTexts(f, result.Keys())
	}
}

// An editor changes one side of the bounds. It copies them before the first change, which most batches never need.
type editor[T arrow.FixedWidthType] struct {
	values []T
	of     *evidence // nil once the values are a copy
	side   side
}

func edit[T arrow.FixedWidthType](e *evidence, s side) editor[T] {
	return editor[T]{values: fixedValues[T](e.bounds[s]), of: e, side: s}
}

func (d *editor[T]) set(row int, v T) { d.own()[row] = v }

// own returns the values for changing them.
func (d *editor[T]) own() []T {
	if d.of != nil {
		d.copy()
	}
	return d.values
}

func (d *editor[T]) copy() {
	own := fixedArray(d.of.mem, d.of.bounds[d.side].DataType(), d.values)
	d.of.replace(d.side, own)
	d.values = fixedValues[T](own)
	d.of = nil
}

// fill sets the rows that are marked in word w.
func (d *editor[T]) fill(w int, rows uint64, v T) {
	for row := range bitset.EachIn(w, rows) {
		d.set(row, v)
	}
}

// unordered marks, among up to 64 pairs, those whose minimum is above the maximum, or that have a NaN.
func unordered[T cmp.Ordered](least, greatest []T) (rows uint64) {
	greatest = greatest[:len(least)]
	if assembly && len(least) == 64 {
		switch a := any(&least[0]).(type) {
		case *int64:
			return unorderedInt64(a, any(&greatest[0]).(*int64))
		case *int32:
			return unorderedInt32(a, any(&greatest[0]).(*int32))
		case *float64:
			return unorderedFloat64(a, any(&greatest[0]).(*float64))
		case *float32:
			return unorderedFloat32(a, any(&greatest[0]).(*float32))
		}
	}
	for i, v := range least {
		if v <= greatest[i] {
			continue
		}
		rows |= 1 << (i & 63)
	}
	return rows
}

func closeIntegers[T int8 | int16 | int32 | int64](e *evidence, f *Facts) {
	least, greatest := extremes(f.Column.Type.Kind)
	lower, upper := edit[T](e, minimum), edit[T](e, maximum)
	for w, rows := range f.Bounded {
		lower.fill(w, rows&^e.words[w].has[minimum], T(least))
		upper.fill(w, rows&^e.words[w].has[maximum], T(greatest))
		if e.bounds[minimum] != e.bounds[maximum] {
			f.Bounded[w] &^= unordered(valuesOf(lower.values, w), valuesOf(upper.values, w))
		}
	}
}

func closeBooleans(e *evidence, f *Facts) {
	lower, upper := trueRows(e.bounds[minimum]), trueRows(e.bounds[maximum])
	for w := range f.Bounded {
		lower[w] &= e.words[w].has[minimum]
		upper[w] |= ^e.words[w].has[maximum]
		f.Bounded[w] &^= lower[w] &^ upper[w]
	}
	e.replace(minimum, booleanArray(e.mem, lower, e.n))
	e.replace(maximum, booleanArray(e.mem, upper, e.n))
}

// closeFloats also sets MayNaN. If a writer counts NaN, a NaN in the file shows in a bound. Otherwise NaN may occur
// outside any bounds, and a bound that is NaN is an accident, which counts as missing.
func closeFloats[T float32 | float64](r *reader, c *columnBuilder, e *evidence, f *Facts) {
	f.MayNaN = bitset.New(e.n)
	lower, upper := edit[T](e, minimum), edit[T](e, maximum)
	for w, rows := range f.Bounded {
		x := &e.words[w]
		odd := rows & unordered(valuesOf(lower.values, w), valuesOf(upper.values, w))
		var lowerNaN, upperNaN uint64
		for row := range bitset.EachIn(w, odd) {
			lowerNaN |= bit(math.IsNaN(float64(lower.values[row]))) << (row % 64)
			upperNaN |= bit(math.IsNaN(float64(upper.values[row]))) << (row % 64)
		}
		lowerNaN &= x.has[minimum]
		upperNaN &= x.has[maximum]
		if !c.exact && !r.hull {
			// These are two doubts at once. In this case, structs in our checkpoints have neither bounds nor count.
			rows &^= (lowerNaN | upperNaN) & x.onlyNulls() & r.ownNulls(c, w)
		}
		hasLower, hasUpper := x.has[minimum]&^lowerNaN, x.has[maximum]&^upperNaN
		countsNaN := r.trusted(c, w, NaNCounts)
		allNaN := lowerNaN & countsNaN // NaN is the greatest number
		rows &= hasLower | hasUpper | countsNaN
		rows &^= hasUpper & (allNaN | odd&hasLower) // the minimum is above the maximum

		lower.fill(w, rows&^hasLower&^allNaN, T(math.Inf(-1)))
		upper.fill(w, rows&^hasUpper&^allNaN, T(math.Inf(1)))
		upper.fill(w, rows&allNaN&^upperNaN, T(math.NaN()))
		f.Bounded[w] = rows
		f.MayNaN[w] = rows &^ (hasUpper & countsNaN)
	}
}

// closeTexts fills in the missing bounds.
func closeTexts(e *evidence, f *Facts) {
	for s, outermost := range [...]string{minimum: "", maximum: MaxString} {
		var missing []int
		for w, rows := range f.Bounded {
			for row := range bitset.EachIn(w, rows&^e.words[w].has[s]) {
				missing = append(missing, row)
			}
		}
		if missing != nil {
			e.replace(side(s), withTexts(e.mem, e.bounds[s], missing, func(int) string { return outermost }))
		}
	}
}

// dropInvertedTexts clears the bounds of files whose minimum is above their maximum.
func dropInvertedTexts(f *Facts, keys *Keys) {
	lower, upper := textsOf(f.Lower), textsOf(f.Upper)
	for w, rows := range f.Bounded {
		less := unordered(valuesOf(keys.Upper, w), valuesOf(keys.Lower, w))
		for row := range bitset.EachIn(w, rows&^less) {
			if lower.at(row) > upper.at(row) {
				bitset.Clear(f.Bounded, row)
			}
		}
	}
}

// extremes returns the outermost values of a fixed-width type.
func extremes(kind schema.Kind) (least, greatest int64) {
	switch kind {
	case schema.Boolean:
		return 0, 1
	case schema.Byte:
		return math.MinInt8, math.MaxInt8
	case schema.Short:
		return math.MinInt16, math.MaxInt16
	case schema.Integer, schema.Date:
		return math.MinInt32, math.MaxInt32
	}
	return math.MinInt64, math.MaxInt64
}
