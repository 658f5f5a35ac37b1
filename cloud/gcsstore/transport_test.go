package gcsstore

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// serveUpload responds to one request of a resumable upload.
func serveUpload(conn net.Conn) {
	defer conn.Close()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, r.Body)
	header := "Location: http://127.0.0.1:1/session?uploadType=resumable"
	if strings.HasSuffix(r.Header.Get("Content-Range"), "/*") {
		header = "X-Http-Status-Code-Override: 308"
	}
	_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n"+header+"\r\n\r\n{}")
}

func TestTheLostStartOfAnUploadIsRetried(t *testing.T) {
	t.Setenv("STORAGE_EMULATOR_HOST", "127.0.0.1:1")
	standard := http.DefaultTransport
	defer func() { http.DefaultTransport = standard }()
	var requests atomic.Int64
	http.DefaultTransport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		if requests.Add(1) > 1 {
			go serveUpload(server)
		}
		return client, nil
	}}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		store, err := Open(ctx, "gs://lake/t?anonymous=true", Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		u := largeUpload(ctx, t, store)
		const starts, chunks = 2, 2
		if err := u.Commit(); err != nil || requests.Load() != starts+chunks {
			t.Errorf("after %d requests: %v", requests.Load(), err)
		}
	})
}
