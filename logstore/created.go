package logstore

import "context"

// Some writers replace commits instead of refusing to: Delta on Spark does so in local folders, and on S3 unless it
// uses conditional writes. It looks whether a version exists, and then writes it. The optional methods below help other
// writers to notice.

// An EntryCreator is a Store that returns what distinguishes a file that it has just created from any later one of that
// name.
type EntryCreator interface {
	// CreateEntry is like PutIfAbsent, and also returns what the store knows about the file without another request.
	// This is its ETag, or its size and time.
	CreateEntry(ctx context.Context, name string, data []byte) (Entry, error)
}

// CreateEntry creates a file in any store, as PutIfAbsent does. The entry is empty if the store isn't an
// [EntryCreator].
func CreateEntry(ctx context.Context, s Store, name string, data []byte) (Entry, error) {
	if c, ok := s.(EntryCreator); ok {
		return c.CreateEntry(ctx, name, data)
	}
	return Entry{}, s.PutIfAbsent(ctx, name, data)
}

// SparkOverwrites reports that Delta on Spark may replace a commit that another writer has just created: Hadoop's local
// file system renames over existing files.
func (l *Local) SparkOverwrites() bool { return true }

// An Overwritable is a Store that knows whether Delta on Spark may replace commits in it.
type Overwritable interface {
	// SparkOverwrites reports whether a log store of Delta on Spark may replace a commit that another writer has just
	// created.
	SparkOverwrites() bool
}
