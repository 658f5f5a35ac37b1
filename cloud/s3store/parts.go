package s3store

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/deltaskip/deltaskip/cloud/internal/awserr"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// parts is a multipart upload. It implements [objects.Parts].
type parts struct {
	b        *backend
	plan     objects.Plan
	uploadID *string
	finished bool

	mu   sync.Mutex
	sent []types.CompletedPart
}

// Begin names the algorithm of the parts' checksums. Without it, S3 refuses a list of parts that has checksums.
func (b *backend) Begin(ctx context.Context, plan objects.Plan) (objects.Parts, error) {
	o, err := b.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
		Bucket: b.bucket, Key: &plan.Key, Metadata: map[string]string{objects.UploadIDKey: plan.ID},
		ChecksumAlgorithm: b.checksum, ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
	}, once)
	if err != nil {
		return nil, b.partError(err)
	}
	return &parts{b: b, plan: plan, uploadID: o.UploadId}, nil
}

func (p *parts) Send(ctx context.Context, number int, data []byte) error {
	part := types.CompletedPart{PartNumber: aws.Int32(int32(number))}
	in := &s3.UploadPartInput{
		Bucket: p.b.bucket, Key: &p.plan.Key, UploadId: p.uploadID, PartNumber: part.PartNumber,
		Body: bytes.NewReader(data), ContentLength: aws.Int64(int64(len(data))),
		ChecksumAlgorithm: p.b.checksum, ContentMD5: p.b.contentMD5(data),
	}
	o, err := p.b.client.UploadPart(ctx, in, once, hashOnce(in.ContentMD5))
	if err != nil {
		return p.b.partError(err)
	}
	part.ETag = o.ETag
	if p.b.checksum != "" {
		part.ChecksumCRC32 = o.ChecksumCRC32
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	same := func(sent types.CompletedPart) bool { return *sent.PartNumber == *part.PartNumber }
	if !slices.ContainsFunc(p.sent, same) {
		p.sent = append(p.sent, part)
	}
	return nil
}

func (p *parts) Finish(ctx context.Context, c objects.Condition) error {
	p.mu.Lock() // the second copy of a part may still return
	sent := slices.Clone(p.sent)
	p.mu.Unlock()
	slices.SortFunc(sent, func(a, b types.CompletedPart) int { return cmp.Compare(*a.PartNumber, *b.PartNumber) })
	in := &s3.CompleteMultipartUploadInput{
		Bucket: p.b.bucket, Key: &p.plan.Key, UploadId: p.uploadID, IfNoneMatch: ifNoneMatch(c),
		MultipartUpload: &types.CompletedMultipartUpload{Parts: sent},
	}
	_, err := p.b.client.CompleteMultipartUpload(ctx, in, once)
	for awserr.Code(err) == "InvalidPart" {
		changed, listErr := p.refreshETags(ctx, sent)
		if listErr != nil {
			return fmt.Errorf("listing the parts after InvalidPart: %w", p.b.partError(listErr))
		}
		if !changed {
			break
		}
		_, err = p.b.client.CompleteMultipartUpload(ctx, in, once)
	}
	p.finished = err == nil
	// 404 may mean that an earlier request has finished the upload. After 409, S3 wants all parts again.
	if status := statusOf(err); status == http.StatusNotFound || status == http.StatusConflict {
		return fmt.Errorf("%w: %w: %w", objects.ErrSpent, logstore.ErrOutcomeUnknown, err)
	}
	return p.b.writeError(c, err)
}

// refreshETags gives some parts the ETags that the server has now, and reports whether any has changed. S3 keeps the
// copy of a part that arrives last. All copies have the same bytes, but under KMS each has an ETag of its own.
func (p *parts) refreshETags(ctx context.Context, sent []types.CompletedPart) (changed bool, err error) {
	current := map[int32]string{}
	in := &s3.ListPartsInput{Bucket: p.b.bucket, Key: &p.plan.Key, UploadId: p.uploadID}
	for pages := s3.NewListPartsPaginator(p.b.client, in); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return false, err
		}
		for _, part := range page.Parts {
			current[aws.ToInt32(part.PartNumber)] = aws.ToString(part.ETag)
		}
	}
	for i, part := range sent {
		if etag, ok := current[*part.PartNumber]; ok && etag != aws.ToString(part.ETag) {
			sent[i].ETag = &etag
			changed = true
		}
	}
	return changed, nil
}

func (p *parts) Landed(ctx context.Context) (bool, error) {
	h, err := p.b.head(ctx, p.plan.Key)
	return err == nil && h.Metadata[objects.UploadIDKey] == p.plan.ID, err
}

func (p *parts) Release(ctx context.Context) error {
	if !p.finished {
		if err := p.abort(ctx, p.uploadID); err != nil {
			return err
		}
	}
	if p.plan.Repeated { // an earlier request may have started an upload whose id was lost
		return p.abortStrays(ctx)
	}
	return nil
}

func (p *parts) abort(ctx context.Context, uploadID *string) error {
	in := &s3.AbortMultipartUploadInput{Bucket: p.b.bucket, Key: &p.plan.Key, UploadId: uploadID}
	if _, err := p.b.client.AbortMultipartUpload(ctx, in, once); statusOf(err) != http.StatusNotFound {
		return p.b.partError(err)
	}
	return nil
}

// abortStrays aborts the uploads of the key that have no parts. An upload with parts belongs to another writer of the
// same checkpoint. If that writer is still sending its first part, it fails, which is safe.
func (p *parts) abortStrays(ctx context.Context) error {
	in := &s3.ListMultipartUploadsInput{Bucket: p.b.bucket, Prefix: &p.plan.Key}
	if p.b.directory { // their prefixes must end with a slash
		in.Prefix = aws.String(p.plan.Key[:strings.LastIndexByte(p.plan.Key, '/')+1])
	}
	open, err := p.b.client.ListMultipartUploads(ctx, in, once)
	if err != nil {
		return p.b.partError(err)
	}
	for _, u := range open.Uploads {
		if aws.ToString(u.Key) != p.plan.Key {
			continue
		}
		in := &s3.ListPartsInput{Bucket: p.b.bucket, Key: u.Key, UploadId: u.UploadId, MaxParts: aws.Int32(1)}
		listed, err := p.b.client.ListParts(ctx, in, once)
		switch {
		case statusOf(err) == http.StatusNotFound:
		case err != nil:
			return p.b.partError(err)
		case len(listed.Parts) == 0:
			if err := p.abort(ctx, u.UploadId); err != nil {
				return err
			}
		}
	}
	return nil
}
