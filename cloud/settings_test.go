package cloud

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
)

// opened opens a table that is closed when the test ends.
func opened(t *testing.T, table string) *Store {
	t.Helper()
	store, err := Open(t.Context(), table)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store
}

// exercise sends each kind of request to a store.
func exercise(t *testing.T, store *Store) {
	t.Helper()
	err := errors.Join(
		store.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte("{}")),
		stream(t, store, "data", random(twoParts)),
		store.Put(t.Context(), "old", nil), store.Delete(t.Context(), "old"),
	)
	if err != nil {
		t.Fatal(err)
	}
	wantFile(t, store, deltalog.CommitName(0), []byte("{}"))
	if names, _ := walk(t, store); len(names) != 2 {
		t.Errorf("the folder has %q", names)
	}
}

func TestRequestsNameTheClient(t *testing.T) {
	eachVendor(t, func(t *testing.T, s *server) {
		exercise(t, s.open(t, planned(t, s.start(t), func(r *http.Request) fault {
			if !strings.Contains(r.UserAgent(), "deltaskip/") {
				t.Errorf("%s %s: User-Agent %q", r.Method, r.URL, r.UserAgent())
			}
			return none
		})))
	})
}

func TestFilesGetTheChosenKey(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "S3, strict")
	base := s.start(t)
	for parameters, want := range map[string]string{
		"":                                 "AES256",
		"&ssetype=AWS:KMS":                 "aws:kms",
		"&kmskeyid=k1":                     "aws:kms with the key k1",
		"&ssetype=aws:kms:dsse&kmskeyid=k": "aws:kms:dsse with the key k",
	} {
		store := opened(t, s.table(base, fmt.Sprintf("tables/%d/t", folders.Add(1)))+parameters)
		exercise(t, store)
		for _, name := range []string{deltalog.CommitName(0), "data"} {
			if got, err := storekind.Encryption(t.Context(), store, name); err != nil || got != want {
				t.Errorf("%s, %s: %q, %v", parameters, name, got, err)
			}
		}
		other := opened(t, s.table(base, prefixOf(store))+"&kmskeyid=other")
		if got, err := storekind.Encryption(t.Context(), other, "data"); err == nil {
			t.Errorf("%s passes for another key", got)
		}
	}
	for _, parameters := range []string{"&ssetype=rot13", "&ssetype=AES256&kmskeyid=k"} {
		if _, err := Open(t.Context(), s.table(base, "t")+parameters); err == nil ||
			!strings.Contains(err.Error(), "ssetype=") {
			t.Errorf("%s: %v", parameters, err)
		}
	}
}

func TestRequesterPays(t *testing.T) {
	for name, tt := range map[string]struct {
		parameter string
		refuse    func(http.ResponseWriter, *http.Request) bool
	}{
		"S3, strict": {"requester_pays=true", func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("X-Amz-Request-Payer") == "requester" {
				return false
			}
			(&s3Error{403, "AccessDenied"}).write(w)
			return true
		}},
		"GCS by fake-gcs-server": {"user_project=PROJECT", func(w http.ResponseWriter, r *http.Request) bool {
			if q := r.URL.Query(); q.Get("userProject")+r.Header.Get("X-Goog-User-Project") == "PROJECT" ||
				q.Has("upload_id") {
				return false
			}
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w,
				`{"error":{"code":400,"message":"Bucket is a requester pays bucket but no user project provided."}}`)
			return true
		}},
	} {
		t.Run(name, func(t *testing.T) {
			credentials(t)
			s := serverNamed(t, name)
			base := intercepted(t, s.start(t), tt.refuse)
			store := s.open(t, base)
			if err := store.Put(t.Context(), "x", nil); err == nil || !strings.Contains(err.Error(), tt.parameter) {
				t.Errorf("without the parameter: %v", err)
			}
			exercise(t, opened(t, s.table(base, prefixOf(store))+"&"+tt.parameter))
		})
	}
}

// Nothing here sends a request.
func TestAzureCredentialsOfAnotherAccount(t *testing.T) {
	key := ";AccountKey=" + serverCredentials["AZURE_STORAGE_KEY"]
	for _, tt := range []struct {
		variable, value string
		refused         bool
	}{
		{"CONNECTION_STRING", "AccountName=dev;BlobEndpoint=http://127.0.0.1:1/dev" + key, true},
		{"CONNECTION_STRING", "AccountName=prod;BlobEndpoint=http://127.0.0.1:1/dev" + key, true},
		{"CONNECTION_STRING", "AccountName=dev;EndpointSuffix=invalid" + key, true},
		{"CONNECTION_STRING", "AccountName=dev;BlobEndpoint=http://127.0.0.1:1" + key, true},
		{"CONNECTION_STRING", "BlobEndpoint=https://dev.blob.invalid;SharedAccessSignature=sig=x", true},
		{"SAS_TOKEN", "sig=x", true},
		{"CONNECTION_STRING", "AccountName=prod;EndpointSuffix=invalid" + key, false},
		{"CONNECTION_STRING", "AccountName=prod;BlobEndpoint=http://127.0.0.1:1" + key, false},
		{"CONNECTION_STRING", "BlobEndpoint=https://prod.blob.invalid;SharedAccessSignature=sig=x", false},
	} {
		t.Run(tt.variable, func(t *testing.T) {
			t.Setenv("AZURE_STORAGE_KEY", "")
			t.Setenv("AZURE_STORAGE_ACCOUNT", "dev")
			t.Setenv("AZURE_STORAGE_"+tt.variable, tt.value)
			store, err := Open(t.Context(), "abfss://lake@prod.dfs.invalid/t")
			if err == nil {
				store.Close()
			}
			if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), tt.variable) {
				t.Errorf("%s: %v", tt.value, err)
			}
		})
	}
}

