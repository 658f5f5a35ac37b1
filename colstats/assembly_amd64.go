//go:build !purego

package colstats

import "golang.org/x/sys/cpu"

// assembly reports whether the processor has the instructions that the assembly code uses. Tests set it to false.
var assembly = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// shaped reports whether texts are compared with [shapes]. Tests set it to false.
var shaped = assembly

// compare64 compares two arrays of 64 numbers. It marks where a is less than b, and where it is greater.
//
//go:noescape
func compare64(a, b *int64) (less, greater uint64)

// matchShape compares the start of s with a tree of [shapes], and checks its scalars. It returns the index of the shape
// and the length of the text, or -1 if there is no such shape. Strings with escapes and very long numbers never match.
// It stores the ends of the marked separators in marks. ascii is false if a string may have other bytes, which haven't
// been checked.
//
// It reads up to [overread] bytes after s. The result is only valid if end is within s.
//
//go:noescape
func matchShape(s []byte, root *separator, marks *int32) (shape, end int, ascii bool)

// passSeparator does one step of [matchShape] for a set of texts of a convoy: it moves each past a separator and its
// scalar. It returns the texts that don't match, which stay where they are. The texts have plain quotes, so their
// strings may have the usual escapes: \", \\ and \n.
//
//go:noescape
func passSeparator(all *convoy, p *separator, texts uint64) (others uint64, ascii bool)

// These are [unordered] for 64 pairs.

//go:noescape
func unorderedInt64(least, greatest *int64) uint64

//go:noescape
func unorderedInt32(least, greatest *int32) uint64

//go:noescape
func unorderedFloat64(least, greatest *float64) uint64

//go:noescape
func unorderedFloat32(least, greatest *float32) uint64

// packIndexes is [renumber] for the entries first, first+1 and so on. It reports whether no index is above last.
//
//go:noescape
func packIndexes(codes *[64]uint16, indexes *[64]int32, first, last int32) (valid bool)

// prefixedKeys is [prefixWords.keys] for one or more texts, and a prefix of skip bytes, at most vectorBytes.
//
//go:noescape
func prefixedKeys(dst []int64, offsets *int32, data []byte, prefix *uint64, skip int) int
