package logstore

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/symlink"
)

// VACUUM deletes what a walk finds under a name that no file of the table resolves to. Some file systems put these
// partitions into the same folders.
func TestFilesResolveToTheirNamesInAWalk(t *testing.T) {
	store, err := OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	resolve := store.Resolver()
	resolved := map[string]bool{}
	names := []string{"0", "p=A/q=b/1", "p=a/q=B/2", "p=\u00fc/3", "p=u\u0308/4"}
	for _, name := range names {
		if err := store.Put(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
		target, err := resolve(name)
		if err != nil {
			t.Fatal(err)
		}
		resolved[target] = true
	}
	walked := map[string]bool{}
	for e, err := range store.Walk(t.Context(), func(string) bool { return false }) {
		if err != nil {
			t.Fatal(err)
		}
		walked[e.Name] = true
	}
	if len(walked) != len(names) || !maps.Equal(resolved, walked) {
		t.Errorf("resolved %v, and walked %v", resolved, walked)
	}
}

// A link stands in for a second spelling, which only some file systems have.
func TestAFolderWithTwoSpellings(t *testing.T) {
	root := t.TempDir()
	want := filepath.Join("listed", "sub")
	if err := os.MkdirAll(filepath.Join(root, want), 0o777); err != nil {
		t.Fatal(err)
	}
	symlink.Create(t, "listed", filepath.Join(root, "alias"))
	got, err := spellings{}.of(root, filepath.Join("alias", "sub"))
	if got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
