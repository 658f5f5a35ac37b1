package logstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

// Local is a table in a folder of a local file system. The file system must support hard links.
//
// Local follows symbolic links only inside the table. A link that leads out of the table is an error that matches
// [ErrOutside], so a hostile table can't make deltaskip read or write other files of the machine. The root itself may
// be a link.
//
// Before it writes a file NAME, Local deletes Hadoop's checksum file .NAME.crc, which would make Spark reject it.
type Local struct {
	root    *os.Root
	escapes error // the error that root returns for a link that leads out of it
	follow  []*os.Root
	sync    func(*os.File) error // (*os.File).Sync, except in tests
}

// errNoFolder is the error for an empty name, which often comes from a setting that is missing.
var errNoFolder = fmt.Errorf(
	`logstore: the table's path is empty: give a directory, or "." for the current directory: %w`, ErrNotFound)

// directoryOf returns the directory that a path or a file URL names.
func directoryOf(name string) (string, error) {
	dir, err := localpath.Of(name)
	shown, _, _ := strings.Cut(urlsecret.Hide(name), "?") // parameters may have credentials
	switch {
	case name == "":
		return "", errNoFolder
	case localpath.IsRemote(name):
		return "", fmt.Errorf("%s: %w: open it with cloud.Open", shown, err)
	case err != nil:
		return "", fmt.Errorf("%s: %w", shown, err)
	}
	return dir, nil
}

// OpenLocal opens the table in a directory, which must exist. dir is a path or a file URL; other URLs are rejected.
// Reads may also follow symbolic links from the table into the paths listed in follow. Close releases the directories.
func OpenLocal(dir string, follow ...string) (_ *Local, err error) {
	dir, err = directoryOf(dir)
	if err != nil {
		return nil, err
	}
	l := &Local{sync: (*os.File).Sync}
	defer func() {
		if err != nil {
			l.Close() // the earlier error is more useful
		}
	}()
	if l.root, err = os.OpenRoot(dir); err != nil {
		return nil, wrap(dir, err)
	}
	_, err = l.root.Lstat("..") // the os package doesn't export this error
	l.escapes = errors.Unwrap(err)
	for _, to := range follow {
		if to, err = filepath.EvalSymlinks(to); err == nil {
			to, err = filepath.Abs(to)
		}
		if err != nil {
			return nil, wrap(dir, err)
		}
		root, err := os.OpenRoot(to)
		if err != nil {
			return nil, wrap(to, err)
		}
		l.follow = append(l.follow, root)
	}
	return l, nil
}

// CreateLocal is like [OpenLocal] but creates the folder if it is missing.
func CreateLocal(dir string) (*Local, error) {
	dir, err := directoryOf(dir)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, wrap(dir, err)
	}
	return OpenLocal(dir)
}

// Close releases the folder. Open files stay open.
func (l *Local) Close() error {
	var errs []error
	for _, root := range append(l.follow, l.root) {
		if root != nil {
			errs = append(errs, root.Close())
		}
	}
	return errors.Join(errs...)
}

// within calls do with the location of a file: in the root, or in a folder of l.follow that a link in the root leads
// to.
func within[T any](l *Local, name string, do func(root *os.Root, name string) (T, error)) (T, error) {
	got, err := pastDeletion(func() (T, error) { return do(l.root, name) })
	if err == nil || !errors.Is(err, l.escapes) {
		return got, err
	}
	target, resolveErr := filepath.EvalSymlinks(filepath.Join(l.root.Name(), filepath.FromSlash(name)))
	if resolveErr == nil {
		target, resolveErr = filepath.Abs(target)
	}
	for _, root := range l.follow {
		// The link may have changed since. root checks again when it opens the file.
		if below, err := filepath.Rel(root.Name(), target); resolveErr == nil && err == nil && filepath.IsLocal(below) {
			return do(root, below)
		}
	}
	return got, err
}

