package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// ClientOptions configure a client. The zero value works for a server without authentication.
type ClientOptions struct {
	// Token returns the bearer token. It is called for each request, so it should keep the token while it is valid. If
	// the server refuses a token, the client asks for another one, once. nil means that requests have no token.
	Token func(ctx context.Context) (string, error)
	// HTTP sends the requests. It must not repeat a POST. nil means the defaults of package net/http, without HTTP/2.
	HTTP *http.Client
	// Timeout limits each request; 0 means 30 s.
	Timeout time.Duration
	// UserAgent names the program, such as "ingest/2.0". The header User-Agent has it before deltaskip's own name. Some
	// catalogs only serve clients that they know by this header.
	UserAgent string
}

// A Client sends requests to the Delta API of a Unity Catalog server. It is safe for concurrent use.
type Client struct {
	base   string // URL of the Delta API, without a slash at the end
	o      ClientOptions
	sender hedge.Sender

	mu         sync.Mutex
	negotiated bool

	takesMetrics atomic.Bool // the server has the endpoint for metrics
}

const (
	apiPath     = "/api/2.1/unity-catalog"
	deltaPath   = "/delta/v1"
	apiVersion  = "1.0"
	maxResponse = 64 << 20 // bytes. Only a huge schema comes near
	readTries   = 5
	// idleConnections stay open between requests. Goroutines that commit and read at the same time use several.
	idleConnections = 16
)

// NewClient returns a client for a server, such as https://catalog.example.com or http://localhost:8080. It sends no
// request.
func NewClient(server string, o ClientOptions) (*Client, error) {
	if err := urlsecret.Check(server); err != nil {
		return nil, fmt.Errorf("catalog: the server's URL: %w", err)
	}
	if strings.Contains(server, "@") { // also a token in place of the user, and a password that begins like a port
		return nil, fmt.Errorf("catalog: the server's URL: %w", urlsecret.Err)
	}
	u, err := url.Parse(server)
	if err != nil {
		return nil, fmt.Errorf("catalog: the server's URL: %w", err)
	}
	if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("catalog: the server's URL %q: give one such as https://catalog.example.com",
			u.Redacted())
	}
	if o.Timeout == 0 {
		o.Timeout = 30 * time.Second
	}
	o.UserAgent = strings.TrimSpace(o.UserAgent + " " + useragent.Header())
	client := http.Client{}
	if o.HTTP != nil {
		client = *o.HTTP
	} else if t, ok := http.DefaultTransport.(*http.Transport); ok {
		t = t.Clone()
		t.MaxIdleConnsPerHost = idleConnections
		// With HTTP/2, all requests would share one connection, and a timeout wouldn't close it.
		t.Protocols = new(http.Protocols)
		t.Protocols.SetHTTP1(true)
		if t.TLSClientConfig != nil {
			t.TLSClientConfig.NextProtos = nil // a cloned transport already offers HTTP/2
		}
		client.Transport = t
	}
	// A redirected POST would be sent twice, and the token might go to another host.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	o.HTTP = &client
	base := strings.TrimSuffix(strings.TrimSuffix(u.String(), "/"), apiPath)
	return &Client{base: base + apiPath + deltaPath, o: o}, nil
}

var protocolVersions = lazy.Regexp(`(?i)(protocol|supported).versions?`)

// negotiate makes sure that the server has this version of the API. It asks the server once.
func (c *Client) negotiate(ctx context.Context, catalog string) error {
	c.mu.Lock()
	done := c.negotiated
	c.mu.Unlock()
	if done {
		return nil
	}
	var config struct {
		Version   string   `json:"protocol-version"`
		Endpoints []string `json:"endpoints"`
	}
	query := url.Values{"catalog": {catalog}, "protocol-versions": {apiVersion}}
	err := c.read(ctx, "/config?"+query.Encode(), &config)
	if e := answerTo(err); e != nil {
		noRoute := e.Status == http.StatusNotFound && !e.is("NoSuchCatalog") && !e.is("NotFound")
		// A server that supports none of our versions of the API names its own.
		otherVersions := e.Status == http.StatusBadRequest && protocolVersions().MatchString(e.Message)
		switch {
		case noRoute, otherVersions, e.Status == http.StatusNotImplemented:
			return fmt.Errorf("catalog: %w: %w", ErrTooOld, err)
		case e.Status == http.StatusBadRequest:
			return fmt.Errorf("catalog: the server rejects this client, perhaps for its User-Agent %q "+
				"(ClientOptions.UserAgent, --catalog-user-agent): %w", c.o.UserAgent, err)
		}
	}
	if err != nil {
		return fmt.Errorf("catalog: asking for the API's version: %w", err)
	}
	if !strings.HasPrefix(config.Version, "1.") {
		return fmt.Errorf("catalog: %w: it has version %q", ErrTooOld, config.Version)
	}
	c.takesMetrics.Store(slices.Contains(config.Endpoints, metricsEndpoint))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.negotiated = true
	return nil
}

