package logstore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/heap"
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

func TestAWalkHoldsOnlyTheNamesOfAFolder(t *testing.T) {
	const (
		files       = 3000
		mostPerFile = 120 // bytes; a name takes 32 of them, and a file's status over 200
	)
	dir := t.TempDir()
	for i := range files {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%016d", i)), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	before := heap.Live()
	seen := 0
	for _, err := range store.Walk(t.Context(), func(string) bool { return false }) {
		if err != nil {
			t.Fatal(err)
		}
		if seen++; seen > 1 {
			continue
		}
		if perFile := (heap.Live() - before) / files; perFile > mostPerFile {
			t.Errorf("the walk holds %d bytes for each file", perFile)
		}
	}
	if seen != files {
		t.Errorf("the walk has seen %d files", seen)
	}
}
