package ucserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/logstore"
)

// A Server is a catalog. The fields are set before the first request.
type Server struct {
	URL string
	// Plan picks the fault for a request; nil means none. It is called by many goroutines.
	Plan func(r *http.Request) Fault
	// Strict refuses a commit that was accepted before, as older servers do. Otherwise repeating it succeeds and
	// changes nothing.
	Strict bool
	// TakesMetrics offers the endpoint for metrics, which not all servers have.
	TakesMetrics bool
	// Place returns the folder of a new table; nil refuses to create tables.
	Place func(id string) (location string, store logstore.Store)

	t       testing.TB
	http    *httptest.Server
	late    sync.WaitGroup
	mu      sync.Mutex
	tables  map[string]*Table
	staged  map[string]*Table // by id
	tokens  map[string]bool   // valid ones; nil accepts all requests
	counts  map[string]int
	expires time.Duration
	config  func() map[string]string
}

// A Fault is what goes wrong with a request.
type Fault int

// The faults.
const (
	None       Fault = iota
	Drop             // the request never takes effect, and the connection breaks
	Lose             // it takes effect, and the connection breaks
	Late             // the connection breaks, and the request takes effect a while later
	FailBefore       // status 500, without an effect
	FailAfter        // status 500, with an effect
	Throttle         // status 429, without an effect
	Garble           // it takes effect, and the answer isn't JSON
)

// lateBy is how much later a Late request takes effect.
const lateBy = 30 * time.Millisecond

const api = "/api/2.1/unity-catalog/delta/v1"

// New starts a server on the loopback. It ends with the test.
func New(t testing.TB) *Server {
	s := &Server{t: t, tables: map[string]*Table{}, staged: map[string]*Table{}, counts: map[string]int{}}
	s.http = httptest.NewServer(s)
	s.URL = s.http.URL
	t.Cleanup(func() {
		s.http.Close()
		s.late.Wait()
	})
	return s
}

// Accept makes all tokens invalid except for the given ones.
func (s *Server) Accept(tokens ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens = map[string]bool{}
	for _, token := range tokens {
		s.tokens[token] = true
	}
}

// Vend sets the credentials for the storage: how long they are valid, and a function that makes them.
func (s *Server) Vend(valid time.Duration, config func() map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expires, s.config = valid, config
}

// Requests returns how many requests of each kind, such as "POST table", came since the last call.
func (s *Server) Requests() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts
	s.counts = map[string]int{}
	return counts
}

// Create registers a table whose version 0 is in its store already. name is CATALOG.SCHEMA.TABLE. A table that had the
// name is dropped.
func (s *Server) Create(name, location string, store logstore.Store, properties map[string]string) *Table {
	t := &Table{server: s, name: name, location: location, store: store}
	t.content = content{uuid: uuid.NewV4().String(), accepted: map[int64]commit{}, properties: map[string]string{}}
	maps.Copy(t.properties, properties)
	t.stamp = t.inFile(fmt.Sprintf("_delta_log/%020d.json", 0))
	s.mu.Lock()
	defer s.mu.Unlock()
	t.changed()
	s.tables[name] = t
	return t
}

// Drop drops a table. Its files stay.
func (s *Server) Drop(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tables, name)
}

// An answer is a response, or an error of the catalog.
type answer struct {
	status int
	kind   string // type of the error
	text   string // message of the error
	body   any
}

func refuse(status int, kind, format string, args ...any) answer {
	return answer{status: status, kind: kind, text: fmt.Sprintf(format, args...)}
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client gave up while sending: the request has no effect
	}
	fault := None
	if s.Plan != nil {
		fault = s.Plan(r)
	}
	switch fault {
	case Drop:
		panic(http.ErrAbortHandler)
	case Late:
		s.late.Go(func() {
			time.Sleep(lateBy)
			s.handle(r, body)
		})
		panic(http.ErrAbortHandler)
	case FailBefore:
		write(w, refuse(500, "InternalServerErrorException", "played by the test"))
		return
	case Throttle:
		write(w, refuse(429, "TooManyRequestsException", "played by the test"))
		return
	}
	a := s.handle(r, body)
	switch fault {
	case Lose:
		panic(http.ErrAbortHandler)
	case FailAfter:
		a = refuse(500, "CommitStateUnknownException", "played by the test")
	case Garble:
		w.Write([]byte("<html>"))
		return
	}
	write(w, a)
}

