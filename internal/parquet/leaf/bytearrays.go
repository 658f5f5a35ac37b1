package leaf

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// This file finds byte arrays in pages, and copies them into Arrow's layout.

// shortBytes is the length up to which a value is copied with whatever follows it, because a copy of a fixed length is
// several times as fast. The next value overwrites the excess. Destinations and dictionaries have this much room at the
// end.
const shortBytes = 64

// copyShort copies at least length bytes. The compiler would call memmove for a single assignment of that size, and
// pass the values of a tuple through the stack.
func copyShort(to, from *[shortBytes]byte, length int) {
	*(*[16]byte)(to[:]) = [16]byte(from[:])
	*(*[16]byte)(to[16:]) = [16]byte(from[16:])
	if length > 32 {
		*(*[16]byte)(to[32:]) = [16]byte(from[32:])
		*(*[16]byte)(to[48:]) = [16]byte(from[48:])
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
		wanted := int64(e.room - e.n - values)
		expected := min(each*wanted, int64(c.lim.RunBytes))
		e.buf.ResizeNoShrink(int(min(size+expected+expected/8+shortBytes, math.MaxInt32)))
	}
	return nil
}

// readByteArrays is readValues for byte arrays without a dictionary.
func (c *Column) readByteArrays(e *Entries, n int, wanted places) error {
	if e.form == Values && wanted.list == nil {
		return c.copyPlain(e, n)
	}
	found, err := c.passByteArrays(n)
	if err != nil {
		return err
	}
	c.decoded = grown(c.decoded[:0], wanted.count(n))
	for i := range c.decoded {
		c.decoded[i] = uint32(i)
	}
	for i, at := range wanted.list {
		c.decoded[i] = uint32(at - wanted.first)
	}
	return c.appendByteArrays(e, found, c.decoded)
}

// byteArrays are those of a dictionary, or of a run of a page. Number i is data[starts[i]+gap : starts[i+1]].
type byteArrays struct {
	data   []byte
	starts []uint32
	gap    uint32
}

// passByteArrays consumes n values of the current page. The result is valid until the next call.
func (c *Column) passByteArrays(n int) (byteArrays, error) {
	c.starts = grown(c.starts[:0], n+1)
	found := byteArrays{data: c.values, starts: c.starts, gap: lengthBytes}
	if err := findByteArrays(found.starts, found.data); err != nil {
		return byteArrays{}, err
	}
	c.values = c.values[found.starts[n]:]
	return found, nil
}

// findByteArrays fills starts with the offsets of the first PLAIN byte arrays in src, and with the end of the last one.
//
// Each length says where the next one is, so the processor waits for each load. But most paths and keys are as long as
// the one before, and in a stretch of these no load has to wait. Other texts would end each stretch with a mispredicted
// branch, so a short stretch is followed by a few values that assume nothing.
func findByteArrays(starts []uint32, src []byte) error {
	const (
		shortStretch = 4
		unassumed    = 32
	)
	starts[0] = 0
	at := 0
	for i := 1; i < len(starts); {
		if !hasByteArray(src[at:]) {
			_, _, err := byteArray(src[at:])
			return err
		}
		length := binary.LittleEndian.Uint32(src[at:])
		step := lengthBytes + int(length)
		first := i
		for i < len(starts) && step <= len(src)-at && binary.LittleEndian.Uint32(src[at:]) == length {
			at += step
			starts[i] = uint32(at)
			i++
		}
		if i-first >= shortStretch {
			continue
		}
		for end := min(i+unassumed, len(starts)); i < end && at+lengthBytes <= len(src); i++ {
			next := int64(at) + lengthBytes + int64(binary.LittleEndian.Uint32(src[at:at+lengthBytes:at+lengthBytes]))
			if next > int64(len(src)) {
				break
			}
			at = int(next)
			starts[i] = uint32(at)
		}
	}
	return nil
}

// appendByteArrays appends one or more of some byte arrays, as views or as copies.
func (c *Column) appendByteArrays(e *Entries, all byteArrays, indexes []uint32) error {
	if e.form == Views {
		e.views = grown(e.views, len(indexes))
		for i, x := range indexes {
			e.views[e.n+i] = all.data[all.starts[x]+all.gap : all.starts[x+1]]
		}
		e.n += len(indexes)
		return nil
	}
	size := all.size(indexes)
	if err := c.reserve(e, len(indexes), size, 1+(size+int64(e.size))/int64(e.n+len(indexes))); err != nil {
		return err
	}
	ends := arrow.GetData[int32](e.offsets.Bytes())[e.n+1:][:len(indexes)]
	for done := 0; done < len(indexes); {
		done += all.copyShort(e.buf.Bytes(), ends[done:], e.size, indexes[done:])
		if done > 0 {
			e.size = int(ends[done-1])
		}
		if done < len(indexes) {
			x := indexes[done]
			e.size += copy(e.buf.Bytes()[e.size:], all.data[all.starts[x]+all.gap:all.starts[x+1]])
			ends[done] = int32(e.size)
			done++
		}
	}
	e.n += len(indexes)
	return nil
}

// size returns the total length of some of the byte arrays.
func (b *byteArrays) size(indexes []uint32) (size int64) {
	starts := b.starts
	for _, x := range indexes {
		size += int64(starts[x+1] - starts[x])
	}
	return size - int64(len(indexes))*int64(b.gap)
}

// copyShort is like copyShortPlain, for some of the byte arrays. dst must have shortBytes of room after them all.
func (b *byteArrays) copyShort(dst []byte, ends []int32, at int, indexes []uint32) int {
	data, starts, gap := slices.Clip(b.data), b.starts, b.gap
	dst = slices.Clip(dst)
	ends = ends[:len(indexes)]
	for i, x := range indexes {
		from := int(starts[x] + gap)
		length := int(starts[x+1]) - from
		if length > shortBytes || from+shortBytes > len(data) {
			return i
		}
		copyShort(shortAt(dst, at), shortAt(data, from), length)
		at += length
		ends[i] = int32(at)
	}
	return len(indexes)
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

// hasByteArray reports whether src begins with a whole PLAIN byte array.
func hasByteArray(src []byte) bool {
	return len(src) >= 4 && uint64(binary.LittleEndian.Uint32(src)) <= uint64(len(src)-4)
}

// byteArray splits src after its first PLAIN byte array.
func byteArray(src []byte) (v, rest []byte, err error) {
	if len(src) < 4 {
		return nil, nil, corrupt("a page's values end early")
	}
	n := binary.LittleEndian.Uint32(src)
	if uint64(n) > uint64(len(src)-4) {
		return nil, nil, corrupt("a value of %d bytes, %d are left", n, len(src)-4)
	}
	return src[4 : 4+n], src[4+n:], nil
}
