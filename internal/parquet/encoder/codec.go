package encoder

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/huff0"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// level returns the compression level.
func (c *Column) level() int {
	switch {
	case c.Level != nil:
		return *c.Level
	case c.Codec == leaf.CodecZstd:
		return 1
	}
	return 5
}

// checkCodec returns an error unless a codec is supported and has the level. Snappy and LZ4 have no levels.
func checkCodec(c leaf.Codec, level int) error {
	switch {
	case c == leaf.CodecLZO || c > leaf.CodecLZ4Raw:
		return fmt.Errorf("compression %d is not supported: use zstd, Snappy, gzip, Brotli or LZ4", c)
	case c == leaf.CodecGzip && (level < gzip.StatelessCompression || level > gzip.BestCompression):
		return fmt.Errorf("gzip has no level %d: use 1 to 9", level)
	case c == leaf.CodecBrotli && (level < 0 || level > brotli.BestCompression):
		return fmt.Errorf("compression by Brotli has no level %d: use 1 to 11", level)
	}
	return nil
}

// A compressor keeps the state of codecs from page to page.
type compressor struct {
	streams map[streamKey]stream
	huffman huff0.Scratch
}

type streamKey struct {
	codec leaf.Codec
	level int
}

type stream interface {
	io.WriteCloser
	Reset(io.Writer)
}

// stream returns a compressor for gzip, Brotli or zstd. The caller resets it before writing to it.
func (z *compressor) stream(key streamKey) (s stream, err error) {
	if s = z.streams[key]; s != nil {
		return s, nil
	}
	switch key.codec {
	case leaf.CodecGzip:
		s, err = gzip.NewWriterLevel(nil, key.level)
	case leaf.CodecBrotli:
		s = brotli.NewWriterLevel(nil, key.level)
	default:
		s, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(key.level)),
			zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true),
			zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(256<<10), zstd.WithLowerEncoderMem(true))
	}
	if err != nil {
		return nil, err
	}
	if z.streams == nil {
		z.streams = map[streamKey]stream{}
	}
	z.streams[key] = s
	return s, nil
}

// compress appends the compressed form of src.
func (z *compressor) compress(dst, src []byte, codec leaf.Codec, level int) (_ []byte, err error) {
	switch codec {
	case leaf.CodecUncompressed:
		return append(dst, src...), nil
	case leaf.CodecSnappy:
		dst, room := extend(dst, s2.MaxEncodedLen(len(src)))
		return dst[:len(dst)-len(room)+len(s2.EncodeSnappy(room, src))], nil
	case leaf.CodecLZ4Raw:
		return appendLZ4(dst, src)
	case leaf.CodecLZ4Hadoop:
		return appendHadoopLZ4(dst, src)
	}
	s, err := z.stream(streamKey{codec, level})
	if err != nil {
		return nil, err
	}
	if e, ok := s.(*zstd.Encoder); ok {
		return e.EncodeAll(src, dst), nil // unlike a stream, this doesn't copy src
	}
	out := bytes.NewBuffer(dst)
	s.Reset(out)
	if _, err = s.Write(src); err == nil {
		err = s.Close()
	}
	return out.Bytes(), err
}

func appendLZ4(dst, src []byte) ([]byte, error) {
	dst, room := extend(dst, lz4.CompressBlockBound(len(src)))
	n, err := lz4.CompressBlock(src, room, nil)
	return dst[:len(dst)-len(room)+n], err
}

// hadoopBlockBytes keeps a compressed block within the 256 KiB that Hadoop's decompressor has by default.
const hadoopBlockBytes = 252 << 10

// appendHadoopLZ4 appends blocks that each have their size before and after compression in front.
//
// Arrow's reader in Rust, and so delta-rs, fails unless each block is smaller than all later ones together. So blocks
// are made from the end, and halved until they are small enough.
func appendHadoopLZ4(dst, src []byte) ([]byte, error) {
	var blocks [][]byte
	for later, n := 0, hadoopBlockBytes; len(src) > 0; {
		n = min(n, len(src))
		block, err := appendLZ4(make([]byte, 8), src[len(src)-n:])
		if err != nil {
			return nil, err
		}
		if later > 0 && len(block)-8 >= later {
			n /= 2
			continue
		}
		binary.BigEndian.PutUint32(block, uint32(n))
		binary.BigEndian.PutUint32(block[4:], uint32(len(block)-8))
		blocks = append(blocks, block)
		later += len(block)
		src = src[:len(src)-n]
		n = hadoopBlockBytes
	}
	for _, block := range slices.Backward(blocks) {
		dst = append(dst, block...)
	}
	return dst, nil
}
