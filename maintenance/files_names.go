package maintenance

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/url"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// fileNames is a set of files in the table's folder. It holds hashes: if two names have the same one, a file is kept
// that could be deleted.
type fileNames struct {
	seed   maphash.Seed
	hashes map[uint64]bool // true if the file is expected, and hasn't been seen yet
	unseen int             // how many are true
	exact  bool            // names that differ in case are different files

	resolve func(name string) (string, error) // see [logstore.Linker]; nil if links don't matter
	// incomplete is why a name couldn't be followed, or nil. It may lead to any file, so nothing may be deleted.
	incomplete error
}

// newFileNames returns a set that ignores case. A walk may spell a file differently than the log does, and a store
// can't tell whether it is on such a file system.
func newFileNames() *fileNames {
	return &fileNames{seed: maphash.MakeSeed(), hashes: map[uint64]bool{}}
}

// newExactNames returns a set for names that justify a deletion.
func newExactNames() *fileNames {
	n := newFileNames()
	n.exact = true
	return n
}

// newFilesInUse returns a set that also gets the targets of symbolic links. A walk finds only these targets.
func newFilesInUse(store logstore.Store) *fileNames {
	n := newFileNames()
	n.resolve = storekind.ResolverOf(store)
	return n
}

// follow adds the file that a name leads to.
func (n *fileNames) follow(name string) error {
	if n.resolve == nil {
		return nil
	}
	target, err := n.resolve(name)
	if target != "" {
		n.put(target)
	}
	return n.tolerate(err)
}

// tolerate notes a refusal in n.incomplete, so that the work on the log can go on. It returns other errors.
func (n *fileNames) tolerate(err error) error {
	if !refusal.Is(err) {
		return err
	}
	n.incomplete = fmt.Errorf("no data file is deleted, because a file in use can't be examined for links: %w", err)
	return nil
}

// addFile adds the file of an action's path, and the file that it leads to.
func (n *fileNames) addFile(path string) error {
	n.addPath(path)
	if name, err := action.FileName(path); err == nil && name != path {
		return errors.Join(n.follow(name), n.follow(path))
	} else if err == nil {
		return n.follow(name)
	}
	if u, err := url.Parse(path); err == nil && (u.Scheme == "" || u.Scheme == "file") {
		return n.follow(u.Path)
	}
	return nil
}

// addLog adds the files of the log, which links may have put among the data.
func (n *fileNames) addLog(ctx context.Context, store logstore.Store) error {
	if n.resolve == nil {
		return nil
	}
	for _, dir := range []string{deltalog.Dir, sidecarDir} {
		for e, err := range store.List(ctx, dir, "") {
			if err == nil {
				err = n.follow(e.Name)
			}
			if err != nil {
				return n.tolerate(err)
			}
		}
	}
	return nil
}

func (n *fileNames) hash(name string) uint64 {
	if !n.exact {
		name = filename.Fold(name)
	}
	return maphash.String(n.seed, name)
}

func (n *fileNames) put(name string) {
	hash := n.hash(name)
	if _, ok := n.hashes[hash]; !ok {
		n.hashes[hash] = false
	}
}

// expect adds the file of an action's path, and notes that a walk of the table's folder should see it.
func (n *fileNames) expect(path string) {
	name, err := action.FileName(path)
	if err != nil { // it may be somewhere else
		return
	}
	if hash := n.hash(name); !n.hashes[hash] {
		n.hashes[hash] = true
		n.unseen++
	}
}

// see notes that a walk has seen a file.
func (n *fileNames) see(name string) {
	if hash := n.hash(name); n.hashes[hash] {
		n.hashes[hash] = false
		n.unseen--
	}
}

// addPath adds the file of an action's path, in all ways in which the path may be meant: writers differ in what they
// escape. A path with a scheme may lead into the table's folder, whose own address is unknown here. So it counts with
// everything that it ends in.
func (n *fileNames) addPath(path string) {
	canonical := logpath.Canonical(path)
	n.put(path)
	n.put(canonical)
	if name, err := action.FileName(path); err == nil {
		n.put(name)
		return
	}
	for rest, found := canonical, true; found; {
		if _, rest, found = strings.Cut(rest, "/"); found {
			n.put(rest)
		}
	}
}

// has reports whether a file may be in the set. The name is that in the store.
func (n *fileNames) has(name string) bool {
	for _, spelling := range []string{name, logpath.Canonical(name)} {
		if _, ok := n.hashes[n.hash(spelling)]; ok {
			return true
		}
	}
	return false
}

func (n *fileNames) addVector(d *action.DeletionVector) error {
	if d == nil || d.StorageType == "i" { // in the log itself
		return nil
	}
	name, absolute, err := deletionvector.Path(d)
	switch {
	case err != nil:
		return err
	case absolute:
		return n.addFile(name)
	}
	n.put(name)
	return n.follow(name)
}

// addAction adds the files that an action refers to.
func (n *fileNames) addAction(a action.Action) error {
	switch a := a.(type) {
	case *action.Add:
		return errors.Join(n.addFile(a.Path), n.addVector(a.DeletionVector))
	case *action.Remove:
		return errors.Join(n.addFile(a.Path), n.addVector(a.DeletionVector))
	case *action.CDC:
		return n.addFile(a.Path)
	}
	return nil
}

// addFiles adds the files of some adds.
func (n *fileNames) addFiles(c *storedadds.Columns) error {
	for i, path := range c.Paths {
		if err := errors.Join(n.addFile(path), n.addVector(c.Vectors.At(i))); err != nil {
			return err
		}
	}
	return nil
}

// addInUse adds the files of transactions that may still be committed.
func (n *fileNames) addInUse(actions func() []action.Action) (err error) {
	if actions == nil {
		return nil
	}
	for _, a := range actions() {
		err = errors.Join(err, n.addAction(a))
	}
	return err
}

// addAdded adds the files that a commit adds to the table.
func (n *fileNames) addAdded(c *deltalog.Commit) error {
	for a, err := range c.Adds() {
		if err == nil {
			err = n.addAction(a)
		}
		if err != nil {
			return err
		}
	}
	for _, a := range c.CDC {
		if err := n.addFile(a.Path); err != nil {
			return err
		}
	}
	return nil
}
