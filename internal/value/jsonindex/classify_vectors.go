//go:build (amd64 || arm64) && !purego

package jsonindex

import (
	"runtime"

	"golang.org/x/sys/cpu"
)

// hasVectors reports whether the processor can run classifyVectors. Go requires NEON on arm64.
var hasVectors = cpu.X86.HasAVX2 || runtime.GOARCH == "arm64"

// prefetchBytes is how far ahead the assembly prefetches. Texts follow each other in a page or a commit, so the next
// one arrives in the cache while this one is checked. A prefetch never faults.
//
//lint:ignore U1000 only the assembly uses it
const prefetchBytes = 4096

// classifyBlocks does what [classifyWords] does, in the fastest way that the processor has.
func classifyBlocks(dst []block, text []byte, wanted classes) (ascii bool) {
	if hasVectors {
		return classifyVectors(dst, text[:len(dst)*blockBytes], wanted)
	}
	return classifyWords(dst, text, wanted)
}

//go:noescape
func classifyVectors(dst []block, text []byte, wanted classes) (ascii bool)
