package keys

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/schema"
)

// A Set numbers distinct keys from 0, and finds the rows that have one of them. Equality is that of Spark's =: NULL
// equals nothing, NaN equals NaN, and -0.0 equals 0.0.
//
// Most rows have none of the keys. So a block of rows is hashed column by column, and a bitmap of hashes excludes
// nearly all of them. Only the others are looked up. After the last call of Add, a Set is safe for concurrent use.
type Set struct {
	columns []*schema.Column
	numbers map[string]int32 // by the encoding of the key
	origins []origin         // by number
	added   [][]arrow.Array  // the arguments of Add, borrowed
	filter  []uint64         // bitmap of hashes; its length is a power of two
	shift   int              // what remains of a hash is its place in filter
}

// An origin is the row in which a key first occurred.
type origin struct{ batch, row int32 }

// None is the number of a key that has a NULL, or that isn't in the set.
const None = -1

// bitsPerKey is the size of the filter for each key. One in bitsPerKey rows without a key passes it.
const bitsPerKey = 32

// NewSet returns an empty set for about n keys.
func NewSet(columns []*schema.Column, n int) *Set {
	size := max(6, bits.Len(uint(n*bitsPerKey)))
	return &Set{
		columns: columns, numbers: make(map[string]int32, n), filter: make([]uint64, 1<<(size-6)), shift: 64 - size,
	}
}

// Len returns the number of distinct keys.
func (s *Set) Len() int { return len(s.origins) }

// Add adds the keys of some rows, and returns the number of each row's key. values has an array for each key column, of
// the type that [Convert] returns.
func (s *Set) Add(values []arrow.Array) []int32 {
	s.added = append(s.added, values)
	numbers := make([]int32, values[0].Len())
	var key []byte
	for i, hash := range s.hash(make([]uint64, len(numbers)), values) {
		var ok bool
		if key, ok = s.encode(key[:0], values, i); !ok {
			numbers[i] = None
			continue
		}
		if numbers[i], ok = s.numbers[string(key)]; ok {
			continue
		}
		numbers[i] = int32(len(s.origins))
		s.numbers[string(key)] = numbers[i]
		s.origins = append(s.origins, origin{int32(len(s.added) - 1), int32(i)})
		bit := hash >> s.shift
		s.filter[bit/64] |= 1 << (bit % 64)
	}
	return numbers
}

// Find is like Add, but adds no key.
func (s *Set) Find(values []arrow.Array) []int32 {
	numbers := make([]int32, values[0].Len())
	var key []byte
	for i := range numbers {
		var ok bool
		if key, ok = s.encode(key[:0], values, i); ok {
			numbers[i], ok = s.numbers[string(key)]
		}
		if !ok {
			numbers[i] = None
		}
	}
	return numbers
}

// match calls found for the rows of a block that have one of the keys. hashes is memory for as many rows.
// It returns it, for the next call.
func (s *Set) match(values []arrow.Array, hashes []uint64, found func(i int, key int32)) []uint64 {
	n := values[0].Len()
	if cap(hashes) < n {
		hashes = make([]uint64, n)
	}
	hashes = s.hash(hashes[:n], values)
	var key []byte
	for word := range (n + 63) / 64 {
		var may uint64
		for i, h := range hashes[word*64 : min(word*64+64, n)] {
			h >>= s.shift
			may |= s.filter[h/64] >> (h % 64) & 1 << i
		}
		for ; may != 0; may &= may - 1 {
			i := word*64 + bits.TrailingZeros64(may)
			var ok bool
			if key, ok = s.encode(key[:0], values, i); !ok {
				continue
			}
			if number, ok := s.numbers[string(key)]; ok {
				found(i, number)
			}
		}
	}
	return hashes
}

