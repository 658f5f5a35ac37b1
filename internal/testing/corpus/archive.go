package corpus

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// archived returns the directories of the corpora in testdata/spark. They are archives, because they have thousands of
// files, and names that a Go module may not contain.
var archived = map[string]func() (string, error){
	"conflicts": sync.OnceValues(func() (string, error) { return unpack("conflicts") }),
	"skipping":  sync.OnceValues(func() (string, error) { return unpack("skipping") }),
}

// cache is found before a test can change the environment.
var cache = findCache()

func findCache() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}
	return filepath.Join(dir, "deltaskip-tests")
}

// unpack returns a directory with the files of an archive. The tests of all packages share it: it is named by the
// archive's hash, and appears at once.
func unpack(name string) (string, error) {
	data, err := os.ReadFile(filepath.Join(root, "testdata", "spark", name+".tar.zst"))
	if err != nil {
		return "", err
	}
	parent := filepath.Join(cache, fmt.Sprintf("%.8x", sha256.Sum256(data)), "corpus")
	dir := filepath.Join(parent, name)
	if exists(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return "", err
	}
	partial, err := os.MkdirTemp(parent, "partial")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	if err := extract(data, partial); err != nil {
		return "", fmt.Errorf("unpacking the corpus %s: %w", name, err)
	}
	if err := os.Rename(partial, dir); err != nil && !exists(dir) { // another process may have been faster
		return "", err
	}
	return dir, nil
}

func exists(dir string) bool {
	_, err := os.Stat(dir)
	return err == nil
}

func extract(archive []byte, dir string) error {
	decoder, err := zstd.NewReader(bytes.NewReader(archive), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer decoder.Close()
	files := tar.NewReader(decoder)
	for {
		header, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := extractEntry(header, files, dir); err != nil {
			return err
		}
	}
}

func extractEntry(header *tar.Header, contents io.Reader, dir string) error {
	if !filepath.IsLocal(header.Name) {
		return fmt.Errorf("%s is outside the archive's directory", header.Name)
	}
	name := filepath.Join(dir, header.Name)
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(name, 0o777)
	}
	data, err := io.ReadAll(contents)
	if err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o666)
}