// List implements [Store].
func (l *Local) List(ctx context.Context, dir, startAfter string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		folder, names, err := l.readDir(dir, startAfter)
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if err != nil {
			yield(Entry{}, l.wrap(dir, err))
			return
		}
		defer folder.Close()
		slices.Sort(names)
		for _, base := range names {
			name := path.Join(dir, base)
			if err := ctx.Err(); err != nil {
				yield(Entry{}, l.wrap(dir, err))
				return
			}
			// One system call; a path from the root would take three.
			info, err := pastDeletion(func() (fs.FileInfo, error) { return folder.Lstat(base) })
			if err == nil && info.Mode()&fs.ModeSymlink != 0 {
				info, err = within(l, name, (*os.Root).Stat) // follows links: the entry describes the target
			}
			if errors.Is(err, fs.ErrNotExist) {
				continue // deleted since the folder was read
			}
			if err != nil {
				yield(Entry{}, l.wrap(name, err))
				return
			}
			if info.Mode().IsRegular() && !yield(entry(name, info), nil) {
				return
			}
		}
	}
}

// readDir opens a folder and returns the base names of its entries whose full names are greater than startAfter,
// unsorted. The caller closes the folder.
func (l *Local) readDir(dir, startAfter string) (_ *os.Root, names []string, err error) {
	if err := CheckName(dir); err != nil && dir != "." {
		return nil, nil, err
	}
	folder, err := within(l, dir, (*os.Root).OpenRoot)
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			folder.Close() // the earlier error is more useful
		}
	}()
	names, err = namesIn(folder)
	prefix := strings.TrimPrefix(dir+"/", "./")
	after, inside := strings.CutPrefix(startAfter, prefix)
	// Compares base names: building full names is slow for large logs.
	return folder, slices.DeleteFunc(names, func(base string) bool {
		return inside && base <= after || !inside && startAfter > prefix
	}), err
}

// namesIn returns the base names of a folder's entries, unsorted.
func namesIn(folder *os.Root) ([]string, error) {
	f, err := folder.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(-1)
}

// Get implements [Store].
func (l *Local) Get(ctx context.Context, name string, limit int64) ([]byte, Entry, error) {
	f, err := l.Open(ctx, name)
	if err != nil {
		return nil, Entry{}, err
	}
	defer f.Close()
	e := f.Entry()
	if e.Size > limit {
		return nil, e, fmt.Errorf("%s has %d bytes, more than %d: %w", name, e.Size, limit, ErrTooLarge)
	}
	data := make([]byte, e.Size)
	if _, err := io.ReadFull(NewReader(f), data); err != nil {
		return nil, e, l.wrap(name, err)
	}
	return data, e, nil
}

// Open implements [Store].
func (l *Local) Open(ctx context.Context, name string) (File, error) {
	if err := errors.Join(CheckName(name), ctx.Err()); err != nil {
		return nil, l.wrap(name, err)
	}
	f, err := within(l, name, func(root *os.Root, name string) (*os.File, error) {
		return root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // O_NONBLOCK: opening a named pipe must not block
	})
	if err != nil {
		return nil, l.wrap(name, err)
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("not a regular file")
	}
	if err != nil {
		f.Close()
		return nil, l.wrap(name, err)
	}
	return &localFile{ctx: ctx, file: f, entry: entry(name, info)}, nil
}

type localFile struct {
	ctx   context.Context
	file  *os.File
	entry Entry
}

func (f *localFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, wrap(f.entry.Name, err)
	}
	n, err := f.file.ReadAt(p, off)
	if err != nil && err != io.EOF {
		err = wrap(f.entry.Name, err)
	}
	return n, err
}

func (f *localFile) Close() error { return f.file.Close() }
func (f *localFile) Size() int64  { return f.entry.Size }
func (f *localFile) Entry() Entry { return f.entry }

// PutIfAbsent implements [Store]. It writes and syncs the data to an unnamed file, or to a temporary file if the system
// has no unnamed ones, and then links that file to name. Linking is atomic and fails if name exists. Creating name
// directly with O_EXCL would let readers see half a commit.
func (l *Local) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	_, err := l.CreateEntry(ctx, name, data)
	return err
}

// CreateEntry implements [EntryCreator].
func (l *Local) CreateEntry(ctx context.Context, name string, data []byte) (e Entry, err error) {
	written := func(f *os.File) error {
		info, err := f.Stat()
		if err == nil {
			e = entry(name, info)
		}
		return err
	}
	err = l.write(ctx, name, ifAbsent, func(dir, base string) error {
		if _, err := l.root.Lstat(name); err == nil {
			return ErrExists // linking would fail too, but only after writing and syncing the data
		}
		err := createUnnamed(ctx, l.root, dir, base, data, written)
		if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		return l.viaTemp(ctx, dir, base, data, written, l.link)
	})
	return e, err
}

