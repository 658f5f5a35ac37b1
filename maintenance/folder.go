package maintenance

import (
	"context"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

// FirstFile returns the name of a file that VACUUM would delete at some time if the log's table didn't have it. Call it
// before you create a table. The name is empty if there is no such file, or if the store is no [logstore.Walker].
func FirstFile(ctx context.Context, log *deltalog.Log) (string, error) {
	store, ok := log.Guarded().(logstore.Walker)
	if !ok {
		return "", nil
	}
	var folder tableFolder
	for e, err := range store.Walk(ctx, folder.isHidden) {
		switch {
		case errors.Is(err, logstore.ErrNotFound):
			return "", nil
		case err != nil:
			return "", err
		case !folder.isHidden(e.Name):
			return e.Name, nil
		}
	}
	return "", nil
}

// incomplete matches the names that the stores of this library give to files while they write them.
var incomplete = lazy.Regexp(`^\.(.+\.[0-9a-f]{16}|(part|doctor)-.+)\.tmp$`)

// A tableFolder says which files in a table's folder belong to its data.
type tableFolder struct {
	partitions []string // how the names of partitions' folders begin
	others     []string // folded names of the folders of other tables, with a slash at the end
}

// partitionPrefixes returns how the names of partitions' folders may begin.
func partitionPrefixes(s *deltalog.Snapshot) (prefixes []string) {
	for _, column := range s.Metadata.PartitionColumns {
		prefixes = append(prefixes, column+"=")
	}
	if table, err := s.Table(); err == nil {
		for _, name := range s.Metadata.PartitionColumns {
			if c, err := table.Lookup(name); err == nil {
				prefixes = append(prefixes, c.Physical[0]+"=")
			}
		}
	}
	return prefixes
}

// skip reports whether a folder has no data of the table. It also notes other tables.
func (f *tableFolder) skip(dir string) bool {
	if other, ok := strings.CutSuffix(filename.Fold(dir), "/"+deltalog.Dir); ok {
		f.others = append(f.others, other+"/")
	}
	return f.isHidden(dir)
}

func (f *tableFolder) isInOtherTable(name string) bool {
	name = filename.Fold(name)
	return slices.ContainsFunc(f.others, func(dir string) bool { return strings.HasPrefix(name, dir) })
}

// isHidden reports whether a name isn't one of the table's data.
func (f *tableFolder) isHidden(name string) bool {
	if top, _, _ := strings.Cut(name, "/"); strings.EqualFold(top, "metadata") { // Iceberg's, with UniForm
		return true
	}
	for element := range strings.SplitSeq(name, "/") {
		if element == "lost+found" { // the root of a volume has it, for what fsck recovers
			return true
		}
		if element[0] != '_' && element[0] != '.' || element == "_change_data" {
			continue
		}
		if !f.isPartition(element) {
			return true
		}
	}
	return false
}

// isPartition reports whether a folder is that of a partition. Writers escape some characters in the column's name.
func (f *tableFolder) isPartition(folder string) bool {
	column, _, ok := strings.Cut(folder, "=")
	if unescaped, err := url.PathUnescape(column); ok && err == nil && slices.Contains(f.partitions, unescaped+"=") {
		return true
	}
	return slices.ContainsFunc(f.partitions, func(prefix string) bool { return strings.HasPrefix(folder, prefix) })
}

// otherTables finds the tables in subfolders without a walk.
type otherTables struct {
	store logstore.Store
	known map[string]bool // whether a folder may be another table
}

func newOtherTables(store logstore.Store) otherTables {
	return otherTables{store: store, known: map[string]bool{}}
}

// mayHave reports whether a file may belong to another table. That is also true if there is an error.
func (o otherTables) mayHave(ctx context.Context, name string) (bool, error) {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if other, err := o.mayHaveLog(ctx, dir); other {
			return true, err
		}
	}
	return false, nil
}

func (o otherTables) mayHaveLog(ctx context.Context, dir string) (bool, error) {
	if found, known := o.known[dir]; known {
		return found, nil
	}
	o.known[dir] = false
	for _, err := range o.store.List(ctx, path.Join(dir, deltalog.Dir), "") {
		o.known[dir] = true
		return true, asRefusal(err)
	}
	return false, nil
}
