package logstore_test

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestURLsAreNoRelativePaths(t *testing.T) {
	parent := t.TempDir()
	t.Chdir(t.TempDir())
	if _, err := logstore.CreateLocal("gs://bucket/t"); err == nil || !strings.Contains(err.Error(), "cloud.Open") {
		t.Errorf("a bucket: %v", err)
	}
	store, err := logstore.CreateLocal("file://" + filepath.ToSlash(parent) + "/my%20table")
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if _, err := os.Stat(filepath.Join(parent, "my table")); err != nil {
		t.Error(err)
	}
	if stray, err := os.ReadDir("."); err != nil || len(stray) > 0 {
		t.Errorf("the working directory has %v, %v", stray, err)
	}
}

func TestErrorsMatchThoseOfPackageFS(t *testing.T) {
	counterparts := map[error]error{
		logstore.ErrNotFound: fs.ErrNotExist, logstore.ErrExists: fs.ErrExist, logstore.ErrDenied: fs.ErrPermission,
	}
	for ours, want := range counterparts {
		for _, general := range counterparts {
			if got := errors.Is(ours, general); got != (general == want) {
				t.Errorf("%q matches %q: %t", ours, general, got)
			}
		}
	}
}

func TestResolverTakesThePathOfAFileURL(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.Put(t.Context(), "p=1/f", nil); err != nil {
		t.Fatal(err)
	}
	inURL := path.Join("/", filepath.ToSlash(dir), "p=1/f") // on Windows, it begins with /C:
	if got, err := store.Resolver()(inURL); got != "p=1/f" || err != nil {
		t.Errorf("%s: got %q, %v", inURL, got, err)
	}
}
