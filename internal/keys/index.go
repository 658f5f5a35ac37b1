package keys

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/zeebo/xxh3"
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

// appendDigests appends the digests of the keys in some rows.
func (s *Set) appendDigests(dst []digest, values []arrow.Array) []digest {
	dst = append(dst, make([]digest, values[0].Len())...)
	added := dst[len(dst)-values[0].Len():]
	if packIntegers(added, values) {
		return dst
	}
	var key []byte
	for i := range added {
		var ok bool
		if key, ok = s.encode(key[:0], values, i); ok {
			added[i] = digestOf(key)
		} else {
			added[i] = digest{kind: nullKey}
		}
	}
	return dst
}

// packIntegers fills in digests column by column, which is several times as fast as row by row. It returns false unless
// the keys are a few integers, dates or timestamps without NULLs.
func packIntegers(digests []digest, values []arrow.Array) bool {
	at := 0
	for _, a := range values {
		id := a.DataType().ID()
		switch room := len(digest{}.bytes) - at; {
		case a.NullN() > 0:
			return false
		case (id == arrow.INT32 || id == arrow.DATE32) && room >= 4:
			for i, v := range arrow.GetValues[uint32](a.Data(), 1) {
				binary.LittleEndian.PutUint32(digests[i].bytes[at:], v)
				digests[i].kind = byte(at + 4)
			}
			at += 4
		case (id == arrow.INT64 || id == arrow.TIMESTAMP) && room >= 8:
			for i, v := range arrow.GetValues[uint64](a.Data(), 1) {
				binary.LittleEndian.PutUint64(digests[i].bytes[at:], v)
				digests[i].kind = byte(at + 8)
			}
			at += 8
		default:
			return false
		}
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
// rows stay in it. It is a hash table without pointers, which takes bytesPerRow however often keys repeat.
type Index struct {
	digests []digest // by row
	rows    []uint32 // sorted by bucket
	starts  []uint32 // bucket b is rows[starts[b]:starts[b+1]]
}

const (
	rowsPerBucket = 2
	bytesPerRow   = 17 + 4 + 4/rowsPerBucket
)

// newIndex sorts rows into buckets by counting.
func newIndex(digests []digest) *Index {
	x := &Index{
		digests: digests, rows: make([]uint32, len(digests)), starts: make([]uint32, len(digests)/rowsPerBucket+2),
	}
	for i := range digests {
		x.starts[x.bucket(&digests[i])]++
	}
	for b := 1; b < len(x.starts); b++ {
		x.starts[b] += x.starts[b-1]
	}
	for i := range digests { // fills each bucket from its end, which leaves starts at its beginning
		b := x.bucket(&digests[i])
		x.starts[b]--
		x.rows[x.starts[b]] = uint32(i)
	}
	return x
}

func (x *Index) bucket(d *digest) uint64 {
	hash := mix(mix(uint64(d.kind), binary.LittleEndian.Uint64(d.bytes[:])), binary.LittleEndian.Uint64(d.bytes[8:]))
	b, _ := bits.Mul64(hash, uint64(len(x.starts)-1))
	return b
}

// index returns an index of the set, whose rows are the numbers of the keys.
func (s *Set) index() *Index {
	digests := make([]digest, s.Len())
	for key, number := range s.numbers {
		digests[number] = digestOf([]byte(key))
	}
	return newIndex(digests)
}

// join returns the rows of a file whose digests are among those of a set, in ascending order. No row with a key of the
// set is missing. Unless certain is set, some matches rest on a hash, and may be wrong.
func (x *Index) join(set *Index) (matches []Match, certain bool) {
	certain = true
	small, large := set, x
	if len(x.digests) < len(set.digests) {
		small, large = x, set
	}
	for i := range small.digests {
		d := &small.digests[i]
		b := large.bucket(d)
		for _, j := range large.rows[large.starts[b]:large.starts[b+1]] {
			if large.digests[j] != *d { // a set has no nullKey
				continue
			}
			certain = certain && d.kind != hashedKey
			if small == x {
				matches = append(matches, Match{Row: int64(i), Key: int32(j)})
			} else {
				matches = append(matches, Match{Row: int64(j), Key: int32(i)})
			}
		}
	}
	slices.SortFunc(matches, func(a, b Match) int { return cmp.Compare(a.Row, b.Row) })
	return matches, certain
}
