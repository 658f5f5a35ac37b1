// Package storekind tells what kind of store a table is in: how requests to it should be planned, and what our own
// stores can do beyond [logstore.Store]. It looks through the store's wrappers.
package storekind

import "github.com/deltaskip/deltaskip/logstore"

// IsRemote reports whether requests to s should be planned as round trips over a network. That holds for every store
// but a local folder and its wrappers. A wrapper that is a [logstore.TailOpener] makes a folder remote, too.
func IsRemote(s logstore.Store) bool {
	_, opensTails := find[logstore.TailOpener](s)
	return opensTails || !logstore.IsLocal(s)
}

// ListsWholeLog reports whether a store says that its listings can't start at a name.
func ListsWholeLog(s logstore.Store) bool {
	lister, ok := find[interface{ ListsWholeLog() bool }](s)
	return ok && lister.ListsWholeLog()
}

// find returns the first of s and the stores that it wraps that has an optional interface.
func find[T any](s logstore.Store) (T, bool) {
	found, ok := s.(T)
	if w, wraps := s.(logstore.Wrapper); wraps && !ok {
		return find[T](w.Unwrap())
	}
	return found, ok
}
