package leaf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/compress"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// encoders maps our codecs to Arrow's encoders.
func encoders(t *testing.T) map[Codec]func([]byte) []byte {
	t.Helper()
	ways := map[Codec]func([]byte) []byte{}
	for c, theirs := range map[Codec]compress.Compression{
		CodecUncompressed: compress.Codecs.Uncompressed, CodecSnappy: compress.Codecs.Snappy, CodecGzip: compress.Codecs.Gzip,
		CodecBrotli: compress.Codecs.Brotli, CodecZstd: compress.Codecs.Zstd, CodecLZ4Raw: compress.Codecs.Lz4Raw,
	} {
		enc, err := compress.GetCodec(theirs)
		if err != nil {
			t.Fatal(err)
		}
		ways[c] = func(plain []byte) []byte { return enc.Encode(nil, plain) }
	}
	ways[CodecLZ4Hadoop] = func(plain []byte) []byte { return frameLZ4(plain, ways[CodecLZ4Raw]) }
	return ways
}

// frameLZ4 writes two blocks in Hadoop's framing. One has a single chunk. The other has several, as Hadoop writes for
// data larger than its buffer.
func frameLZ4(plain []byte, encode func([]byte) []byte) (framed []byte) {
	for _, block := range [][]byte{plain[:len(plain)/3], plain[len(plain)/3:]} {
		framed = binary.BigEndian.AppendUint32(framed, uint32(len(block)))
		for chunk := range slices.Chunk(block, len(plain)/2) {
			packed := encode(chunk)
			framed = binary.BigEndian.AppendUint32(framed, uint32(len(packed)))
			framed = append(framed, packed...)
		}
	}
	return framed
}

func TestDecompress(t *testing.T) {
	plain := bytes.Repeat([]byte("some text that repeats "), 1000)
	for c, encode := range encoders(t) {
		packed := encode(plain)
		got := make([]byte, len(plain))
		if err := c.decompress(got, packed); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("codec %d: %v", c, err)
		}
		for _, size := range []int{0, 1, len(plain) - 1, len(plain) + 1, 2 * len(plain)} {
			if err := c.decompress(make([]byte, size), packed); !errors.Is(err, ErrCorrupt) {
				t.Errorf("codec %d: %d bytes for %d: %v", c, size, len(plain), err)
			}
		}
		if c == CodecUncompressed {
			continue
		}
		for cut := range packed {
			if err := c.decompress(got, packed[:cut]); !errors.Is(err, ErrCorrupt) && !bytes.Equal(got, plain) {
				t.Errorf("codec %d: cut at %d of %d: %v", c, cut, len(packed), err)
			}
		}
	}
}

// TestDecompressBomb decompresses 256 MiB into 1 KiB with every codec. Invariant 1.
func TestDecompressBomb(t *testing.T) {
	bomb := make([]byte, allcases.Share(64, 256)<<20)
	dst := make([]byte, 1<<10)
	for c, encode := range encoders(t) {
		if c == CodecUncompressed || c == CodecBrotli && !allcases.Wanted() { // Arrow takes seconds to compress it
			continue
		}
		packed := encode(bomb)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := c.decompress(dst, packed)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("codec %d: %v", c, err)
		}
		if n := after.TotalAlloc - before.TotalAlloc; n > 32<<20 {
			t.Errorf("codec %d allocated %d MiB", c, n>>20)
		}
	}
}
