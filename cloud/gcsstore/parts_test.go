package gcsstore

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cloud.google.com/go/storage"
	"google.golang.org/api/option"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
)

// A chunkServer is a transport that takes a resumable upload. It never responds to the first chunk, or rejects all.
type chunkServer struct {
	rejects bool
	chunks  int
}

func (s *chunkServer) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	w := httptest.NewRecorder()
	span := r.Header.Get("Content-Range")
	if span != "" {
		s.chunks++
	}
	switch {
	case span == "":
		w.Header().Set("Location", "http://127.0.0.1:1/session")
	case s.rejects:
		w.WriteHeader(http.StatusServiceUnavailable)
	case s.chunks == 1:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case strings.HasSuffix(span, "/*"):
		w.Header().Set("X-Http-Status-Code-Override", "308")
	}
	_, _ = io.WriteString(w, "{}")
	return w.Result(), nil
}

func TestChunksAreRetriedForALimitedTime(t *testing.T) {
	t.Setenv("STORAGE_EMULATOR_HOST", "127.0.0.1:1")
	for _, rejects := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
			defer cancel()
			server := &chunkServer{rejects: rejects}
			transport := option.WithHTTPClient(&http.Client{Transport: server})
			client, err := storage.NewClient(ctx, transport, option.WithoutAuthentication())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			store, err := New(client.Bucket("lake"), "t")
			if err != nil {
				t.Fatal(err)
			}
			u := largeUpload(ctx, t, store)
			err = u.Commit()
			if (err != nil) != rejects || ctx.Err() != nil || server.chunks < 3 {
				t.Errorf("rejects=%t: after %d requests: %v", rejects, server.chunks, err)
			}
		})
	}
}

// largeUpload returns an upload of two chunks that is ready to commit.
func largeUpload(ctx context.Context, t *testing.T, store *Store) storekind.PartUpload {
	t.Helper()
	created, err := store.Create(ctx, "x")
	if err != nil {
		t.Fatal(err)
	}
	u := created.(storekind.PartUpload)
	u.Unconditional()
	u.Limit(0)
	_, _ = u.Write(make([]byte, objects.PartBytes+1)) // Commit returns the error
	return u
}
