//go:build !amd64 || purego

package csvscan

const hasVectors = false

var delimitersInVectors = delimitersInWords
