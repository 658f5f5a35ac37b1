package cloud

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
)

// twoParts is the size of a file that needs two parts in every store, if its upload has the least memory.
const twoParts = 5<<20 + 1000

// stream writes a file as writers of data files do. If it is a checkpoint, it does so on condition, as their writers
// do.
func stream(t *testing.T, store logstore.Store, name string, data []byte) error {
	t.Helper()
	create := sink.Create
	if strings.Contains(name, "checkpoint") {
		create = sink.CreateIfAbsent
	}
	file, err := create(t.Context(), store, name)
	if err != nil {
		return err
	}
	defer file.Discard()
	file.Limit(0)
	_, _ = file.Write(data) // Commit returns the error
	return file.Commit()
}

// wantFile checks the contents of a file.
func wantFile(t *testing.T, store logstore.Store, name string, want []byte) {
	t.Helper()
	if got, _, err := store.Get(t.Context(), name, 1<<30); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s: %d bytes, want %d: %v", name, len(got), len(want), err)
	}
}

// wantNothingUnfinished checks that a folder has no temporary file and no open multipart upload.
func wantNothingUnfinished(t *testing.T, s *server, base *url.URL, store *Store) {
	t.Helper()
	names, _ := walk(t, store)
	for _, name := range names {
		if strings.HasSuffix(name, ".tmp") {
			t.Errorf("%s is left", name)
		}
	}
	if !strings.HasPrefix(s.table(base, "t"), "s3:") {
		return
	}
	// MinIO lists the uploads of one whole key, or all of them.
	open, err := s3Client(base).ListMultipartUploads(t.Context(),
		&s3.ListMultipartUploadsInput{Bucket: aws.String(bucketName)})
	if err != nil && !strings.Contains(err.Error(), "NoSuchUpload") { // the answer of gofakes3 before the first upload
		t.Fatal(err)
	}
	for i := 0; err == nil && i < len(open.Uploads); i++ {
		if key := *open.Uploads[i].Key; strings.HasPrefix(key, prefixOf(store)) {
			t.Errorf("an upload of %s is left", key)
		}
	}
}

// The first try of every request that writes or deletes fails, in each way. Invariant 3.
func TestWritesOvercomePassingErrors(t *testing.T) {
	random16 := regexp.MustCompile(`\.[0-9a-f]{16}\.tmp`)
	small, large := random(100), random(twoParts)
	eachVendor(t, func(t *testing.T, s *server) {
		direct := s.start(t)
		for name, f := range map[string]fault{"throttled": throttled, "the response is lost": lostAfter} {
			seen, folder := map[string]bool{}, fmt.Sprintf("tables/%d/t", folders.Add(1))
			plain := s.at(t, direct, folder)
			store := s.at(t, planned(t, direct, func(r *http.Request) fault {
				request := r.Method + random16.ReplaceAllString(r.URL.String(), "") + r.Header.Get("Content-Range")
				if r.Method == http.MethodGet || r.Method == http.MethodHead || seen[request] {
					return none
				}
				seen[request] = true
				return f
			}), folder)
			t.Run(name, func(t *testing.T) {
				var all errgroup.Group
				all.Go(func() error { return store.Put(t.Context(), "_delta_log/_last_checkpoint", small) })
				all.Go(func() error { return store.PutIfAbsent(t.Context(), "vector", small) })
				all.Go(func() error { return stream(t, store, "data", large) })
				all.Go(func() error { return stream(t, store, "checkpoint", large) })
				all.Go(func() error {
					return errors.Join(plain.Put(t.Context(), "old", nil), store.Delete(t.Context(), "old"))
				})
				if err := errors.Join(plain.Put(t.Context(), "theirs", []byte("theirs")), all.Wait()); err != nil {
					t.Fatal(err)
				}
				if err := store.PutIfAbsent(t.Context(), "theirs", small); !errors.Is(err, logstore.ErrExists) {
					t.Errorf("the file of another writer: %v", err)
				}
				wantFile(t, plain, "_delta_log/_last_checkpoint", small)
				wantFile(t, plain, "vector", small)
				wantFile(t, plain, "data", large)
				wantFile(t, plain, "checkpoint", large)
				if _, _, err := plain.Get(t.Context(), "old", 1); !errors.Is(err, logstore.ErrNotFound) {
					t.Errorf("a deleted file: %v", err)
				}
				wantNothingUnfinished(t, s, direct, plain)
			})
		}
	})
}

