package base

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// A Store is the store of an open table.
type Store interface {
	logstore.Store
	io.Closer
}

// OpenStore opens the store of the table that the command line names. Symbolic links in the table may also lead to the
// folders in follow. The caller closes the store.
type OpenStore func(ctx context.Context, table string, follow []string) (Store, error)

// OpenLog opens the log of a table. The caller closes the store.
func (a *App) OpenLog(ctx context.Context, name string) (Store, *deltalog.Log, error) {
	var follow []string
	for _, root := range a.alsoRead {
		if dir, err := localpath.Of(root); err == nil {
			follow = append(follow, dir)
		}
	}
	store, err := a.open(ctx, name, follow)
	switch {
	case errors.Is(err, logstore.ErrNotFound):
		return nil, nil, fmt.Errorf("%s is not a table: %w", name, err)
	case err != nil:
		return nil, nil, fmt.Errorf("cannot open table %s: %w", name, err)
	}
	return store, deltalog.Open(store, a.logOptions()), nil
}

// Source returns where to read the files of an open table from: the table itself, also by absolute paths, and the
// folders in --also-read. They stay open until the command ends.
func (a *App) Source(ctx context.Context, dir string, table Store) (rows.Source, error) {
	s := rows.Source{Table: table, Limits: a.Limits.Limits}
	for i, uri := range append([]string{dir}, a.alsoRead...) {
		store := table
		if i > 0 {
			var err error
			if store, err = a.open(ctx, uri, nil); err != nil {
				return s, fmt.Errorf("--also-read %s: %w", uri, err)
			}
			a.stop = append(a.stop, store.Close)
		}
		if path, err := localpath.Of(uri); err == nil {
			if uri, err = filepath.Abs(path); err != nil {
				return s, err
			}
		}
		s.Roots = append(s.Roots, rows.Root{URI: uri, Store: store})
	}
	return s, nil
}
