//go:build !amd64 || purego

package leaf

// unpackMany leaves all values to its caller.
func unpackMany([]uint32, []byte, uint) int { return 0 }
