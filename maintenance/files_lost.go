package maintenance

import (
	"context"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/logstore"
)

// An unremoved follows the commits before a checkpoint. It has the files that they have added, and not removed since.
// If the checkpoint lacks such a file, it has lost the file. This needs no checksum file.
type unremoved struct {
	matters func(name string) bool // chooses the files that the checkpoint lacks
	files   map[string]addedFile   // by path
	next    int64                  // the version that continues the commits so far
}

type addedFile struct {
	version int64
	names   []string // those that matter, among the data file and its deletion vector
}

func newUnremoved(matters func(name string) bool) *unremoved {
	return &unremoved{matters: matters, files: map[string]addedFile{}}
}

// follow moves on to a later commit. It goes by paths alone, because Trino removes a file without naming its deletion
// vector.
func (u *unremoved) follow(c *deltalog.Commit) error {
	if c.Version != u.next { // a missing commit may have removed them
		clear(u.files)
	}
	u.next = c.Version + 1
	for _, r := range c.Removes {
		delete(u.files, logpath.Canonical(r.Path))
	}
	for a, err := range c.Adds() {
		if err != nil {
			return err
		}
		u.add(c.Version, a.Path, a.DeletionVector)
	}
	return nil
}

// followCheckpoint moves on to a checkpoint. A damaged or deleted one shows only some files, or none.
func (u *unremoved) followCheckpoint(ctx context.Context, store logstore.Store, c *listedCheckpoint) error {
	if u.next != c.version+1 {
		clear(u.files)
	}
	u.next = c.version + 1
	err := visitCheckpoint(ctx, store, c.names, func(r record) error {
		u.add(c.version, r.path, r.vector)
		return nil
	})
	if isDamage(err) || errors.Is(err, logstore.ErrNotFound) {
		return nil
	}
	return err
}

func (u *unremoved) add(version int64, path string, vector *action.DeletionVector) {
	key := logpath.Canonical(path)
	delete(u.files, key)
	for _, name := range namedBy(path, vector) {
		if u.matters(name) {
			u.files[key] = addedFile{version, append(u.files[key].names, name)}
		}
	}
}

// names returns the sorted names of the files.
func (u *unremoved) names() []string {
	var names []string
	for _, f := range u.files {
		names = append(names, f.names...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// settled returns the version up to which the commits have added none of the files.
func (u *unremoved) settled() int64 {
	first := u.next
	for _, f := range u.files {
		first = min(first, f.version)
	}
	return first - 1
}

// keepLost keeps and reports files that a checkpoint has lost.
func (g *garbage) keepLost(names []string) {
	if len(names) == 0 {
		return
	}
	for _, name := range names {
		g.needed.put(name)
	}
	g.found.warn("a checkpoint lacks files that commits have added and none has removed (%s, %d in all). Readers miss "+
		"their rows, or see deleted rows if they are deletion vectors. The vacuum keeps the files. To repair the "+
		"table, move the checkpoints that lack them out of the log. To accept it as it reads now, delete these "+
		"files", names[0], len(names))
}
