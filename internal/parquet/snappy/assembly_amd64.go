//go:build !purego

package snappy

import "golang.org/x/sys/cpu"

// assembly reports whether this machine supports the instructions that the assembly uses. Tests clear it.
var assembly = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// elements decodes elements from src[s:] to dst[d:]. It stops before a rare kind of element, and close to the end of
// dst or src. It returns the indexes after the last element in both. It may write past that index, but never past the
// end of dst.
//
//go:noescape
func elements(dst, src []byte, tags *tagTable, d, s int) (dNext, sNext int)

// inTurns is like elements, for all lanes. It returns the lane whose next element is of a rare kind, or -1 if one is
// close to its end.
//
//go:noescape
func inTurns(all *lanes, tags *tagTable) (stopped int)
