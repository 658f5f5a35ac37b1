package javamath

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"testing"
)

// arguments generates doubles in a way that testdata/Sums.java repeats.
type arguments struct{ state uint64 }

func (a *arguments) bits() uint64 {
	a.state = a.state*6364136223846793005 + 1442695040888963407
	return a.state ^ a.state>>29
}

var edges = []float64{
	0, math.Copysign(0, -1), 1, -1, 2, -2, 0.5, -0.5, 3, -3, 10, 1e22, math.Inf(1), math.Inf(-1), math.NaN(),
	math.MaxFloat64, -math.MaxFloat64, 0x1p-1074, 0x1p-1022, 1024, -1074, -1075, 0x1p31, 0x1p53, 0x1p-28,
	0x1.62e42fefa39efp9, -0x1.74910d52d3051p9, 0x1.62e42p-2, 0x1.0a2b2p0, 0x1.6a09cp0, 0x1.6147ap0, 0x1.6b851p0,
	0x1.3988ep0, 0x1.bb67ap0,
}

func (a *arguments) next() float64 {
	kind := a.bits() >> 61
	edge := edges[a.bits()>>33%uint64(len(edges))]
	signed := int64(a.bits())
	near := signed >> (20 + a.bits()>>33%44)
	switch kind {
	case 0:
		return math.Float64frombits(uint64(signed))
	case 1:
		return edge
	case 2:
		return math.Float64frombits(math.Float64bits(edge) + uint64(near))
	case 3:
		return math.Float64frombits(math.Float64bits(1) + uint64(near))
	case 4:
		return float64(near)
	case 5:
		return float64(signed>>11) / (1 << 52) * 750
	case 6:
		return float64(signed>>50) / 100
	}
	return float64(signed>>11) / (1 << 50)
}

// TestResultsAreJavas compares checksums of a million results each with those that testdata/Sums.java prints.
func TestResultsAreJavas(t *testing.T) {
	for name, tt := range map[string]struct {
		f    func(a *arguments) float64
		want uint32
	}{
		"exp":   {func(a *arguments) float64 { return Exp(a.next()) }, 0xfcc3b5d7},
		"log":   {func(a *arguments) float64 { return Log(a.next()) }, 0x3f148589},
		"log2":  {func(a *arguments) float64 { return Log2(a.next()) }, 0x07235a2d},
		"log10": {func(a *arguments) float64 { return Log10(a.next()) }, 0xd8bda60d},
		"pow":   {func(a *arguments) float64 { return Pow(a.next(), a.next()) }, 0x48982565},
	} {
		a := &arguments{}
		sum := crc32.NewIEEE()
		var bytes [8]byte
		for range 1_000_000 {
			result := tt.f(a)
			if math.IsNaN(result) {
				result = math.Float64frombits(0x7ff8 << 48) // Java's NaN
			}
			binary.BigEndian.PutUint64(bytes[:], math.Float64bits(result))
			sum.Write(bytes[:])
		}
		if got := sum.Sum32(); got != tt.want {
			t.Errorf("%s has the checksum %#x, want %#x", name, got, tt.want)
		}
	}
}
