package cloud

import (
	"bytes"
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	_ "gocloud.dev/blob/s3blob" // registers s3:// URLs

	"github.com/deltaskip/deltaskip/logstore"
)

type s3Backend struct {
	client    *s3.Client
	bucket    *string
	unordered bool   // the bucket's listings have no order
	endpoint  string // of the URL, for error messages
	sendMD5   bool   // the library sends no checksum of its own
}

func openS3(ctx context.Context, u *url.URL) (backend, func() error, error) {
	q := u.Query()
	if e := q.Get("endpoint"); e != "" && !strings.HasPrefix(e, "http://") && !strings.HasPrefix(e, "https://") {
		return nil, nil, fmt.Errorf("endpoint=%s must begin with http:// or https://", e)
	}
	var client *s3.Client
	closeBucket, err := openBucket(ctx, u, &client)
	if err != nil {
		return nil, nil, err
	}
	o := client.Options()
	if endpoint := cmp.Or(q.Get("endpoint"), aws.ToString(o.BaseEndpoint)); endpoint != "" && !isAmazon(endpoint) {
		suitLookAlikes(&o, q)
	}
	if o.Region == "" {
		return nil, nil, errors.Join(errors.New("no region: add ?region=REGION to the URL, or set AWS_REGION"), closeBucket())
	}
	if c, ok := o.HTTPClient.(*awshttp.BuildableClient); ok {
		o.HTTPClient = c.WithTransportOptions(manyConnections)
	}
	b := newS3(s3.New(o), u.Host)
	b.endpoint = q.Get("endpoint")
	return b, closeBucket, nil
}

func newS3(client *s3.Client, bucket string) *s3Backend {
	return &s3Backend{
		client: client, bucket: &bucket,
		unordered: strings.HasSuffix(bucket, "--x-s3"), // directory buckets, as in S3 Express One Zone, have this suffix
		sendMD5:   client.Options().RequestChecksumCalculation == aws.RequestChecksumCalculationWhenRequired && !fips140.Enabled(),
	}
}

// isAmazon reports whether an endpoint belongs to Amazon, such as a VPC endpoint.
func isAmazon(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && (strings.HasSuffix(u.Hostname(), ".amazonaws.com") || strings.HasSuffix(u.Hostname(), ".amazonaws.com.cn"))
}

// suitLookAlikes changes the defaults for stores that speak S3's protocol but aren't Amazon's, except for those that the URL
// or the environment sets. Most of these stores have no host name for each bucket and ignore the region. Some reject
// requests with the checksums that Amazon's library adds; all accept Content-MD5, which put sends instead.
func suitLookAlikes(o *s3.Options, q url.Values) {
	if !q.Has("use_path_style") && !q.Has("s3ForcePathStyle") {
		o.UsePathStyle = true
	}
	o.Region = cmp.Or(o.Region, "us-east-1")
	if !q.Has("request_checksum_calculation") && os.Getenv("AWS_REQUEST_CHECKSUM_CALCULATION") == "" {
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	}
	if !q.Has("response_checksum_validation") && os.Getenv("AWS_RESPONSE_CHECKSUM_VALIDATION") == "" {
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	}
}

// s3Status returns the HTTP status of the server's response.
func s3Status(err error) int {
	var r *awshttp.ResponseError
	if errors.As(err, &r) {
		return r.HTTPStatusCode()
	}
	return 0
}

func (b *s3Backend) list(ctx context.Context, prefix, delimiter, startAfter string, yield func(logstore.Entry) bool) error {
	if b.unordered && delimiter != "" {
		return b.listSorted(ctx, prefix, delimiter, yield)
	}
	in := &s3.ListObjectsV2Input{Bucket: b.bucket, Prefix: &prefix}
	if delimiter != "" {
		in.Delimiter = &delimiter
	}
	if startAfter != "" && !b.unordered {
		in.StartAfter = &startAfter
	}
	err := b.listPages(ctx, in, yield)
	if delimiter == "" && (b.unordered || b.endpoint != "") {
		err = final(err) // SeaweedFS, for example, sorts by folders, so the listing can't resume after a name
	}
	return err
}

