package s3store

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// A role stands for an assumed role: Amazon's cache may renew its credentials before their time.
type role struct{ aws.CredentialsProvider }

func (role) UsesRefreshLifecycle() bool { return true }

// openWithSessions opens a store on a server with a handler. Its session tokens are "1", "2" and so on.
func openWithSessions(t *testing.T, handler http.HandlerFunc) *Store {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	var sessions atomic.Int64
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		n := fmt.Sprint(sessions.Add(1))
		return aws.Credentials{
			AccessKeyID: "test" + n, SecretAccessKey: "test", SessionToken: n,
			CanExpire: true, Expires: time.Now().Add(time.Hour),
		}, nil
	})
	url := "s3://lake/t?region=us-east-1&use_path_style=true&endpoint=" + server.URL
	s, err := Open(t.Context(), url, Options{Credentials: aws.NewCredentialsCache(role{keys})})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCloseClosesConnections(t *testing.T) {
	s := openWithSessions(t, func(http.ResponseWriter, *http.Request) {})
	var used net.Conn
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { used = info.Conn }}
	if err := s.Put(httptrace.WithClientTrace(t.Context(), trace), "x", nil); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if used.Close() == nil {
		t.Error("the connection was still open")
	}
}

func TestCommitSurvivesASessionThatEndsEarly(t *testing.T) {
	var accepted atomic.Int64
	s := openWithSessions(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Security-Token") == "1" {
			http.Error(w, "<Error><Code>ExpiredToken</Code></Error>", http.StatusBadRequest)
			return
		}
		accepted.Add(1)
	})
	defer s.Close()
	err := s.PutIfAbsent(t.Context(), "_delta_log/00000000000000000001.json", []byte("{}"))
	if err != nil || accepted.Load() != 1 {
		t.Errorf("%d requests were accepted: %v", accepted.Load(), err)
	}
}

func TestHeadRenewsASessionThatEndsEarly(t *testing.T) {
	s := openWithSessions(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodHead {
			t.Errorf("a %s would renew the session by itself", r.Method)
		}
		if r.Header.Get("X-Amz-Security-Token") == "1" {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	defer s.Close()
	f, err := s.Open(t.Context(), "part-0.parquet")
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
}
