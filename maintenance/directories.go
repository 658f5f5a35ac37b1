package maintenance

import (
	"context"
	"maps"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/logstore"
)

// directories is a set of directories of the table that may be empty. None of them is behind a symbolic link.
type directories map[string]bool

// directoriesOf returns the directories that contain some files.
func directoriesOf(files []logstore.Entry) directories {
	dirs := directories{}
	for _, e := range files {
		dirs[path.Dir(e.Name)] = true
	}
	return dirs
}

// removeEmpty removes the empty directories of a local table, and the parents that this empties. The name of a
// partition's directory contains its value, which must not outlast the rows.
func (dirs directories) removeEmpty(ctx context.Context, store logstore.Store) {
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		for dir != "." && logstore.RemoveEmptyDir(ctx, store, dir) {
			dir = path.Dir(dir)
		}
	}
}