// listSorted lists a whole folder and sorts it, for buckets whose listings have no order and can't begin after a name.
func (b *s3Backend) listSorted(ctx context.Context, prefix, delimiter string, yield func(logstore.Entry) bool) error {
	var all []logstore.Entry
	err := b.listPages(ctx, &s3.ListObjectsV2Input{Bucket: b.bucket, Prefix: &prefix, Delimiter: &delimiter}, func(e logstore.Entry) bool {
		all = append(all, e)
		return true
	})
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b logstore.Entry) int { return strings.Compare(a.Name, b.Name) })
	for _, e := range all {
		if !yield(e) {
			break
		}
	}
	return nil
}

func (b *s3Backend) listPages(ctx context.Context, in *s3.ListObjectsV2Input, yield func(logstore.Entry) bool) error {
	for pages := s3.NewListObjectsV2Paginator(b.client, in); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return listError(s3Status(err), b.explain(err))
		}
		for _, o := range page.Contents {
			e := logstore.Entry{Name: aws.ToString(o.Key), Size: aws.ToInt64(o.Size), ModTime: aws.ToTime(o.LastModified), ETag: aws.ToString(o.ETag)}
			if !yield(e) {
				return nil
			}
		}
	}
	return nil
}

func (b *s3Backend) stat(ctx context.Context, key string) (logstore.Entry, error) {
	h, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.bucket, Key: &key})
	if err != nil {
		return logstore.Entry{}, readError(s3Status(err), b.explain(err))
	}
	return logstore.Entry{Name: key, Size: aws.ToInt64(h.ContentLength), ModTime: aws.ToTime(h.LastModified), ETag: aws.ToString(h.ETag)}, nil
}

func (b *s3Backend) tail(ctx context.Context, key string, n int64) ([]byte, logstore.Entry, error) {
	in := &s3.GetObjectInput{Bucket: b.bucket, Key: &key, Range: aws.String(fmt.Sprintf("bytes=-%d", n))}
	o, err := b.client.GetObject(ctx, in, func(o *s3.Options) { o.DisableLogOutputChecksumValidationSkipped = true })
	if s3Status(err) == http.StatusRequestedRangeNotSatisfiable { // an empty object
		e, err := b.stat(ctx, key)
		return nil, e, err
	}
	if err != nil {
		return nil, logstore.Entry{}, readError(s3Status(err), b.explain(err))
	}
	defer o.Body.Close()
	e := logstore.Entry{Name: key, Size: aws.ToInt64(o.ContentLength), ModTime: aws.ToTime(o.LastModified), ETag: aws.ToString(o.ETag)}
	if _, size, ok := strings.Cut(aws.ToString(o.ContentRange), "/"); ok {
		if e.Size, err = strconv.ParseInt(size, 10, 64); err != nil {
			return nil, e, fmt.Errorf("Content-Range %q: %w", *o.ContentRange, err)
		}
	}
	return readTail(o.Body, e, n)
}

func (b *s3Backend) read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error) {
	in := &s3.GetObjectInput{Bucket: b.bucket, Key: &key}
	if n >= 0 {
		in.Range = aws.String(fmt.Sprintf("bytes=%d-%d", offset, offset+n-1))
	}
	if etag != "" {
		in.IfMatch = &etag
	}
	// Range reads have no checksum. Don't log a warning for each of them.
	o, err := b.client.GetObject(ctx, in, func(o *s3.Options) { o.DisableLogOutputChecksumValidationSkipped = true })
	if err != nil {
		return nil, logstore.Entry{}, readError(s3Status(err), b.explain(err))
	}
	return o.Body, logstore.Entry{Name: key, Size: aws.ToInt64(o.ContentLength), ModTime: aws.ToTime(o.LastModified), ETag: aws.ToString(o.ETag)}, nil
}

