// Package s3store is for programs whose tables are all in Amazon S3 or a compatible store. Unlike package cloud, it
// links no library of another vendor.
//
// Call [Open] with a URL, and credentials from the environment or your own. [New] takes your own client.
package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	gcaws "gocloud.dev/aws"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
)

// A Store is the folder of a table in a bucket. It is safe for concurrent use.
type Store = objects.Store

// ErrURL matches the error for an invalid or unsupported URL.
var ErrURL = objects.ErrURL

// Options configure a store. The zero value works. Parameters of a URL take precedence.
type Options struct {
	// Credentials replace those of the environment, or of the client that is passed to [New]. They are asked for
	// each request, so wrap a slow provider by [aws.NewCredentialsCache].
	Credentials aws.CredentialsProvider
	// Encryption is how S3 encrypts new files (parameter ssetype). Empty means the default of the bucket, or aws:kms
	// if KMSKeyID is set.
	Encryption types.ServerSideEncryption
	// KMSKeyID is the id, ARN or alias of the key for new files (parameter kmskeyid).
	KMSKeyID string
	// RequesterPays accepts the charges of a bucket whose owner doesn't pay for requests (parameter requester_pays).
	RequesterPays bool
}

// Open opens the folder of a table: s3://BUCKET/PATH, s3a://… or s3n://…. It sends no request. The caller closes the
// store.
//
// The URL may have the parameters of [gcaws.V2ConfigFromURLParams], such as region, profile, role and endpoint. It may
// also have use_path_style, accelerate and disable_https, the parameters of [Options], and those of a [LockTable]:
// lock_table, lock_region, lock_endpoint and lock_path.
//
// An endpoint other than Amazon's implies use_path_style=true, the region us-east-1, and requests without the checksums
// that only Amazon's library adds. Parameters override each of them.
func Open(ctx context.Context, table string, o Options) (*Store, error) {
	u, err := objects.Locate(table, "s3")
	if err != nil {
		return nil, err
	}
	q := u.Query()
	lock, err := cutLockTable(q)
	if err != nil {
		return nil, err
	}
	b, err := fromParameters(ctx, u.Host, q, o)
	if err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", u.Redacted(), err)
	}
	store, err := objects.Open(b, u.Path, nil, b.connections.Close)
	if err != nil || lock == nil {
		return store, err
	}
	return WithLockTable(ctx, store, *lock)
}

// New returns the folder with a path in a bucket. All requests use the settings of the client, except that deltaskip
// decides which writes are repeated.
func New(client *s3.Client, bucket, path string, o Options) (*Store, error) {
	if client == nil || bucket == "" {
		return nil, errors.New("cloud: s3store.New needs a client and a bucket")
	}
	b, err := newBackend(client.Options(), bucket, o)
	if err != nil {
		return nil, fmt.Errorf("cloud: bucket %s: %w", bucket, err)
	}
	return objects.Open(b, path, nil, b.connections.Close)
}

// Storage returns a function for [catalog.Options].Storage that opens folders with the catalog's credentials. A catalog
// doesn't say where a bucket is, so parameters may be those of [Open], such as "region=eu-central-1".
func Storage(parameters string) func(context.Context, string, *catalog.Credentials) (catalog.Folder, error) {
	return objects.Storage(parameters, func(ctx context.Context, u *url.URL, keys *objects.Keys) (*Store, error) {
		if !slices.Contains([]string{"s3", "s3a", "s3n"}, u.Scheme) {
			return nil, fmt.Errorf("%w on S3", ErrURL)
		}
		q, err := url.ParseQuery(parameters)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrURL, err)
		}
		if lock, err := cutLockTable(q); err != nil || lock != nil { // the catalog's credentials don't include DynamoDB
			return nil, fmt.Errorf("%w: a table with a lock table can't be opened by its name in a catalog: "+
				"give its location and the parameters", ErrURL)
		}
		b, err := fromParameters(ctx, u.Host, q, Options{Credentials: catalogCredentials{keys}})
		if err != nil {
			return nil, err
		}
		return objects.Open(b, u.Path, keys, b.connections.Close)
	})
}

