package encoder

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/kernel/shortkey"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A dictionary numbers the distinct values of a column chunk. Pages use it one after another.
type dictionary struct {
	values
	// slots is a hash table with open addressing. A slot has the index of a value plus one, or zero if it is free. The
	// length is a power of two, and at most half are used.
	slots []uint32
	shift uint   // turns a hash into a position in slots
	page  uint32 // number of the current page, from 1
	seen  int64  // values that were looked up

	// As long as integers lie close together, direct replaces slots. A number's low bits are its position, so there are
	// no collisions.
	direct []uint32
	bounds bounds

	// For each string:
	keys     []int64  // the string itself if it is short, otherwise a negative hash
	lastPage []uint32 // the last page that has it
}

// maxProbes limits the search for a slot. Only values that were chosen to collide reach it; they get no dictionary.
const maxProbes = 256

// maxDirect is the maximum length of dictionary.direct.
const maxDirect = 1 << 16

// strideValues is how many values are looked up between two checks of whether the dictionary pays off.
const strideValues = 1 << 10

func (d *dictionary) home(key int64) int {
	return int(uint64(key) * 0x9e3779b97f4a7c15 >> (d.shift & 63)) // Fibonacci hashing spreads consecutive numbers best
}

// reserve makes room for n more values.
func (d *dictionary) reserve(n int) {
	if n = 2 * (d.count() + n); n <= len(d.slots) {
		return
	}
	size := bits.Len(uint(n - 1))
	if len(d.slots) > 0 {
		size++ // a dictionary that grows once is likely to go on
	}
	d.slots, d.shift = make([]uint32, 1<<size), uint(64-size)
	keys := d.keys
	if keys == nil {
		keys = d.numbers
	}
	for i, key := range keys {
		at := d.home(key)
		for d.slots[at] != 0 {
			at = (at + 1) & (len(d.slots) - 1)
		}
		d.slots[at] = uint32(i + 1)
	}
}

// reserveDirect makes room in d.direct for a page's integers. It returns false if they are too far apart for that.
func (d *dictionary) reserveDirect(p *page) bool {
	d.bounds.merge(&p.bounds, p.column)
	spread := uint64(d.bounds.max - d.bounds.min)
	if d.slots != nil || spread >= uint64(min(maxDirect, 8*(d.seen+int64(p.count())))) {
		d.direct = nil
	} else if spread >= uint64(len(d.direct)) {
		d.direct = make([]uint32, 1<<bits.Len64(spread))
		for i, v := range d.numbers {
			d.direct[int(v)&(len(d.direct)-1)] = uint32(i + 1)
		}
	}
	return d.direct != nil
}

func (d *dictionary) memory() int {
	return d.values.memory() + 4*len(d.slots) + 4*len(d.direct) + 12*cap(d.keys)
}

// index stores the indexes of a page's values in s.indexes. For strings, s.distinct gets the position of each distinct
// value in the page. index returns false if the dictionary should be given up; it then has the values of earlier pages
// only, and can't index another page.
func (d *dictionary) index(p *page, s *scratch, limit int) bool {
	c := p.column
	limit = cmp.Or(c.DictionaryBytes, limit)
	n := p.count()
	before := d.count()
	s.indexes, _ = extend(s.indexes[:0], n)
	s.distinct = s.distinct[:0]
	d.page++
	alwaysTries := c.Dictionary == DictionaryUntilFull || c.Codec == leaf.CodecUncompressed
	ok := d.page > 1 || alwaysTries || !isSequence(p.numbers)
	direct := ok && p.bounds.found && !c.isFloat() && d.reserveDirect(p)
	spread := uint64(d.bounds.max - d.bounds.min)
	compressedLongs := c.Codec == leaf.CodecZstd && c.physical == leaf.Int64
	if c.Dictionary == DictionaryIfUseful && compressedLongs && spread >= maxDirect && spread < uint64(limit/2) {
		limit = 2 * int(spread) // with a quarter of all these numbers, indexes are hardly shorter than zstd makes them
	}
	for from, to := 0, 0; from < n && ok; from = to {
		to = min(from+strideValues, n)
		switch {
		case direct:
			d.indexDirect(p.numbers[from:to], s.indexes[from:to])
		case c.asBytes() && from > 0 && d.count() <= fewStrings && len(d.data) < d.count()*shortkey.Bytes:
			d.reserve(to - from)
			ok = d.indexFewStrings(p, s, from, to)
		case c.asBytes():
			d.reserve(to - from)
			ok = d.indexStrings(p, s, from, to)
		default:
			d.reserve(to - from)
			ok = d.indexNumbers(p.numbers[from:to], s.indexes[from:to])
		}
		d.seen += int64(to - from)
		ok = ok && d.plainBytes(c) <= limit && (c.Dictionary == DictionaryUntilFull || d.staysBelow(limit, c))
	}
	if only := d.page == 1 && p.last; ok && only && c.Dictionary == DictionaryIfUseful {
		const pageHeaderBytes = 30
		ok = pageHeaderBytes+d.plainBytes(c)+n*int(d.width())/8 < p.plainBytes(c)
	}
	if !ok {
		d.truncate(before)
		d.slots = nil
		d.direct = nil
		d.keys = nil
		d.lastPage = nil
	}
	return ok
}

