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
