package s3store

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// mocked returns the backend of a server with a handler.
func mocked(t *testing.T, client aws.HTTPClient, handler http.HandlerFunc) *backend {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
	})
	o := s3.Options{
		BaseEndpoint: &server.URL, Region: "us-east-1", UsePathStyle: true, Credentials: keys, HTTPClient: client,
	}
	b, err := newBackend(o, "lake", Options{})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRetryUsesANewConnection(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	backends := map[string]*backend{}
	for name, client := range map[string]aws.HTTPClient{
		"Amazon's client":                awshttp.NewBuildableClient(),
		"a program's client":             &http.Client{Transport: &http.Transport{}},
		"the transport of other vendors": &http.Client{Transport: objects.NewTransport()},
	} {
		backends[name] = mocked(t, client, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", r.RemoteAddr)
		})
	}
	connections := func(ctx context.Context) map[string]string {
		used := map[string]string{}
		for name, b := range backends {
			e, err := b.Stat(ctx, "x")
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			used[name] = e.ETag
		}
		return used
	}
	idle := connections(t.Context())
	r := hedge.Request{Repeat: hedge.IfSilent}
	retried, err := hedge.Do(t.Context(), &hedge.Sender{}, r, func(ctx context.Context) (map[string]string, error) {
		if !hedge.IsRetry(ctx) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return connections(context.WithoutCancel(ctx)), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, connection := range retried {
		if connection == idle[name] {
			t.Errorf("%s has used its idle connection", name)
		}
	}
}

// Under KMS, each copy of a part gets an ETag of its own, and S3 keeps the last one.
func TestLateCopyOfAPart(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for listed, succeeds := range map[string]bool{"late": true, "early": false} {
		b := mocked(t, nil, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch {
			case r.Method == http.MethodPut:
				w.Header().Set("ETag", "early")
			case r.Method == http.MethodGet:
				const part = "<Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part>"
				fmt.Fprintf(w, "<ListPartsResult>"+part+"</ListPartsResult>", listed)
			case strings.Contains(string(body), "<ETag>late</ETag>"):
				fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
			default:
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprint(w, "<Error><Code>InvalidPart</Code></Error>")
			}
		})
		p := &parts{b: b, plan: objects.Plan{Key: "x"}, uploadID: aws.String("id")}
		if err := p.Send(t.Context(), 1, []byte("rows")); err != nil {
			t.Fatal(err)
		}
		if err := p.Finish(t.Context(), objects.Always); (err == nil) != succeeds {
			t.Errorf("the server lists the ETag %s: %v", listed, err)
		}
	}
}
