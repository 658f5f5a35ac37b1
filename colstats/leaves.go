package colstats

import (
	"math"
	"math/big"
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// This file and leaves_*.go turn Arrow arrays of any type into evidence, a column at a time.

// statisticsLeaves returns what a column's leaves of stats_parsed prove, or its leaves in a hull.
func (r *reader) statisticsLeaves(c *columnBuilder, raw *Raw, d *RawDemand, mem memory.Allocator) *Encoded {
	leaves := [2]arrow.Array{d.Min, d.Max}
	// Padding changes the order of char values, so the least of them may not be the least after padding.
	if c.exact && c.demand.Column.Field.Char > 0 {
		leaves = [2]arrow.Array{}
	}
	e := c.evidenceOf(leaves, raw.Len, raw.Hull, mem)
	e.unread = !c.demand.Bounds && d.Min == nil && d.Max == nil
	records, nulls, leastNulls := countsOf(raw.NumRecords), countsOf(d.NullCount), countsOf(d.LeastNullCount)
	var counts countWords
	for w := range e.words {
		x := &e.words[w]
		if w == 0 || nulls.load != nil || records.load != nil { // otherwise the result is the same for all words
			counts = compareCounts(nulls.word(w), records.word(w))
		}
		x.countWords = counts
		if raw.Hull {
			less, greater := compareLongs(leastNulls.word(w), nulls.word(w))
			x.maybeNull |= less | greater // some adds may have no NULL, but others do
		}
		if raw.HasStruct != nil {
			x.keepOnly(bitset.Word(raw.HasStruct, w))
		}
	}
	return r.conclude(c, e)
}

// unknown returns a column of n files about which nothing is known.
func (r *reader) unknown(c *columnBuilder, n int, mem memory.Allocator) *Encoded {
	e := r.conclude(c, c.evidenceOf([2]arrow.Array{}, 1, r.hull, mem))
	e.Codes = firstEntry[:n]
	e.blank = true
	return e
}

// keepOnly forgets the bounds and null counts of all other files, so that nothing is proven about them.
func (x *evidenceWord) keepOnly(files uint64) {
	x.has[minimum] &= files
	x.has[maximum] &= files
	x.nullsValid &= files
	x.noNulls &= files
}

// evidenceOf returns the evidence of n minima and maxima, without counts. A leaf may be nil.
func (c *columnBuilder) evidenceOf(leaves [2]arrow.Array, n int, hull bool, mem memory.Allocator) *evidence {
	e := &evidence{n: n, mem: mem, memory: mem.Allocate((n + 63) / 64 * int(unsafe.Sizeof(evidenceWord{})))}
	clear(e.memory)
	if n > 0 {
		e.words = unsafe.Slice((*evidenceWord)(unsafe.Pointer(&e.memory[0])), (n+63)/64)
	}
	narrow := !hull && c.areNarrow(leaves)
	for s, a := range leaves {
		present := validity(a)
		v := conversion{columnBuilder: c, side: side(s), hull: hull, mem: mem, usable: present.words(n)}
		if narrow {
			a.Retain()
			e.bounds[s] = a
		} else if bitset.Any(v.usable) {
			e.bounds[s] = v.bounds(a)
		}
		if e.bounds[s] == nil {
			clear(v.usable)
			if c.class != noBounds {
				e.bounds[s] = zeroArray(mem, c.arrow, n)
			}
		}
		for w, usable := range v.usable {
			e.words[w].has[s] = usable
			if usable != ^uint64(0) {
				e.words[w].other |= present.word(w) &^ usable
			}
		}
		if c.exact && c.class == texts {
			e.markEmpty(side(s))
			if c.demand.Column.Field.Char > 0 {
				e.markEmptyBeforePadding(a, v.usable)
			}
		}
	}
	return e
}

// markEmpty marks the empty strings among partition values, which may mean NULL: see setPartition.
func (e *evidence) markEmpty(s side) {
	offsets := textsOf(e.bounds[s]).offsets
	for row := range e.n {
		if offsets[row] == offsets[row+1] {
			x := &e.words[row/64]
			x.maybeNull |= x.has[s] & (1 << (row % 64))
		}
	}
}

// markEmptyBeforePadding is markEmpty for a char column, whose bounds no longer show which values were empty.
func (e *evidence) markEmptyBeforePadding(leaf arrow.Array, usable []uint64) {
	for row := range EachSet(usable) {
		e.words[row/64].maybeNull |= bit(textAt(leaf, row) == "") << (row % 64)
	}
}

// A conversion turns a leaf into one side of a column's bounds. Its methods return an array of the column's type, which
// shares the leaf's memory if it can. They return nil if the type of the leaf has no meaning for the column.
type conversion struct {
	*columnBuilder
	side   side
	hull   bool
	mem    memory.Allocator
	usable []uint64 // the rows with a value; the methods clear those that can't serve as a bound
}

func (v *conversion) bounds(a arrow.Array) arrow.Array {
	switch v.class {
	case integers:
		return v.integers(a)
	case floats:
		return v.floats(a)
	case decimals:
		return v.decimals(a)
	case texts:
		return v.texts(a)
	}
	return nil
}

func (v *conversion) floats(a arrow.Array) arrow.Array {
	isFloat := v.arrow.ID() == arrow.FLOAT32
	if a.DataType().ID() == v.arrow.ID() && (isFloat || !v.maybeFloat) {
		return retyped(a, v.arrow)
	}
	values := v.doubles(a)
	if values == nil {
		return nil
	}
	// A partition value that was parsed before its column was widened has lost digits that readers of the text now see.
	rounded := v.exact && a.DataType().ID() == arrow.FLOAT32
	outward := [...]float32{minimum: float32(math.Inf(-1)), maximum: float32(math.Inf(1))}[v.side]
	for i, x := range values {
		// For a float column, the float nearest to a bound encloses the same floats as the bound. For a double column,
		// the value may come from a text that was printed from a float: see readFloat.
		switch nearest := float64(float32(x)); {
		case isFloat || math.IsInf(nearest, 0):
		case rounded:
			values[i] = float64(math.Nextafter32(float32(x), outward))
		case v.maybeFloat && v.side == minimum:
			values[i] = min(x, nearest)
		case v.maybeFloat:
			values[i] = max(x, nearest)
		}
	}
	bounds := unfilledArray(v.mem, v.arrow, len(values))
	store(bounds, 0, arrow.GetData[int64](arrow.GetBytes(values)))
	return bounds
}

// doubles returns a copy of an array of numbers, or nil for other arrays.
func (v *conversion) doubles(a arrow.Array) []float64 {
	switch a := a.(type) {
	case *array.Float32:
		return convert(make([]float64, a.Len()), a.Float32Values())
	case *array.Float64:
		return slices.Clone(a.Float64Values())
	}
	const exact = 1 << 53
	longs := v.longs(a, -exact, exact) // from when the column had an integral type
	if longs == nil {
		return nil
	}
	return convert(make([]float64, len(longs)), longs)
}

func (v *conversion) decimals(a arrow.Array) arrow.Array {
	t := v.demand.Column.Type
	shift := int64(t.Scale)
	if from, ok := a.DataType().(arrow.DecimalType); ok {
		shift -= int64(from.GetScale())
	}
	var bounds arrow.Array
	switch {
	case shift == 0 && a.DataType().ID() == arrow.DECIMAL128:
		bounds = retyped(a, v.arrow)
	case shift == 0 && isNarrow(a):
		bounds = widened(v.mem, v.arrow, fixedValues[int64](a))
	default:
		bounds = v.rescaled(a, shift)
	}
	if bounds == nil {
		return nil
	}
	values := fixedValues[decimal128.Num](bounds)
	greatest := decimal128.GetMaxValue(int32(t.Precision))
	for w := range v.usable {
		v.usable[w] &^= beyond(valuesOf(values, w), greatest)
	}
	return bounds
}

// rescaled multiplies decimals or integers by 10^shift, and rounds outwards.
func (v *conversion) rescaled(a arrow.Array, shift int64) arrow.Array {
	read := v.bigIntegers(a)
	if read == nil || shift > 38 || shift < -76 {
		return nil
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(shift, -shift)), nil)
	values := make([]decimal128.Num, a.Len())
	var x, rest big.Int
	for row := range EachSet(v.usable) {
		if shift >= 0 {
			x.Mul(read(row), unit)
		} else {
			x.DivMod(read(row), unit, &rest)
		}
		if v.side == maximum && rest.Sign() != 0 {
			x.Add(&x, big.NewInt(1))
		}
		if x.BitLen() < 127 {
			values[row] = decimal128.FromBigInt(&x)
		} else {
			bitset.Clear(v.usable, row)
		}
	}
	return fixedArray(v.mem, v.arrow, values)
}

// bigIntegers returns a function that reads unscaled decimals or integers, or nil for other arrays. Its result is valid
// until the next call.
func (v *conversion) bigIntegers(a arrow.Array) func(row int) *big.Int {
	var longs []int64
	switch a := a.(type) {
	case *array.Decimal128:
		return func(row int) *big.Int { return a.Value(row).BigInt() }
	case *array.Decimal256:
		return func(row int) *big.Int { return a.Value(row).BigInt() }
	case *array.Decimal64:
		longs = fixedValues[int64](a)
	case *array.Decimal32:
		longs = convert(make([]int64, a.Len()), fixedValues[int32](a))
	default: // from when the column had an integral type
		longs = v.longs(a, math.MinInt64, math.MaxInt64)
	}
	if longs == nil {
		return nil
	}
	var x big.Int
	return func(row int) *big.Int { return x.SetInt64(longs[row]) }
}
