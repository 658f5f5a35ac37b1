package azurestore

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// A backend implements [objects.Backend].
type backend struct {
	container *container.Client
	// startsAtKeys is set once a listing has proved that the server omits no names after startFrom: see startsThere.
	startsAtKeys atomic.Bool
}

// Traits lacks ReadsEarly, because a caller's client may speak HTTP/2.
func (*backend) Traits() objects.Traits { return objects.Traits{} }

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// once returns a context whose requests the library doesn't repeat.
func once(ctx context.Context) context.Context {
	return policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: -1})
}

// quickly returns a context whose requests the library repeats without its waits of seconds. Package objects backs off
// if these tries fail.
func quickly(ctx context.Context) context.Context {
	return policy.WithRetryOptions(ctx, policy.RetryOptions{
		MaxRetries: objects.LibraryTries - 1, RetryDelay: objects.LibraryWait / 2, MaxRetryDelay: objects.LibraryWait,
	})
}

func (b *backend) List(ctx context.Context, q objects.Query) (page objects.Page, err error) {
	if q.Deep {
		return b.listDeep(ctx, q)
	}
	o := &container.ListBlobsHierarchyOptions{Prefix: &q.Prefix}
	if q.Token != "" {
		o.Marker = &q.Token
	} else if q.StartAfter != "" {
		o.StartFrom = &q.StartAfter
	}
	out, err := b.container.NewListBlobsHierarchyPager("/", o).NextPage(quickly(ctx))
	if o.StartFrom != nil && err == nil && startsThere(out.Segment, q.Prefix, q.StartAfter) {
		b.startsAtKeys.Store(true)
	}
	misread := err == nil && !b.startsAtKeys.Load()
	if o.StartFrom != nil && (misread || status(err) == http.StatusBadRequest) {
		return b.List(ctx, objects.Query{Prefix: q.Prefix})
	}
	if err != nil {
		return page, objects.RequestError(status(err), b.explain(err, "l"))
	}
	for _, o := range value(out.Segment).BlobItems {
		page.Files = append(page.Files, entry(o))
	}
	page.Next = value(out.NextMarker)
	return page, nil
}

// listDeep lists the objects of all subfolders.
func (b *backend) listDeep(ctx context.Context, q objects.Query) (page objects.Page, err error) {
	o := &container.ListBlobsFlatOptions{Prefix: &q.Prefix, Include: container.ListBlobsInclude{Metadata: true}}
	if q.Token != "" {
		o.Marker = &q.Token
	}
	out, err := b.container.NewListBlobsFlatPager(o).NextPage(quickly(ctx))
	if err != nil {
		return page, objects.RequestError(status(err), b.explain(err, "l"))
	}
	for _, o := range value(out.Segment).BlobItems {
		if !isFolder(o) {
			page.Files = append(page.Files, entry(o))
		}
	}
	page.Next = value(out.NextMarker)
	return page, nil
}

// isFolder reports whether a listed object is a folder. Accounts with a hierarchical namespace list their folders
// among the objects, and Hadoop creates such objects in other accounts.
func isFolder(o *container.BlobItem) bool {
	if o.Properties != nil && value(o.Properties.ResourceType) == "directory" {
		return true
	}
	for name, v := range o.Metadata {
		if strings.EqualFold(name, "hdi_isfolder") && strings.EqualFold(value(v), "true") {
			return true
		}
	}
	return false
}

func entry(o *container.BlobItem) logstore.Entry {
	e := logstore.Entry{Name: value(o.Name)}
	if p := o.Properties; p != nil {
		// Listings omit the quotes around ETags; all other responses have them.
		e.Size = value(p.ContentLength)
		e.ModTime = value(p.LastModified)
		e.ETag = strconv.Quote(strings.Trim(string(value(p.ETag)), `"`))
	}
	return e
}

// startsThere reports whether a listing proves that the server interpreted startFrom as a full key. Azure's
// documentation describes it as a path within the container in one place, and as relative to the prefix in another. If
// it is relative to the prefix, the server omits all names that sort before the full key, and commits would be missed.
func startsThere(listed *container.BlobHierarchyListSegment, prefix, startFrom string) bool {
	return listed != nil && len(listed.BlobItems) > 0 &&
		strings.TrimPrefix(value(listed.BlobItems[0].Name), prefix) < startFrom
}

func (b *backend) properties(ctx context.Context, key string) (blob.GetPropertiesResponse, error) {
	p, err := b.container.NewBlobClient(key).GetProperties(quickly(ctx), nil)
	return p, objects.ReadError(status(err), b.explain(err, "r"))
}

func (b *backend) Stat(ctx context.Context, key string) (logstore.Entry, error) {
	p, err := b.properties(ctx, key)
	if err != nil {
		return logstore.Entry{}, err
	}
	return logstore.Entry{
		Name: key, Size: value(p.ContentLength), ModTime: value(p.LastModified), ETag: string(value(p.ETag)),
	}, nil
}

// Tail only describes the object, because Azure can't count a range from the end.
func (b *backend) Tail(ctx context.Context, key string, _ int64) ([]byte, logstore.Entry, error) {
	e, err := b.Stat(ctx, key)
	return nil, e, err
}

func (b *backend) Read(
	ctx context.Context, key string, offset, n int64, etag string,
) (io.ReadCloser, logstore.Entry, error) {
	o := &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset, Count: max(n, 0)}}
	if etag != "" {
		unchanged := &blob.ModifiedAccessConditions{IfMatch: new(azcore.ETag(etag))}
		o.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: unchanged}
	}
	r, err := b.container.NewBlobClient(key).DownloadStream(quickly(ctx), o)
	if err != nil {
		return nil, logstore.Entry{}, objects.ReadError(status(err), b.explain(err, "r"))
	}
	return r.Body, logstore.Entry{
		Name: key, Size: value(r.ContentLength), ModTime: value(r.LastModified), ETag: string(value(r.ETag)),
	}, nil
}

func (b *backend) Put(ctx context.Context, key string, data []byte, c objects.Condition) (string, error) {
	o := &blockblob.UploadOptions{AccessConditions: conditions(c)}
	_, err := b.container.NewBlockBlobClient(key).Upload(once(ctx), streaming.NopCloser(bytes.NewReader(data)), o)
	return "", b.writeError(c, err)
}

func conditions(c objects.Condition) *blob.AccessConditions {
	if c == objects.Always {
		return nil
	}
	absent := &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}
	return &blob.AccessConditions{ModifiedAccessConditions: absent}
}

// Delete also deletes the blob's snapshots, because Azure deletes a blob only together with them. It asks for that
// only if there are snapshots, which not all kinds of accounts support.
func (b *backend) Delete(ctx context.Context, key string) error {
	client := b.container.NewBlobClient(key)
	_, err := client.Delete(once(ctx), nil)
	if bloberror.HasCode(err, bloberror.SnapshotsPresent) {
		all := &blob.DeleteOptions{DeleteSnapshots: new(blob.DeleteSnapshotsOptionTypeInclude)}
		_, err = client.Delete(once(ctx), all)
	}
	if status(err) == 0 {
		return objects.PartError(0, b.explain(err, "d"))
	}
	return objects.ReadError(status(err), b.explain(err, "d"))
}

func (b *backend) Encryption(ctx context.Context, key string) (string, error) {
	p, err := b.properties(ctx, key)
	switch {
	case err != nil:
		return "", err
	case value(p.EncryptionScope) != "":
		return "the encryption scope " + *p.EncryptionScope, nil
	case value(p.IsServerEncrypted):
		return "the key of the storage account", nil
	}
	return "none", nil
}
