package s3store

import (
	"bytes"
	"context"
	"crypto/fips140"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
	"github.com/deltaskip/deltaskip/logstore"
)

// A backend implements [objects.Backend].
type backend struct {
	client    *s3.Client
	bucket    *string
	endpoint  string // of the URL, for error messages
	directory bool   // a directory bucket, as in S3 Express One Zone

	connections reconnecting

	requesterPays bool
	equalParts    bool // see [objects.Traits]

	checksum   types.ChecksumAlgorithm // of all writes; empty means Content-MD5
	encryption types.ServerSideEncryption
	kmsKey     *string
}

func newBackend(client s3.Options, bucket string, o Options) (*backend, error) {
	b := &backend{bucket: &bucket, requesterPays: o.RequesterPays, equalParts: isR2(aws.ToString(client.BaseEndpoint))}
	b.directory = strings.HasSuffix(bucket, "--x-s3") || strings.HasSuffix(bucket, "--xa-s3") // or its access point
	if b.directory || client.RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired {
		b.checksum = types.ChecksumAlgorithmCrc32 // directory buckets don't support Content-MD5
	}
	if err := b.setEncryption(o); err != nil {
		return nil, err
	}
	if o.Credentials != nil {
		client.Credentials = o.Credentials
	}
	if client.Credentials != nil && !aws.IsCredentialsProvider(client.Credentials, aws.AnonymousCredentials{}) {
		client.Credentials = markedCredentials{client.Credentials}
	}
	// s3.New binds the default source of sessions for directory buckets to the new client. So it must not get the one
	// that the caller's client goes on using.
	if reflect.TypeOf(client.ExpressCredentials) == reflect.TypeOf(s3.New(s3.Options{}).Options().ExpressCredentials) {
		client.ExpressCredentials = nil
	}
	client.DisableLogOutputChecksumValidationSkipped = true // ranges have no checksum
	if client.ContinueHeaderThresholdBytes == 0 {
		client.ContinueHeaderThresholdBytes = -1 // "Expect: 100-continue" would add a round trip to writes from 2 MiB
	}
	client.APIOptions = append(slices.Clip(client.APIOptions),
		middleware.AddUserAgentKeyValue(useragent.Product, useragent.Version()))
	if o.RequesterPays {
		client.APIOptions = append(client.APIOptions, smithyhttp.SetHeaderValue("X-Amz-Request-Payer", "requester"))
	}
	if client.Retryer != nil {
		client.Retryer = quickRetryer{client.Retryer}
	}
	if client.HTTPClient != nil {
		b.connections.client = client.HTTPClient
		client.HTTPClient = &b.connections
	}
	b.client = s3.New(client)
	return b, nil
}

// markedCredentials marks the errors of a provider by [objects.NoCredential].
type markedCredentials struct{ aws.CredentialsProvider }

func (p markedCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := p.CredentialsProvider.Retrieve(ctx)
	return c, objects.NoCredential(err)
}

// A credentialsCache is a provider that can renew credentials before their time.
type credentialsCache interface {
	InvalidateCredentials(rejected aws.Credentials)
}

// InvalidateCredentials is called by Amazon's library when the server says that credentials have expired.
func (p markedCredentials) InvalidateCredentials(rejected aws.Credentials) {
	if cache, ok := p.CredentialsProvider.(credentialsCache); ok {
		cache.InvalidateCredentials(rejected)
	}
}

// invalidateCurrent makes a cache renew the credentials that it has now.
func (p markedCredentials) invalidateCurrent(ctx context.Context) {
	cache, ok := p.CredentialsProvider.(credentialsCache)
	if !ok {
		return
	}
	if current, err := p.Retrieve(ctx); err == nil { // the next request reports an error
		cache.InvalidateCredentials(current)
	}
}

