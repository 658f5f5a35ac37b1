package azurestore

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestBlocksThatTheWinnerHasDiscarded(t *testing.T) {
	for owner, want := range map[string]string{"other": "exists", "own": "done", "": "failed"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method != http.MethodHead:
				w.Header().Set("x-ms-error-code", "InvalidBlockList")
				w.WriteHeader(http.StatusBadRequest)
			case owner == "":
				w.Header().Set("x-ms-error-code", "BlobNotFound")
				w.WriteHeader(http.StatusNotFound)
			default:
				w.Header().Set("x-ms-meta-"+objects.UploadIDKey, owner)
			}
		}))
		defer server.Close()
		client, err := container.NewClientWithNoCredential(server.URL+"/account/lake", nil)
		if err != nil {
			t.Fatal(err)
		}
		upload, err := (&backend{container: client}).Begin(t.Context(), objects.Plan{Key: "checkpoint", ID: "own"})
		if err != nil {
			t.Fatal(err)
		}
		got := "done"
		if err = upload.Finish(t.Context(), objects.IfAbsent); errors.Is(err, logstore.ErrExists) {
			got = "exists"
		} else if err != nil {
			got = "failed"
		}
		if got != want {
			t.Errorf("the blob is that of %q: %s, want %s: %v", owner, got, want, err)
		}
	}
}

func TestDataFileIsCommittedOnce(t *testing.T) {
	plan := objects.Plan{Key: "part-5a7c1f0e-3b1d-4c55-9a52-0d6e8f7b2c11.parquet", ID: "own", Unconditional: true}
	for owner, want := range map[string]int64{"": 0, "own": 0, "other": 1} {
		var unconditional atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodHead:
				w.Header().Set("x-ms-meta-"+objects.UploadIDKey, owner)
			case r.Header.Get("If-None-Match") == "":
				unconditional.Add(1)
				w.WriteHeader(http.StatusCreated)
			case owner == "":
				w.WriteHeader(http.StatusCreated)
			default:
				w.Header().Set("x-ms-error-code", "BlobAlreadyExists")
				w.WriteHeader(http.StatusConflict)
			}
		}))
		defer server.Close()
		client, err := container.NewClientWithNoCredential(server.URL+"/account/lake", nil)
		if err != nil {
			t.Fatal(err)
		}
		upload, err := (&backend{container: client}).Begin(t.Context(), plan)
		if err != nil {
			t.Fatal(err)
		}
		err = upload.Finish(t.Context(), objects.Always)
		if got := unconditional.Load(); err != nil || got != want {
			t.Errorf("the blob is that of %q: %d unconditional requests, want %d: %v", owner, got, want, err)
		}
	}
}
