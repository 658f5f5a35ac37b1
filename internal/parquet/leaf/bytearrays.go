package leaf

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// This file copies byte arrays from pages into Arrow's layout.

// shortBytes is the length up to which a value is copied with whatever follows it, because a copy of a fixed length is
// several times as fast. The next value overwrites the excess. Destinations and dictionaries have this much room at the
// end.
const shortBytes = 64

// copyShort copies at least length bytes. The compiler would call memmove for a single assignment of that size.
func copyShort(to, from *[shortBytes]byte, length int) {
	*(*[16]byte)(to[:]), *(*[16]byte)(to[16:]) = [16]byte(from[:]), [16]byte(from[16:])
	if length > 32 {
		*(*[16]byte)(to[32:]), *(*[16]byte)(to[48:]) = [16]byte(from[32:]), [16]byte(from[48:])
	}
}

// reserve makes room for values of the given size. The values that are wanted after them are likely to take the given
// number of bytes each.
func (c *Column) reserve(e *Entries, values int, size, each int64) error {
	size += int64(e.size)
	if size > math.MaxInt32-shortBytes {
		return unsupported("%d bytes of values at once", size)
	}
	if int(size)+shortBytes > e.buf.Len() {
		wanted := int64(e.offsets.Len()/arrow.Int32SizeBytes - 1 - e.n - values)
		expected := min(each*wanted, int64(c.lim.RunBytes))
		e.buf.ResizeNoShrink(int(min(size+expected+expected/8+shortBytes, math.MaxInt32)))
	}
	return nil
}

// copyIndexed appends one or more values of the dictionary.
func (c *Column) copyIndexed(e *Entries, indexes []uint32) error {
	data, starts := c.dict.data[:len(c.dict.data)+shortBytes], c.dict.offsets
	size := int64(0)
	for _, x := range indexes {
		size += int64(starts[x+1] - starts[x])
	}
	if err := c.reserve(e, len(indexes), size, 1+(size+int64(e.size))/int64(e.n+len(indexes))); err != nil {
		return err
	}
	ends := arrow.GetData[int32](e.offsets.Bytes())[e.n+1:][:len(indexes)]
	dst, at := e.buf.Bytes(), e.size
	if c.dict.longest <= shortBytes {
		for i, x := range indexes {
			from := int(starts[x])
			length := int(starts[x+1]) - from
			copyShort(shortAt(dst, at), shortAt(data, from), length)
			at += length
			ends[i] = int32(at)
		}
	} else {
		for i, x := range indexes {
			at += copy(dst[at:], data[starts[x]:starts[x+1]])
			ends[i] = int32(at)
		}
	}
	e.size = at
	e.n += len(indexes)
	return nil
}

func shortAt(b []byte, at int) *[shortBytes]byte {
	return (*[shortBytes]byte)(b[at : at+shortBytes : at+shortBytes])
}

// copyPlain appends n values of the current page.
func (c *Column) copyPlain(e *Entries, n int) error {
	ends := arrow.GetData[int32](e.offsets.Bytes())[1 : 1+e.n+n]
	for e.n < len(ends) {
		v, rest, err := byteArray(c.values)
		if err != nil {
			return err
		}
		if e.size+len(v)+shortBytes > e.buf.Len() {
			each := 1 + max(len(c.values)/max(1, c.left)-lengthBytes, e.size/max(1, e.n))
			if err := c.reserve(e, 1, int64(len(v)), int64(each)); err != nil {
				return err
			}
		}
		e.size += copy(e.buf.Bytes()[e.size:], v)
		ends[e.n] = int32(e.size)
		e.n++

		copied, read := copyShortPlain(e.buf.Bytes(), e.size, ends[e.n:], rest)
		e.n += copied
		e.size = int(ends[e.n-1])
		c.values = rest[read:]
	}
	return nil
}

// lengthBytes is the size of the length before a PLAIN byte array.
const lengthBytes = 4

// copyShortPlain copies PLAIN byte arrays to dst[at:] while they are short and far from the ends of both slices. It
// returns their number, and their size in src. It calls nothing, so that its variables stay in registers.
func copyShortPlain(dst []byte, at int, ends []int32, src []byte) (n, read int) {
	const step = lengthBytes + shortBytes
	dst, src = slices.Clip(dst), slices.Clip(src)
	for ; n < len(ends) && read+step <= len(src) && at+shortBytes <= len(dst); n++ {
		from := (*[step]byte)(src[read : read+step : read+step])
		length := binary.LittleEndian.Uint32(from[:])
		if length > shortBytes {
			break
		}
		copyShort(shortAt(dst, at), (*[shortBytes]byte)(from[lengthBytes:]), int(length))
		read += lengthBytes + int(length)
		at += int(length)
		ends[n] = int32(at)
	}
	return n, read
}
