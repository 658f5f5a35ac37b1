package bounds

import "github.com/deltaskip/deltaskip/internal/kernel/bitset"

// A bitmap has a bit for each file, like the bitmaps of [colstats.Facts]. A nil bitmap has no bit set.
type bitmap []uint64

// appendRange appends a range of another bitmap to the n bits of b.
func (b bitmap) appendRange(n int, other bitmap, from, to int) bitmap {
	for from < to {
		if n%64 == 0 {
			b = append(b, 0)
		}
		count := min(to-from, 64-from%64, 64-n%64) // to the end of a word on either side
		if other != nil {
			bits := other[from/64] >> (from % 64) & (1<<count - 1)
			b[n/64] |= bits << (n % 64)
		}
		from += count
		n += count
	}
	return b
}

// take returns the bits of the given files.
func (b bitmap) take(files []int32) bitmap {
	if b == nil {
		return nil
	}
	taken := bitset.New(len(files))
	for i, file := range files {
		bitset.SetIf(taken, i, bitset.Has(b, int(file)))
	}
	return taken
}

// slice returns a range of the bits. It must begin with a word, and end with a word or with the bitmap.
func (b bitmap) slice(from, to int) bitmap {
	if b == nil {
		return nil
	}
	return b[from/64 : (to+63)/64]
}

// trimmed returns the same bits in less memory.
func (b bitmap) trimmed() bitmap {
	if !bitset.Any(b) {
		return nil
	}
	return trimmed(b)
}