func (b *backend) setEncryption(o Options) error {
	for _, known := range o.Encryption.Values() {
		if strings.EqualFold(string(known), string(o.Encryption)) {
			b.encryption = known
		}
	}
	switch {
	case b.encryption == "" && o.Encryption != "":
		return fmt.Errorf("ssetype=%s: give AES256, aws:kms or aws:kms:dsse", o.Encryption)
	case o.KMSKeyID == "":
		return nil
	case b.encryption == "":
		b.encryption = types.ServerSideEncryptionAwsKms
	case !strings.HasPrefix(string(b.encryption), "aws:kms"):
		return fmt.Errorf("ssetype=%s uses no key of KMS: remove kmskeyid, or give ssetype=aws:kms", o.Encryption)
	}
	b.kmsKey = &o.KMSKeyID
	return nil
}

// Traits says that Spark overwrites commits, because Delta's older log store for S3 sets no condition.
func (b *backend) Traits() objects.Traits {
	return objects.Traits{Unordered: b.directory, ReadsEarly: true, SparkOverwrites: true, EqualParts: b.equalParts}
}

func entry(key string, size *int64, modified *time.Time, etag *string) logstore.Entry {
	return logstore.Entry{Name: key, Size: aws.ToInt64(size), ModTime: aws.ToTime(modified), ETag: aws.ToString(etag)}
}

// writeIDKey names the metadata that Delta's S3LogStore, and ours for Spark, give each conditionally created object.
const writeIDKey = "delta-log-store-write-id"

// withMetadata completes an entry by the metadata of its object, whose keys Amazon's library has put in lower case.
func withMetadata(e logstore.Entry, metadata map[string]string) logstore.Entry {
	e.Conditional = metadata[writeIDKey] != ""
	return e
}

func (b *backend) List(ctx context.Context, q objects.Query) (page objects.Page, err error) {
	in := &s3.ListObjectsV2Input{Bucket: b.bucket, Prefix: &q.Prefix}
	if !q.Deep {
		in.Delimiter = aws.String("/")
	}
	if q.Token != "" {
		in.ContinuationToken = &q.Token
	}
	if q.StartAfter != "" && !b.directory { // directory buckets can't begin after a name
		in.StartAfter = &q.StartAfter
	}
	out, err := b.client.ListObjectsV2(ctx, in)
	if err != nil {
		return page, objects.RequestError(statusOf(err), b.explain(err))
	}
	for _, o := range out.Contents {
		page.Files = append(page.Files, entry(aws.ToString(o.Key), o.Size, o.LastModified, o.ETag))
	}
	if aws.ToBool(out.IsTruncated) {
		if page.Next = aws.ToString(out.NextContinuationToken); page.Next == "" {
			return page, fmt.Errorf("bucket %s: the listing is cut off, and has no token to continue it", *b.bucket)
		}
	}
	return page, nil
}

func (b *backend) head(ctx context.Context, key string) (*s3.HeadObjectOutput, error) {
	h, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.bucket, Key: &key})
	err = b.readError(err)
	if errors.Is(err, objects.ErrExpired) {
		// Amazon's library renews credentials only after an error code, and the response to a HEAD has none.
		if credentials, ok := b.client.Options().Credentials.(markedCredentials); ok {
			credentials.invalidateCurrent(ctx)
		}
	}
	return h, err
}

func (b *backend) Stat(ctx context.Context, key string) (logstore.Entry, error) {
	h, err := b.head(ctx, key)
	if err != nil {
		return logstore.Entry{}, err
	}
	return withMetadata(entry(key, h.ContentLength, h.LastModified, h.ETag), h.Metadata), nil
}

func (b *backend) Tail(ctx context.Context, key string, n int64) ([]byte, logstore.Entry, error) {
	in := &s3.GetObjectInput{Bucket: b.bucket, Key: &key, Range: aws.String(fmt.Sprintf("bytes=-%d", n))}
	o, err := b.client.GetObject(ctx, in)
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable { // an empty object
		e, err := b.Stat(ctx, key)
		return nil, e, err
	}
	if err != nil {
		return nil, logstore.Entry{}, b.readError(err)
	}
	defer o.Body.Close()
	e := withMetadata(entry(key, o.ContentLength, o.LastModified, o.ETag), o.Metadata)
	if _, size, ok := strings.Cut(aws.ToString(o.ContentRange), "/"); ok {
		if e.Size, err = strconv.ParseInt(size, 10, 64); err != nil {
			return nil, e, fmt.Errorf("Content-Range %q: %w", *o.ContentRange, err)
		}
	}
	return objects.ReadTail(o.Body, e, n)
}

