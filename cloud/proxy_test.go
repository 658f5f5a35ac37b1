package cloud

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A fault is what happens to a request between a store and its server.
type fault int

const (
	none        fault = iota
	late              // the request arrives with a delay
	lostBefore        // the connection ends before the server receives the request
	lostAfter         // the connection ends before the client receives the response
	unavailable       // 503, and the request has no effect
	throttled         // 429, and the request has no effect
	failedAfter       // 500, although the request took effect
	truncated         // the body of the response ends halfway
	// The request arrives twice and the client gets the second response, as if a library had retried it.
	duplicated
	numberOfFaults = int(duplicated) + 1
)

var allFaults = []fault{late, lostBefore, lostAfter, unavailable, throttled, failedAfter, truncated, duplicated}

// A proxy applies faults to a share of the requests to a server. A seed determines which.
type proxy struct {
	server *url.URL
	share  float64
	faults []fault
	plan   func(*http.Request) fault // if it is set, it picks the faults instead; calls are not concurrent

	mu   sync.Mutex
	rand *rand.Rand
	did  [numberOfFaults]atomic.Int64
}

// behind starts a proxy in front of a server. Its faults begin only after the bucket exists.
func behind(t *testing.T, server *url.URL, seed uint64, share float64, faults ...fault) (*proxy, *url.URL) {
	t.Helper()
	p := &proxy{server: server, share: share, faults: faults, rand: rand.New(rand.NewPCG(seed, 0))}
	return p, serve(t, server.Scheme, p)
}

// planned starts a proxy whose faults a function picks.
func planned(t *testing.T, server *url.URL, plan func(*http.Request) fault) *url.URL {
	return serve(t, server.Scheme, &proxy{server: server, plan: plan})
}

// intercepted starts a proxy that lets a function answer requests. It forwards those for which the function returns
// false.
func intercepted(t *testing.T, server *url.URL, answer func(http.ResponseWriter, *http.Request) bool) *url.URL {
	p := &proxy{server: server, plan: func(*http.Request) fault { return none }}
	return serve(t, server.Scheme, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body) // otherwise the client may lose the answer
		if r.Body = io.NopCloser(bytes.NewReader(body)); err == nil && !answer(w, r) {
			p.ServeHTTP(w, r)
		}
	}))
}

// serve starts a server that ends with the test.
func serve(t testing.TB, scheme string, h http.Handler) *url.URL {
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // clients hang up during handshakes
	if scheme == "https" {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	return parsed(s.URL)
}

func (p *proxy) draw(r *http.Request) (fault, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.plan != nil {
		return p.plan(r), 0
	}
	f := none
	if p.rand.Float64() < p.share {
		f = p.faults[p.rand.IntN(len(p.faults))]
	}
	p.did[f].Add(1)
	return f, time.Duration(p.rand.IntN(20)) * time.Millisecond
}

// count returns how many requests met a fault, and the total number of requests.
func (p *proxy) count() (faults, requests int64) {
	for f := range p.did {
		n := p.did[f].Load()
		if requests += n; fault(f) != none {
			faults += n
		}
	}
	return faults, requests
}

// ServeHTTP implements [http.Handler].
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	f, wait := p.draw(r)
	switch f {
	case late:
		time.Sleep(wait)
	case lostBefore:
		panic(http.ErrAbortHandler)
	case unavailable:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case throttled:
		w.WriteHeader(http.StatusTooManyRequests)
		return
	}
	status, header, answer := p.forward(r, body)
	switch f {
	case duplicated:
		status, header, answer = p.forward(r, body)
	case lostAfter:
		panic(http.ErrAbortHandler)
	case failedAfter:
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	maps.Copy(w.Header(), header)
	if f != truncated || len(answer) == 0 {
		w.WriteHeader(status)
		_, _ = w.Write(answer) // the client may have disconnected, which doesn't matter here
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(answer)))
	w.WriteHeader(status)
	_, _ = w.Write(answer[:len(answer)/2])
	panic(http.ErrAbortHandler)
}

// forward sends a request to the server. It completes the request even if the client has disconnected.
func (p *proxy) forward(r *http.Request, body []byte) (int, http.Header, []byte) {
	out, err := http.NewRequest(r.Method, p.server.String()+r.URL.RequestURI(), bytes.NewReader(body))
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	out.Header = r.Header.Clone()
	out.Header.Set("X-Forwarded-Host", cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host))
	out.Host = p.server.Host
	if strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-") {
		out.Host = r.Host // it is signed, and some servers check it
	}
	out.ContentLength = int64(len(body))
	answer, err := transport.RoundTrip(out)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return answer.StatusCode, answer.Header, data
}

// transport doesn't decompress bodies.
var transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, TLSClientConfig: trusting()}

// certificate is that of all servers of package httptest.
var certificate = func() *x509.Certificate {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	return s.Certificate()
}()

func trusting() *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	return &tls.Config{RootCAs: roots}
}

// certificateFile returns the name of a file with the certificate.
var certificateFile = sync.OnceValues(func() (string, error) {
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "certificate.pem")
	return name, os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}), 0o600)
})