// link gives a temporary file its final name.
func (l *Local) link(temp, name string) error { return linked(l.root.Link(temp, name)) }

// linked interprets an error from creating a second link to a new file.
func linked(err error) error {
	if errors.Is(err, syscall.EPERM) || errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("%w: %w", ErrNoLinks, err)
	}
	return err
}

// Put implements [Store].
func (l *Local) Put(ctx context.Context, name string, data []byte) error {
	return l.write(ctx, name, replacing, func(dir, base string) error {
		return l.viaTemp(ctx, dir, base, data, func(*os.File) error { return nil }, l.root.Rename)
	})
}

// A writeMode says what a write does if its name exists.
type writeMode uint8

const (
	ifAbsent writeMode = iota
	replacing
)

// write calls create to produce dir/base, and does what all write paths share: checking the name, creating the folder,
// and syncing it.
func (l *Local) write(ctx context.Context, name string, mode writeMode, create func(dir, base string) error) error {
	if err := errors.Join(CheckName(name), ctx.Err()); err != nil {
		return l.wrap(name, err)
	}
	dir, base := path.Dir(name), path.Base(name)
	return l.inDirOf(name, func() error {
		return l.named(name, mode, func() error { return create(dir, base) })
	})
}

// inDirOf creates the directory of a file, and calls create. It starts over if a vacuum removes the directory while it
// is still empty.
func (l *Local) inDirOf(name string, create func() error) (err error) {
	const tries = 4
	for range tries {
		if err = l.makeDir(path.Dir(name)); err != nil {
			err = l.wrap(name, err)
		} else {
			err = create()
		}
		if !errors.Is(err, ErrNotFound) {
			break
		}
	}
	return err
}

// named calls create, which gives a file its name, and then syncs the folder so that the name survives a crash. It also
// syncs if the outcome of create is unknown, because the file may have its name.
func (l *Local) named(name string, mode writeMode, create func() error) error {
	folder, err := l.root.Open(path.Dir(name)) // opened first, so that a failure here leaves nothing behind
	if err != nil {
		return l.wrap(name, err)
	}
	defer folder.Close()
	err = l.dropHadoopChecksum(name, mode)
	if err == nil {
		err = create()
	}
	if err != nil && !errors.Is(err, ErrOutcomeUnknown) {
		return l.wrap(name, err)
	}
	// Don't retry a failed sync: the system may have dropped the data that it couldn't write, and a second sync would
	// succeed.
	if failed := l.syncFolder(folder); failed != nil {
		return fmt.Errorf("%s: %w: %w", name, ErrNotDurable, failed)
	}
	if err != nil {
		return l.wrap(name, err)
	}
	return nil
}

// dropHadoopChecksum deletes the hidden file in which Hadoop keeps the checksums of a name that is about to be written.
// Spark rejects a file that differs from them, and accepts one that has none. The hidden file goes first, so that
// neither a reader nor a crash finds it beside the new content. It may also have outlived a file that was moved away.
func (l *Local) dropHadoopChecksum(name string, mode writeMode) error {
	hidden := path.Join(path.Dir(name), "."+path.Base(name)+".crc")
	if info, err := l.root.Lstat(hidden); err != nil || info.IsDir() {
		return nil
	}
	if _, err := l.root.Lstat(name); err == nil && mode == ifAbsent { // the write will fail, so the checksums are right
		return nil
	}
	if err := l.root.Remove(hidden); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// makeDir creates a folder and its parents, and syncs their names to disk.
func (l *Local) makeDir(dir string) error {
	if _, err := l.root.Stat(dir); err == nil || dir == "." {
		return err
	}
	parent := path.Dir(dir)
	if err := l.makeDir(parent); err != nil {
		return err
	}
	if err := l.root.Mkdir(dir, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return l.syncDir(parent)
}

// viaTemp writes a temporary file, calls written with it, and calls publish (link or rename) to give it its final name.
func (l *Local) viaTemp(
	ctx context.Context, dir, base string, data []byte, written func(*os.File) error,
	publish func(temp, name string) error,
) error {
	f, temp, err := l.createTemp(dir, base)
	if err != nil {
		return err
	}
	defer l.root.Remove(temp) // after a rename it no longer exists; if removal fails, readers ignore the file
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), written(f), f.Close(), ctx.Err()); err != nil {
		return err
	}
	return published(publish(temp, path.Join(dir, base)))
}