func (b *backend) Read(
	ctx context.Context, key string, offset, n int64, etag string,
) (io.ReadCloser, logstore.Entry, error) {
	in := &s3.GetObjectInput{Bucket: b.bucket, Key: &key}
	if n >= 0 {
		in.Range = aws.String(fmt.Sprintf("bytes=%d-%d", offset, offset+n-1))
	}
	if etag != "" {
		in.IfMatch = &etag
	}
	o, err := b.client.GetObject(ctx, in)
	if err != nil {
		return nil, logstore.Entry{}, b.readError(err)
	}
	return o.Body, withMetadata(entry(key, o.ContentLength, o.LastModified, o.ETag), o.Metadata), nil
}

func (b *backend) Put(ctx context.Context, key string, data []byte, c objects.Condition) (etag string, err error) {
	in := &s3.PutObjectInput{
		Bucket: b.bucket, Key: &key, IfNoneMatch: ifNoneMatch(c), ContentLength: aws.Int64(int64(len(data))),
		ChecksumAlgorithm: b.checksum, ContentMD5: b.contentMD5(data),
		ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
	}
	if strings.HasSuffix(key, ".json") {
		in.ContentType = aws.String("application/json")
	}
	for try := 1; ; try++ {
		in.Body = bytes.NewReader(data)
		o, err := b.client.PutObject(ctx, in, once, hashOnce(in.ContentMD5))
		if err == nil {
			return aws.ToString(o.ETag), nil
		}
		if try == deniedTries || !deniedByLookAlike(err) {
			return "", b.writeError(c, err)
		}
	}
}

func ifNoneMatch(c objects.Condition) *string {
	if c == objects.IfAbsent {
		return aws.String("*")
	}
	return nil
}

// contentMD5 returns the value of the header Content-MD5, or nil if writes have another checksum.
func (b *backend) contentMD5(data []byte) *string {
	if b.checksum != "" || fips140.Enabled() {
		return nil
	}
	sum := md5.Sum(data)
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// hashOnce leaves out the SHA-256 of a body that has the header Content-MD5. The signature covers that header, and the
// server compares it with the body. Over TLS, the library never computes the SHA-256.
func hashOnce(contentMD5 *string) func(*s3.Options) {
	return func(o *s3.Options) {
		if contentMD5 != nil {
			o.APIOptions = append(o.APIOptions, v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)
		}
	}
}

func (b *backend) Delete(ctx context.Context, key string) error {
	_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.bucket, Key: &key})
	return b.readError(err)
}

func (b *backend) Encryption(ctx context.Context, key string) (string, error) {
	h, err := b.head(ctx, key)
	if err != nil {
		return "", err
	}
	has := string(h.ServerSideEncryption)
	usedKey := aws.ToString(h.SSEKMSKeyId)
	wantedKey := aws.ToString(b.kmsKey)
	switch {
	case has == "":
		has = "none"
	case usedKey != "":
		has += " with the key " + usedKey
	}
	if b.encryption != "" && h.ServerSideEncryption != b.encryption {
		return "", fmt.Errorf("the encryption is %s, but ssetype asks for %s", has, b.encryption)
	}
	// S3 answers with the key's ARN, which ends with its id. Only KMS could resolve an alias.
	if !strings.HasSuffix(usedKey, wantedKey) && !strings.Contains(wantedKey, "alias/") {
		return "", fmt.Errorf("the encryption is %s, but kmskeyid asks for the key %s", has, wantedKey)
	}
	return has, nil
}