// hash sets the hash of each row. The hashes of rows with a NULL have no meaning.
func (s *Set) hash(hashes []uint64, values []arrow.Array) []uint64 {
	clear(hashes)
	for c, a := range values {
		switch a := a.(type) {
		case *array.Boolean:
			for i := range hashes {
				if a.Value(i) {
					hashes[i]++
				}
				hashes[i] = mix(hashes[i], 0)
			}
		case *array.Int8:
			mixAll(hashes, a.Values())
		case *array.Int16:
			mixAll(hashes, a.Values())
		case *array.Int32:
			mixAll(hashes, a.Values())
		case *array.Int64:
			mixAll(hashes, a.Values())
		case *array.Date32:
			mixAll(hashes, a.Values())
		case *array.Timestamp:
			mixAll(hashes, a.Values())
		case *array.Float32:
			for i, v := range a.Values() {
				hashes[i] = mix(hashes[i], floatBits(float64(v)))
			}
		case *array.Float64:
			for i, v := range a.Values() {
				hashes[i] = mix(hashes[i], floatBits(v))
			}
		case *array.Decimal128:
			for i, v := range a.Values() {
				hashes[i] = mix(mix(hashes[i], v.LowBits()), uint64(v.HighBits()))
			}
		case *array.String:
			padded := s.columns[c].Field.Char > 0
			for i := range hashes {
				text := a.Value(i)
				if padded {
					text = s.text(c, text)
				}
				hashes[i] = mix(hashes[i], xxh3.HashString(text))
			}
		case *array.Binary:
			for i := range hashes {
				hashes[i] = mix(hashes[i], xxh3.Hash(a.Value(i)))
			}
		}
	}
	return hashes
}

func mixAll[T ~int8 | ~int16 | ~int32 | ~int64](hashes []uint64, values []T) {
	for i, v := range values[:len(hashes)] {
		hashes[i] = mix(hashes[i], uint64(v))
	}
}

// mix adds a value to a hash. The high bits of the result depend on all bits of both. The idea of folding a
// product of 128 bits is from the hashes MUM and wyhash.
func mix(hash, v uint64) uint64 {
	high, low := bits.Mul64(hash^v^0x9e3779b97f4a7c15, 0xd6e8feb86659fd93)
	return high ^ low
}

// floatBits returns the same bits for all equal values.
func floatBits(v float64) uint64 {
	switch {
	case v != v:
		return math.Float64bits(math.NaN())
	case v == 0:
		return 0 // also for -0.0
	}
	return math.Float64bits(v)
}

// text returns a string as it is compared: the values of char columns are padded with spaces.
func (s *Set) text(column int, text string) string {
	if s.columns[column].Field.Char > 0 {
		return strings.TrimRight(text, " ")
	}
	return text
}

// encode appends the key in row i. Encodings are equal for equal keys only. It returns false if the key has a NULL.
func (s *Set) encode(dst []byte, values []arrow.Array, i int) (_ []byte, ok bool) {
	for c, a := range values {
		if a.IsNull(i) {
			return dst, false
		}
		dst = s.encodeValue(dst, c, a, i)
	}
	return dst, true
}

// encodeValue appends a value of column c. Encodings are short, because an [Index] keeps only short keys exactly.
func (s *Set) encodeValue(dst []byte, c int, a arrow.Array, i int) []byte {
	order := binary.LittleEndian
	switch a := a.(type) {
	case *array.Boolean:
		if a.Value(i) {
			return append(dst, 1)
		}
		return append(dst, 0)
	case *array.Int8:
		return append(dst, byte(a.Value(i)))
	case *array.Int16:
		return order.AppendUint16(dst, uint16(a.Value(i)))
	case *array.Int32:
		return order.AppendUint32(dst, uint32(a.Value(i)))
	case *array.Int64:
		return order.AppendUint64(dst, uint64(a.Value(i)))
	case *array.Date32:
		return order.AppendUint32(dst, uint32(a.Value(i)))
	case *array.Timestamp:
		return order.AppendUint64(dst, uint64(a.Value(i)))
	case *array.Float32:
		return order.AppendUint64(dst, floatBits(float64(a.Value(i))))
	case *array.Float64:
		return order.AppendUint64(dst, floatBits(a.Value(i)))
	case *array.Decimal128:
		return order.AppendUint64(order.AppendUint64(dst, a.Value(i).LowBits()), uint64(a.Value(i).HighBits()))
	case *array.String:
		return s.encodeText(dst, c, s.text(c, a.Value(i)))
	case *array.Binary:
		return s.encodeText(dst, c, a.ValueString(i))
	}
	panic("keys: an array of type " + a.DataType().String() + " was not converted")
}

// encodeText appends a value whose length varies. The last column needs no length: it ends where the key ends.
func (s *Set) encodeText(dst []byte, c int, text string) []byte {
	if c < len(s.columns)-1 {
		dst = binary.AppendUvarint(dst, uint64(len(text)))
	}
	return append(dst, text...)
}
