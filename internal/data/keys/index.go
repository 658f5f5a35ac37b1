package keys

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/kernel/radix"
	"github.com/deltaskip/deltaskip/schema"
)

// A digest stands for the encoding of a key in 17 bytes. Equal keys have equal digests. The converse holds unless the
// kind is hashedKey.
type digest struct {
	kind  byte // 0 to 16: bytes has the encoding itself, which has this length
	bytes [16]byte
}

// The other kinds of digests.
const (
	uuidKey   = 17 + iota // a UUID as text, in lower case
	hashedKey             // any other long key
	nullKey               // equals nothing
)

func digestOf(key []byte) (d digest) {
	if len(key) <= len(d.bytes) {
		d.kind = byte(copy(d.bytes[:], key))
		return d
	}
	if packed, ok := packUUID(key); ok {
		return digest{uuidKey, packed}
	}
	return digest{hashedKey, xxh3.Hash128(key).Bytes()}
}

// digests returns the digest of each row. They are valid as long as the block.
func (b *block) digests() []digest {
	b.digested = append(b.digested[:0], make([]digest, b.rows)...)
	packed := b.packNumbers(b.digested)
	for i := range b.digested {
		switch {
		case !b.hasKey(i):
			b.digested[i] = digest{kind: nullKey}
		case !packed:
			b.digested[i] = digestOf(b.encode(i))
		}
	}
	return b.digested
}

// packNumbers fills in digests column by column, which is several times as fast as row by row. It returns false unless
// the keys are a few integers, dates or timestamps of 4 or 8 bytes.
func (b *block) packNumbers(digests []digest) bool {
	at := 0
	for c, column := range b.columns {
		width := widthOf(column.Type)
		if hasTexts(column.Type) || hasFloats(column.Type) || width < 4 || at+width > len(digest{}.bytes) {
			return false
		}
		for i, v := range b.values[c].Numbers {
			if width == 4 {
				binary.LittleEndian.PutUint32(digests[i].bytes[at:], uint32(v))
			} else {
				binary.LittleEndian.PutUint64(digests[i].bytes[at:], uint64(v))
			}
			digests[i].kind = byte(at + width)
		}
		at += width
	}
	return true
}

// packUUID returns the bytes of a UUID in its usual spelling. It refuses other spellings, which are other keys.
func packUUID(text []byte) (packed [16]byte, ok bool) {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return packed, false
	}
	digits := make([]byte, 0, 32)
	for _, group := range [][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
		digits = append(digits, group...)
	}
	_, err := hex.Decode(packed[:], digits)
	return packed, err == nil && !bytes.ContainsAny(digits, "ABCDEF")
}

// An Index maps the keys of one data file to their rows. Data files never change, so neither does an Index: deleted
// rows stay in it. It has no pointers, and its size doesn't depend on how often keys repeat. A row takes 23 bytes at
// most, and 14 if the key is an integer. Rows in ascending order take 6 less.
type Index struct {
	heads           []uint64 // the first bytes of each row's digest
	tails           []tail   // the others; only one if all rows agree on them
	lowest, highest uint64   // the smallest and the largest head

	// A hash table, unless the heads are in ascending order and few rows of a head differ in their tails.
	rows   []uint32 // sorted by bucket
	starts []uint32 // bucket b is rows[starts[b]:starts[b+1]]
}

// A tail is the part of a digest that integers leave unused.
type tail struct {
	kind  byte
	bytes [8]byte
}

const rowsPerBucket = 2

// newIndex returns an index with room for n rows. Call add, and then finish.
func newIndex(n int) *Index { return &Index{heads: make([]uint64, 0, n)} }

// add adds the next rows.
func (x *Index) add(digests []digest) *Index {
	heads, tails := x.heads, x.tails
	for i := range digests {
		d := &digests[i]
		if len(tails) != 1 || d.kind != tails[0].kind || [8]byte(d.bytes[8:]) != tails[0].bytes {
			if len(tails) == 1 {
				tails = append(make([]tail, 0, cap(heads)), slices.Repeat(tails, len(heads))...)
			}
			tails = append(tails, tail{kind: d.kind})
			tails[len(tails)-1].bytes = [8]byte(d.bytes[8:]) // a whole tail would be built on the stack first
		}
		heads = append(heads, binary.LittleEndian.Uint64(d.bytes[:]))
	}
	x.heads, x.tails = heads, tails
	return x
}

