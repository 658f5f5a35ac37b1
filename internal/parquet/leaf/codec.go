package leaf

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/deltaskip/deltaskip/internal/parquet/snappy"
)

func codecOf(id int64) (Codec, error) {
	switch c := Codec(id); {
	case id < 0 || id > int64(CodecLZ4Raw):
		return 0, corrupt("compression %d", id)
	case c == CodecLZO:
		return 0, unsupported("compression LZO")
	default:
		return c, nil
	}
}

// zstdDecoder returns a decoder that never writes past the capacity of its destination, whatever size a frame claims.
var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderConcurrency(0))
})

// zstdSlack is the room after its result with which the decoder runs its faster code.
const zstdSlack = 64

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

// decompress decompresses src into dst. The result must have exactly the length of dst, and memory use is proportional
// to that length. The capacity of dst may be overwritten.
func (c Codec) decompress(dst, src []byte) error {
	switch c {
	case CodecUncompressed:
		if len(src) != len(dst) {
			return corrupt("a page of %d bytes, but its header specifies %d", len(src), len(dst))
		}
		copy(dst, src)
		return nil
	case CodecSnappy:
		return decompressed(len(dst), dst, snappy.Decode(dst, src))
	case CodecZstd:
		decoder, err := zstdDecoder()
		if err != nil {
			return err
		}
		out, err := decoder.DecodeAll(src, dst[:0:min(cap(dst), len(dst)+zstdSlack)])
		return decompressed(len(out), dst, err)
	case CodecLZ4Raw:
		n, err := lz4.UncompressBlock(src, dst)
		return decompressed(n, dst, err)
	case CodecLZ4Hadoop:
		err := unframeLZ4(dst, src)
		if err != nil && CodecLZ4Raw.decompress(dst, src) == nil {
			return nil // fastparquet and early versions of Arrow write bare blocks under this codec
		}
		return err
	case CodecGzip:
		r := gzipReaders.Get().(*gzip.Reader)
		defer gzipReaders.Put(r)
		if err := r.Reset(bytes.NewReader(src)); err != nil {
			return decompressed(0, dst, err)
		}
		return readExactly(r, dst)
	case CodecBrotli:
		return readExactly(brotli.NewReader(bytes.NewReader(src)), dst)
	}
	return unsupported("compression %d", c)
}

// unframeLZ4 decompresses LZ4 in the framing of Hadoop's BlockCompressorStream, which the parquet format doesn't
// document. A block consists of its decompressed length and one or more chunks. A chunk consists of its compressed
// length and its LZ4 data. Lengths are four bytes, big-endian.
func unframeLZ4(dst, src []byte) error {
	length := func() (int, error) {
		if len(src) < 4 {
			return 0, corrupt("LZ4 data ends within a length")
		}
		n := binary.BigEndian.Uint32(src)
		src = src[4:]
		return int(min(n, math.MaxInt32)), nil
	}
	for len(src) > 0 {
		block, err := length()
		if err != nil {
			return err
		}
		if block > len(dst) {
			return corrupt("an LZ4 block of %d bytes, but the page has %d left", block, len(dst))
		}
		for block > 0 {
			chunk, err := length()
			if err != nil {
				return err
			}
			if chunk > len(src) {
				return corrupt("an LZ4 chunk of %d bytes, but %d are left", chunk, len(src))
			}
			n, err := lz4.UncompressBlock(src[:chunk], dst[:block])
			if err != nil || n == 0 {
				return corrupt("decompressing a chunk of LZ4: %d bytes, %v", n, err)
			}
			src = src[chunk:]
			dst = dst[n:]
			block -= n
		}
	}
	if len(dst) > 0 {
		return corrupt("an LZ4 page is %d bytes shorter than its header specifies", len(dst))
	}
	return nil
}

func decompressed(n int, dst []byte, err error) error {
	if err != nil {
		return corrupt("decompressing: %v", err)
	}
	if n != len(dst) {
		return corrupt("a page of %d bytes, but its header specifies %d", n, len(dst))
	}
	return nil
}

// readExactly fills dst from r. It is an error if r has more data.
func readExactly(r io.Reader, dst []byte) error {
	n, err := io.ReadFull(r, dst)
	if err != nil {
		return decompressed(n, dst, err)
	}
	n, err = io.ReadFull(r, make([]byte, 1))
	if n > 0 {
		return corrupt("a page is longer than the %d bytes that its header specifies", len(dst))
	}
	if err != io.EOF {
		return decompressed(len(dst), dst, err)
	}
	return nil
}
