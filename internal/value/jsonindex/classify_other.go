//go:build !(amd64 || arm64) || purego

package jsonindex

func classifyBlocks(dst []block, text []byte, wanted classes) (ascii bool) {
	return classifyWords(dst, text, wanted)
}
