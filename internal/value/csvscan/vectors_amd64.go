//go:build !purego

package csvscan

import "golang.org/x/sys/cpu"

var hasVectors = cpu.X86.HasAVX2 && cpu.X86.HasBMI1

//go:noescape
func delimitersInVectors(dst []int, text []byte, from int, delimiter byte) (n, stop int)
