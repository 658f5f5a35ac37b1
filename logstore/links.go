package logstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/deltaskip/deltaskip/internal/store/localpath"
)

// A Linker is a Store in which symbolic links can give a file several names.
type Linker interface {
	// Resolver returns a function that follows the links in a name, or in an absolute path of the machine. Its result
	// is the name under which [Walker.Walk] yields the file, or "" if the file is missing or outside the table. The
	// function caches folders, and is not safe for concurrent use. It is nil if the store has no links.
	Resolver() func(name string) (string, error)
}

// Resolver implements [Linker]. It also follows links that leave the table, because they may lead back, and other
// engines follow them. It opens only folders.
func (l *Local) Resolver() func(name string) (string, error) {
	folders := map[string]string{}
	listed := spellings{}
	folder := func(dir string) (real string, err error) {
		real, ok := folders[dir]
		if !ok {
			if real, err = filepath.Abs(dir); err == nil {
				real, err = filepath.EvalSymlinks(real)
			}
			if err == nil {
				folders[dir] = real
			}
		}
		return real, err
	}
	follow := func(file string) (string, error) {
		dir, err := folder(filepath.Dir(file))
		if err != nil {
			return "", err
		}
		file = filepath.Join(dir, filepath.Base(file))
		if info, err := os.Lstat(file); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			return file, err
		}
		return filepath.EvalSymlinks(file)
	}
	return func(name string) (string, error) {
		root, err := folder(l.root.Name())
		if err != nil {
			return "", l.wrap(name, err)
		}
		file := localpath.FromSlash(name)
		if !filepath.IsAbs(file) {
			file = filepath.Join(root, file)
		}
		file, err = follow(file)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err != nil && l.cannotExist(name) {
			return "", nil
		}
		if err != nil {
			return "", l.wrap(name, err)
		}
		below, err := filepath.Rel(root, file)
		if err != nil || !filepath.IsLocal(below) {
			return "", nil
		}
		dir, err := listed.of(root, filepath.Dir(below))
		if errors.Is(err, fs.ErrNotExist) {
			return "", nil
		}
		if err != nil {
			return "", l.wrap(name, err)
		}
		return filepath.ToSlash(filepath.Join(dir, filepath.Base(below))), nil
	}
}

// cannotExist reports whether the file system rejects a name, for example for its length.
// It asks as a reader does. The resolver's own error proves nothing, because the paths that it builds are longer.
func (l *Local) cannotExist(name string) bool {
	impossible := []error{syscall.ENAMETOOLONG, syscall.EINVAL, syscall.EILSEQ}
	if runtime.GOOS == "windows" {
		const invalidName, nameTooLong = syscall.Errno(123), syscall.Errno(206)
		impossible = append(impossible, invalidName, nameTooLong, fs.ErrNotExist)
	}
	file := localpath.FromSlash(name)
	_, err := l.root.Stat(file)
	if filepath.IsAbs(file) {
		_, err = os.Stat(file)
	} else if errors.Is(err, l.escapes) {
		_, err = os.Stat(filepath.Join(l.root.Name(), file))
	}
	return slices.ContainsFunc(impossible, func(cause error) bool { return errors.Is(err, cause) })
}