func TestAzureBlobsWithSnapshotsAreDeleted(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "Azure by Azurite")
	base := s.start(t)
	store := s.open(t, base)
	if err := store.Put(t.Context(), "x", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := azureClient(base).NewBlobClient(prefixOf(store)+"x").CreateSnapshot(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if err := store.Delete(t.Context(), "x"); err != nil {
		t.Error(err)
	}
	if names, _ := walk(t, store); len(names) > 0 {
		t.Errorf("left: %q", names)
	}
}

// Google bills deleted objects for a week, so a data file must not have a temporary copy.
func TestDataFilesAreStoredOnceOnGCS(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "GCS by fake-gcs-server")
	store := s.open(t, planned(t, s.start(t), func(r *http.Request) fault {
		if strings.Contains(r.URL.String(), ".tmp") {
			t.Errorf("%s %s", r.Method, r.URL)
		}
		return none
	}))
	data := random(twoParts)
	if err := stream(t, store, "data", data); err != nil {
		t.Fatal(err)
	}
	wantFile(t, store, "data", data)
}

// Google's server refuses the catalog's token before it expires, between requests and within an upload.
func TestRefusedTokenForGCSIsReplaced(t *testing.T) {
	credentials(t)
	s := serverNamed(t, "GCS by fake-gcs-server")
	direct := s.start(t)
	plain := s.open(t, direct)
	if err := plain.PutIfAbsent(t.Context(), deltalog.CommitName(0), commitOf("zero", 1)); err != nil {
		t.Fatal(err)
	}
	var vended, valid atomic.Int64
	t.Setenv("STORAGE_EMULATOR_HOST", intercepted(t, direct, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("Authorization") != fmt.Sprint("Bearer t", valid.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
			return true
		}
		if r.Method == http.MethodPost && !r.URL.Query().Has("upload_id") {
			valid.Store(-1)
		}
		return false
	}).Host)
	server := ucserver.New(t)
	server.Create("main.c.t", "gs://"+bucketName+"/"+prefixOf(plain), plain, nil)
	server.Vend(time.Hour, func() map[string]string {
		valid.Store(vended.Add(1))
		return map[string]string{"gcs.oauth-token": fmt.Sprint("t", vended.Load())}
	})
	store, err := OpenInCatalog(t.Context(), must(catalog.NewClient(server.URL, catalog.ClientOptions{})),
		"uc://main.c.t", catalog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	exercised := errors.Join(store.Put(t.Context(), "a", nil), store.Put(t.Context(), "b", nil),
		stream(t, store, "c", random(twoParts)))
	if exercised != nil || vended.Load() != 4 {
		t.Errorf("%d tokens: %v", vended.Load(), exercised)
	}
}

// HDFS sorts "ü" before "u".
func TestNamesBeyondASCIIAreListedInOrder(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		store := s.open(t, s.start(t))
		want := []string{"d/Ma", "d/Mb", "d/Munich", "d/Mz", "d/Mä", "d/München"}
		for _, name := range append([]string{"city=Munich/x", "city=München/x"}, want...) {
			if err := store.Put(t.Context(), name, nil); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for e, err := range store.List(t.Context(), "d", want[0]) {
			if got = append(got, e.Name); err != nil {
				t.Fatal(err)
			}
		}
		if all, _ := walk(t, store); !slices.Equal(got, want[1:]) || len(all) != 2+len(want) {
			t.Errorf("listed %q, walked %q", got, all)
		}
	})
}

// Another program can replace the delegation token while a store is open.
func TestDelegationTokenIsReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	t.Setenv("WEBHDFS_DELEGATION_TOKEN_FILE", file)
	s := serverNamed(t, "HDFS by a fake")
	store := s.open(t, intercepted(t, s.start(t), func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("delegation") == "new" {
			return false
		}
		refuse(w, http.StatusForbidden, "InvalidToken", "token is expired")
		return true
	}))
	for token, want := range map[string]error{"old\n": logstore.ErrDenied, "new\n": nil} {
		if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := store.Put(t.Context(), "x", nil); !errors.Is(err, want) {
			t.Errorf("with the token %q: %v", token, err)
		}
	}
}