func (*s3Backend) readsEarly() bool { return true }

// put writes an object in a single request, regardless of its size, because fewer stores check the condition of a
// multipart upload.
func (b *s3Backend) put(ctx context.Context, key string, data []byte, ifAbsent bool) error {
	_, err := b.putTagged(ctx, key, data, ifAbsent)
	return err
}

// putTagged is put, and returns the object's ETag.
func (b *s3Backend) putTagged(ctx context.Context, key string, data []byte, ifAbsent bool) (etag string, err error) {
	in := &s3.PutObjectInput{Bucket: b.bucket, Key: &key, Body: bytes.NewReader(data), ContentLength: aws.Int64(int64(len(data)))}
	if strings.HasSuffix(key, ".json") {
		in.ContentType = aws.String("application/json")
	}
	if ifAbsent {
		in.IfNoneMatch = aws.String("*")
	}
	if b.sendMD5 {
		in.ContentMD5 = contentMD5(data)
	}
	o, err := b.client.PutObject(ctx, in, func(o *s3.Options) { o.RetryMaxAttempts = 1 })
	if err != nil {
		return "", writeError(s3Status(err), ifAbsent, b.explain(err))
	}
	return aws.ToString(o.ETag), nil
}

func (b *s3Backend) delete(ctx context.Context, key string) error {
	_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.bucket, Key: &key})
	return readError(s3Status(err), b.explain(err))
}

// contentMD5 returns the value of the header Content-MD5.
func contentMD5(data []byte) *string {
	sum := md5.Sum(data)
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// s3Parts is a multipart upload.
type s3Parts struct {
	*s3Backend
	key, id string
	done    []types.CompletedPart
}

func (b *s3Backend) begin(ctx context.Context, key string) (parts, error) {
	o, err := b.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: b.bucket, Key: &key})
	if err != nil {
		return nil, b.explain(err)
	}
	return &s3Parts{s3Backend: b, key: key, id: aws.ToString(o.UploadId)}, nil
}

func (p *s3Parts) send(ctx context.Context, data []byte) error {
	number := int32(len(p.done) + 1)
	in := &s3.UploadPartInput{Bucket: p.bucket, Key: &p.key, UploadId: &p.id, PartNumber: &number, Body: bytes.NewReader(data), ContentLength: aws.Int64(int64(len(data)))}
	if p.sendMD5 {
		in.ContentMD5 = contentMD5(data)
	}
	o, err := p.client.UploadPart(ctx, in)
	if err != nil {
		return p.explain(err)
	}
	p.done = append(p.done, types.CompletedPart{
		PartNumber: &number, ETag: o.ETag,
		ChecksumCRC32: o.ChecksumCRC32, ChecksumCRC32C: o.ChecksumCRC32C, ChecksumCRC64NVME: o.ChecksumCRC64NVME, ChecksumSHA1: o.ChecksumSHA1, ChecksumSHA256: o.ChecksumSHA256,
	})
	return nil
}

func (p *s3Parts) finish(ctx context.Context, ifAbsent bool) error {
	in := &s3.CompleteMultipartUploadInput{Bucket: p.bucket, Key: &p.key, UploadId: &p.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: p.done}}
	if ifAbsent {
		in.IfNoneMatch = aws.String("*")
	}
	_, err := p.client.CompleteMultipartUpload(ctx, in, func(o *s3.Options) { o.RetryMaxAttempts = 1 })
	if s3Status(err) == http.StatusNotFound { // the request may have arrived twice
		return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
	}
	return writeError(s3Status(err), ifAbsent, p.explain(err))
}

func (p *s3Parts) abort() {
	ctx, cancel := context.WithTimeout(context.Background(), firstPatience)
	defer cancel()
	// If it fails, a lifecycle rule of the bucket removes the parts.
	_, _ = p.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: p.bucket, Key: &p.key, UploadId: &p.id})
}
