package cloud

import (
	"bytes"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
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

// minioWithKey starts a MinIO that encrypts all files in dir with one key. It runs until stop is called.
func minioWithKey(t *testing.T, dir, name string, material byte) (base *url.URL, stop func()) {
	key := name + ":" + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{material}, 32))
	base = onceCommon(func() (*url.URL, error) { return minioIn(dir, "MINIO_KMS_SECRET_KEY="+key) })(t)
	server := running[len(running)-1]
	return base, func() {
		_ = server.Process.Kill() // TestMain does the same if the test fails
		_ = server.Wait()
	}
}

func TestMinIOHasLostItsKey(t *testing.T) {
	credentials(t)
	ctx := t.Context()
	dir := must(scratch())
	open := func(base *url.URL, parameters string) *Store { return opened(t, s3Table(base, "t")+parameters) }
	commit := deltalog.CommitName(0)
	base, stop := minioWithKey(t, dir, "first", 1)
	if err := s3Bucket(ctx, base); err != nil {
		t.Fatal(err)
	}
	if err := open(base, "&ssetype=AES256").PutIfAbsent(ctx, commit, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	stop()

	for _, name := range []string{"second", "first"} { // the key is gone, or another key has its name
		wantDenied := func(call string, err error) {
			t.Helper()
			if !errors.Is(err, logstore.ErrDenied) || errors.Is(err, logstore.ErrNotFound) ||
				!strings.Contains(err.Error(), "check kmskeyid") {
				t.Errorf("%s with the key %s: %v", call, name, err)
			}
		}
		base, stop := minioWithKey(t, dir, name, 2)
		store := open(base, "")
		_, _, err := store.Get(ctx, commit, 100)
		wantDenied("reading", err)
		_, _, err = store.OpenTail(ctx, commit, 1)
		wantDenied("reading the end", err)
		_, err = deltalog.Open(store, deltalog.Options{}).Head(ctx)
		wantDenied("opening the log", err)

		unknownKey := open(base, "&kmskeyid=unknown")
		wantDenied("committing", unknownKey.PutIfAbsent(ctx, deltalog.CommitName(1), []byte("{}")))
		upload := must(unknownKey.Create(ctx, "large"))
		if _, err = upload.Write(make([]byte, objects.PartBytes+1)); err == nil {
			err = upload.Commit()
		}
		upload.Discard()
		wantDenied("uploading", err)
		stop()
	}
}
