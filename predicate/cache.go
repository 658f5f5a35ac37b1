package predicate

import (
	"maps"
	"strings"
	"sync/atomic"
)

// A cache keeps parsed patterns. Most patterns are constant, so all workers use them again for every row. Readers
// therefore take no lock, and a writer replaces the whole map. If two write at once, one pattern is parsed again later.
type cache[T any] struct {
	parse func(string) (T, error)
	known atomic.Pointer[map[string]T]
}

const maxCached = 256

func (c *cache[T]) get(text string) (T, error) {
	var known map[string]T
	if p := c.known.Load(); p != nil {
		known = *p
	}
	if parsed, ok := known[text]; ok {
		return parsed, nil
	}
	text = strings.Clone(text) // it may point into a batch of rows
	parsed, err := c.parse(text)
	if err != nil {
		return parsed, err
	}
	more := map[string]T{text: parsed}
	if len(known) < maxCached {
		maps.Copy(more, known)
	}
	c.known.Store(&more)
	return parsed, nil
}