// finish sorts the rows into buckets by counting, unless a binary search can find them.
func (x *Index) finish() *Index {
	if len(x.heads) > 0 {
		x.lowest, x.highest = slices.Min(x.heads), slices.Max(x.heads)
	}
	if slices.IsSorted(x.heads) && (len(x.tails) <= 1 || !hasLongRun(x.heads)) {
		return x
	}
	x.rows, x.starts = make([]uint32, len(x.heads)), make([]uint32, len(x.heads)/rowsPerBucket+2)
	for i, head := range x.heads {
		x.starts[x.bucket(head, x.tail(i))]++
	}
	for b := 1; b < len(x.starts); b++ {
		x.starts[b] += x.starts[b-1]
	}
	for i, head := range x.heads { // fills each bucket from its end, which leaves starts at its beginning
		b := x.bucket(head, x.tail(i))
		x.starts[b]--
		x.rows[x.starts[b]] = uint32(i)
	}
	return x
}

// hasLongRun reports whether one of some sorted heads repeats too often to compare the tails of all its rows.
func hasLongRun(heads []uint64) bool {
	const long = 32
	for i := long; i < len(heads); i++ {
		if heads[i] == heads[i-long] {
			return true
		}
	}
	return false
}

// Bytes returns the memory that the index takes.
func (x *Index) Bytes() int64 {
	return 8*int64(cap(x.heads)) + 9*int64(cap(x.tails)) + 4*int64(cap(x.rows)) + 4*int64(cap(x.starts))
}

// bytesPerRow returns the size of an index for the columns of the set, if the rows are in any order and have no NULLs.
func (s *Set) bytesPerRow() int64 {
	const withoutTail = 8 + 4 + 4/rowsPerBucket
	if len(s.columns) == 1 {
		switch s.columns[0].Type.Kind {
		case schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Date, schema.Timestamp:
			return withoutTail
		}
	}
	return withoutTail + 9
}

func (x *Index) tail(row int) *tail { return &x.tails[min(row, len(x.tails)-1)] }

func (x *Index) bucket(head uint64, t *tail) uint64 {
	b, _ := bits.Mul64(mix(mix(uint64(t.kind), head), binary.LittleEndian.Uint64(t.bytes[:])), uint64(len(x.starts)-1))
	return b
}

// find appends the rows that have a digest.
func (x *Index) find(rows []uint32, head uint64, t *tail) []uint32 {
	if x.starts == nil {
		row, _ := slices.BinarySearch(x.heads, head)
		for ; row < len(x.heads) && x.heads[row] == head; row++ {
			if *x.tail(row) == *t {
				rows = append(rows, uint32(row))
			} else if len(x.tails) == 1 {
				break
			}
		}
		return rows
	}
	b := x.bucket(head, t)
	for _, row := range x.rows[x.starts[b]:x.starts[b+1]] {
		if x.heads[row] == head && *x.tail(int(row)) == *t {
			rows = append(rows, row)
		}
	}
	return rows
}

// index returns an index of the set, whose rows are the numbers of the keys.
func (s *Set) index() *Index {
	x := newIndex(s.Len())
	for b := range s.blocks() {
		x.add(b.digests())
	}
	return x.finish()
}

// join returns the rows of a file whose digests are among those of a set, in ascending order. No row with a key of the
// set is missing. Unless certain is set, some matches rest on a hash, and may be wrong.
func (x *Index) join(set *Index) (matches []Match, certain bool) {
	certain = true
	small, large := set, x
	if len(x.heads) < len(set.heads) {
		small, large = x, set
	}
	var found []uint32
	pairs := make([]int64, 0, 4) // a row in the high half, and its key in the low one
	for i, head := range small.heads {
		if head-large.lowest > large.highest-large.lowest { // also if it is below lowest
			continue
		}
		found = large.find(found[:0], head, small.tail(i)) // a set has no nullKey
		for _, j := range found {
			certain = certain && small.tail(i).kind != hashedKey
			if small == x {
				pairs = append(pairs, int64(i)<<32|int64(j))
			} else {
				pairs = append(pairs, int64(j)<<32|int64(i))
			}
		}
	}
	radix.SortNumbers(pairs)
	matches = slices.Grow(matches, len(pairs))
	for _, pair := range pairs {
		matches = append(matches, Match{Row: pair >> 32, Key: int32(pair)})
	}
	return matches, certain
}