// createTemp creates a temporary file in dir. Its name starts with a dot, so that readers of the log ignore files that
// killed processes left behind.
func (l *Local) createTemp(dir, base string) (f *os.File, name string, err error) {
	name = path.Join(dir, fmt.Sprintf(".%s.%016x.tmp", base, rand.Uint64()))
	f, err = l.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	return f, name, err
}

func (l *Local) syncDir(dir string) error {
	folder, err := l.root.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(l.syncFolder(folder), folder.Close())
}

// syncFolder makes the names in a folder durable. Systems and file systems that can't sync folders report that with
// several errors, all of which it ignores.
func (l *Local) syncFolder(folder *os.File) error {
	err := l.sync(folder)
	for _, unknown := range []error{errors.ErrUnsupported, syscall.EINVAL, fs.ErrPermission} {
		if errors.Is(err, unknown) {
			return nil
		}
	}
	return err
}

// published interprets an error from link or rename. It returns [ErrOutcomeUnknown] unless the error proves that the
// call had no effect: a network file system may have done the work and lost the reply.
func published(err error) error {
	if err == nil {
		return nil
	}
	for _, refused := range []error{
		ErrNoLinks, fs.ErrExist, fs.ErrNotExist, fs.ErrPermission, syscall.ENOSPC, syscall.EROFS, syscall.EMLINK,
		syscall.ENOTDIR,
		syscall.ENAMETOOLONG, syscall.EXDEV, syscall.EDQUOT, syscall.ELOOP, syscall.EINVAL, syscall.EISDIR,
		syscall.ENOTSUP,
	} {
		if errors.Is(err, refused) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
}

// Delete implements [Store]. It also removes a directory, if that is empty.
func (l *Local) Delete(ctx context.Context, name string) error {
	if err := errors.Join(CheckName(name), ctx.Err()); err != nil {
		return l.wrap(name, err)
	}
	_, err := pastDeletion(func() (any, error) { return nil, l.root.Remove(name) })
	if err != nil {
		return l.wrap(name, err)
	}
	return nil
}

// RemoveEmptyDir removes an empty directory from the [Local] that s is or wraps, and reports whether it did. It never
// removes a file or a link. It doesn't call a wrapper's Delete, which is for files: one that moves them to a trash
// would move a directory with all its contents.
func RemoveEmptyDir(ctx context.Context, s Store, dir string) (removed bool) {
	l, ok := find[*Local](s)
	if !ok {
		return false
	}
	info, err := l.root.Lstat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	return l.Delete(ctx, dir) == nil // the file system tests for entries atomically
}

// settled is the minimum age at which a file's modification time distinguishes it from a later file with the same name.
const settled = time.Minute

// entry describes a file. Some file systems store times in whole seconds. If a table is recreated within a second, its
// new files can have the same name, size and time as the old ones. A recent file with such a time therefore gets a
// random ETag, which makes its entry differ from all others, so that callers read it again instead of using cached
// contents.
func entry(name string, info fs.FileInfo) Entry {
	e := Entry{Name: name, Size: info.Size(), ModTime: info.ModTime()}
	if e.ModTime.Nanosecond() == 0 && time.Since(e.ModTime) < settled {
		e.ETag = strconv.FormatUint(rand.Uint64(), 16)
	}
	return e
}

// wrap is like the function wrap and also recognizes links that leave the root.
func (l *Local) wrap(name string, err error) error {
	if errors.Is(err, l.escapes) {
		return fmt.Errorf("%s: %w; to allow its target, use option follow of OpenLocal (--also-read)",
			name, ErrOutside)
	}
	return wrap(name, err)
}

// wrap adds the name of the file, and replaces errors that callers can handle by this package's sentinels.
func wrap(name string, err error) error {
	if errors.Is(err, ErrInvalidName) {
		return err
	}
	return fmt.Errorf("%s: %w", name, cause(err))
}

func cause(err error) error {
	switch {
	case errors.Is(err, ErrNotFound), errors.Is(err, ErrExists): // our own error, which may wrap more
		return err
	case errors.Is(err, fs.ErrNotExist):
		return ErrNotFound
	case errors.Is(err, fs.ErrExist):
		return ErrExists
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
