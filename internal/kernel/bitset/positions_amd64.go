//go:build !purego

package bitset

import "golang.org/x/sys/cpu"

// bytePositions has the positions of the bits that are set in each byte.
var bytePositions = func() (table [256][8]uint8) {
	for value := range table {
		n := 0
		for position := range EachBit(uint64(value)) {
			table[value][n] = uint8(position)
			n++
		}
	}
	return table
}()

// writePositions writes the result of [AppendPositions] for a bitmap that isn't empty. dst must have spareSlots more.
func writePositions(dst []int64, b []uint64, first int64) {
	if cpu.X86.HasAVX2 && cpu.X86.HasPOPCNT {
		positionsAVX2(&dst[0], &b[0], len(b), first, &bytePositions)
	} else {
		writePositionsOneByOne(dst, b, first)
	}
}

//go:noescape
func positionsAVX2(dst *int64, words *uint64, n int, first int64, table *[256][8]uint8)
