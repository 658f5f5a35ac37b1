package leaf

import "unsafe"

// An index is a code of a dictionary, or a row.
type index interface{ uint32 | int64 }

// gather copies the element of src at each index minus first. Inlined, it would run out of registers.
//
//go:noinline
func gather[T any, I index](dst, src []T, indexes []I, first I) {
	dst = dst[:len(indexes)]
	for i, x := range indexes {
		dst[i] = src[x-first]
	}
}

// gatherFixed is like gather, for values of some bytes each. They needn't be aligned.
func gatherFixed[I index](dst, src []byte, width int, indexes []I, first I) {
	switch width {
	case 4:
		gather(fixedSize[[4]byte](dst), fixedSize[[4]byte](src), indexes, first)
	case 8:
		gather(fixedSize[[8]byte](dst), fixedSize[[8]byte](src), indexes, first)
	case int96Bytes:
		gather(fixedSize[int96](dst), fixedSize[int96](src), indexes, first)
	case 16:
		gather(fixedSize[[16]byte](dst), fixedSize[[16]byte](src), indexes, first)
	default:
		for i, x := range indexes {
			to, from := dst[i*width:], src[int(x-first)*width:]
			if width <= 16 && len(to) >= 16 && len(from) >= 16 { // as in copyShort
				*(*[16]byte)(to) = [16]byte(from)
			} else {
				copy(to[:width], from)
			}
		}
	}
}

// fixedSize returns bytes as values of a fixed size, without copying them.
func fixedSize[T [4]byte | [8]byte | int96 | [16]byte](b []byte) []T {
	var one T
	if len(b) < len(one) {
		return nil
	}
	return unsafe.Slice((*T)(unsafe.Pointer(&b[0])), len(b)/len(one))
}

// repeat fills dst with copies of v.
func repeat(dst, v []byte) {
	for n := copy(dst, v); n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}
