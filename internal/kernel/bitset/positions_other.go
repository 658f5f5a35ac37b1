//go:build !amd64 || purego

package bitset

func writePositions(dst []int64, b []uint64, first int64) { writePositionsOneByOne(dst, b, first) }
