package gcsstore

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// maxStartResponse limits the response to the start of an upload, in bytes. It is empty, or an error message.
const maxStartResponse = 1 << 20

// An uploadTransport retries the start of a resumable upload if it gets no response. Google's writer has no timeout for
// that request. A second session does no harm: it creates no object, and expires.
type uploadTransport struct {
	objects.Transport
	starts hedge.Sender
}

func newTransport() *uploadTransport { return &uploadTransport{Transport: objects.NewTransport()} }

// RoundTrip implements [http.RoundTripper].
func (t *uploadTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.GetBody == nil || !startsUpload(r) {
		return t.Transport.RoundTrip(r)
	}
	defer r.Body.Close()
	own := r.Clone(r.Context()) // the library changes r for its next try
	send := func(ctx context.Context) (*http.Response, error) { return t.sendCopy(own.WithContext(ctx)) }
	start := hedge.Request{Kind: hedge.Uploading, Name: r.URL.Query().Get("name"), Repeat: hedge.IfSilent}
	return hedge.Do(r.Context(), &t.starts, start, send)
}

func startsUpload(r *http.Request) bool {
	return r.Header.Get("Content-Range") == "" && r.URL.Query().Get("uploadType") == "resumable"
}

// sendCopy reads the whole response, because the context of a copy ends when it returns.
func (t *uploadTransport) sendCopy(r *http.Request) (_ *http.Response, err error) {
	if r.Body, err = r.GetBody(); err != nil {
		return nil, err
	}
	response, err := t.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxStartResponse))
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}
