package logstore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"slices"

	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

// Walk implements [Walker].
func (l *Local) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		w := &walk{store: l, skip: skip, yield: yield}
		err := w.folder(ctx, l.root, ".", ".")
		if err := cmp.Or(err, w.refused); err != nil && !w.stopped {
			yield(Entry{}, err)
		}
	}
}

// A walk visits the files of a local store. It holds only the names of a folder's files. [fs.WalkDir] would also hold
// the status of each, which takes several times the memory.
type walk struct {
	store *Local
	skip  func(dir string) bool
	yield func(Entry, error) bool

	refused error // the first refusal, which is reported after all other files
	stopped bool  // by yield
}

// folder visits the folder base in parent. dir is its name in the store.
func (w *walk) folder(ctx context.Context, parent *os.Root, base, dir string) error {
	if err := ctx.Err(); err != nil {
		return w.failed(dir, err)
	}
	folder, err := parent.OpenRoot(base)
	if err != nil {
		return w.failed(dir, err)
	}
	defer folder.Close()
	names, err := namesIn(folder)
	if err != nil {
		return w.failed(dir, err)
	}
	slices.Sort(names)
	for _, base := range names {
		name := base
		if dir != "." {
			name = dir + "/" + base
		}
		if err := w.visit(ctx, folder, base, name); err != nil || w.stopped {
			return err
		}
	}
	return nil
}

// visit visits the file or folder base in parent. name is its name in the store.
func (w *walk) visit(ctx context.Context, parent *os.Root, base, name string) error {
	if err := ctx.Err(); err != nil {
		return w.failed(name, err)
	}
	info, err := pastDeletion(func() (fs.FileInfo, error) { return parent.Lstat(base) })
	switch {
	case err != nil:
		return w.failed(name, err)
	case info.Mode().IsRegular():
		w.stopped = !w.yield(entry(name, info), nil)
	case info.IsDir() && !w.skip(name):
		return w.folder(ctx, parent, base, name)
	}
	return nil
}

// failed returns an error that ends the walk, or nil if the walk can go on without a file or folder.
func (w *walk) failed(name string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
	case refusal.Is(err):
		w.refused = cmp.Or(w.refused, w.store.wrap(name, err))
	default:
		return w.store.wrap(name, err)
	}
	return nil
}
