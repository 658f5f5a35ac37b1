package datafile

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
)

// Two files have the same name and size, and their keys in another order.
func TestKeysOfAListedFileWhoseNameWasUsedBefore(t *testing.T) {
	const name, key, searches = "data.parquet", 7, 10
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	table := tableOf(t, "id:bigint", nil, nil)
	source := cachedSource(store)
	for _, ids := range [][]int64{{9, key, 5, 1}, {9, 5, key, 1}} {
		adds, err := table.Write(t.Context(), store, Options{}, seq(longsNamed("id", ids...)))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(dir, adds[0].Path), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		file := conflict.ListedFile{Path: name, Size: adds[0].Size}
		for range searches {
			var got []string
			for r, err := range table.ReadListed(t.Context(), source, file, ReadOptions{Keys: longsNamed("id", key)}) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, r.Column(0).String())
			}
			if !slices.Equal(got, []string{"[7]"}) {
				t.Fatalf("got %v from the ids %v", got, ids)
			}
		}
	}
}
