//go:build assert

package colstats

// asserting makes wrong reference counts panic. Arrow checks its own with the same build tag.
const asserting = true
