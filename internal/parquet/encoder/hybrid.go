package encoder

import "encoding/binary"

// A packable is the type of levels, dictionary indexes, or other numbers. Packed values are never negative.
type packable interface{ uint8 | uint32 | int64 }

// appendHybrid appends values of width bits in the RLE/bit-packing hybrid encoding (Encodings.md, "RLE = 3").
func appendHybrid[T packable](dst []byte, src []T, width uint) []byte {
	// A bit-packed run holds groups of eight values, so an RLE run can only begin after a whole group.
	packedFrom := 0
	for at := 0; at+8 <= len(src); {
		v, end := src[at], at+1
		if src[at+7] == v {
			for end < len(src) && src[end] == v {
				end++
			}
		}
		// An RLE run takes about four bytes, including the header of the next bit-packed run.
		if n := end - at; n < 8 || uint(n)*width < 32 && end < len(src) {
			at += 8
			continue
		}
		dst = appendRun(appendPackedRun(dst, src[packedFrom:at], width), uint32(v), end-at, width)
		at, packedFrom = end, end
	}
	return appendPackedRun(dst, src[packedFrom:], width)
}

// appendWithLength is like appendHybrid, but puts the size in front, in four bytes.
func appendWithLength[T packable](dst []byte, src []T, width uint) []byte {
	start := len(dst)
	return putLength(appendHybrid(append(dst, 0, 0, 0, 0), src, width), start)
}

// putLength stores in the four bytes at start how many bytes follow them.
func putLength(b []byte, start int) []byte {
	binary.LittleEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	return b
}

// appendRun appends an RLE run.
func appendRun(dst []byte, v uint32, n int, width uint) []byte {
	dst = binary.AppendUvarint(dst, uint64(n)<<1)
	size := len(dst) + int(width+7)/8
	return binary.LittleEndian.AppendUint32(dst, v)[:size]
}

// appendPackedRun appends a bit-packed run, and fills its last group with zeros.
func appendPackedRun[T packable](dst []byte, src []T, width uint) []byte {
	if len(src) == 0 {
		return dst
	}
	groups := (len(src) + 7) / 8
	dst = binary.AppendUvarint(dst, uint64(groups)<<1|1)
	size := len(dst) + groups*int(width)
	dst = appendPacked(dst, src, width)
	return append(dst, make([]byte, size-len(dst))...)
}

// appendPacked appends values of up to 64 bits, LSB first.
func appendPacked[T packable](dst []byte, src []T, width uint) []byte {
	size := len(dst) + int((int64(len(src))*int64(width)+7)/8)
	dst, out := extend(dst, size-len(dst)+16) // whole words are stored
	if width <= 16 {                          // four values fit a word, and eight values fill whole bytes
		step := uint64(1) << width // multiplying is faster than shifting by a variable
		w4 := 4 * width
		for ; len(src) >= 8; src, out = src[8:], out[width:] {
			low := uint64(src[0]) + step*(uint64(src[1])+step*(uint64(src[2])+step*uint64(src[3])))
			high := uint64(src[4]) + step*(uint64(src[5])+step*(uint64(src[6])+step*uint64(src[7])))
			binary.LittleEndian.PutUint64(out[8:], high>>(64-w4))
			binary.LittleEndian.PutUint64(out, low|high<<w4)
		}
	}
	// The rest collects in a word, as in the bit writers of Impala and Arrow. What overflows it begins the next.
	var word uint64
	var used uint
	for _, v := range src {
		word |= uint64(v) << (used & 63)
		used += width
		if used >= 64 {
			binary.LittleEndian.PutUint64(out, word)
			out, used = out[8:], used-64
			word = uint64(v) >> (width - used)
		}
	}
	binary.LittleEndian.PutUint64(out, word)
	return dst[:size]
}
