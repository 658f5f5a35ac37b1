// Package gcsstore is for programs whose tables are all in Google Cloud Storage. Unlike package cloud, it links no
// library of another vendor.
//
// Call [Open] with a URL, and credentials from the environment or your own. [New] takes a bucket of your own client.
package gcsstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"

	"cloud.google.com/go/storage"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"google.golang.org/api/option"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
)

// A Store is the folder of a table in a bucket. It is safe for concurrent use.
type Store = objects.Store

// ErrURL matches the error for an invalid or unsupported URL.
var ErrURL = objects.ErrURL

// Options configure a store. The zero value works.
type Options struct {
	// Tokens is asked for each request, so it should keep a token while it is valid. nil means Google's application
	// default credentials.
	Tokens oauth2.TokenSource
}

// Open opens the folder of a table: gs://BUCKET/PATH. It sends no request to the store. The caller closes the store.
// The URL may have these parameters:
//
//	anonymous=true      no credentials; access_id=- means the same
//	user_project=ID     the project that pays, if the bucket's owner doesn't
//	universe_domain=D   a domain other than googleapis.com
//	grpc=true           gRPC instead of HTTP
//	zonal=true          a zonal bucket, which can only be read, because its objects are visible before they are complete
func Open(ctx context.Context, table string, o Options) (*Store, error) {
	u, err := objects.Locate(table, "gs")
	if err != nil {
		return nil, err
	}
	store, err := open(ctx, u, o)
	if err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", u.Redacted(), err)
	}
	return store, nil
}

// New returns the folder with a path in a bucket. All requests use the settings of the bucket and its client, except
// that deltaskip decides which requests are repeated, and how often.
func New(bucket *storage.BucketHandle, path string) (*Store, error) {
	if bucket == nil {
		return nil, errors.New("cloud: gcsstore.New needs a bucket")
	}
	return objects.Open(newBackend(bucket), path, nil, nil)
}

// NewTransport returns the HTTP transport that [Open] uses, for a client that you pass to [New]. With it, the retry of
// a request that got no response takes a new connection. Other transports try their idle ones, which may all be dead.
// It also retries the start of a large upload. It adds no credentials.
func NewTransport() http.RoundTripper { return newTransport() }

// Storage returns a function for [catalog.Options].Storage that opens folders with the catalog's credentials.
// parameters may have user_project and universe_domain, as for [Open]. Others are ignored.
func Storage(parameters string) func(context.Context, string, *catalog.Credentials) (catalog.Folder, error) {
	return objects.Storage(parameters, func(ctx context.Context, u *url.URL, keys *objects.Keys) (*Store, error) {
		q, err := url.ParseQuery(parameters)
		if err != nil || u.Scheme != "gs" {
			return nil, errors.Join(fmt.Errorf("%w on Google Cloud Storage", ErrURL), err)
		}
		s := settings{project: q.Get("user_project"), universe: q.Get("universe_domain"), keys: keys}
		return s.open(ctx, u)
	})
}

// settings say how to reach a bucket.
type settings struct {
	project, universe string
	grpc, zonal       bool
	// At most one of these is set. Without either, requests are anonymous.
	tokens oauth2.TokenSource
	keys   *objects.Keys
}

