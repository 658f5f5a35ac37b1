package lanes

import (
	"math/bits"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// width is the number of lanes. A set of lanes is a word, with lane 0 in the lowest bit.
const width = 64

const allLanes = ^uint64(0)

// A form says which fields of a vector hold the values of a type.
type form uint8

const (
	noForm form = iota // lanes can't hold the type
	bitForm
	intForm
	decimalForm
	floatForm
	textForm
)

func formOf(t schema.Type) form {
	if !predicate.Comparable(t) {
		return noForm
	}
	switch t.Kind {
	case schema.Boolean:
		return bitForm
	case schema.Decimal:
		return decimalForm
	case schema.Float, schema.Double:
		return floatForm
	case schema.String, schema.Binary:
		return textForm
	}
	return intForm
}

// A vector has a value in each lane. A lane holds garbage if it is NULL, doubtful or not needed. A string in such a
// lane may point into a released batch, so its bytes must not be read.
type vector struct {
	form   form
	ascii  bool // all texts are known to be ASCII
	bits   uint64
	ints   *[width]int64   // integers, dates, times, intervals, and the low halves of unscaled decimals
	highs  *[width]int64   // the high halves of decimals; nil if they all fit the low halves
	floats *[width]float64 // finite
	texts  *[width]string
	joined *joinedTexts // nil unless the texts follow each other in an array
}

// joinedTexts are the texts of a vector as an array has them.
type joinedTexts struct {
	all     string
	offsets []int32 // in the array's data, which has all from the first offset on
}

// A buffer is a vector with memory of its own, which serves one node after the other.
type buffer struct {
	vector
	memory vector      // only has the arrays
	arena  []byte      // the bytes of new texts
	loaded joinedTexts // the memory of joined
}

// reset makes the buffer a vector of a form. Texts that were built before stay valid.
func (b *buffer) reset(f form) {
	b.vector = vector{form: f}
	switch f {
	case intForm, decimalForm:
		b.ints = allocate(&b.memory.ints)
	case floatForm:
		b.floats = allocate(&b.memory.floats)
	case textForm:
		b.texts = allocate(&b.memory.texts)
	}
}

func (b *buffer) forget() {
	b.vector = vector{}
	b.loaded = joinedTexts{}
	if b.memory.texts != nil {
		clear(b.memory.texts[:])
	}
}

func allocate[T any](p **T) *T {
	if *p == nil {
		*p = new(T)
	}
	return *p
}

// widen gives a buffer of decimals high halves.
func (b *buffer) widen() {
	if b.highs != nil {
		return
	}
	b.highs = allocate(&b.memory.highs)
	for i, low := range b.ints {
		b.highs[i] = low >> 63
	}
}

func (v *vector) decimal(i int) decimal128.Num {
	if v.highs == nil {
		return decimal128.New(v.ints[i]>>63, uint64(v.ints[i]))
	}
	return decimal128.New(v.highs[i], uint64(v.ints[i]))
}

func (b *buffer) setDecimal(i int, d decimal128.Num) {
	low := int64(d.LowBits())
	b.ints[i] = low
	if b.highs == nil && d.HighBits() == low>>63 {
		return
	}
	b.widen()
	b.highs[i] = d.HighBits()
}

// room returns the arena, to which a new text is appended. It is never nil, because that stands for no text.
func (b *buffer) room() []byte {
	if b.arena == nil {
		return []byte{}
	}
	return b.arena
}

// setText sets a lane to the bytes that were appended to the arena. longer is the result of appending them. If that has
// moved the arena, earlier texts keep the old one alive.
func (b *buffer) setText(i int, longer []byte) {
	b.texts[i] = asString(longer[len(b.arena):])
	b.arena = longer
	b.joined = nil
}

func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns the bytes of a string, which must not be modified.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// get sets dst to the value in a lane. dst must have its type already.
func (v *vector) get(dst *predicate.Value, i int) {
	switch v.form {
	case bitForm:
		dst.I = int64(v.bits >> i & 1)
	case intForm:
		dst.I = v.ints[i]
	case decimalForm:
		dst.D = v.decimal(i)
	case floatForm:
		dst.F = v.floats[i]
	case textForm:
		dst.S = v.texts[i]
	}
}

// set puts a value that isn't NULL into a lane. It returns false if the value isn't finite.
func (b *buffer) set(i int, v *predicate.Value) bool {
	switch b.form {
	case bitForm:
		b.bits = b.bits&^(1<<i) | uint64(v.I)<<i
	case intForm:
		b.ints[i] = v.I
	case decimalForm:
		b.setDecimal(i, v.D)
	case floatForm:
		b.floats[i] = v.F
		return isFinite(v.F)
	case textForm:
		b.texts[i] = v.S
		b.ascii = false
		b.joined = nil
	}
	return true
}

// fill puts a value that isn't NULL into all lanes. It returns the lanes that can't hold the value.
func (b *buffer) fill(v *predicate.Value) (doubt uint64) {
	for i := range width {
		doubt |= b2u(!b.set(i, v)) << i
	}
	b.ascii = sqltext.IsASCII(v.S)
	return doubt
}

func isFinite(f float64) bool { return f-f == 0 }

// copy copies some lanes of a vector of the same form.
func (b *buffer) copy(from *vector, some uint64) {
	if some == 0 {
		return
	}
	switch b.form {
	case bitForm:
		b.bits = b.bits&^some | from.bits&some
	case floatForm:
		fast.blend(bitsOf(b.floats), bitsOf(from.floats), some)
	case textForm:
		for i := range bitset.EachBit(some) {
			b.texts[i] = from.texts[i]
		}
		b.ascii = b.ascii && from.ascii
		b.joined = nil
	case intForm, decimalForm:
		if b.highs == nil && from.highs == nil {
			fast.blend(b.ints, from.ints, some)
			return
		}
		for i := range bitset.EachBit(some) {
			b.setDecimal(i, from.decimal(i))
		}
	}
}

// less returns those of some lanes in which v is less than w. Decimals must have the same scale.
func (v *vector) less(w *vector, some uint64) (found uint64) {
	switch {
	case some == 0:
	case v.form == bitForm:
		found = ^v.bits & w.bits
	case v.form == floatForm:
		found = fast.lessFloats(v.floats, w.floats)
	case v.form == textForm:
		found = lessTexts(v.texts, w.texts, some)
	case v.highs == nil && w.highs == nil:
		found = fast.lessInts(v.ints, w.ints)
	default:
		for i := range bitset.EachBit(some) {
			x, y := v.decimal(i), w.decimal(i)
			_, borrow := bits.Sub64(x.LowBits(), y.LowBits(), 0)
			_, borrow = bits.Sub64(uint64(x.HighBits())^signBit, uint64(y.HighBits())^signBit, borrow)
			found |= borrow << i
		}
	}
	return found & some
}

// equal is like less.
func (v *vector) equal(w *vector, some uint64) (found uint64) {
	switch {
	case some == 0:
	case v.form == bitForm:
		found = ^(v.bits ^ w.bits)
	case v.form == floatForm:
		found = fast.equalFloats(v.floats, w.floats)
	case v.form == textForm:
		found = equalTexts(v.texts, w.texts, some)
	case v.highs == nil && w.highs == nil:
		found = fast.equalInts(v.ints, w.ints)
	default:
		for i := range bitset.EachBit(some) {
			found |= b2u(v.decimal(i) == w.decimal(i)) << i
		}
	}
	return found & some
}

// Most texts differ in their first byte, which is much faster to compare than a call. A pass of its own for that has no
// branch that is hard to predict.

func lessTexts(a, b *[width]string, some uint64) (found uint64) {
	var differ uint64
	for i := range bitset.EachBit(some) {
		if x, y := a[i], b[i]; x != "" && y != "" {
			found |= b2u(x[0] < y[0]) << i
			differ |= b2u(x[0] != y[0]) << i
		}
	}
	for i := range bitset.EachBit(some &^ differ) {
		found |= b2u(a[i] < b[i]) << i
	}
	return found
}

func equalTexts(a, b *[width]string, some uint64) (found uint64) {
	var lengths int // their OR
	for i := range bitset.EachBit(some) {
		x, y := a[i], b[i]
		lengths |= len(x)
		alike := b2u(len(x) == len(y))
		if x != "" && y != "" {
			alike &= b2u(x[0] == y[0])
		}
		found |= alike << i
	}
	if lengths <= 1 {
		return found
	}
	for i := range bitset.EachBit(found) {
		found &^= b2u(a[i] != b[i]) << i
	}
	return found
}

const signBit = 1 << 63

func b2u(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
