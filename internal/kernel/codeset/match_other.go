//go:build !amd64 || purego

package codeset

func matchFast[T Code](*Set, []uint64, []T) (words int) { return 0 }
