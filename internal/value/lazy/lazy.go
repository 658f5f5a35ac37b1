// Package lazy compiles regular expressions when they are first used. A process needs few of its patterns, and
// compiling them all would take a quarter of a short command's time.
package lazy

import (
	"regexp"
	"slices"
	"sync"
)

// patterns needs no lock, because Go initializes one package at a time.
var patterns []string

// Regexp returns a function that compiles a pattern on its first call. Use it only to initialize package variables.
func Regexp(pattern string) func() *regexp.Regexp {
	patterns = append(patterns, pattern)
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Patterns returns the patterns of all linked packages. A test compiles them, because a wrong one would panic only when
// it is used.
func Patterns() []string { return slices.Clone(patterns) }