func open(ctx context.Context, u *url.URL, o Options) (*Store, error) {
	q := u.Query()
	s := settings{project: objects.Cut(q, "user_project"), universe: objects.Cut(q, "universe_domain")}
	grpcGiven := q.Get("grpc") != ""
	var anonymous bool
	for name, value := range map[string]*bool{"grpc": &s.grpc, "zonal": &s.zonal, "anonymous": &anonymous} {
		var err error
		if *value, err = objects.CutBool(q, name); err != nil {
			return nil, err
		}
	}
	if s.zonal && grpcGiven && !s.grpc {
		return nil, errors.New("zonal=true needs gRPC: remove grpc=false")
	}
	anonymous = objects.Cut(q, "access_id") == "-" || anonymous
	q.Del("private_key_path") // this and other values of access_id only serve to sign URLs
	for name := range q {
		return nil, fmt.Errorf("unknown parameter %q: use anonymous, user_project, universe_domain, grpc or zonal",
			name)
	}
	emulated := os.Getenv("STORAGE_EMULATOR_HOST") != "" || os.Getenv("STORAGE_EMULATOR_HOST_GRPC") != ""
	switch {
	case anonymous:
	case o.Tokens != nil:
		s.tokens = o.Tokens
	case !emulated:
		if err := s.useDefaultCredentials(ctx); err != nil {
			return nil, err
		}
	}
	return s.open(ctx, u)
}

func (s *settings) useDefaultCredentials(ctx context.Context) error {
	// The credentials keep the context for renewing tokens.
	found, err := google.FindDefaultCredentialsWithParams(context.WithoutCancel(ctx), google.CredentialsParams{
		Scopes: []string{"https://www.googleapis.com/auth/cloud-platform"}, UniverseDomain: s.universe,
	})
	if err != nil {
		return fmt.Errorf("no credentials: set GOOGLE_APPLICATION_CREDENTIALS, "+
			"run gcloud auth application-default login, or add ?anonymous=true to the URL: %w", err)
	}
	universe, _ := found.GetUniverseDomain() // without an answer, it is the default
	s.tokens = found.TokenSource
	s.universe = cmp.Or(s.universe, universe)
	return nil
}

// open creates a client, and opens the folder of a URL with it.
func (s *settings) open(ctx context.Context, u *url.URL) (*Store, error) {
	transport := newTransport()
	client, err := s.newClient(ctx, transport)
	if err != nil {
		return nil, err
	}
	release := func() error { return errors.Join(client.Close(), transport.Close()) }
	return objects.Open(newBackend(client.Bucket(u.Host).UserProject(s.project)), u.Path, s.keys, release)
}

func (s *settings) newClient(ctx context.Context, transport http.RoundTripper) (*storage.Client, error) {
	var options []option.ClientOption
	if s.universe != "" {
		options = append(options, option.WithUniverseDomain(s.universe))
	}
	if s.grpc || s.zonal {
		authentication := option.WithoutAuthentication()
		if s.tokens != nil {
			authentication = option.WithTokenSource(s.tokens)
		}
		if s.zonal {
			options = append(options, storage.WithAppendableUploads(), storage.WithGRPCBidiReads())
		}
		return storage.NewGRPCClient(ctx, append(options, authentication, option.WithUserAgent(useragent.Header()))...)
	}
	// The transport adds the token. Google's library would keep it until it expires, even if the server refuses it.
	switch {
	case s.keys != nil:
		transport = catalogTransport{s.keys, transport}
	case s.tokens != nil:
		transport = &oauth2.Transport{Source: markedTokens{s.tokens}, Base: transport}
	}
	client := option.WithHTTPClient(&http.Client{Transport: transport})
	return storage.NewClient(ctx, append(options, client, option.WithoutAuthentication())...)
}

// markedTokens marks the errors of a source by [objects.NoCredential].
type markedTokens struct{ oauth2.TokenSource }

func (s markedTokens) Token() (*oauth2.Token, error) {
	token, err := s.TokenSource.Token()
	return token, objects.NoCredential(err)
}

// A catalogTransport adds the catalog's token to each request.
type catalogTransport struct {
	keys *objects.Keys
	base http.RoundTripper
}

// RoundTrip implements [http.RoundTripper].
func (t catalogTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	c, err := t.keys.Get(r.Context(), "gcs.oauth-token")
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+c.Config["gcs.oauth-token"])
	response, err := t.base.RoundTrip(r)
	if err == nil && response.StatusCode == http.StatusUnauthorized {
		t.keys.Refused(c) // for the chunks of an upload, which the library repeats itself
	}
	return response, err
}