// isSequence reports whether numbers ascend, and repeat only a few times each, as keys and times do. Their dictionary
// would compress no better than they do, and the indexes would come on top.
func isSequence(numbers []int64) bool {
	if len(numbers) < strideValues || !slices.IsSorted(numbers) {
		return false
	}
	steps := 0
	for i, v := range numbers[1:] {
		if v != numbers[i] {
			steps++
		}
	}
	return steps > len(numbers)/16
}

// staysBelow estimates whether all distinct values of the column fit the limit. Among n random draws from k values,
// about n²/2k are repeats, as long as that is few. So a thousand values suffice to recognize a column of unique ones.
func (d *dictionary) staysBelow(limit int, c *leafColumn) bool {
	repeats := d.seen - int64(d.count())
	return float64(d.plainBytes(c))*float64(d.seen)/float64(2*repeats+1) <= float64(limit)
}

// width returns the bits of an index.
func (d *dictionary) width() uint { return uint(bits.Len(uint(max(d.count()-1, 1)))) }

// indexDirect is not inlined, because its loop would run out of registers within index.
//
//go:noinline
func (d *dictionary) indexDirect(numbers []int64, indexes []uint32) {
	direct := d.direct
	indexes = indexes[:len(numbers)]
	for i, v := range numbers {
		slot := &direct[int(v)&(len(direct)-1)]
		if *slot == 0 {
			d.numbers = append(d.numbers, v)
			*slot = uint32(len(d.numbers))
		}
		indexes[i] = *slot - 1
	}
}

func (d *dictionary) indexNumbers(numbers []int64, indexes []uint32) bool {
	slots := d.slots
	mask := len(d.slots) - 1
	known := d.numbers
	indexes = indexes[:len(numbers)]
	for i, v := range numbers {
		at := d.home(v)
		slot := slots[at]
		for probes := 0; slot != 0 && known[slot-1] != v; probes++ {
			if probes == maxProbes {
				return false
			}
			at = (at + 1) & mask
			slot = slots[at]
		}
		if slot == 0 {
			known = append(known, v)
			slot = uint32(len(known))
			slots[at] = slot
		}
		indexes[i] = slot - 1
	}
	d.numbers = known
	return true
}

// fewStrings is the number of strings up to which most have a slot of their own in indexFewStrings.
const fewStrings = 64

// indexFewStrings is like indexStrings, but remembers the indexes of short strings. from must be positive.
func (d *dictionary) indexFewStrings(p *page, into *scratch, from, to int) bool {
	var recent [256]struct {
		key   shortkey.Key
		index uint32
	}
	data := p.data
	ends := p.ends[from-1 : to]
	indexes := into.indexes[from:to]
	for i := range indexes {
		var key shortkey.Key
		if start, n := int(ends[i]), int(ends[i+1]-ends[i]); n < shortkey.Bytes && start+shortkey.Bytes <= len(data) {
			key = shortkey.Of((*[shortkey.Bytes]byte)(data[start:]), n)
			if r := &recent[key.Slot()]; r.key == key {
				indexes[i] = r.index
				continue
			}
		}
		if !d.indexStrings(p, into, from+i, from+i+1) {
			return false
		}
		r := &recent[key.Slot()]
		r.key, r.index = key, indexes[i]
	}
	return true
}

func (d *dictionary) indexStrings(p *page, into *scratch, from, to int) bool {
	slots, mask := d.slots, len(d.slots)-1
	p.data = slices.Grow(p.data, 8)
	data := p.data[:len(p.data)+8] // a short string is loaded as a whole word
	var start uint32
	if from > 0 {
		start = p.ends[from-1]
	}
	indexes := into.indexes[from:to]
	for i, end := range p.ends[from:to] {
		v := data[start:end]
		var key int64
		if n := uint(len(v)); n < 8 {
			key = int64(binary.LittleEndian.Uint64(data[start:])&(1<<(8*n)-1) | uint64(n)<<56)
		} else {
			key = int64(xxh3.Hash(v) | 1<<63)
		}
		start = end
		at := d.home(key)
		slot := slots[at]
		for probes := 0; slot != 0 &&
			(d.keys[slot-1] != key || key < 0 && !bytes.Equal(v, d.string(int(slot-1)))); probes++ {
			if probes == maxProbes {
				return false
			}
			at = (at + 1) & mask
			slot = slots[at]
		}
		if slot == 0 {
			d.addString(v)
			d.keys, d.lastPage = append(d.keys, key), append(d.lastPage, 0)
			slot = uint32(len(d.keys))
			slots[at] = slot
		}
		if d.lastPage[slot-1] != d.page {
			d.lastPage[slot-1] = d.page
			into.distinct = append(into.distinct, from+i)
		}
		indexes[i] = slot - 1
	}
	return true
}

// complete adds the values that no page refers to, but that readers need.
func (d *dictionary) complete(c *leafColumn) {
	switch {
	case d.count() == 0 && c.asBytes(): // all pages have only NULLs; not every reader accepts an empty page
		d.addString(make([]byte, c.width))
	case d.count() == 0:
		d.numbers = append(d.numbers, 0)
	case c.isFloat():
		// Spark skips a row group whose dictionary lacks the bits that it looks for, although -0.0 equals 0.0.
		positive, negative := slices.Contains(d.numbers, 0), slices.Contains(d.numbers, c.negativeZero())
		if positive && !negative {
			d.numbers = append(d.numbers, c.negativeZero())
		} else if negative && !positive {
			d.numbers = append(d.numbers, 0)
		}
	}
}
