package logstore_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
)

// What a link leads to may belong to another table.
func TestWalksDoNotFollowLinks(t *testing.T) {
	outside, dir := t.TempDir(), t.TempDir()
	for _, name := range []string{filepath.Join(outside, "theirs"), filepath.Join(dir, "ours")} {
		if err := os.WriteFile(name, nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{
		"folder": outside, "file": filepath.Join(outside, "theirs"), "again": "ours",
	} {
		symlink.Create(t, to, filepath.Join(dir, link))
	}
	store, err := logstore.OpenLocal(dir, outside)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for e, err := range store.Walk(t.Context(), func(string) bool { return false }) {
		if err != nil || e.Name != "ours" {
			t.Errorf("%q, %v", e.Name, err)
		}
	}
}
