package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
)

// A catalog also has ordinary tables, whose commits it doesn't arbitrate. On S3, Spark may overwrite these as in any
// other table.
func TestOrdinaryTableOfACatalogIsLikeAnyOther(t *testing.T) {
	ctx := context.Background()
	credentials(t)
	// While expiring is set, each request finds that its credentials have just expired, and succeeds with other ones.
	var expiring atomic.Bool
	var expired sync.Map // the key with which a request came first
	var refusals atomic.Int64
	keyOf := regexp.MustCompile(`Credential=(\w+)/`)
	fake := gofakes3.New(s3mem.New()).Server()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := keyOf.FindString(r.Header.Get("Authorization"))
		first, _ := expired.LoadOrStore(r.Method+r.URL.String(), key)
		if key == "" || expiring.Load() && key == first && key != "Credential=test/" {
			refusals.Add(1)
			_, _ = io.Copy(io.Discard, r.Body) // otherwise the client may lose the answer
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, `<Error><Code>AccessDenied</Code><Message>no</Message></Error>`)
			return
		}
		fake.ServeHTTP(w, r)
	}))
	defer store.Close()
	parameters := "region=us-east-1&use_path_style=true&endpoint=" + store.URL
	if err := s3Bucket(ctx, parsed(store.URL)); err != nil {
		t.Fatal(err)
	}
	direct, err := Open(ctx, "s3://"+bucketName+"/t?"+parameters)
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	if err := direct.PutIfAbsent(ctx, deltalog.CommitName(0), commitOf("zero", 1)); err != nil {
		t.Fatal(err)
	}
	server := ucserver.New(t)
	server.Create("main.c.t", "s3://"+bucketName+"/t", direct, nil)
	var vended atomic.Int64
	server.Vend(time.Hour, func() map[string]string {
		n := vended.Add(1)
		return map[string]string{
			"s3.access-key-id": fmt.Sprintf("key%d", n), "s3.secret-access-key": "s", "s3.session-token": "t",
		}
	})
	client, err := catalog.NewClient(server.URL, catalog.ClientOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenInCatalog(ctx, client, "uc://main.c.t?lock_table=x&lock_endpoint="+store.URL+"&"+parameters,
		catalog.Options{}); !errors.Is(err, ErrURL) {
		t.Errorf("with a lock table: %v", err)
	}
	table, err := OpenInCatalog(ctx, client, "uc://main.c.t?"+parameters, catalog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if !storekind.SparkOverwrites(table) {
		t.Error("nobody notices when Spark overwrites commits")
	}
	created, err := logstore.CreateEntry(ctx, table, deltalog.CommitName(1), commitOf("one", 2))
	if err != nil || created.ETag == "" {
		t.Errorf("a commit was created without its ETag: %+v, %v", created, err)
	}
	expiring.Store(true)
	file, err := table.(logstore.Creator).Create(ctx, "large")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Discard()
	part := make([]byte, objects.PartBytes)
	for range 3 {
		if _, err := file.Write(part); err != nil {
			t.Fatal(err)
		}
	}
	const requests = 5 // the beginning, three parts, and the end
	if err := file.Commit(); err != nil || refusals.Load() < requests {
		t.Errorf("a large file: %v, after %d refusals", err, refusals.Load())
	}
}

// The signature that gives access to a container is a part of each request's URL.
func TestSignaturesStayOutOfErrors(t *testing.T) {
	ctx := context.Background()
	closed := httptest.NewServer(http.NotFoundHandler())
	closed.Close()
	server := ucserver.New(t)
	direct, err := Open(ctx, "file://"+t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	if err := direct.PutIfAbsent(ctx, deltalog.CommitName(0), commitOf("zero", 1)); err != nil {
		t.Fatal(err)
	}
	server.Create("main.c.t", "abfss://c@a.dfs.core.windows.net/t", direct, nil)
	server.Vend(time.Hour, func() map[string]string { return map[string]string{"azure.sas-token": "sv=1&sig=SECRET"} })
	client, err := catalog.NewClient(server.URL, catalog.ClientOptions{})
	if err != nil {
		t.Fatal(err)
	}
	table, err := OpenInCatalog(ctx, client, "uc://main.c.t?endpoint="+closed.URL, catalog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	limited, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_, _, reading := table.Get(limited, deltalog.CommitName(0), 1<<20)
	writing := table.PutIfAbsent(ctx, deltalog.CommitName(1), []byte("{}"))
	var listing error
	limited, cancel = context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	for _, err := range table.List(limited, deltalog.Dir, "") {
		listing = err
	}
	for _, err := range []error{reading, writing, listing} {
		if err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Error(err)
		}
	}
}
