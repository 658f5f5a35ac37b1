package logstore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"path"

	"github.com/deltaskip/deltaskip/internal/base/refusal"
)

// Walk implements [Walker].
func (l *Local) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		var refused error
		failed := func(name string, err error) error {
			switch {
			case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
			case refusal.Is(err):
				refused = cmp.Or(refused, l.wrap(name, err))
			default:
				return l.wrap(name, err)
			}
			return nil
		}
		stopped := false
		err := fs.WalkDir(l.root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil {
				err = ctx.Err()
			}
			switch {
			case err != nil:
				return failed(name, err)
			case d.IsDir():
				if name != "." && skip(name) {
					return fs.SkipDir
				}
				return nil
			case !d.Type().IsRegular():
				return nil
			}
			info, err := d.Info()
			if err != nil {
				return failed(name, err)
			}
			if stopped = !yield(entry(path.Clean(name), info), nil); stopped {
				return fs.SkipAll
			}
			return nil
		})
		if err := cmp.Or(err, refused); err != nil && !stopped {
			yield(Entry{}, err)
		}
	}
}
