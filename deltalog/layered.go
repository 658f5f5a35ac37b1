package deltalog

import (
	"iter"
	"maps"
)

// A layered map is one version of a large map that changes often. Versions share most of their entries. The zero value
// is an empty map.
type layered[K comparable, V any] struct {
	old, recent map[K]V // recent overrides old
}

func (m layered[K, V]) get(key K) (V, bool) {
	if v, ok := m.recent[key]; ok {
		return v, true
	}
	v, ok := m.old[key]
	return v, ok
}

func (m layered[K, V]) isEmpty() bool { return len(m.old)+len(m.recent) == 0 }

// next returns the next version. The caller may put entries into it until it shares it, and doesn't change m any more.
// next copies about as many entries as the square root of the map's size.
func (m layered[K, V]) next() layered[K, V] {
	switch n := len(m.recent); {
	case n*n <= len(m.old):
		recent := make(map[K]V, n+1)
		maps.Copy(recent, m.recent)
		return layered[K, V]{m.old, recent}
	case len(m.old) == 0:
		return layered[K, V]{m.recent, map[K]V{}}
	}
	old := make(map[K]V, len(m.old)+len(m.recent))
	maps.Copy(old, m.old)
	maps.Copy(old, m.recent)
	return layered[K, V]{old, map[K]V{}}
}

func (m layered[K, V]) put(key K, v V) { m.recent[key] = v }

// all yields the entries in any order.
func (m layered[K, V]) all() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for key, v := range m.recent {
			if !yield(key, v) {
				return
			}
		}
		for key, v := range m.old {
			if _, newer := m.recent[key]; !newer && !yield(key, v) {
				return
			}
		}
	}
}
