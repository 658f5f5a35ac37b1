package logstore

import "context"

// IsRemote reports whether requests to s should be planned as round trips over a network.
//
// Deprecated: Use [IsLocal], which is the opposite unless a wrapper of a folder is a [TailOpener].
func IsRemote(s Store) bool {
	_, opensTails := find[TailOpener](s)
	return opensTails || !IsLocal(s)
}

// ProbeThen is like [Probe]. If the store passes, it calls then while the file is being deleted.
//
// Deprecated: Use [Probe].
func ProbeThen(ctx context.Context, s Store, dir string, then func()) error {
	return probeThen(ctx, s, dir, then)
}

// RemoveEmptyDir removes an empty directory from the [Local] that s is or wraps, and reports whether it did.
//
// Deprecated: Use maintenance.Vacuum, which removes the directories that it empties.
func RemoveEmptyDir(ctx context.Context, s Store, dir string) (removed bool) {
	return removeEmptyDir(ctx, s, dir)
}
