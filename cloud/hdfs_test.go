package cloud

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// If the response to a rename is lost, the store finds out by itself which writer created the file.
func TestLostRenames(t *testing.T) {
	for name, tt := range map[string]struct {
		exists  bool
		arrives bool // the rename takes effect before its response is lost
		lost    int  // how many responses are lost
		blind   bool // the request for the status of the file fails
		want    error
	}{
		"of the file that now exists":         {arrives: true, lost: 1},
		"all responses":                       {arrives: true, lost: 100},
		"requests":                            {lost: 2},
		"all requests":                        {lost: 100, want: logstore.ErrNotWritten},
		"another writer was first":            {exists: true, arrives: true, lost: 1, want: logstore.ErrExists},
		"another writer was first, for good":  {exists: true, lost: 100, want: logstore.ErrExists},
		"another writer was first, no status": {exists: true, blind: true, want: logstore.ErrExists},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the retries wait for seconds
			hdfs := &fakeHDFS{files: map[string]*fakeFile{}}
			lost := 0
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.blind && strings.HasSuffix(r.URL.Path, "/1.json") {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				if r.URL.Query().Get("op") != "RENAME" || lost == tt.lost {
					hdfs.ServeHTTP(w, r)
					return
				}
				if lost++; tt.arrives {
					hdfs.ServeHTTP(httptest.NewRecorder(), r)
				}
				panic(http.ErrAbortHandler)
			}))
			defer server.Close()
			if tt.exists {
				hdfs.files["/t/1.json"] = &fakeFile{id: 1000, data: []byte("other")}
			}
			s, err := Open(t.Context(), "hdfs://nn/t?namenodes="+strings.TrimPrefix(server.URL, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if err := s.PutIfAbsent(t.Context(), "1.json", []byte("own")); !errors.Is(err, tt.want) ||
				errors.Is(err, logstore.ErrOutcomeUnknown) {
				t.Errorf("got %v", err)
			}
			if created := hdfs.files["/t/1.json"] != nil; created != (tt.exists || tt.want == nil) ||
				len(hdfs.files) > 1 {
				t.Errorf("files: %v", hdfs.files)
			}
		})
	}
}

// If a proxy repeats the request that creates the temporary file, the store uses another name.
func TestRepeatedCreation(t *testing.T) {
	hdfs := &fakeHDFS{files: map[string]*fakeFile{}}
	var repeat sync.Once
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("datanode") {
			repeat.Do(func() { hdfs.ServeHTTP(httptest.NewRecorder(), r) })
		}
		hdfs.ServeHTTP(w, r)
	}))
	defer server.Close()
	s, err := Open(t.Context(), "hdfs://nn/t?namenodes="+strings.TrimPrefix(server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.PutIfAbsent(t.Context(), "1.json", []byte("own")); err != nil || hdfs.files["/t/1.json"] == nil ||
		len(hdfs.files) != 1 {
		t.Errorf("%v, files: %v", err, hdfs.files)
	}
}

// Errors never contain the delegation token, which is a part of each request's URL.
func TestTokensStaySecret(t *testing.T) {
	t.Setenv("WEBHDFS_DELEGATION_TOKEN", "hidden")
	sent := false
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = r.URL.Query().Get("delegation") == "hidden"
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	s, err := Open(t.Context(), "hdfs://nn/t?namenodes="+strings.TrimPrefix(server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, _, err := s.Get(t.Context(), "x", 1); err == nil || strings.Contains(err.Error(), "hidden") || !sent {
		t.Errorf("sent %v, %v", sent, err)
	}
}

// A cluster that is set up again counts its file ids from the beginning. A cache must not take its files for those of
// the old one.
func TestFilesOfANewClusterAreOthers(t *testing.T) {
	var entries []logstore.Entry
	for cluster := range 2 {
		written := time.UnixMilli(1700000000000 + int64(cluster))
		server := httptest.NewServer(&fakeHDFS{
			files: map[string]*fakeFile{"/t/1.json": {16390, []byte{byte(cluster)}, written}},
		})
		defer server.Close()
		s, err := Open(t.Context(), "hdfs://nn/t?namenodes="+strings.TrimPrefix(server.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		data, e, err := s.Get(t.Context(), "1.json", 1)
		if err != nil || data[0] != byte(cluster) {
			t.Fatal(data, err)
		}
		entries = append(entries, e)
	}
	if entries[0].ETag == entries[1].ETag {
		t.Errorf("two files have the ETag %s", entries[0].ETag)
	}
}
