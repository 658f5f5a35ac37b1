package rows

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/smallfile"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Source opens the files that the actions of a table refer to. The files are inside the table or, if Roots allows it,
// elsewhere. The restriction is needed because a log can refer to any file on the machine or in other buckets; see
// [action.ErrOutside].
type Source struct {
	Table logstore.Store
	Roots []Root
	Limits
}

// A Root is a folder outside the table. Actions may refer to its files by absolute paths, as in a shallow clone.
type Root struct {
	// URI is the folder as the log spells it. /data/base, file:///data/base and file:/data/base are equivalent, and so
	// are C:/base and file:/C:/base, and the schemes s3://, s3a:// and s3n://.
	URI   string
	Store logstore.Store // opens files in the folder
}

var errNoTableStore = errors.New("the source has no store for the table: set Source.Table")

// Open opens the data file of an add action and reads its deletion vector. The caller must close the file with the
// returned function. An error matches [action.ErrOutside] if the location of the file or of its vector is not allowed.
func (s Source) Open(ctx context.Context, add *action.Add) (*File, func() error, error) {
	awaitVector := s.beginVector(ctx, add.DeletionVector)
	data, err := s.open(ctx, add.Path, add.Size)
	vector, unreadable := awaitVector()
	if unreadable != nil {
		if err == nil {
			data.Close() // only opened: nothing is lost when closing fails
		}
		return nil, nil, unreadable
	}
	if err != nil {
		return nil, nil, err
	}
	return &File{Data: data, PartitionValues: add.PartitionValues, Deleted: vector}, data.Close, nil
}

// beginVector reads a deletion vector, in the background if the store is remote. Call the result once to get it.
func (s Source) beginVector(ctx context.Context, d *action.DeletionVector) func() (*deletionvector.Vector, error) {
	var vector *deletionvector.Vector
	read := func() (err error) {
		vector, err = s.Vector(ctx, d, -1)
		return err
	}
	done := make(chan error, 1)
	if d == nil || logstore.IsLocal(s.Table) {
		done <- read()
	} else {
		go func() { done <- leaf.Guard(read) }()
	}
	return func() (*deletionvector.Vector, error) {
		err := <-done
		return vector, err
	}
}

// Vector reads a deletion vector, like [deletionvector.Load]. numRecords is -1 if it is unknown.
func (s Source) Vector(
	ctx context.Context, d *action.DeletionVector, numRecords int64,
) (*deletionvector.Vector, error) {
	var file logstore.File // stays nil unless the table has it
	open := func(ctx context.Context, path string, absolute bool) (_ deletionvector.File, err error) {
		if absolute {
			return s.open(ctx, path, int64(d.SizeInBytes))
		}
		if s.Table == nil {
			return nil, errNoTableStore
		}
		file, err = smallfile.Open(ctx, hedge.Store(s.Table), path)
		return file, err
	}
	limits := deletionvector.Limits{MaxVectorBytes: s.MaxVectorBytes, MaxVectorRows: s.MaxVectorRows}
	vector, err := deletionvector.Load(ctx, d, numRecords, limits, open)
	if errors.Is(err, deletionvector.ErrCorrupt) {
		filecache.Doubt(ctx, s.Table, file, err)
	}
	return vector, err
}

// open opens a file by its path in an action. size is a hint; 0 means unknown.
func (s Source) open(ctx context.Context, uri string, size int64) (logstore.File, error) {
	name, outside := action.FileName(uri)
	switch {
	case outside == nil && s.Table == nil:
		return nil, errNoTableStore
	case outside == nil:
		return smallfile.OpenSized(ctx, hedge.Store(s.Table), name, size)
	}
	path := oneSpelling(uri)
	for _, root := range s.Roots {
		folder := strings.TrimSuffix(oneSpelling(filepath.ToSlash(root.URI)), "/") + "/"
		// The rest of the path has no ".." elements, because the path is canonical. So the file is inside the folder.
		name, ok := cutFolder(path, folder)
		if !ok || logstore.CheckName(name) != nil || strings.IndexByte(name, 0) >= 0 {
			continue
		}
		if root.Store == nil {
			return nil, errors.New("the root of the file has no store: set Root.Store")
		}
		return smallfile.OpenSized(ctx, hedge.Store(root.Store), name, size)
	}
	return nil, fmt.Errorf("%w; option Roots (--also-read) can allow the directory that it is in", outside)
}

// cutFolder returns the rest of a path that begins with a folder. On a drive of Windows, case doesn't matter.
func cutFolder(path, folder string) (name string, found bool) {
	if drive().MatchString(folder) && len(path) >= len(folder) {
		return path[len(folder):], strings.EqualFold(path[:len(folder)], folder)
	}
	return strings.CutPrefix(path, folder)
}

// drive matches a drive of Windows at the start of a path, or of the path of a file URL.
var drive = lazy.Regexp(`^/{0,2}[A-Za-z]:(/|$)`)

// oneSpelling returns the canonical path of a URI, with a single spelling for equivalent schemes and drives.
func oneSpelling(uri string) string {
	uri = logpath.Canonical(uri)
	if drive().MatchString(uri) {
		return "/" + strings.TrimLeft(uri, "/")
	}
	for _, scheme := range []string{"s3a://", "s3n://"} {
		if rest, ok := strings.CutPrefix(uri, scheme); ok {
			return "s3://" + rest
		}
	}
	return uri
}
