package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestNames(t *testing.T) {
	for text, want := range map[string]Name{
		"main.sales.orders":          {"main", "sales", "orders"},
		"uc://main.sales.orders":     {"main", "sales", "orders"},
		"uc://`a.b`.`c``d`.`über ü`": {"a.b", "c`d", "über ü"},
	} {
		got, err := ParseName(text)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
		if again, err := ParseName(got.String()); err != nil || again != want {
			t.Errorf("%s: %+v, %v", got, again, err)
		}
	}
	for _, text := range []string{
		"", "uc://", "a.b", "a.b.c.d", "a..c", "`a.b.c", "`a`x.b.c", "../b.c", "a.b.c/d", "a.b.", "``.b.c",
		"`..`.b.c", "a.b.`.`",
	} {
		if got, err := ParseName(text); !errors.Is(err, ErrName) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func FuzzParseName(f *testing.F) {
	f.Add("uc://`a.b`.`c``d`.e")
	f.Fuzz(func(t *testing.T, text string) {
		name, err := ParseName(text)
		if err != nil {
			return
		}
		if again, err := ParseName(name.String()); err != nil || again != name {
			t.Errorf("%q: %+v becomes %+v, %v", text, name, again, err)
		}
		if path := name.path(); strings.Count(path, "/") != 6 {
			t.Errorf("%q: path %q", text, path)
		}
	})
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(
		`{"metadata":{"etag":"e","table-uuid":"u","location":"s3://b/t",` +
			`"properties":{"delta.feature.catalogManaged":"supported"}},"commits":[` +
			`{"version":2,"timestamp":2,"file-name":"00000000000000000002.11111111-1111-4111-8111-111111111111.json",` +
			`"file-size":1,"file-modification-timestamp":1},` +
			`{"version":1,"timestamp":1,"file-name":"00000000000000000001.11111111-1111-4111-8111-111111111111.json",` +
			`"file-size":1,"file-modification-timestamp":1}],"latest-table-version":2}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var answer table
		if json.Unmarshal(text, &answer) != nil || answer.check() != nil || !answer.managed() {
			return
		}
		v := view{*answer.Latest, answer.Commits}
		for i, c := range answer.Commits {
			if got, ok := v.find(c.Version); !ok || got != c || c.Version != v.unpublished()+int64(i) ||
				strings.Contains(c.File, "/") {
				t.Errorf("%s: %+v is not found, or misplaced", text, c)
			}
		}
		if _, ok := v.find(v.latest + 1); ok {
			t.Errorf("%s: a version after the newest is found", text)
		}
		if _, ok := v.find(v.unpublished() - 1); ok {
			t.Errorf("%s: a version before the first is found", text)
		}
	})
}

func TestServerURLs(t *testing.T) {
	for _, server := range []string{
		"http://h:8080", "http://h:8080/", "http://h:8080/api/2.1/unity-catalog",
		"http://h:8080/api/2.1/unity-catalog/",
	} {
		c, err := NewClient(server, ClientOptions{})
		if err != nil || c.base != "http://h:8080/api/2.1/unity-catalog/delta/v1" {
			t.Errorf("%s: %+v, %v", server, c, err)
		}
	}
	for _, server := range []string{"", "h", "h:8080", "ftp://h", "http://", "http://h?x=y"} {
		if _, err := NewClient(server, ClientOptions{}); err == nil {
			t.Errorf("%q is accepted", server)
		}
	}
	for _, server := range []string{"https://SECRET@127.0.0.1", "https://user:12/SECRET@127.0.0.1"} {
		if _, err := NewClient(server, ClientOptions{}); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v", server, err)
		}
	}
}

// A token expires at any time. The client asks for another one, once.
func TestExpiredToken(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	server.Accept("t2")
	tokens := make(chan string, 1) // what the next call returns; t2 afterwards
	s := open(t, client(t, server, ClientOptions{Token: func(context.Context) (string, error) {
		select {
		case token := <-tokens:
			return token, nil
		default:
			return "t2", nil
		}
	}}), folder)
	server.Accept("t2")
	tokens <- "t1"
	if err := put(s, 1, "own"); err != nil {
		t.Error(err)
	}
	server.Accept("t3")
	err := put(s, 2, "own")
	wantError(t, err, logstore.ErrDenied)
	if errors.Is(err, logstore.ErrOutcomeUnknown) {
		t.Error("a refused request is taken for one without an answer")
	}
	server.Accept("t2")
	if err := put(s, 2, "own"); err != nil {
		t.Error(err)
	}
}

func TestOpenErrors(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	c := client(t, server, ClientOptions{})
	_, err := c.Open(ctx, Name{"main", "c", "missing"}, Options{})
	wantError(t, err, ErrNotFound)
	if errors.Is(err, logstore.ErrNotFound) {
		t.Error("a missing table looks like a missing file, which committers take for a free version")
	}
	name, _ := ParseName(name0)
	if _, err = c.Open(ctx, name, Options{}); !errors.Is(err, ErrNoStorage) { // the location is mem://
		t.Error(err)
	}
	server.Accept()
	_, err = c.Open(ctx, name, Options{})
	wantError(t, err, logstore.ErrDenied)
	_ = folder

	old := httptest.NewServer(http.NotFoundHandler())
	defer old.Close()
	c, _ = NewClient(old.URL, ClientOptions{})
	_, err = c.Open(ctx, name, Options{})
	wantError(t, err, ErrTooOld)
	moved := httptest.NewServer(http.RedirectHandler("https://elsewhere.invalid/", http.StatusTemporaryRedirect))
	defer moved.Close()
	c, _ = NewClient(moved.URL, ClientOptions{Token: func(context.Context) (string, error) { return "secret", nil }})
	if _, err = c.Open(ctx, name, Options{}); err == nil || !strings.Contains(err.Error(), "elsewhere.invalid") {
		t.Error(err)
	}
}

// An ordinary table in the catalog is opened as one.
func TestOrdinaryTable(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	server.Create("main.c.plain", location, folder, nil)
	plain := open0{folder}
	got, err := client(t, server, ClientOptions{}).Open(ctx, Name{"main", "c", "plain"}, Options{
		Storage: func(context.Context, string, *Credentials) (Folder, error) { return plain, nil },
	})
	if err != nil || got != Folder(plain) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestCredentialsRenewThemselves(t *testing.T) {
	server := ucserver.New(t)
	synctest.Test(t, func(t *testing.T) {
		newTable(t, server)
		var made atomic.Int64
		server.Vend(200*time.Millisecond, func() map[string]string {
			return map[string]string{"s3.access-key-id": fmt.Sprint(made.Add(1)), "s3.secret-access-key": "SECRET"}
		})
		name, _ := ParseName(name0)
		credentials := newCredentials(directClient(t, server), name.path(), location+"/", readWrite)
		var group sync.WaitGroup
		for range 20 {
			group.Go(func() {
				if c, err := credentials.Get(ctx); err != nil || c.Config["s3.access-key-id"] != "1" {
					t.Error(c, err)
				}
			})
		}
		group.Wait()
		time.Sleep(160 * time.Millisecond)
		c, err := credentials.Get(ctx)
		if err != nil || c.Config["s3.access-key-id"] != "2" {
			t.Error(c, err)
		}
		credentials.Refused(c)
		credentials.Refused(c) // by another goroutine
		if c, err = credentials.Get(ctx); err != nil || c.Config["s3.access-key-id"] != "3" {
			t.Error(c, err)
		}
		for _, text := range []string{
			fmt.Sprint(c), fmt.Sprintf("%+v", c), fmt.Sprintf("%#v", c), fmt.Sprintf("%+v", []Credential{c}),
		} {
			if strings.Contains(text, "SECRET") {
				t.Error("a log would have the secret:", text)
			}
		}
		server.Drop(name0)
		credentials.Refused(c)
		_, err = credentials.Get(ctx)
		wantError(t, err, ErrNotFound)
	})
}

func TestLongestPrefixWins(t *testing.T) {
	for _, tt := range []struct {
		location, prefix string
		within           bool
	}{
		{"s3://b/t/1", "s3://b/t/1", true}, {"s3://b/t/1", "s3://b/t/1/", true}, {"s3://b/t/1", "s3://b",
			true}, {"s3://b/t/1", "s3://b/t/11", false},
		{"s3://b/t/11", "s3://b/t/1", false}, {"s3://b/t/1", "s3://c", false},
	} {
		if got := within(tt.location, tt.prefix); got != tt.within {
			t.Errorf("%+v", tt)
		}
	}
}

// Secret values stay out of all kinds of logs.
func TestCredentialsAreNotLogged(t *testing.T) {
	server := ucserver.New(t)
	newTable(t, server)
	server.Vend(time.Hour, func() map[string]string { return map[string]string{"s3.secret-access-key": "SECRET"} })
	credentials := newCredentials(client(t, server, ClientOptions{}), Name{"main", "c", "t"}.path(),
		location, readWrite)
	one, err := credentials.Get(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	for _, handler := range []slog.Handler{slog.NewTextHandler(&log, nil), slog.NewJSONHandler(&log, nil)} {
		slog.New(handler).Info("opened", "one", one, "address", &one, "all", credentials)
	}
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		fmt.Fprintf(&log, format+format+format+"\n", one, &one, credentials)
	}
	if strings.Contains(log.String(), "SECRET") {
		t.Errorf("%s", log.String())
	}
}

// Some catalogs only serve clients that they know. Their refusal doesn't mean that they are too old.
func TestClientNamesItself(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		message := "unknown client"
		if own, ok := strings.CutPrefix(r.UserAgent(), "ingest/2.0 "); ok && strings.HasPrefix(own, "deltaskip/") {
			message = "the supported protocol versions are 2.0"
		}
		w.WriteHeader(http.StatusBadRequest)
		w.Write([]byte(`{"error":{"type":"InvalidParameterValueException","message":"` + message + `"}}`))
	}))
	defer server.Close()
	for agent, tooOld := range map[string]bool{"": false, "ingest/2.0": true} {
		c, err := NewClient(server.URL, ClientOptions{UserAgent: agent})
		check(t, err)
		_, err = c.Open(ctx, Name{"main", "c", "t"}, Options{})
		if errors.Is(err, ErrTooOld) != tooOld || !tooOld && !strings.Contains(err.Error(), `User-Agent "deltaskip/`) {
			t.Errorf("as %q: %v", agent, err)
		}
	}
}
