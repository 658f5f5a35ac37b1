package s3store

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// Without TLS, only the signature protects a body. It covers one hash of the body, and never two.
func TestBodiesAreHashedOnce(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	headers := make(chan http.Header, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header }))
	defer server.Close()
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
	})
	body := []byte("rows")
	for checksums, want := range map[string]string{
		"when_required": "UNSIGNED-PAYLOAD", "when_supported": fmt.Sprintf("%x", sha256.Sum256(body)),
	} {
		url := "s3://lake/t?region=us-east-1&use_path_style=true&endpoint=" + server.URL
		s, err := Open(t.Context(), url+"&request_checksum_calculation="+checksums, Options{Credentials: keys})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := s.Put(t.Context(), "x", body); err != nil {
			t.Fatal(err)
		}
		h := <-headers
		signsMD5 := strings.Contains(h.Get("Authorization"), "content-md5")
		if got := h.Get("X-Amz-Content-Sha256"); got != want || signsMD5 != (got == "UNSIGNED-PAYLOAD") {
			t.Errorf("%s: %v", checksums, h)
		}
	}
}

// A download shows whether Delta has created an object by a conditional write.
func TestEntriesShowConditionalWrites(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		if strings.HasSuffix(r.URL.Path, "/new.json") {
			w.Header().Set("X-Amz-Meta-Delta-Log-Store-Write-Id", "7")
		}
		http.ServeContent(w, r, "", time.Now(), strings.NewReader("{}"))
	}))
	defer server.Close()
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
	})
	url := "s3://lake/t?region=us-east-1&use_path_style=true&endpoint=" + server.URL
	s, err := Open(t.Context(), url, Options{Credentials: keys})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for name, want := range map[string]bool{"new.json": true, "old.json": false} {
		if _, e, err := s.Get(t.Context(), name, 10); err != nil || e.Conditional != want {
			t.Errorf("Get of %s: %+v, %v", name, e, err)
		}
		f, err := s.Open(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if f.Entry().Conditional != want {
			t.Errorf("Open of %s: %+v", name, f.Entry())
		}
	}
}
