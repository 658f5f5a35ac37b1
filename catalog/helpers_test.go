package catalog

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var ctx = context.Background()

// open0 is a folder that needs no closing.
type open0 struct{ logstore.Store }

func (open0) Close() error { return nil }

const (
	schema0 = `{\"type\":\"struct\",\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":true,` +
		`\"metadata\":{}}]}`
	protocol0 = `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["catalogManaged"],` +
		`"writerFeatures":["appendOnly","catalogManaged","domainMetadata","inCommitTimestamp","invariants",` +
		`"rowTracking"]}}`
	metadata0 = `{"metaData":{"id":"11111111-1111-4111-8111-111111111111","format":{"provider":"parquet",` +
		`"options":{}},"schemaString":"` + schema0 +
		`","partitionColumns":[],"configuration":{"delta.enableInCommitTimestamps":"true",` +
		`"io.unitycatalog.tableId":"x"}}}`
	location   = "mem://main/c/t"
	name0      = "main.c.t"
	createdAt0 = 1700000000000
)

var properties0 = map[string]string{
	"delta.feature.catalogManaged": "supported", "delta.enableInCommitTimestamps": "true",
	"io.unitycatalog.tableId": "x",
}

// text returns the content of a commit.
func text(id string, stamp int64, lines ...string) []byte {
	info := fmt.Sprintf(
		`{"commitInfo":{"inCommitTimestamp":%d,"txnId":%q,"timestamp":%d,"operation":"WRITE",`+
			`"operationParameters":{}}}`, stamp, id, stamp)
	return []byte(strings.Join(append([]string{info}, lines...), "\n") + "\n")
}

func add(path string) string {
	return fmt.Sprintf(
		`{"add":{"path":%q,"partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,`+
			`"stats":"{\"numRecords\":1}"}}`, path)
}

// newTable creates a table in memory.
func newTable(t *testing.T, server *ucserver.Server) (*ucserver.Table, *storetest.Mem) {
	t.Helper()
	folder := &storetest.Mem{}
	if err := folder.PutIfAbsent(ctx, deltalog.CommitName(0),
		text("zero", createdAt0, protocol0, metadata0)); err != nil {
		t.Fatal(err)
	}
	return server.Create(name0, location, folder, properties0), folder
}

func client(t *testing.T, server *ucserver.Server, o ClientOptions) *Client {
	t.Helper()
	if o.Timeout == 0 {
		o.Timeout = 5 * time.Second
	}
	c, err := NewClient(server.URL, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.o.HTTP.CloseIdleConnections)
	return c
}

// direct passes requests to a server without a connection. In a bubble, the server then has the clock of the test.
type direct struct{ server http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	received := httptest.NewRequest(r.Method, r.URL.String(), r.Body)
	received.Header = r.Header
	d.server.ServeHTTP(w, received)
	return w.Result(), nil
}

// directClient returns a client for a test in a bubble.
func directClient(t *testing.T, server *ucserver.Server) *Client {
	return client(t, server, ClientOptions{HTTP: &http.Client{Transport: direct{server}}})
}

// open opens the table with a folder, which may have faults.
func open(t *testing.T, c *Client, folder logstore.Store) *Store {
	t.Helper()
	name, err := ParseName(name0)
	if err != nil {
		t.Fatal(err)
	}
	s, err := c.Open(ctx, name, Options{
		Storage: func(context.Context, string, *Credentials) (Folder, error) { return open0{folder}, nil },
		OnError: func(err error) { t.Log("in the background:", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.(*Store)
}

// versions lists the commits of the log.
func versions(t *testing.T, s logstore.Store) (all []int64) {
	t.Helper()
	for e, err := range s.List(ctx, deltalog.Dir, "") {
		if err != nil {
			t.Fatal(err)
		}
		if v, ok := versionOf(e.Name); ok {
			all = append(all, v)
		}
	}
	return all
}

// begun is later than the time of all tables.
var begun = time.Now().UnixMilli()

// put commits a version. The same arguments make the same commit.
func put(s *Store, version int64, id string) error {
	return s.PutIfAbsent(ctx, deltalog.CommitName(version), text(id, begun+version*1_000_000, add(id)))
}

func wantVersions(t *testing.T, s logstore.Store, newest int64) {
	t.Helper()
	var want []int64
	for v := range newest + 1 {
		want = append(want, v)
	}
	if got := versions(t, s); !slices.Equal(got, want) {
		t.Errorf("the log has versions %v, want up to %d", got, newest)
	}
}

// holds reports whether a commit file contains a transaction id.
func holds(t *testing.T, s logstore.Store, version int64, id string) bool {
	t.Helper()
	data, _, err := s.Get(ctx, deltalog.CommitName(version), 1<<20)
	if err != nil {
		t.Error(err)
	}
	return strings.Contains(string(data), `"txnId":"`+id+`"`)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}
