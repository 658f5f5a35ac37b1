package cloud

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	_ "gocloud.dev/blob/azureblob" // registers azblob:// URLs

	"github.com/deltaskip/deltaskip/logstore"
)

type azureBackend struct{ container *container.Client }

func openAzure(ctx context.Context, u *url.URL) (backend, func() error, error) {
	if err := checkAzureAccount(u.Query().Get("storage_account")); err != nil {
		return nil, nil, err
	}
	out := &azureBackend{}
	closeBucket, err := openBucket(ctx, u, &out.container)
	if err != nil {
		return nil, nil, err
	}
	return out, closeBucket, nil
}

// checkAzureAccount returns an error if the environment lacks the storage account, or has the key of another account than
// the URL names. Azure's library would use the key for the wrong account, and the server would only say "403".
func checkAzureAccount(inURL string) error {
	account := os.Getenv("AZURE_STORAGE_ACCOUNT")
	connection := cmp.Or(os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), os.Getenv("AZURE_STORAGEBLOB_CONNECTIONSTRING"))
	switch {
	case inURL == "" && account == "" && connection == "":
		return errors.New("no storage account: add ?storage_account=NAME to the URL, or set AZURE_STORAGE_ACCOUNT")
	case inURL != "" && account != inURL && os.Getenv("AZURE_STORAGE_KEY") != "":
		return fmt.Errorf("AZURE_STORAGE_KEY is set for the account %q: set AZURE_STORAGE_ACCOUNT=%s and its key", account, inURL)
	}
	return nil
}

// azureStatus returns the HTTP status of the server's response. For an existing name it returns 412, as the other
// vendors do.
func azureStatus(err error) int {
	var r *azcore.ResponseError
	switch {
	case bloberror.HasCode(err, bloberror.BlobAlreadyExists):
		return http.StatusPreconditionFailed // Azure returns 409, which means busy for the other vendors
	case errors.As(err, &r):
		return r.StatusCode
	}
	return 0
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func (b *azureBackend) list(ctx context.Context, prefix, delimiter, startAfter string, yield func(logstore.Entry) bool) error {
	if delimiter == "" {
		return b.listAll(ctx, prefix, yield)
	}
	o := &container.ListBlobsHierarchyOptions{Prefix: &prefix}
	if startAfter != "" {
		o.StartFrom = &startAfter
	}
	pages := b.container.NewListBlobsHierarchyPager(delimiter, o)
	for first := true; pages.More(); first = false {
		page, err := pages.NextPage(ctx)
		if first && startAfter != "" && (azureStatus(err) == http.StatusBadRequest || err == nil && !startsThere(page.Segment, prefix, startAfter)) {
			return b.list(ctx, prefix, delimiter, "", yield)
		}
		if err != nil {
			return listError(azureStatus(err), b.explain(err))
		}
		if page.Segment == nil {
			continue
		}
		for _, o := range page.Segment.BlobItems {
			if !yield(azureEntry(o)) {
				return nil
			}
		}
	}
	return nil
}

// listAll lists the objects of all subfolders. Its errors are final, beyond the library's own retries: accounts with a
// hierarchical namespace may sort folders in their own way, so a listing can't resume after a name.
func (b *azureBackend) listAll(ctx context.Context, prefix string, yield func(logstore.Entry) bool) error {
	pages := b.container.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &prefix, Include: container.ListBlobsInclude{Metadata: true}})
	for pages.More() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return b.explain(err)
		}
		if page.Segment == nil {
			continue
		}
		for _, o := range page.Segment.BlobItems {
			if !isAzureFolder(o) && !yield(azureEntry(o)) {
				return nil
			}
		}
	}
	return nil
}

