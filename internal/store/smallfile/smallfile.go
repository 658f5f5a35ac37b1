// Package smallfile opens files that are usually small, such as those of deletion vectors.
package smallfile

import (
	"context"

	"github.com/deltaskip/deltaskip/logstore"
)

// maxBytes is the size up to which a file arrives with the request that opens it. For a larger file, that many bytes
// are wasted, which takes far less time than a round trip.
const maxBytes = 64 << 10

// Open is like the method Open of a store. But if the store is remote, reading a small file takes no further request.
func Open(ctx context.Context, store logstore.Store, name string) (logstore.File, error) {
	remote, ok := store.(logstore.TailOpener)
	if !ok {
		return store.Open(ctx, name)
	}
	f, tail, err := remote.OpenTail(ctx, name, maxBytes)
	if err != nil || int64(len(tail)) < f.Size() {
		return f, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return logstore.NewFile(ctx, f.Entry(), tail), nil
}

// OpenSized is like [Open] if a file is expected to be small, and otherwise wastes no bytes. size may be wrong, and is
// 0 if it is unknown.
func OpenSized(ctx context.Context, store logstore.Store, name string, size int64) (logstore.File, error) {
	if size <= 0 || size > maxBytes {
		return store.Open(ctx, name)
	}
	return Open(ctx, store, name)
}
