// Package caching connects the readers of a table with the disk cache that its store may have (package diskcache).
//
// A cache may spare requests, but it is never evidence. So it serves a file only under an entry that the store has just
// given, or that the reader brings from its own listing. Readers say so in their contexts, which pass any wrapper:
//
//	plain context   the cache asks the store for the entry, or for the file
//	Listed          the reader wants the file as it was listed, which takes no request
//
// Code that verifies, repairs or deletes gets an [Uncached] store, usually within a log. All its bytes then come from
// the store, whichever context it passes.
//
// The cache can't tell a damaged response from a good one. A reader that can calls [Forget].
package caching

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Handle marks the store that embeds it as a cache. It adds nothing to that store's API.
type Handle struct {
	limit  int64
	forget func(logstore.Entry)
}

// NewHandle returns the handle of a cache that may hold some bytes. forget drops the cached parts of a file.
func NewHandle(limit int64, forget func(logstore.Entry)) Handle { return Handle{limit, forget} }

func (h Handle) cacheHandle() Handle { return h }

// handles yields the caches among s and the stores that it wraps.
func handles(s logstore.Store) iter.Seq[Handle] {
	return func(yield func(Handle) bool) {
		for s != nil {
			if cache, ok := s.(interface{ cacheHandle() Handle }); ok && !yield(cache.cacheHandle()) {
				return
			}
			wrapper, ok := s.(logstore.Wrapper)
			if !ok {
				return
			}
			s = wrapper.Unwrap()
		}
	}
}

// Limit returns how many bytes the cache of a store may hold, or 0 if the store has none.
func Limit(s logstore.Store) int64 {
	for h := range handles(s) {
		return h.limit
	}
	return 0
}

// Serves reports whether reads of a store may come from a cache.
func Serves(s logstore.Store) bool { return Limit(s) > 0 && !IsUncached(s) }

// Forget drops files from the caches of a store, because their bytes may be wrong. s may be nil.
func Forget(s logstore.Store, files ...logstore.Entry) {
	for h := range handles(s) {
		for _, e := range files {
			h.forget(e)
		}
	}
}

type listedKey struct{ host.Private }

// Listed returns a context for reading files that the caller has listed. They must be sorted by name. A cache may
// return what they held then, so don't pass the context to code that asks whether a file has changed. A commit that
// a late write has replaced since then counts as missing, with or without a cache.
func Listed(ctx context.Context, files ...logstore.Entry) context.Context {
	return context.WithValue(ctx, listedKey{}, files)
}

// ListedEntry returns the entry that [Listed] has for a name.
func ListedEntry(ctx context.Context, name string) (logstore.Entry, bool) {
	files, _ := ctx.Value(listedKey{}).([]logstore.Entry)
	byName := func(e logstore.Entry, name string) int { return strings.Compare(e.Name, name) }
	if i, ok := slices.BinarySearchFunc(files, name, byName); ok {
		return files[i], true
	}
	return logstore.Entry{}, false
}