// isAzureFolder reports whether a listed object is a folder. Accounts with a hierarchical namespace list their folders
// among the objects, and Hadoop creates such objects in other accounts.
func isAzureFolder(o *container.BlobItem) bool {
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

func azureEntry(o *container.BlobItem) logstore.Entry {
	e := logstore.Entry{Name: value(o.Name)}
	if p := o.Properties; p != nil {
		// Listings omit the quotes around ETags; all other responses have them.
		e.Size, e.ModTime, e.ETag = value(p.ContentLength), value(p.LastModified), strconv.Quote(strings.Trim(string(value(p.ETag)), `"`))
	}
	return e
}

// startsThere reports whether a listing proves that the server interpreted startFrom as a full key. Azure's
// documentation describes it as a path within the container in one place, and as relative to the prefix in another. If
// it is relative to the prefix, the server omits all names that sort before the full key, and commits would be missed.
func startsThere(listed *container.BlobHierarchyListSegment, prefix, startFrom string) bool {
	return listed != nil && len(listed.BlobItems) > 0 && strings.TrimPrefix(value(listed.BlobItems[0].Name), prefix) < startFrom
}

func (b *azureBackend) stat(ctx context.Context, key string) (logstore.Entry, error) {
	p, err := b.container.NewBlobClient(key).GetProperties(ctx, nil)
	if err != nil {
		return logstore.Entry{}, readError(azureStatus(err), b.explain(err))
	}
	return logstore.Entry{Name: key, Size: value(p.ContentLength), ModTime: value(p.LastModified), ETag: string(value(p.ETag))}, nil
}

// tail only describes the object, because Azure can't count a range from the end.
func (b *azureBackend) tail(ctx context.Context, key string, _ int64) ([]byte, logstore.Entry, error) {
	e, err := b.stat(ctx, key)
	return nil, e, err
}

func (b *azureBackend) read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error) {
	o := &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset}}
	if n >= 0 {
		o.Range.Count = n
	}
	if etag != "" {
		tag := azcore.ETag(etag)
		o.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfMatch: &tag}}
	}
	r, err := b.container.NewBlobClient(key).DownloadStream(ctx, o)
	if err != nil {
		return nil, logstore.Entry{}, readError(azureStatus(err), b.explain(err))
	}
	return r.Body, logstore.Entry{Name: key, Size: value(r.ContentLength), ModTime: value(r.LastModified), ETag: string(value(r.ETag))}, nil
}

func (*azureBackend) readsEarly() bool { return false } // the client may speak HTTP/2

func (b *azureBackend) put(ctx context.Context, key string, data []byte, ifAbsent bool) error {
	o := &blockblob.UploadOptions{}
	if ifAbsent {
		o.AccessConditions = absent()
	}
	once := policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: -1})
	_, err := b.container.NewBlockBlobClient(key).Upload(once, streaming.NopCloser(bytes.NewReader(data)), o)
	return writeError(azureStatus(err), ifAbsent, b.explain(err))
}

// absent returns the condition that a blob doesn't exist.
func absent() *blob.AccessConditions {
	any := azcore.ETagAny
	return &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: &any}}
}

func (b *azureBackend) delete(ctx context.Context, key string) error {
	_, err := b.container.NewBlobClient(key).Delete(ctx, nil)
	return readError(azureStatus(err), b.explain(err))
}

// azureParts is a list of blocks that no blob has yet. Azure deletes them after a week.
type azureParts struct {
	client *blockblob.Client
	b      *azureBackend
	upload string // the same length for all uploads, because all ids of a blob must have one length
	ids    []string
}

func (b *azureBackend) begin(_ context.Context, key string) (parts, error) {
	return &azureParts{client: b.container.NewBlockBlobClient(key), b: b, upload: fmt.Sprintf("%016x", rand.Uint64())}, nil
}

func (p *azureParts) send(ctx context.Context, data []byte) error {
	id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s%08d", p.upload, len(p.ids)))
	if _, err := p.client.StageBlock(ctx, id, streaming.NopCloser(bytes.NewReader(data)), nil); err != nil {
		return p.b.explain(err)
	}
	p.ids = append(p.ids, id)
	return nil
}

func (p *azureParts) finish(ctx context.Context, ifAbsent bool) error {
	o := &blockblob.CommitBlockListOptions{}
	if ifAbsent {
		o.AccessConditions = absent()
	}
	_, err := p.client.CommitBlockList(policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: -1}), p.ids, o)
	return writeError(azureStatus(err), ifAbsent, p.b.explain(err))
}

func (p *azureParts) abort() {}
