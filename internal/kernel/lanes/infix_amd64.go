//go:build !purego

package lanes

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// markInfix sets the bits of the positions in a text at which an infix begins. The infix isn't empty, and the
// bitmap is.
func markInfix(starts []uint64, text, infix string) {
	words := (len(text) - len(infix) + 1) / 64
	if words <= 0 || !cpu.X86.HasAVX2 {
		markInfixFrom(starts, text, infix, 0)
		return
	}
	_ = starts[words-1]
	markInfixAVX2(&starts[0], words, unsafe.StringData(text), unsafe.StringData(infix), len(infix))
	markInfixFrom(starts, text, infix, 64*words)
}

// markInfixAVX2 overwrites one or more words. It reads 64*words+n-1 bytes of the text.
//
//go:noescape
func markInfixAVX2(starts *uint64, words int, text, infix *byte, n int)
