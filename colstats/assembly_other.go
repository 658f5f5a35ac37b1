//go:build !amd64 || purego

package colstats

var assembly, shaped = false, false

func matchShape(s []byte, root *separator, marks *int32) (shape, end int, ascii bool) {
	panic("colstats: no assembly")
}

func compare64(a, b *int64) (less, greater uint64) { panic("colstats: no assembly") }

func passSeparator(all *convoy, p *separator, texts uint64) (others uint64, ascii bool) {
	panic("colstats: no assembly")
}

func unorderedInt64(least, greatest *int64) uint64 { panic("colstats: no assembly") }

func unorderedInt32(least, greatest *int32) uint64 { panic("colstats: no assembly") }

func unorderedFloat64(least, greatest *float64) uint64 { panic("colstats: no assembly") }

func unorderedFloat32(least, greatest *float32) uint64 { panic("colstats: no assembly") }

func packIndexes(codes *[64]uint16, indexes *[64]int32, first, last int32) (valid bool) {
	panic("colstats: no assembly")
}

func prefixedKeys(dst []int64, offsets *int32, data []byte, prefix *uint64, skip int) int {
	panic("colstats: no assembly")
}
