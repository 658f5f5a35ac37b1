package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"

	"github.com/deltaskip/deltaskip/cloud/internal/locktable"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
)

// A LockTable is the DynamoDB table that decides about commits where Spark writes to S3 with Delta Lake's
// S3DynamoDBLogStore. All writers of a Delta table must use the same one. The zero value has the defaults of Spark.
type LockTable struct {
	Name     string // Spark's ddb.tableName; empty means delta_log
	Region   string // Spark's ddb.region; empty means us-east-1, even if the bucket is elsewhere
	Endpoint string // URL; empty means the AWS endpoint of the region

	// TablePath is the URL of the Delta table as Spark's jobs spell it. The lock table takes s3:// and s3a:// for two
	// tables. Empty means s3a://BUCKET/PATH.
	TablePath string

	// Credentials are those for DynamoDB; nil means the credentials for the bucket.
	Credentials aws.CredentialsProvider

	// Report is called with an [*OutsiderError] when another writer has ignored the lock table; nil logs it by [slog].
	Report func(error)
}

// ErrLockTable matches errors about entries of a lock table that have to be deleted by hand before the table can be
// used.
var ErrLockTable = locktable.ErrLockTable

// An OutsiderError reports that a program without the lock table has created the commit of a version that the lock
// table had given to this writer. Its field Name is that commit. It matches logstore.ErrExists, so a committer goes on
// with the next version. Commits of Spark can be lost in the same way, without an error.
type OutsiderError = locktable.OutsiderError

// WithLockTable returns a store whose commits are decided by a lock table. Store must be a table on S3 that this
// package has opened. The caller closes one of the two stores.
func WithLockTable(ctx context.Context, store *Store, lock LockTable) (*Store, error) {
	o, ok := store.Store.(*objects.Folder)
	if !ok {
		return nil, fmt.Errorf("cloud: a lock table needs a table on S3 without one, not a %T", store.Store)
	}
	bucket, ok := o.Backend().(*backend)
	if !ok {
		return nil,
			errors.New("cloud: only tables on S3 need a lock table: other stores decide about commits themselves")
	}
	s3 := bucket.client.Options()
	c, err := config.LoadDefaultConfig(ctx,
		config.WithRegion(cmp.Or(lock.Region, "us-east-1")),
		config.WithHTTPClient(awshttp.NewBuildableClient().WithTimeout(locktable.Patience)),
	)
	if err != nil {
		return nil, fmt.Errorf("cloud: lock table: %w", err)
	}
	c.Credentials = s3.Credentials
	if lock.Credentials != nil {
		c.Credentials = lock.Credentials
	}
	connections := &reconnecting{}
	client := dynamodb.NewFromConfig(c, func(o *dynamodb.Options) {
		connections.client = o.HTTPClient
		connections.own()
		o.HTTPClient = connections
		// By default, the library waits for seconds while other writers wait for an unfinished commit. It also stops
		// repeating requests after many failures, and then hides their cause.
		o.Retryer = retry.NewStandard(func(o *retry.StandardOptions) {
			o.RateLimiter = ratelimit.None
			o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) {
				return rand.N(100 * time.Millisecond), nil
			})
		})
		o.APIOptions = append(o.APIOptions, middleware.AddUserAgentKeyValue(useragent.Product, useragent.Version()))
		if lock.Endpoint != "" {
			o.BaseEndpoint = &lock.Endpoint
		}
	})
	//lint:ignore SA1019 gocloud.dev sets a URL's endpoint in this way
	private := s3.BaseEndpoint != nil || s3.EndpointResolver != nil
	if private && client.Options().BaseEndpoint == nil { // the keys of a private store must not go to AWS
		return nil, errors.New(
			"cloud: the bucket has an endpoint of its own, so the lock table needs one, too: add &lock_endpoint=URL")
	}
	path := lock.TablePath
	if path == "" {
		path = "s3a://" + *bucket.bucket + "/" + o.Prefix()
	}
	path = strings.TrimRight(path, "/") // as Hadoop does, except for the bucket itself
	if _, rest, _ := strings.Cut(path, "://"); !strings.Contains(rest, "/") {
		path += "/"
	}
	report := lock.Report
	if report == nil {
		report = func(err error) { slog.ErrorContext(ctx, err.Error(), "table", path) }
	}
	entries := &locktable.Entries{Client: client, Table: cmp.Or(lock.Name, "delta_log"), Path: path}
	release := func() error { return errors.Join(connections.Close(), store.Close()) }
	return objects.Wrap(locktable.New(o, entries, report), release), nil
}

// cutLockTable removes the parameters of a lock table from the URL of a Delta table. It returns nil if the URL has
// none.
func cutLockTable(q url.Values) (*LockTable, error) {
	var lock LockTable
	fields := map[string]*string{
		"lock_table": &lock.Name, "lock_region": &lock.Region, "lock_endpoint": &lock.Endpoint,
		"lock_path": &lock.TablePath,
	}
	given := false
	for name, field := range fields {
		given = given || q.Has(name)
		*field = q.Get(name)
		q.Del(name)
	}
	if !given {
		return nil, nil
	}
	if lock.Name == "" {
		return nil, fmt.Errorf("cloud: %w: lock_table must name the DynamoDB table", ErrURL)
	}
	return &lock, nil
}
