package encoder

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// values are the values of a leaf column without NULLs: either numbers or byte strings.
type values struct {
	numbers []int64 // booleans, integers, and the bits of floats; all are sign-extended
	data    []byte
	ends    []uint32 // of each string in data
}

func (v *values) count() int { return len(v.numbers) + len(v.ends) }

func (v *values) string(i int) []byte {
	if i == 0 {
		return v.data[:v.ends[0]]
	}
	return v.data[v.ends[i-1]:v.ends[i]]
}

func (v *values) addString(s []byte) {
	v.data = append(v.data, s...)
	v.ends = append(v.ends, uint32(len(v.data)))
}

// reserveLike makes room for about as many values as a full page had, so that the buffers don't grow step by step to
// twice that size. A page of huge values counts as one of the usual size. Only the lengths of full are read.
func (v *values) reserveLike(full *values, pageBytes int) {
	v.numbers = withRoom(v.numbers, min(len(full.numbers), maxPageRows))
	v.ends = withRoom(v.ends, min(len(full.ends), maxPageRows))
	v.data = withRoom(v.data, min(len(full.data), pageBytes))
}

// withRoom returns the given slice if it has room for n elements, and otherwise a new one with a quarter to spare.
func withRoom[T any](empty []T, n int) []T {
	if cap(empty) >= n {
		return empty
	}
	return make([]T, 0, n+n/4)
}

// truncate keeps the first n values.
func (v *values) truncate(n int) {
	v.numbers, v.ends = v.numbers[:min(n, len(v.numbers))], v.ends[:min(n, len(v.ends))]
	if len(v.ends) == 0 {
		v.data = v.data[:0]
	} else {
		v.data = v.data[:v.ends[len(v.ends)-1]]
	}
}

// plainBytes returns the size in PLAIN encoding. It counts a byte for each boolean.
func (v *values) plainBytes(c *leafColumn) int {
	if c.physical == leaf.ByteArray {
		return len(v.data) + 4*len(v.ends)
	}
	return v.count() * max(c.width, 1)
}

// memory returns the size of the buffers.
func (v *values) memory() int { return 8*cap(v.numbers) + cap(v.data) + 4*cap(v.ends) }

// checkEncoding returns an error unless an encoding can store values of the given type.
func checkEncoding(e leaf.Encoding, p leaf.Physical) error {
	name, types := "", ""
	var fits bool
	switch e {
	case leaf.EncodingPlain:
		return nil
	case leaf.EncodingRLE:
		name = "RLE"
		types = "booleans"
		fits = p == leaf.Boolean
	case leaf.EncodingDeltaBinaryPacked:
		name = "DELTA_BINARY_PACKED"
		types = "integers"
		fits = p == leaf.Int32 || p == leaf.Int64
	case leaf.EncodingDeltaLengthByteArray:
		name = "DELTA_LENGTH_BYTE_ARRAY"
		types = "strings and binary values"
		fits = p == leaf.ByteArray
	case leaf.EncodingDeltaByteArray:
		name = "DELTA_BYTE_ARRAY"
		types = "strings and binary values"
		fits = p == leaf.ByteArray
	case leaf.EncodingByteStreamSplit:
		name = "BYTE_STREAM_SPLIT"
		types = "numbers"
		fits = p != leaf.Boolean && p != leaf.ByteArray
	default:
		return fmt.Errorf("encoding %d is not supported: use PLAIN, RLE, BYTE_STREAM_SPLIT or a DELTA encoding", e)
	}
	if !fits {
		return fmt.Errorf("encoding %s is only for %s: set it for single columns", name, types)
	}
	return nil
}

