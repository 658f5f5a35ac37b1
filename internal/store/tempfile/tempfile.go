// Package tempfile creates temporary files that never outlive their process.
package tempfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// A File is a file that the system deletes when it is closed, or when the process is killed.
type File struct {
	*os.File
	Named bool // it is still in its folder, because the system can't delete open files
}

// windowsDeleteOnClose is FILE_FLAG_DELETE_ON_CLOSE.
const windowsDeleteOnClose = 0x04000000

// Create creates a file in a folder; empty means the temporary folder of the system.
func Create(folder string) (*File, error) {
	if folder == "" {
		folder = os.TempDir()
	}
	flag := os.O_RDWR | os.O_CREATE | os.O_EXCL
	if runtime.GOOS == "windows" {
		flag |= windowsDeleteOnClose
	}
	f, err := os.OpenFile(filepath.Join(folder, "deltaskip-"+rand.Text()), flag, 0o600)
	if err != nil {
		return nil, err
	}
	return &File{File: f, Named: os.Remove(f.Name()) != nil}, nil
}

// Close deletes the file.
func (f *File) Close() error {
	err := f.File.Close()
	if f.Named {
		if left := os.Remove(f.Name()); !errors.Is(left, fs.ErrNotExist) {
			err = errors.Join(err, left)
		}
	}
	return err
}
