package cloud

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"cloud.google.com/go/storage"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/aws/aws-sdk-go-v2/aws"
	"golang.org/x/oauth2"

	"github.com/deltaskip/deltaskip/cloud/azurestore"
	"github.com/deltaskip/deltaskip/cloud/gcsstore"
	"github.com/deltaskip/deltaskip/cloud/s3store"
	"github.com/deltaskip/deltaskip/logstore"
)

// A program that uses one vendor's store links no library of another vendor.
func TestPackagesLinkOneVendor(t *testing.T) {
	libraries := map[string][]string{
		"s3store":    {"github.com/aws/"},
		"gcsstore":   {"cloud.google.com/", "google.golang.org/api", "github.com/googleapis/", "golang.org/x/oauth2"},
		"azurestore": {"github.com/Azure"},
		"hdfsstore":  nil,
	}
	for name := range libraries {
		out, err := exec.Command("go", "list", "-deps", "./"+name).Output()
		if err != nil {
			t.Fatal(err)
		}
		for vendor, prefixes := range libraries {
			for _, prefix := range prefixes {
				if linked := strings.Contains("\n"+string(out), "\n"+prefix); linked != (vendor == name) {
					t.Errorf("%s links %s: %t", name, prefix, linked)
				}
			}
		}
	}
}

// The environment's credentials are wrong, so these requests only succeed with those of the caller.
func TestClientsAndCredentialsOfTheCaller(t *testing.T) {
	run := func(name, on string, open func(t *testing.T, s *server, folder string) (*Store, error)) {
		t.Run(name, func(t *testing.T) {
			credentials(t)
			t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
			t.Setenv("AZURE_STORAGE_KEY", "d3Jvbmc=")
			store, err := open(t, serverNamed(t, on), fmt.Sprintf("tables/%d/t", folders.Add(1)))
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			exercise(t, store)
		})
	}
	run("S3 client", "MinIO", func(t *testing.T, s *server, folder string) (*Store, error) {
		return s3store.New(s3Client(s.start(t)), bucketName, folder, s3store.Options{})
	})
	run("S3 credentials", "MinIO", func(t *testing.T, s *server, folder string) (*Store, error) {
		base := s.start(t)
		return s3store.Open(t.Context(), s.table(base, folder),
			s3store.Options{Credentials: s3Client(base).Options().Credentials})
	})
	run("GCS client", "GCS by fake-gcs-server", func(t *testing.T, s *server, folder string) (*Store, error) {
		s.start(t) // sets the address of the emulator
		client := must(storage.NewClient(t.Context()))
		t.Cleanup(func() { client.Close() })
		return gcsstore.New(client.Bucket(bucketName), folder)
	})
	run("GCS tokens", "GCS by fake-gcs-server", func(t *testing.T, s *server, folder string) (*Store, error) {
		t.Setenv("STORAGE_EMULATOR_HOST", planned(t, s.start(t), func(r *http.Request) fault {
			if got := r.Header.Get("Authorization"); got != "Bearer own" {
				t.Errorf("Authorization: %q", got)
			}
			return none
		}).Host)
		tokens := oauth2.StaticTokenSource(&oauth2.Token{AccessToken: "own"})
		return gcsstore.Open(t.Context(), "gs://"+bucketName+"/"+folder, gcsstore.Options{Tokens: tokens})
	})
	run("Azure client", "Azure by Azurite", func(t *testing.T, s *server, folder string) (*Store, error) {
		return azurestore.New(azureClient(s.start(t)), folder)
	})
}

type ownToken struct{}

func (ownToken) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return azcore.AccessToken{Token: "own", ExpiresOn: time.Now().Add(time.Hour)}, nil
}

// Azure's library sends a token only over TLS, which Azurite doesn't speak here.
func TestAzureCredentialOfTheCaller(t *testing.T) {
	credentials(t)
	standard := http.DefaultTransport.(*http.Transport)
	before := standard.TLSClientConfig
	standard.TLSClientConfig = trusting()
	defer func() { standard.TLSClientConfig = before }()
	base := serve(t, "https", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusForbidden
		if r.Header.Get("Authorization") == "Bearer own" {
			status = http.StatusCreated
		}
		w.WriteHeader(status)
	}))
	store, err := azurestore.Open(t.Context(), "azblob://c/t?domain="+base.Host,
		azurestore.Options{Credential: ownToken{}})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.Put(t.Context(), "x", nil); err != nil {
		t.Error(err)
	}
}

// loggedOut has no credentials for any vendor. It counts how often it is asked.
type loggedOut struct{ asked *int }

var errLoggedOut = errors.New("logged out")

func (l loggedOut) fail() error { *l.asked++; return errLoggedOut }

func (l loggedOut) Retrieve(context.Context) (aws.Credentials, error) {
	return aws.Credentials{}, l.fail()
}
func (l loggedOut) Token() (*oauth2.Token, error) { return nil, l.fail() }

func (l loggedOut) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return azcore.AccessToken{}, l.fail()
}

// Without credentials, no request is sent. So a write fails at once, and its outcome is known. Invariant 2.
func TestWritesWithoutCredentials(t *testing.T) {
	credentials(t)
	ctx, none := t.Context(), loggedOut{new(int)}
	for vendor, store := range map[string]*s3store.Store{
		"S3":    must(s3store.Open(ctx, "s3://b/t?endpoint=http://127.0.0.1:1", s3store.Options{Credentials: none})),
		"GCS":   must(gcsstore.Open(ctx, "gs://b/t", gcsstore.Options{Tokens: none})),
		"Azure": must(azurestore.Open(ctx, "azblob://c/t?domain=127.0.0.1:1", azurestore.Options{Credential: none})),
	} {
		*none.asked = 0
		err := store.Put(ctx, "x", nil)
		if !errors.Is(err, errLoggedOut) || errors.Is(err, logstore.ErrOutcomeUnknown) || *none.asked != 1 {
			t.Errorf("%s, after %d tries: %v", vendor, *none.asked, err)
		}
		store.Close()
	}
}
