package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/s3store"
	"github.com/deltaskip/deltaskip/logstore"
)

// mockedS3 opens the folder t of a bucket with a client of the caller's, whose requests never leave the process.
func mockedS3(t *testing.T, server s3.HTTPClient, bucket string) *Store {
	t.Helper()
	client := s3.New(s3.Options{
		HTTPClient: server, BaseEndpoint: aws.String("http://127.0.0.1:1"), Region: "us-east-2", UsePathStyle: true,
		Credentials: aws.AnonymousCredentials{}, DisableS3ExpressSessionAuth: aws.Bool(true),
	})
	store, err := s3store.New(client, bucket, "t", s3store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// busyS3 rejects the first writes with 409, which means that another write of the same name is in progress. It accepts
// later ones. refusals is the number of writes to reject.
type busyS3 struct{ refusals, writes int }

func (b *busyS3) Do(r *http.Request) (*http.Response, error) {
	b.writes++
	status := http.StatusOK
	if b.writes <= b.refusals {
		status = http.StatusConflict
	}
	return &http.Response{
		StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("")), Request: r,
	}, nil
}

// If S3 rejects a write because it is busy with the same name, the store repeats the write. If S3 keeps rejecting it,
// the outcome is unknown, so that committers check which write created the file.
func TestS3StaysBusy(t *testing.T) {
	for name, tt := range map[string]struct {
		refusals, writes int
		want             error
	}{
		"for a while": {refusals: 3, writes: 4},
		"for good":    {refusals: 1000, writes: 10, want: logstore.ErrOutcomeUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &busyS3{refusals: tt.refusals}
				store := mockedS3(t, server, "b")
				err := store.PutIfAbsent(context.Background(), "_delta_log/1.json", []byte("{}"))
				if !errors.Is(err, tt.want) || errors.Is(err, logstore.ErrExists) {
					t.Errorf("got %v", err)
				}
				if server.writes != tt.writes {
					t.Errorf("%d writes", server.writes)
				}
			})
		})
	}
}

// throttlingS3 lists two objects per page and rejects every other request.
type throttlingS3 struct {
	objects  []string
	requests int
	breaks   bool // the first response breaks off
}

func (s *throttlingS3) Do(r *http.Request) (*http.Response, error) {
	if s.requests++; s.requests%2 == 0 {
		return &http.Response{
			StatusCode: http.StatusTooManyRequests, Header: http.Header{}, Body: http.NoBody, Request: r,
		}, nil
	}
	if s.breaks && s.requests == 1 {
		body := io.MultiReader(strings.NewReader("<ListBucketResult>"), iotest.ErrReader(io.ErrUnexpectedEOF))
		return &http.Response{
			StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(body), Request: r,
		}, nil
	}
	after := max(r.URL.Query().Get("start-after"), r.URL.Query().Get("continuation-token"))
	var page strings.Builder
	sent := 0
	for _, name := range s.objects {
		if name > after && sent < 2 {
			fmt.Fprintf(&page, "<Contents><Key>%s</Key></Contents>", name)
			after, sent = name, sent+1
		}
	}
	body := fmt.Sprintf(
		"<ListBucketResult>%s<IsTruncated>%t</IsTruncated><NextContinuationToken>%s</NextContinuationToken></ListBuck"+
			"etResult>",
		&page, after < s.objects[len(s.objects)-1], after)
	return &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), Request: r,
	}, nil
}

// If the server rejects a request for the next page, the listing resumes where it stopped. Invariant 3.
func TestListingsGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &throttlingS3{breaks: true, objects: []string{"t/d/a", "t/d/b", "t/d/c", "t/d/d", "t/d/e"}}
		store := mockedS3(t, server, "b")
		var names []string
		for e, err := range store.List(t.Context(), "d", "d/a") {
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, e.Name)
		}
		if got := fmt.Sprint(names); got != "[d/b d/c d/d d/e]" {
			t.Errorf("listed %s in %d requests", got, server.requests)
		}
	})
}
