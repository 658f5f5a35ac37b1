package cloud

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// walk returns the names that a walk yields, and the folders that it asks about.
func walk(t *testing.T, w logstore.Walker, skipped ...string) (names, asked []string) {
	t.Helper()
	for e, err := range w.Walk(t.Context(), func(dir string) bool {
		asked = append(asked, dir)
		return slices.Contains(skipped, dir)
	}) {
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, e.Name)
	}
	return names, asked
}

// Unused files are found and deleted in every store, whatever their names, and nothing else is.
func TestUnusedFilesAreDeleted(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		base := s.start(t)
		folder := fmt.Sprintf("tables/%d/t", folders.Add(1))
		store, neighbor := s.at(t, base, folder), s.at(t, base, folder+"2")
		add := `{"add":{"path":"p=a%2520b/used","partitionValues":{},"size":1,"modificationTime":0,"dataChange":true}}`
		gone := []string{"p=1-2/x", "p=1/q=ä +#&/x", "p=1/x", "x"}
		kept := []string{"_delta_log/_sidecars/x", "other/_delta_log/0", "other/x", "p=a%20b/used"}
		for _, name := range append(slices.Clone(gone), kept...) {
			if err := store.Put(t.Context(), name, []byte(name)); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(
			store.PutIfAbsent(t.Context(), deltalog.CommitName(0), append(createTable(), add...)),
			neighbor.Put(t.Context(), "x", nil),
		); err != nil {
			t.Fatal(err)
		}
		if !testing.Short() { // linking the command takes seconds
			out, err := exec.Command(buildCommand(t), "clean", s.table(base, folder), "--files",
				"--dry-run").CombinedOutput()
			if err != nil {
				t.Errorf("the command: %v, %s", err, out)
			}
		}
		log := deltalog.Open(store, deltalog.Options{})
		u, err := maintenance.FindUnused(t.Context(), log, maintenance.FilesOptions{Now: time.Now().AddDate(0, 0, 30)})
		if err != nil {
			t.Fatal(err)
		}
		u.Files = append(u.Files, u.Kept...) // no writer would choose these names
		if n, _, err := u.Delete(t.Context()); n != int64(len(gone)) || err != nil {
			t.Errorf("%d files deleted, %v", n, err)
		}
		left, _ := walk(t, store)
		slices.Sort(left)
		if want := slices.Sorted(slices.Values(append(kept, deltalog.CommitName(0)))); !slices.Equal(left, want) {
			t.Errorf("left %q, want %q", left, want)
		}
		if others, _ := walk(t, neighbor); !slices.Equal(others, []string{"x"}) {
			t.Errorf("the neighbor has %q", others)
		}
	})
}

// If the server rejects a request for the next page, the walk resumes where it stopped. It asks about each folder once.
func TestWalksGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &throttlingS3{
			objects: []string{"t/", "t/a", "t/d-e/1", "t/d/", "t/d/1", "t/d/e/2", "t/d/f/3", "t/d/f/4", "t/d0/5"},
		}
		names, asked := walk(t, mockedS3(t, server, "b"), "d/f")
		if got := strings.Join(names, " "); got != "a d-e/1 d/1 d/e/2 d0/5" {
			t.Errorf("got %s in %d requests", got, server.requests)
		}
		if got := strings.Join(asked, " "); got != "d-e d d/e d/f d0" {
			t.Errorf("asked about %s", got)
		}
	})
}

// Azure lists some folders as objects. They are no files, and deleting them would harm other programs.
func TestAzureFoldersAreNoFiles(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "Azure by Azurite")
	base := s.start(t)
	store := s.open(t, base)
	folder := azureClient(base).NewBlockBlobClient(prefixOf(store) + "p=1")
	if _, err := folder.UploadBuffer(t.Context(), nil,
		&blockblob.UploadBufferOptions{Metadata: map[string]*string{"hdi_isfolder": new("true")}}); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(t.Context(), "p=1/x", nil); err != nil {
		t.Fatal(err)
	}
	if names, _ := walk(t, store); !slices.Equal(names, []string{"p=1/x"}) {
		t.Errorf("got %q", names)
	}
}