func write(w http.ResponseWriter, a answer) {
	w.Header().Set("Content-Type", "application/json")
	if a.kind != "" {
		a.body = map[string]any{"error": map[string]any{"type": a.kind, "code": a.status, "message": a.text}}
	}
	if a.status == 0 {
		a.status = http.StatusOK
	}
	w.WriteHeader(a.status)
	json.NewEncoder(w).Encode(a.body)
}

// handle processes a request.
func (s *Server) handle(r *http.Request, body []byte) answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.Contains(r.UserAgent(), "/") || strings.HasPrefix(r.UserAgent(), "Go-http-client") {
		return refuse(400, "BadRequestException", "the client doesn't name itself")
	}
	if s.tokens != nil && !s.tokens[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")] {
		s.counts[r.Method+" refused"]++
		return refuse(401, "NotAuthorizedException", "the token is invalid or has expired")
	}
	path, ok := strings.CutPrefix(r.URL.EscapedPath(), api+"/")
	if !ok {
		return refuse(404, "NotFoundException", "no endpoint %s", r.URL.Path)
	}
	if path == "config" {
		s.counts["GET config"]++
		if r.URL.Query().Get("protocol-versions") == "" || r.URL.Query().Get("catalog") == "" {
			return refuse(400, "InvalidParameterValueException", "catalog and protocol-versions are required")
		}
		const table = "/v1/catalogs/{catalog}/schemas/{schema}/tables/{table}"
		endpoints := []string{"GET " + table}
		if s.TakesMetrics {
			endpoints = append(endpoints, "POST "+table+"/metrics")
		}
		return answer{body: map[string]any{"protocol-version": "1.0", "endpoints": endpoints}}
	}
	parts := strings.Split(path, "/")
	for i, part := range parts {
		parts[i], _ = url.PathUnescape(part)
	}
	if parts[0] == "staging-tables" || r.Method == http.MethodPost && len(parts) == 5 {
		return s.creation(parts, body)
	}
	if len(parts) < 6 || parts[0] != "catalogs" || parts[2] != "schemas" || parts[4] != "tables" {
		return refuse(404, "NotFoundException", "no endpoint %s", r.URL.Path)
	}
	t := s.tables[parts[1]+"."+parts[3]+"."+parts[5]]
	if t == nil {
		return refuse(404, "NoSuchTableException", "no table %s",
			strings.Join([]string{parts[1], parts[3], parts[5]}, "."))
	}
	switch {
	case len(parts) == 7 && parts[6] == "credentials" && r.Method == http.MethodGet:
		s.counts["GET credentials"]++
		return s.credentials(t.location, r.URL.Query().Get("operation"))
	case len(parts) == 7 && parts[6] == "metrics" && r.Method == http.MethodPost && s.TakesMetrics:
		s.counts["POST metrics"]++
		return t.addMetrics(body)
	case len(parts) == 6 && r.Method == http.MethodGet:
		s.counts["GET table"]++
		return answer{body: t.state()}
	case len(parts) == 6 && r.Method == http.MethodPost:
		s.counts["POST table"]++
		var u request
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&u); err != nil {
			return refuse(400, "BadRequestException", "%v", err)
		}
		return t.update(&u)
	}
	return refuse(404, "NotFoundException", "no endpoint %s %s", r.Method, r.URL.Path)
}

func (s *Server) credentials(location, operation string) answer {
	if operation != "READ" && operation != "READ_WRITE" {
		return refuse(400, "InvalidParameterValueException", "operation %q", operation)
	}
	c := map[string]any{"prefix": location, "operation": operation, "config": map[string]string{}}
	if s.config != nil {
		c["config"] = s.config()
		c["expiration-time-ms"] = time.Now().Add(s.expires).UnixMilli()
	}
	return answer{body: map[string]any{"storage-credentials": []any{c}}}
}
