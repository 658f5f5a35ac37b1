package objects

import (
	"net/http"
	"strings"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
)

// idleConnections is how many connections to a server stay open between requests. A table reads up to 1,024 pages
// at once, beside hedges, scans and writes, and each new connection costs two or three round trips.
const idleConnections = 2048

// ManyConnections makes a transport use a connection for each request that is in flight. With HTTP/2, all requests
// would share the speed of one connection, and unread responses would fill the heap.
func ManyConnections(t *http.Transport) {
	t.MaxIdleConns = idleConnections
	t.MaxIdleConnsPerHost = idleConnections
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP1(true)
	if t.TLSClientConfig != nil {
		t.TLSClientConfig.NextProtos = nil // a cloned transport already offers HTTP/2
	}
}

// A Transport is the transport for stores whose library doesn't bring one. It names deltaskip in each request.
type Transport struct{ base *http.Transport }

// NewTransport returns a transport with the settings of [http.DefaultTransport] and [ManyConnections].
func NewTransport() Transport {
	base := &http.Transport{Proxy: http.ProxyFromEnvironment}
	if standard, ok := http.DefaultTransport.(*http.Transport); ok {
		base = standard.Clone()
	}
	ManyConnections(base)
	return Transport{base}
}

// RoundTrip implements [http.RoundTripper].
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", strings.TrimSpace(useragent.Header()+" "+r.UserAgent()))
	if hedge.IsRetry(r.Context()) {
		t.base.CloseIdleConnections() // they may all be dead
	}
	response, err := t.base.RoundTrip(r)
	if err == nil && passingStatus(response.StatusCode) {
		hedge.Refused(r.Context())
	}
	return response, err
}

// CloseIdleConnections is called by the method of [http.Client] that has this name.
func (t Transport) CloseIdleConnections() { t.base.CloseIdleConnections() }

// Close closes the idle connections.
func (t Transport) Close() error {
	t.base.CloseIdleConnections()
	return nil
}
