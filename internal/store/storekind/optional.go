package storekind

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/logstore"
)

// SparkOverwrites asks s, or the store that it wraps, whether Delta on Spark may replace commits. Stores that don't
// know are safe, and so are those of catalogs.
func SparkOverwrites(s logstore.Store) bool {
	if ArbiterOf(s) != nil {
		return false
	}
	o, ok := find[logstore.Overwritable](s)
	return ok && o.SparkOverwrites()
}

// A Syncer is a Store in which a file may be visible before its name survives a power failure.
type Syncer interface {
	// SyncFolder makes the names of all files durable that are in a folder now.
	SyncFolder(ctx context.Context, dir string) error
}

// SyncFolder makes the names of all files in a folder durable, in any store. Stores that aren't a [Syncer], and don't
// wrap one, do so for each file before they show it.
func SyncFolder(ctx context.Context, s logstore.Store, dir string) error {
	if syncer, ok := find[Syncer](s); ok {
		return syncer.SyncFolder(ctx, dir)
	}
	return nil
}

// An Encrypter is a Store that encrypts files at rest.
type Encrypter interface {
	// Encryption describes how a file is encrypted. It fails if the store's settings ask for something else.
	Encryption(ctx context.Context, name string) (string, error)
}

// Encryption asks s, or the store that it wraps, how a file is encrypted. The error matches [errors.ErrUnsupported] if
// the store can't tell.
func Encryption(ctx context.Context, s logstore.Store, name string) (string, error) {
	if e, ok := find[Encrypter](s); ok {
		return e.Encryption(ctx, name)
	}
	return "", errors.ErrUnsupported
}

// A PartUpload is an [logstore.Upload] that sends a file in parts while it is being written, and holds each part in
// memory until the store has it.
type PartUpload interface {
	logstore.Upload
	// Held returns how many bytes of memory the upload uses now.
	Held() int
	// Limit sets how many bytes the upload may hold from now on. Write waits for the store instead of exceeding the
	// limit, but an upload can always hold two parts.
	Limit(bytes int64)
	// Unconditional promises that the upload won't end with CommitIfAbsent. Some stores then need fewer steps. Call it
	// before the first Write.
	Unconditional()
	// Abort is like Discard, but returns an error if parts of the file may remain in the store.
	Abort() error
}

// ResolverOf returns the resolver of the first [logstore.Linker] among s and the stores that it wraps, or nil if there
// is none.
func ResolverOf(s logstore.Store) func(name string) (string, error) {
	if l, ok := find[logstore.Linker](s); ok {
		return l.Resolver()
	}
	return nil
}
