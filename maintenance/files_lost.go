package maintenance

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// An unremoved follows the commits before a checkpoint. It has the files that they have added, and not removed since.
// If the checkpoint lacks such a file, it has lost the file. This needs no checksum file, and no further request.
type unremoved struct {
	matters func(name string) bool // chooses the files that the checkpoint lacks
	files   map[string][]string    // by data file: the names that matter among it and its deletion vector
	next    int64                  // the version that continues the commits so far
}

func newUnremoved(matters func(name string) bool) *unremoved {
	return &unremoved{matters: matters, files: map[string][]string{}}
}

// follow moves on to a later commit. It goes by paths alone, because Trino removes a file without naming its deletion
// vector.
func (u *unremoved) follow(c *deltalog.Commit) error {
	if c.Version != u.next { // a missing commit may have removed them
		clear(u.files)
	}
	u.next = c.Version + 1
	for _, r := range c.Removes {
		delete(u.files, action.CanonicalPath(r.Path))
	}
	for a, err := range c.Adds() {
		if err != nil {
			return err
		}
		key := action.CanonicalPath(a.Path)
		delete(u.files, key)
		for _, name := range namedBy(a.Path, a.DeletionVector) {
			if u.matters(name) {
				u.files[key] = append(u.files[key], name)
			}
		}
	}
	return nil
}

// names returns the sorted names of the files.
func (u *unremoved) names() []string {
	var names []string
	for _, some := range u.files {
		names = append(names, some...)
	}
	slices.Sort(names)
	return slices.Compact(names)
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
		"their rows, and the vacuum keeps them until the log is cleaned. To get the rows back, move the checkpoints "+
		"that lack them out of the log. To give the rows up, delete these files", names[0], len(names))
}
