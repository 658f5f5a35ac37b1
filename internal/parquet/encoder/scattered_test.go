package encoder

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/klauspost/compress/zstd"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// scatteredColumns returns columns of random integers: of 12, 17, 30 and 40 bits with other bits above them, some with
// NULLs, and of 31 bits in an int32.
func scatteredColumns(g generator, n int) (fields []arrow.Field, columns []arrow.Array) {
	noise := array.NewInt32Builder(memory.DefaultAllocator)
	for range n {
		noise.Append(g.Int32())
	}
	columns = append(columns, noise.NewArray())
	for _, bits := range []int{12, 17, 30, 40} {
		b, high, nulls := array.NewInt64Builder(memory.DefaultAllocator), oneOf[int64](g, 0, -1, 77), oneOf(g, 0, 0.01)
		for range n {
			if g.Float64() < nulls {
				b.AppendNull()
			} else {
				b.Append(high<<bits | g.Int64N(1<<bits))
			}
		}
		columns = append(columns, b.NewArray())
	}
	for i, a := range columns {
		fields = append(fields, arrow.Field{Name: fmt.Sprint("c", i), Type: a.DataType(), Nullable: true})
	}
	return fields, columns
}

// Invariant 1.
func TestScatteredIntegersAreReadBack(t *testing.T) {
	for _, n := range []int{strideValues + 50, 12_290, 12_291, 40_000} {
		fields, columns := scatteredColumns(newGenerator(n), n)
		o := Options{Column: Column{Codec: leaf.CodecZstd, Dictionary: NoDictionary}, PagesV2: n%2 == 1}
		data, _ := encode(t, fields, o, columns)
		checkValues(t, data, fields, columns)
		if len(data) > 18*n+1000 {
			t.Errorf("%d rows of 18 varying bytes take %d bytes", n, len(data))
		}
	}
}

// FuzzFrames has the library decode our frames. A page has any bytes as its levels, and then integers that differ in
// the bits of a mask. Few bits give Huffman codes, and many give raw literals.
func FuzzFrames(f *testing.F) {
	for i, count := range []uint16{0, 1, 127, 12_289, 12_290, 40_000} {
		f.Add([]byte("levels"), uint16(i*i*1000), count, uint8(i), ^uint64(0))
		f.Add([]byte{}, uint16(0), count, uint8(i+1), uint64(0x0f03ff01))
		f.Add([]byte{0}, uint16(9), count, uint8(i+2), uint64(0))
	}
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		f.Fatal(err)
	}
	defer decoder.Close()
	shapes := []scattered{{width: 4, varying: 4}}
	for varying := 2; varying <= 8-minCopyBytes; varying++ {
		shapes = append(shapes, scattered{width: 8, varying: varying})
	}
	f.Fuzz(func(t *testing.T, levels []byte, repeats, count uint16, shape uint8, mask uint64) {
		const maxLevelBytes = 256 << 10
		page := bytes.Repeat(levels, min(int(repeats), maxLevelBytes/(len(levels)+1)))
		s := shapes[int(shape)%len(shapes)]
		s.count = int(count) + 1
		mask &= 1<<(8*s.varying) - 1
		g := newGenerator(s.count)
		shared := g.Uint64()
		for range s.count {
			page = binary.LittleEndian.AppendUint64(page, shared^g.Uint64()&mask)[:len(page)+s.width]
		}
		var z compressor
		for range 2 { // the second frame reuses the compressor's state
			frame := z.appendFrame(nil, bytes.Clone(page), s)
			if got, err := decoder.DecodeAll(frame, nil); err != nil || !bytes.Equal(got, page) {
				t.Fatalf("%+v: the frame isn't decoded to its page: %v", s, err)
			}
		}
	})
}

// With a level of its own, a column is left to the library.
func BenchmarkScattered(b *testing.B) {
	fields, columns := scatteredColumns(newGenerator(1), 200_000)
	for name, level := range map[string]*int{"ours": nil, "library": new(1)} {
		b.Run("frames="+name, func(b *testing.B) {
			o := Options{Column: Column{Codec: leaf.CodecZstd, Level: level, Dictionary: NoDictionary}}
			cputime.Report(b)
			for b.Loop() {
				encode(b, fields, o, columns)
			}
		})
	}
}
