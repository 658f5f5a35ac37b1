package leaf

import (
	"encoding/binary"
)

// plainify converts a page's values from a rare encoding to PLAIN, so that only PLAIN and dictionaries need optimized
// code. It returns at most limit bytes.
func plainify(e Encoding, n *Node, src []byte, limit int) ([]byte, error) {
	switch {
	case e == EncodingRLE && n.Physical == Boolean:
		return plainBooleans(src, limit)
	case e == EncodingDeltaBinaryPacked && (n.Physical == Int32 || n.Physical == Int64):
		values, _, err := deltas(src, limit/n.fixedWidth())
		if err != nil {
			return nil, err
		}
		dst := make([]byte, 0, len(values)*n.fixedWidth())
		for _, v := range values {
			if n.Physical == Int32 {
				dst = binary.LittleEndian.AppendUint32(dst, uint32(v))
			} else {
				dst = binary.LittleEndian.AppendUint64(dst, uint64(v))
			}
		}
		return dst, nil
	case e == EncodingDeltaLengthByteArray && n.Physical == ByteArray:
		lengths, src, err := deltas(src, limit/8)
		if err != nil {
			return nil, err
		}
		var dst []byte
		for _, l := range lengths {
			if l < 0 || l > int64(len(src)) {
				return nil, corrupt("a value of %d bytes, %d are left", l, len(src))
			}
			dst = binary.LittleEndian.AppendUint32(dst, uint32(l))
			dst = append(dst, src[:l]...)
			src = src[l:]
		}
		return dst, nil
	case e == EncodingByteStreamSplit && n.fixedWidth() > 1:
		width := n.fixedWidth()
		if len(src)%width != 0 {
			return nil, corrupt("%d bytes are not a multiple of the value size, %d", len(src), width)
		}
		count := len(src) / width
		dst := make([]byte, len(src))
		for i, b := range src {
			dst[i%count*width+i/count] = b
		}
		return dst, nil
	}
	return nil, unsupported("encoding %d", e)
}

// plainBooleans decodes booleans in the RLE hybrid encoding, which the length precedes.
func plainBooleans(src []byte, limit int) ([]byte, error) {
	if len(src) < 4 || uint64(binary.LittleEndian.Uint32(src)) > uint64(len(src)-4) {
		return nil, corrupt("run-length encoded booleans without their length")
	}
	h := newHybrid(src[4:4+binary.LittleEndian.Uint32(src)], 1)
	var dst []byte
	var bits [8]uint8
	have := 0
	for h.run > 0 || h.packed > 0 || len(h.buf) > 0 {
		if h.run == 0 && h.packed == 0 {
			if err := h.next(); err != nil {
				return nil, err
			}
		}
		n := min(8-have, h.run+h.packed)
		if err := decodeHybrid(&h, bits[have:have+n]); err != nil {
			return nil, err
		}
		have += n
		if have < 8 && len(h.buf) > 0 {
			continue
		}
		var b byte
		for i := range have {
			b |= bits[i] << i
		}
		if len(dst) == limit {
			return nil, tooLarge("a page of booleans", int64(len(dst))+1, int64(limit), maxPageBytes)
		}
		dst = append(dst, b)
		have = 0
	}
	return dst, nil
}

// deltas decodes at most most integers in DELTA_BINARY_PACKED encoding. It also returns the bytes that follow them.
func deltas(src []byte, most int) (values []int64, rest []byte, err error) {
	w := &wire{buf: src}
	blockSize := w.uvarint()
	miniblocks := w.uvarint()
	total := w.uvarint()
	first := w.int()
	switch {
	case w.err != nil:
		return nil, nil, corrupt("delta encoding: %v", w.err)
	case miniblocks == 0 || miniblocks > 1<<16 || blockSize > 1<<24 || blockSize%miniblocks != 0 ||
		blockSize/miniblocks%8 != 0:
		return nil, nil, corrupt("delta encoding with %d values in %d miniblocks per block", blockSize, miniblocks)
	case total > uint64(most):
		return nil, nil, tooLarge("a delta-encoded page", int64(min(total, 1<<40))*8, int64(most)*8, maxPageBytes)
	}
	perMini := int(blockSize / miniblocks)
	if total == 0 {
		return nil, src[w.pos:], nil
	}
	values = append(values, first)
	last := first
	for len(values) < int(total) {
		least := w.int()
		at := w.pos
		w.take(int(miniblocks))
		if w.err != nil {
			return nil, nil, corrupt("delta encoding: %v", w.err)
		}
		for _, width := range src[at : at+int(miniblocks)] {
			if len(values) == int(total) {
				break // trailing miniblocks without values are omitted, and their widths are meaningless
			}
			if width > 64 {
				return nil, nil, corrupt("deltas of %d bits", width)
			}
			at := w.pos
			// Most writers pad the last miniblock, but some truncate it.
			have := min(perMini*int(width)/8, len(src)-at)
			n := min(perMini, int(total)-len(values))
			if n*int(width) > have*8 {
				return nil, nil, corrupt("the bytes end inside a delta-encoded block")
			}
			w.take(have)
			for i := range n {
				last += least + int64(bitsAt(src[at:at+have], i*int(width), uint(width)))
				values = append(values, last)
			}
		}
	}
	return values, src[w.pos:], nil
}

// bitsAt decodes width bits starting at the given bit, LSB first. src must be long enough.
func bitsAt(src []byte, bit int, width uint) uint64 {
	var v uint64
	for got := uint(0); got < width; {
		b := uint64(src[bit>>3]) >> (bit & 7)
		n := min(8-uint(bit&7), width-got)
		v |= b & (1<<n - 1) << got
		got += n
		bit += int(n)
	}
	return v
}