// load asks for the state of a table.
func (c *Client) load(ctx context.Context, name Name) (*table, error) {
	t := &table{}
	if err := c.read(ctx, name.path(), t); err != nil {
		return nil, err
	}
	return t, t.check()
}

// update sends a change of a table, once.
func (c *Client) update(ctx context.Context, name Name, u *update) (*table, error) {
	t := &table{}
	if err := c.send(ctx, http.MethodPost, name.path(), u, t); err != nil {
		return nil, err
	}
	err := t.check()
	if err == nil && t.Latest == nil {
		err = fmt.Errorf("%w: the catalog doesn't say which version of the table is the newest", errLasting)
	}
	return t, err
}

// read sends a request that changes nothing. It repeats the request if the server can't answer now.
func (c *Client) read(ctx context.Context, path string, out any) error {
	get := func() error { return c.send(ctx, http.MethodGet, path, nil, out) }
	return waits.Repeat(ctx, get, func(err error, failures int) bool { return passing(err) && failures < readTries })
}

// send sends a request. It sends it once more, with another token, if the server refuses the token.
func (c *Client) send(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("%w: %w: %w", errNotSent, errLasting, err)
		}
	}
	token, err := c.token(ctx)
	if err != nil {
		return err
	}
	err = c.once(ctx, method, path, token, body, out)
	if e := answerTo(err); e == nil || e.Status != http.StatusUnauthorized || token == "" {
		return err
	}
	renewed, failed := c.token(ctx)
	if failed != nil || renewed == token {
		return errors.Join(err, failed)
	}
	return c.once(ctx, method, path, renewed, body, out)
}

func (c *Client) token(ctx context.Context) (string, error) {
	if c.o.Token == nil {
		return "", nil
	}
	token, err := hedge.Do(ctx, &c.sender, hedge.Request{Name: "ClientOptions.Token"}, c.o.Token)
	if err != nil {
		return "", fmt.Errorf("%w: no token: %w", errNotSent, err)
	}
	return token, nil
}

func (c *Client) once(ctx context.Context, method, path, token string, body []byte, out any) (err error) {
	defer host.Recover(&err) // of the program's HTTP client; like a broken connection, it leaves the outcome open
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", errNotSent, err)
	}
	ctx, cancel := alarm.WithTimeout(ctx, c.o.Timeout)
	defer cancel()
	// After a timeout, the idle connections may all be dead.
	if hedge.IsRetry(ctx) {
		c.o.HTTP.CloseIdleConnections()
	}
	defer func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			c.o.HTTP.CloseIdleConnections()
		}
	}()
	request, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w: %w", errNotSent, errLasting, err)
	}
	request.Header.Set("User-Agent", c.o.UserAgent)
	request.Header.Set("Accept", "application/json")
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := c.o.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if out == nil && response.StatusCode/100 == 2 {
		return nil
	}
	if response.StatusCode != http.StatusOK {
		return errorOf(response, text)
	}
	if err != nil {
		return fmt.Errorf("reading the catalog's response: %w", err)
	}
	if err := json.Unmarshal(text, out); err != nil {
		return fmt.Errorf("%w: the catalog's response isn't the expected JSON: %w", errLasting, err)
	}
	return nil
}

// maxMessage limits how much of an answer that isn't JSON becomes a part of an error.
const maxMessage = 200

// errorOf returns the error that a response describes.
func errorOf(response *http.Response, text []byte) error {
	var wrapper struct {
		Error struct {
			Type    string `json:"type"`
			Message string `json:"message"`
		} `json:"error"`
	}
	e := &Error{Status: response.StatusCode}
	if json.Unmarshal(text, &wrapper) == nil {
		e.Type, e.Message = wrapper.Error.Type, wrapper.Error.Message
	}
	if to := response.Header.Get("Location"); to != "" && e.Status < 400 {
		e.Message = fmt.Sprintf("it redirects to %s: give the URL of the catalog itself", to)
	}
	if e.Type == "" && e.Message == "" {
		e.Message = strings.ToValidUTF8(string(text[:min(len(text), maxMessage)]), "")
	}
	return e
}
