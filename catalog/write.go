package catalog

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// OpenTail implements [logstore.TailOpener].
func (s *Store) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if _, ok := versionOf(name); !ok {
		return logstore.OpenTail(ctx, s.storage, name, n)
	}
	f, err := s.Open(ctx, name)
	return f, nil, err
}

// Encryption implements [storekind.Encrypter].
func (s *Store) Encryption(ctx context.Context, name string) (string, error) {
	return storekind.Encryption(ctx, s.storage, name)
}

// PutIfAbsent implements [logstore.Store]. For a commit file, it proposes the commit to the catalog, and returns once
// the catalog has accepted it.
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if version, ok := versionOf(name); ok {
		return s.commit(ctx, version, data)
	}
	return s.storage.PutIfAbsent(ctx, name, data)
}

// Put implements [logstore.Store]. It never replaces a commit.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	if err := spareCommits(name); err != nil {
		return err
	}
	return s.storage.Put(ctx, name, data)
}

// Create implements [logstore.Creator]. The file is streamed if the table's folder can stream. Commits are kept in
// memory, because only PutIfAbsent may write them.
func (s *Store) Create(ctx context.Context, name string) (logstore.Upload, error) {
	c, streams := s.storage.(logstore.Creator)
	if _, isCommit := versionOf(name); isCommit || !streams {
		return sink.InMemory(ctx, s, name)
	}
	return c.Create(ctx, name)
}

// Delete implements [logstore.Store]. It never deletes a commit: cleaning the log is up to the catalog.
func (s *Store) Delete(ctx context.Context, name string) error {
	if err := spareCommits(name); err != nil {
		return err
	}
	return s.storage.Delete(ctx, name)
}

// spareCommits returns an error if a file is a commit.
func spareCommits(name string) error {
	if _, ok := versionOf(name); ok {
		return fmt.Errorf("catalog: %s is a commit, and only the catalog may replace or delete it: %w",
			name, deltalog.ErrCatalogManaged)
	}
	return nil
}
