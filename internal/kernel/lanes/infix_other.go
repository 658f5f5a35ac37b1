//go:build !amd64 || purego

package lanes

func markInfix(starts []uint64, text, infix string) { markInfixFrom(starts, text, infix, 0) }
