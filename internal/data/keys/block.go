package keys

import (
	"iter"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// Each type of key becomes numbers or texts, as in a [predicate.Batch]. These are equal if Spark's = says so, and they
// are in Spark's order. Only [part.load] knows Arrow's types.

func hasTexts(t schema.Type) bool {
	return t.Kind == schema.String || t.Kind == schema.Binary || t.Kind == schema.Decimal
}

func hasFloats(t schema.Type) bool { return t.Kind == schema.Float || t.Kind == schema.Double }

// equal reports whether two lists of one type have the same value at two positions.
func equal(a *boxes.List, i int32, b *boxes.List, j int32) bool {
	if a.HasTexts() {
		return a.Text(i) == b.Text(j)
	}
	return a.Numbers[i] == b.Numbers[j]
}

// A part has the values of one column in some rows. Its value for a NULL has no meaning.
type part struct {
	boxes.List            // may borrow from an array
	own        boxes.List // memory for values that have to be converted
}

// load replaces the values by some rows of an array, whose type [Convert] returns.
func (p *part) load(a arrow.Array, from, to int) {
	switch a := a.(type) {
	case *array.Int64, *array.Timestamp:
		p.List = boxes.List{Numbers: arrow.GetValues[int64](a.Data(), 1)[from:to]}
	case *array.Int32, *array.Date32:
		widen(p.numbers(to-from), arrow.GetValues[int32](a.Data(), 1)[from:to])
	case *array.Int16:
		widen(p.numbers(to-from), a.Values()[from:to])
	case *array.Int8:
		widen(p.numbers(to-from), a.Values()[from:to])
	case *array.Float64:
		orderFloats(p.numbers(to-from), a.Values()[from:to])
	case *array.Float32:
		orderFloats(p.numbers(to-from), a.Values()[from:to])
	case *array.Boolean:
		numbers := p.numbers(to - from)
		for i := range numbers {
			numbers[i] = int64(oneIf(a.Value(from + i)))
		}
	case *array.Decimal128:
		texts := p.texts()
		for _, v := range a.Values()[from:to] {
			key := boxes.WideKey(v.HighBits(), v.LowBits())
			texts.AddText(string(key[:]))
		}
		p.List = boxes.List{Bytes: texts.Bytes, Offsets: texts.Offsets}
	case *array.String:
		p.borrow(a.ValueBytes(), a.ValueOffsets(), from, to)
	case *array.Binary:
		p.borrow(a.ValueBytes(), a.ValueOffsets(), from, to)
	default:
		panic("keys: an array of type " + a.DataType().String() + " was not converted")
	}
}

// numbers makes the part a list of n numbers, which the caller sets.
func (p *part) numbers(n int) []int64 {
	p.own.Numbers = slices.Grow(p.own.Numbers[:0], n)[:n]
	p.List = boxes.List{Numbers: p.own.Numbers}
	return p.Numbers
}

// texts returns the part's own memory, without any text.
func (p *part) texts() *boxes.List {
	p.own.Bytes = p.own.Bytes[:0]
	p.own.Offsets = append(p.own.Offsets[:0], 0)
	return &p.own
}

// borrow makes the part some rows of an array of texts. bytes begins with the array's first text.
func (p *part) borrow(bytes []byte, offsets []int32, from, to int) {
	own := slices.Grow(p.own.Offsets[:0], to-from+1)[:to-from+1]
	for i, offset := range offsets[from : to+1] {
		own[i] = int(offset - offsets[0])
	}
	p.own.Offsets = own
	p.List = boxes.List{Bytes: bytes, Offsets: own}
}

// trimSpaces removes the padding of char(n) from borrowed texts.
func (p *part) trimSpaces() {
	trimmed := p.own.Bytes[:0]
	for i := range int32(p.Len()) {
		text := strings.TrimRight(p.Text(i), " ")
		p.Offsets[i] = len(trimmed) // no later text needs it
		trimmed = append(trimmed, text...)
	}
	p.Offsets[p.Len()] = len(trimmed)
	p.own.Bytes = trimmed
	p.Bytes = trimmed
}

func widen[T int8 | int16 | int32](numbers []int64, values []T) {
	for i, v := range values {
		numbers[i] = int64(v)
	}
}

func orderFloats[T float32 | float64](numbers []int64, values []T) {
	for i, v := range values {
		numbers[i] = boxes.FloatKey(float64(v))
	}
}

func oneIf(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// blockRows is small enough for all that a block touches to stay in the processor's cache.
const blockRows = 256

// A block has the keys of some consecutive rows, and the memory to work on them.
type block struct {
	columns []*schema.Column
	values  []part // by column
	first   int    // the number of rows before the block
	rows    int
	nulls   [blockRows / 64]uint64 // bitmap of the rows whose key has a NULL

	hashes           [blockRows]uint64
	hitRows, hitKeys [blockRows]int32
	encoded          []byte
	digested         []digest
}

// spareBlocks keeps a call with one key from allocating a block.
var spareBlocks = sync.Pool{New: func() any { return new(block) }}

// eachBlock divides n rows into blocks. load sets the values and the NULLs of each.
func eachBlock(columns []*schema.Column, n int, load func(*block), yield func(*block) bool) {
	b := spareBlocks.Get().(*block)
	b.columns = columns
	b.values = slices.Grow(b.values[:0], len(columns))[:len(columns)]
	for b.first = 0; b.first < n; b.first += blockRows {
		b.rows = min(blockRows, n-b.first)
		clear(b.nulls[:])
		load(b)
		if !yield(b) {
			break
		}
	}
	b.columns = nil // the pool keeps nothing of the caller's
	for c := range b.values {
		b.values[c].List = boxes.List{}
	}
	spareBlocks.Put(b)
}

// blocksOf returns the rows of some arrays. A block is valid only until the next iteration.
func blocksOf(columns []*schema.Column, arrays []arrow.Array) iter.Seq[*block] {
	return func(yield func(*block) bool) {
		eachBlock(columns, arrays[0].Len(), func(b *block) { b.load(arrays) }, yield)
	}
}

func (b *block) load(arrays []arrow.Array) {
	for c, a := range arrays {
		b.values[c].load(a, b.first, b.first+b.rows)
		if b.columns[c].Field.Char > 0 {
			b.values[c].trimSpaces()
		}
		if a.Data().NullN() == 0 { // a.NullN would count them, and store the result without a lock
			continue
		}
		for i := range b.rows {
			b.nulls[i/64] |= oneIf(a.IsNull(b.first+i)) << (i % 64)
		}
	}
}

// blocks is like blocksOf for the keys of a set.
func (s *Set) blocks() iter.Seq[*block] {
	return func(yield func(*block) bool) { eachBlock(s.columns, s.Len(), s.load, yield) }
}

func (s *Set) load(b *block) {
	for c, all := range s.values {
		if all.HasTexts() {
			b.values[c].List = boxes.List{Bytes: all.Bytes, Offsets: all.Offsets[b.first:][:b.rows+1]}
		} else {
			b.values[c].List = boxes.List{Numbers: all.Numbers[b.first:][:b.rows]}
		}
	}
}

// hasKey reports whether the key of a row has no NULL.
func (b *block) hasKey(i int) bool { return b.nulls[i/64]>>(i%64)&1 == 0 }

// seed keeps others from choosing keys whose hashes collide. No result depends on it.
var seed = rand.Uint64()

// hash sets the hash of each row.
func (b *block) hash() {
	hashes := b.hashes[:b.rows]
	for i := range hashes {
		hashes[i] = seed
	}
	for c := range b.values {
		values := &b.values[c]
		if values.HasTexts() {
			for i, h := range hashes {
				hashes[i] = xxh3.HashStringSeed(values.Text(int32(i)), h)
			}
			continue
		}
		for i, v := range values.Numbers[:len(hashes)] {
			// Mixing alone leaves patterns in evenly spaced numbers, which would crowd some slots.
			hashes[i] = mix(hashes[i], uint64(v)) * goldenRatio
		}
	}
}

const goldenRatio = 0x9e3779b97f4a7c15

// mix adds a value to a hash. The high bits of the result depend on all bits of both. The idea of folding a
// product of 128 bits is from the hashes MUM and wyhash.
func mix(hash, v uint64) uint64 {
	high, low := bits.Mul64(hash^v^goldenRatio, 0xd6e8feb86659fd93)
	return high ^ low
}