// Invariant 1.
func TestCommitsAreSentOnce(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		if strings.HasPrefix(s.name, "HDFS") {
			return // a rename can be repeated: see TestLostRenames
		}
		var writes atomic.Int64
		store := s.open(t, planned(t, s.start(t), func(*http.Request) fault {
			writes.Add(1)
			return failedAfter
		}))
		err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte("{}"))
		if !errors.Is(err, logstore.ErrOutcomeUnknown) || writes.Load() != 1 {
			t.Errorf("%d requests: %v", writes.Load(), err)
		}
	})
}

// S3 reports a request that stalled with status 400.
func TestRequestTimeoutPasses(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "S3, strict")
	var stalls atomic.Bool
	store := s.open(t, intercepted(t, s.start(t), func(w http.ResponseWriter, _ *http.Request) bool {
		defer stalls.Store(false)
		if stalls.Load() {
			(&s3Error{400, "RequestTimeout"}).write(w)
		}
		return stalls.Load()
	}))
	stalls.Store(true)
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), nil); !errors.Is(err, logstore.ErrNotWritten) {
		t.Errorf("a commit: %v", err)
	}
	stalls.Store(true)
	if err := store.Put(t.Context(), "data", nil); err != nil {
		t.Errorf("a data file: %v", err)
	}
}

// After a conflict at its end, S3 wants the whole upload again. So the upload is aborted, and not finished twice.
func TestConflictAbortsTheUpload(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "S3, strict")
	direct := s.start(t)
	var ends atomic.Int64
	store := s.open(t, intercepted(t, direct, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !r.URL.Query().Has("uploadId") {
			return false
		}
		ends.Add(1)
		(&s3Error{409, "ConditionalRequestConflict"}).write(w)
		return true
	}))
	if err := stream(t, store, "checkpoint", random(twoParts)); !errors.Is(err, logstore.ErrOutcomeUnknown) ||
		ends.Load() != 1 {
		t.Errorf("%d requests to finish: %v", ends.Load(), err)
	}
	wantNothingUnfinished(t, s, direct, store)
}

// A large file of another writer, with the same size, isn't taken for the own one after a lost request. Invariant 3.
func TestLargeFileOfAnotherWriter(t *testing.T) {
	own, theirs := random(twoParts), make([]byte, twoParts)
	for name, ends := range map[string]string{
		"S3, strict": "POST.*uploadId", "GCS by fake-gcs-server": "rewriteTo", "Azure by Azurite": "comp=blocklist",
	} {
		t.Run(name, func(t *testing.T) {
			credentials(t)
			s := serverNamed(t, name)
			direct, folder := s.start(t), fmt.Sprintf("tables/%d/t", folders.Add(1))
			plain := s.at(t, direct, folder)
			store := s.at(t, planned(t, direct, func(r *http.Request) fault {
				if !regexp.MustCompile(ends).MatchString(r.Method + r.URL.String()) {
					return none
				}
				if err := stream(t, plain, "checkpoint", theirs); err != nil {
					t.Error(err)
				}
				return lostAfter
			}), folder)
			err := stream(t, store, "checkpoint", own)
			if !errors.Is(err, logstore.ErrExists) || errors.Is(err, logstore.ErrOutcomeUnknown) {
				t.Error(err)
			}
			wantFile(t, plain, "checkpoint", theirs)
			wantNothingUnfinished(t, s, direct, plain)
		})
	}
}

// Invariant 3.
func TestReadsOfABusyServerEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("short tests don't wait for busy servers")
	}
	eachVendor(t, func(t *testing.T, s *server) {
		var requests atomic.Int64
		store := s.open(t, planned(t, s.start(t), func(*http.Request) fault {
			requests.Add(1)
			return throttled
		}))
		_, _, err := store.Get(t.Context(), "x", 1)
		if n := requests.Load(); err == nil || n < 5 || n > 15 {
			t.Errorf("%d requests: %v", n, err)
		}
	})
}