// catalogCredentials implements [aws.CredentialsProvider].
type catalogCredentials struct{ keys *objects.Keys }

func (p catalogCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := p.keys.Get(ctx, "s3.access-key-id")
	return aws.Credentials{
		AccessKeyID:     c.Config["s3.access-key-id"],
		SecretAccessKey: c.Config["s3.secret-access-key"],
		SessionToken:    c.Config["s3.session-token"],
		Source:          "catalog", CanExpire: !c.Expires.IsZero(), Expires: c.Expires,
	}, err
}

// fromParameters returns the backend for a bucket with the parameters of a URL. It changes q.
func fromParameters(ctx context.Context, bucket string, q url.Values, o Options) (*backend, error) {
	endpoint := q.Get("endpoint")
	if endpoint != "" && !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://") {
		return nil, fmt.Errorf("endpoint=%s must begin with http:// or https://", endpoint)
	}
	o.Encryption = cmp.Or(types.ServerSideEncryption(objects.Cut(q, "ssetype")), o.Encryption)
	o.KMSKeyID = cmp.Or(objects.Cut(q, "kmskeyid"), o.KMSKeyID)
	var pathStyle, accelerate, disableHTTPS bool
	styleGiven := q.Has("use_path_style") || q.Has("s3ForcePathStyle")
	for _, p := range []struct {
		name  string
		value *bool
	}{
		{"use_path_style", &pathStyle}, {"s3ForcePathStyle", &pathStyle}, {"accelerate", &accelerate},
		{"disable_https", &disableHTTPS}, {"requester_pays", &o.RequesterPays},
	} {
		if !q.Has(p.name) {
			continue
		}
		var err error
		if *p.value, err = objects.CutBool(q, p.name); err != nil {
			return nil, err
		}
	}
	config, err := gcaws.V2ConfigFromURLParams(ctx, q)
	if err != nil {
		return nil, err
	}
	client := s3.NewFromConfig(config).Options()
	client.UsePathStyle = pathStyle
	client.UseAccelerate = accelerate
	client.EndpointOptions.DisableHTTPS = disableHTTPS
	if at := cmp.Or(endpoint, aws.ToString(client.BaseEndpoint)); at != "" && !isAmazon(at) {
		client.UsePathStyle = pathStyle || !styleGiven // most look-alikes have no host name for each bucket
		suitLookAlikes(&client, q)
	}
	if client.Region == "" {
		return nil, errors.New("no region: add ?region=REGION to the URL, or set AWS_REGION")
	}
	if c, ok := client.HTTPClient.(*awshttp.BuildableClient); ok {
		client.HTTPClient = c.WithTransportOptions(objects.ManyConnections)
	}
	b, err := newBackend(client, bucket, o)
	if err != nil {
		return nil, err
	}
	b.connections.own()
	b.endpoint = endpoint
	b.equalParts = b.equalParts || isR2(endpoint)
	return b, nil
}

// isAmazon reports whether an endpoint belongs to Amazon, such as a VPC endpoint.
func isAmazon(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && strings.HasSuffix(strings.TrimSuffix(u.Hostname(), ".cn"), ".amazonaws.com")
}

// isR2 reports whether an endpoint belongs to Cloudflare R2, which refuses parts of different sizes.
func isR2(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && strings.HasSuffix(u.Hostname(), ".r2.cloudflarestorage.com")
}

// suitLookAlikes changes the defaults for stores that speak S3's protocol but aren't Amazon's, except for those that
// the URL or the environment sets. Most of these stores ignore the region. Some reject requests with the checksums that
// Amazon's library adds; all accept Content-MD5, which the backend sends instead.
func suitLookAlikes(o *s3.Options, q url.Values) {
	o.Region = cmp.Or(o.Region, "us-east-1")
	if !q.Has("request_checksum_calculation") && os.Getenv("AWS_REQUEST_CHECKSUM_CALCULATION") == "" {
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	}
	if !q.Has("response_checksum_validation") && os.Getenv("AWS_RESPONSE_CHECKSUM_VALIDATION") == "" {
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	}
}
