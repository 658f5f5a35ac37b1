package cloud

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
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
	none           fault = iota
	late                 // the request arrives with a delay
	lostBefore           // the connection ends before the server receives the request
	lostAfter            // the connection ends before the client receives the response
	unavailable          // 503, and the request has no effect
	throttled            // 429, and the request has no effect
	failedAfter          // 500, although the request took effect
	truncated            // the body of the response ends halfway
	duplicated           // the request arrives twice and the client gets the second response, as if a library had retried it
	numberOfFaults = int(duplicated) + 1
)

var allFaults = []fault{late, lostBefore, lostAfter, unavailable, throttled, failedAfter, truncated, duplicated}

// A proxy applies faults to a share of the requests to a server. A seed determines which.
type proxy struct {
	server *url.URL
	share  float64
	faults []fault

	mu   sync.Mutex
	rand *rand.Rand
	did  [numberOfFaults]atomic.Int64
}

// behind starts a proxy in front of a server. Its faults begin only after the bucket exists.
func behind(t *testing.T, server *url.URL, seed uint64, share float64, faults ...fault) (*proxy, *url.URL) {
	t.Helper()
	p := &proxy{server: server, share: share, faults: faults, rand: rand.New(rand.NewPCG(seed, 0))}
	front := httptest.NewServer(p)
	t.Cleanup(front.Close)
	base, err := url.Parse(front.URL)
	if err != nil {
		t.Fatal(err)
	}
	return p, base
}

func (p *proxy) draw() (fault, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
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
	f, wait := p.draw()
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
	for name, values := range header {
		w.Header()[name] = values
	}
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
	out.Header.Set("X-Forwarded-Host", r.Host)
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
var transport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