// appendEncoded appends the values in an encoding that fits the column.
func (v *values) appendEncoded(dst []byte, e leaf.Encoding, c *leafColumn) []byte {
	switch e {
	case leaf.EncodingRLE:
		return appendWithLength(dst, v.numbers, 1)
	case leaf.EncodingDeltaBinaryPacked:
		return appendDeltas(dst, v.numbers, c.width)
	case leaf.EncodingDeltaLengthByteArray:
		return v.appendSuffixes(dst, make([]int64, len(v.ends)))
	case leaf.EncodingDeltaByteArray:
		prefixes := v.sharedPrefixes()
		return v.appendSuffixes(appendDeltas(dst, prefixes, 4), prefixes)
	case leaf.EncodingByteStreamSplit:
		plain, n := v.appendPlain(nil, c), v.count()
		dst, streams := extend(dst, len(plain))
		for i := range n {
			for j, b := range plain[i*c.width : (i+1)*c.width] {
				streams[j*n+i] = b
			}
		}
		return dst
	}
	return v.appendPlain(dst, c)
}

func (v *values) appendPlain(dst []byte, c *leafColumn) []byte {
	switch c.physical {
	case leaf.Boolean:
		return appendPacked(dst, v.numbers, 1)
	case leaf.FixedLenByteArray:
		return append(dst, v.data...)
	}
	dst, out := extend(dst, v.plainBytes(c))
	switch c.width {
	case 4:
		for i, x := range v.numbers {
			binary.LittleEndian.PutUint32(out[4*i:], uint32(x))
		}
	case 8:
		for i, x := range v.numbers {
			binary.LittleEndian.PutUint64(out[8*i:], uint64(x))
		}
	default:
		var start uint32
		for _, end := range v.ends {
			binary.LittleEndian.PutUint32(out, end-start)
			s := v.data[start:end]
			if len(s) <= shortBytes && cap(s) >= shortBytes && len(out) >= 4+shortBytes {
				copyShort(out[4:], s)
			} else {
				copy(out[4:], s)
			}
			out = out[4+len(s):]
			start = end
		}
	}
	return dst
}

// sharedPrefixes returns how many bytes each string shares with the start of the previous one.
func (v *values) sharedPrefixes() []int64 {
	prefixes := make([]int64, len(v.ends))
	for i := 1; i < len(v.ends); i++ {
		a, b := v.string(i-1), v.string(i)
		n := 0
		for n < len(a) && n < len(b) && a[n] == b[n] {
			n++
		}
		prefixes[i] = int64(n)
	}
	return prefixes
}

// appendSuffixes appends the strings without their prefixes as DELTA_LENGTH_BYTE_ARRAY.
func (v *values) appendSuffixes(dst []byte, prefixes []int64) []byte {
	lengths := make([]int64, len(prefixes))
	for i, n := range prefixes {
		lengths[i] = int64(len(v.string(i))) - n
	}
	dst = appendDeltas(dst, lengths, 4)
	for i, n := range prefixes {
		dst = append(dst, v.string(i)[n:]...)
	}
	return dst
}

// appendDeltas appends integers of 4 or 8 bytes as DELTA_BINARY_PACKED. Differences wrap around at that width.
func appendDeltas(dst []byte, numbers []int64, width int) []byte {
	const block, miniblocks, miniblock = 128, 4, 32
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, block), miniblocks)
	dst = binary.AppendUvarint(dst, uint64(len(numbers)))
	if len(numbers) == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, numbers[0])
	unused := 64 - 8*width
	for at := 1; at < len(numbers); at += block {
		var deltas [block]int64
		n := min(block, len(numbers)-at)
		for i := range n {
			deltas[i] = (numbers[at+i] - numbers[at+i-1]) << unused >> unused
		}
		least := slices.Min(deltas[:n])
		var widths [miniblocks]byte
		for i := range n {
			deltas[i] -= least
			widths[i/miniblock] = max(widths[i/miniblock], byte(bits.Len64(uint64(deltas[i]))))
		}
		dst = append(binary.AppendVarint(dst, least), widths[:]...)
		for i := 0; i < n; i += miniblock {
			dst = appendPacked(dst, deltas[i:i+miniblock], uint(widths[i/miniblock]))
		}
	}
	return dst
}
