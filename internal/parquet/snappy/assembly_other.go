//go:build !amd64 || purego

package snappy

var assembly = false

func elements(dst, src []byte, tags *tagTable, d, s int) (dNext, sNext int) {
	panic("snappy: no assembly")
}

func inTurns(all *lanes, tags *tagTable) (stopped int) { panic("snappy: no assembly") }
