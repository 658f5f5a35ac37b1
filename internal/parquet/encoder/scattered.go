package encoder

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/huff0"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// In scattered integers, such as prices and foreign keys, zstd can only find one copy per value: the high bytes that
// all values share. Frames that say so without a search are smaller, and several times as fast to write. The zstd
// library has no such mode, so this file writes the frames (RFC 8878, section 3.1.1).

// scattered describes the PLAIN integers at the end of a page. The zero value means that they aren't scattered.
type scattered struct {
	count   int
	width   int // bytes of a value
	varying int // low bytes of a value that are stored; the others are those of the previous value
}

// minCopyBytes is the length of zstd's shortest copy.
const minCopyBytes = 3

// scatteredIn recognizes many integers that are far apart from their neighbors and rarely repeat, by a sample.
func scatteredIn(numbers []int64, c *leafColumn) scattered {
	const sample = 256
	if len(numbers) < strideValues || c.physical != leaf.Int32 && c.physical != leaf.Int64 {
		return scattered{}
	}
	var differing uint64
	for _, v := range numbers {
		differing |= uint64(v ^ numbers[0])
	}
	varying := (bits.Len64(differing) + 7) / 8
	some := [sample]int64(numbers[len(numbers)/2:])
	near := 0
	for i, v := range some[1:] {
		if uint64(v^some[i]) <= differing>>8 {
			near++
		}
	}
	slices.Sort(some[:])
	if varying < 2 || varying > 8-minCopyBytes || near >= sample/8 || len(slices.Compact(some[:])) <= sample*15/16 {
		return scattered{}
	}
	if c.physical == leaf.Int32 { // the shared bytes are too few for a copy
		varying = c.width
	}
	return scattered{len(numbers), c.width, varying}
}

// appendFrame appends a zstd frame of src, which ends with scattered integers. It overwrites src.
func (z *compressor) appendFrame(dst, src []byte, s scattered) []byte {
	const (
		magic      = 0xfd2fb528
		descriptor = 0x80   // the size follows the window in four bytes, and there is no checksum
		window     = 7 << 3 // 128 KiB, however large the page: streaming readers limit it
		blockBytes = 96 << 10
	)
	dst = appendBytes(dst, magic|descriptor<<32|window<<40, 6)
	dst = appendBytes(dst, uint64(len(src)), 4)
	var values []byte // the values that copy their high bytes from the previous value
	if s.varying < s.width {
		first := len(src) - 8*(s.count-1)
		src, values = src[:first], src[first:]
	}
	var last int // where the last block begins
	for block := range slices.Chunk(src, blockBytes) {
		last = len(dst)
		dst = z.appendBlock(dst, block, nil)
	}
	// The first sequence takes the third of the initial offsets, which is 8. All others repeat it, at no cost.
	for offset, n := byte(3), 1; len(values) > 0; offset, n = 1, min(len(values), blockBytes)/8 {
		for i := range n {
			*(*[8]byte)(values[i*s.varying:]) = [8]byte(values[8*i:])
		}
		const rleModes = 1<<6 | 1<<4 | 1<<2 // all sequences of the block have the same three codes
		sequences := []byte{
			0x80 | byte(n>>8), byte(n), rleModes,
			byte(s.varying), offset >> 1, byte(8 - s.varying - minCopyBytes), // literal length, offset, copy length
			offset, // the bit stream: its end mark, and for the first sequence the offset's extra bit
		}
		last = len(dst)
		dst = z.appendBlock(dst, values[:n*s.varying], sequences)
		values = values[8*n:]
	}
	const lastBlock = 1
	dst[last] |= lastBlock
	return dst
}

// appendBlock appends a block. sequences is its section of sequences, or nil.
func (z *compressor) appendBlock(dst, literals, sequences []byte) []byte {
	const (
		rawBlock        = 0 << 1
		compressedBlock = 2 << 1
		rawLiterals     = 0 | 3<<2 // with a size of 20 bits
		huffmanLiterals = 2 | 3<<2 // in four streams, with sizes of 18 bits
	)
	z.huffman.Reuse = huff0.ReusePolicyNone
	z.huffman.Out = slices.Grow(z.huffman.Out[:0], len(literals)*3/2)
	coded, _, err := huff0.Compress4X(literals, &z.huffman)
	header, size := huffmanLiterals|uint64(len(literals))<<4|uint64(len(coded))<<22, 5
	if err != nil || len(coded)+64 > len(literals) { // an error means that coding gains nothing
		if sequences == nil {
			return append(appendBytes(dst, rawBlock|uint64(len(literals))<<3, 3), literals...)
		}
		coded = literals
		header, size = rawLiterals|uint64(len(literals))<<4, 3
	}
	if sequences == nil {
		sequences = []byte{0}
	}
	dst = appendBytes(dst, compressedBlock|uint64(size+len(coded)+len(sequences))<<3, 3)
	dst = appendBytes(dst, header, size)
	dst = append(dst, coded...)
	return append(dst, sequences...)
}

// appendBytes appends the n low bytes of v.
func appendBytes(dst []byte, v uint64, n int) []byte {
	return binary.LittleEndian.AppendUint64(dst, v)[:len(dst)+n]
}
