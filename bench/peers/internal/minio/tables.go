package minio

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/cloud/s3store"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Store is the store of a table.
type Store interface {
	logstore.Store
	io.Closer
}

// Open opens a table's folder, or its [URL].
func Open(ctx context.Context, location string) (Store, error) {
	if strings.HasPrefix(location, "s3://") {
		return s3store.Open(ctx, location, s3store.Options{})
	}
	return logstore.OpenLocal(location)
}

// Upload copies those files of a folder to a table in the server that wanted accepts, and that the table lacks.
func (s *Server) Upload(ctx context.Context, dir, table string, wanted func(name string) bool) error {
	store, err := s3store.Open(ctx, URL(s.Address, table), s3store.Options{})
	if err != nil {
		return err
	}
	defer store.Close()
	upload := func(name string) error {
		if _, _, err := store.OpenTail(ctx, name, 1); !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		return store.Put(ctx, name, data)
	}
	var uploads errgroup.Group
	uploads.SetLimit(4)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && wanted(name) {
			uploads.Go(func() error { return upload(name) })
		}
		return err
	})
	return errors.Join(err, uploads.Wait())
}
