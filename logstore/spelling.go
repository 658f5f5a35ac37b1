package logstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// spellings finds the names under which folders are listed. On macOS, names that differ in case or in their Unicode
// form lead to the same folder: a file that the log calls p=a/f is listed as p=A/f if that partition came first.
type spellings map[string]string // from the path of a folder to its listed base name

// of returns the listed spelling of folder dir. Both are relative to root.
func (s spellings) of(root, dir string) (string, error) {
	if dir == "." {
		return dir, nil
	}
	parent, err := s.of(root, filepath.Dir(dir))
	if err != nil {
		return "", err
	}
	folder := filepath.Join(root, parent, filepath.Base(dir))
	if s[folder] == "" {
		base, err := s.find(folder)
		if err != nil {
			return "", err
		}
		s[folder] = base
	}
	return filepath.Join(parent, s[folder]), nil
}

// find returns the listed base name of a folder, and notes those of its siblings. A folder that no listing shows keeps
// its name, because no walk finds its files.
func (s spellings) find(folder string) (string, error) {
	parent, base := filepath.Split(folder)
	siblings, err := os.ReadDir(parent)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return "", err
	}
	for _, e := range siblings {
		if e.IsDir() {
			s[filepath.Join(parent, e.Name())] = e.Name()
		}
	}
	if s[folder] != "" {
		return base, nil
	}
	wanted, err := os.Stat(folder)
	if err != nil {
		return "", err
	}
	for _, e := range siblings {
		info, err := e.Info()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		if err == nil && os.SameFile(wanted, info) {
			return e.Name(), nil
		}
	}
	return base, nil
}
