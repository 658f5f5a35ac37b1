package s3store

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	endpoints "github.com/aws/smithy-go/endpoints"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A scripted client answers requests with a list of error codes, without any connection. An empty code is a success.
type scripted struct {
	codes  []string
	bodies []string // of the requests
}

func (s *scripted) Do(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	code := s.codes[min(len(s.bodies), len(s.codes)-1)]
	s.bodies = append(s.bodies, string(body))
	if code == "" {
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
	}
	statuses := map[string]int{
		"AccessDenied": 403, "InvalidAccessKeyId": 403, "PreconditionFailed": 412, "InternalError": 500,
	}
	answer := io.NopCloser(strings.NewReader("<Error><Code>" + code + "</Code></Error>"))
	return &http.Response{StatusCode: statuses[code], Header: http.Header{}, Body: answer, Request: r}, nil
}

// An ownResolver names an endpoint that a client's options don't show.
type ownResolver struct{}

func (ownResolver) ResolveEndpoint(context.Context, s3.EndpointParameters) (endpoints.Endpoint, error) {
	return endpoints.Endpoint{URI: url.URL{Scheme: "http", Host: "127.0.0.1:1", Path: "/lake"}}, nil
}

// Only a denial by a look-alike leads to another request for a commit, and the last answer counts.
func TestDeniedCommitsOfLookAlikes(t *testing.T) {
	const denied = "AccessDenied"
	lookAlike := s3.Options{BaseEndpoint: aws.String("http://127.0.0.1:1")}
	resolved := s3.Options{EndpointResolverV2: ownResolver{}}
	amazon := s3.Options{BaseEndpoint: aws.String("https://s3.us-east-1.amazonaws.com")}
	for name, tt := range map[string]struct {
		endpoint s3.Options
		codes    []string
		want     error
	}{
		"no denial":             {lookAlike, []string{""}, nil},
		"denied twice":          {lookAlike, []string{denied, denied, ""}, nil},
		"denied for good":       {lookAlike, []string{denied, denied, denied}, logstore.ErrDenied},
		"then taken":            {lookAlike, []string{denied, "PreconditionFailed"}, logstore.ErrExists},
		"then in doubt":         {lookAlike, []string{denied, "InternalError"}, logstore.ErrOutcomeUnknown},
		"a wrong key":           {lookAlike, []string{"InvalidAccessKeyId"}, logstore.ErrDenied},
		"by a resolver":         {resolved, []string{denied, ""}, nil},
		"Amazon":                {s3.Options{}, []string{denied}, logstore.ErrDenied},
		"an endpoint of Amazon": {amazon, []string{denied}, logstore.ErrDenied},
	} {
		t.Run(name, func(t *testing.T) {
			server := &scripted{codes: tt.codes}
			store, err := New(s3.New(s3.Options{
				BaseEndpoint: tt.endpoint.BaseEndpoint, EndpointResolverV2: tt.endpoint.EndpointResolverV2,
				HTTPClient: server, Region: "us-east-1", UsePathStyle: true,
				Credentials:                aws.AnonymousCredentials{},
				RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
			}), "lake", "t", Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()

			err = store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte("{}"))
			if !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if strings.Join(server.bodies, "") != strings.Repeat("{}", len(tt.codes)) {
				t.Errorf("sent %q, want the whole commit %d times", server.bodies, len(tt.codes))
			}
		})
	}
}

// A caller's own HTTP client may leave the request out of its responses.
func TestADenialByAnUnknownHostIsFinal(t *testing.T) {
	err := &awshttp.ResponseError{ResponseError: &smithyhttp.ResponseError{
		Response: &smithyhttp.Response{Response: &http.Response{StatusCode: http.StatusForbidden}},
		Err:      &smithy.GenericAPIError{Code: "AccessDenied"},
	}}
	if deniedByLookAlike(err) {
		t.Error("the write would be repeated")
	}
}
