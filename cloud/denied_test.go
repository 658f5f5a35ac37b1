package cloud

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// MinIO denies a write whose folder a delete removes at the same time. That race is rare, so a link to a missing folder
// stands in for it: in both cases, mkdir finds no parent.
func TestMinIOLosesTheFolderOfAWrite(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "MinIO")
	for _, name := range []string{deltalog.CommitName(0), "day=1/part.parquet"} {
		t.Run(name, func(t *testing.T) {
			var writes atomic.Int64
			var link atomic.Value
			store := s.open(t, planned(t, s.start(t), func(r *http.Request) fault {
				if r.Method == http.MethodPut && writes.Add(1) == 2 {
					if err := os.Remove(link.Load().(string)); err != nil {
						t.Error(err)
					}
				}
				return none
			}))
			folder := filepath.Join(must(minioDrive()), bucketName, prefixOf(store))
			link.Store(folder)
			if err := errors.Join(os.MkdirAll(filepath.Dir(folder), 0o777), os.Symlink("missing", folder)); err != nil {
				t.Fatal(err)
			}

			err := store.PutIfAbsent(t.Context(), name, []byte("{}"))
			if err != nil || writes.Load() != 2 {
				t.Fatalf("%d requests: %v", writes.Load(), err)
			}
			wantFile(t, store, name, []byte("{}"))
			if err := store.PutIfAbsent(t.Context(), name, nil); !errors.Is(err, logstore.ErrExists) {
				t.Errorf("a second file of that name: %v", err)
			}
		})
	}
}
