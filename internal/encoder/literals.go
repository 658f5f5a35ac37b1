package encoder

import (
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/huff0"
)

// In scattered integers, such as prices and foreign keys, zstd finds only one short copy per value: its leading zeros.
// Huffman coding alone stores these almost as briefly, and is several times as fast to write and to read. The zstd
// library has no such mode, so this file writes the frames (RFC 8878, section 3.1.1).

// isScattered reports whether a column has many small integers that are far apart from their neighbors and rarely
// repeat. It looks at a sample.
func isScattered(numbers []int64, c *leafColumn) bool {
	const sample = 256
	if len(numbers) < strideValues || c.physical != Int32 && c.physical != Int64 {
		return false
	}
	some := [sample]int64(numbers[len(numbers)/2:])
	near := 0
	for i, v := range some {
		if v>>32 != 0 { // copies handle leading bytes other than zero better
			return false
		}
		if i > 0 && v>>8 == some[i-1]>>8 {
			near++
		}
	}
	slices.Sort(some[:])
	return near < sample/8 && len(slices.Compact(some[:])) > sample*15/16
}

// appendLiterals appends a zstd frame whose blocks have only literals. src must not be empty.
func (z *compressor) appendLiterals(dst, src []byte) []byte {
	const (
		magic            = 0xfd2fb528
		descriptor       = 0x80   // the size follows the window in four bytes, and there is no checksum
		window           = 7 << 3 // 128 KiB, however large the page: streaming readers limit it
		blockBytes       = 96 << 10
		rawBlock         = 0 << 1
		compressedBlock  = 2 << 1
		huffmanLiterals  = 2 | 3<<2 // in four streams, with sizes of 18 bits
		literalsOverhead = 5 + 1    // their header, and the number of sequences
	)
	appendBits := func(v uint64, bytes int) { dst = binary.LittleEndian.AppendUint64(dst, v)[:len(dst)+bytes] }
	appendBits(magic|descriptor<<32|window<<40, 6)
	appendBits(uint64(len(src)), 4)
	for len(src) > 0 {
		block, last := src[:min(len(src), blockBytes)], uint64(0)
		if src = src[len(block):]; len(src) == 0 {
			last = 1
		}
		z.huffman.Reuse = huff0.ReusePolicyNone
		coded, _, err := huff0.Compress4X(block, &z.huffman)
		if err != nil || len(coded)+literalsOverhead >= len(block) { // an error means that coding gains nothing
			appendBits(last|rawBlock|uint64(len(block))<<3, 3)
			dst = append(dst, block...)
			continue
		}
		appendBits(last|compressedBlock|uint64(len(coded)+literalsOverhead)<<3, 3)
		appendBits(huffmanLiterals|uint64(len(block))<<4|uint64(len(coded))<<22, 5)
		dst = append(append(dst, coded...), 0)
	}
	return dst
}
