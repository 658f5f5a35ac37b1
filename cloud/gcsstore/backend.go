package gcsstore

import (
	"context"
	"errors"
	"io"
	"strconv"

	"cloud.google.com/go/storage"
	"github.com/googleapis/gax-go/v2"
	"golang.org/x/sync/errgroup"
	"google.golang.org/api/iterator"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// A backend implements [objects.Backend].
type backend struct{ bucket *storage.BucketHandle }

// newBackend bounds the library's retries, which by default go on until the context ends.
func newBackend(bucket *storage.BucketHandle) *backend {
	waits := gax.Backoff{Initial: objects.LibraryWait, Max: objects.LibraryWait}
	return &backend{bucket.Retryer(storage.WithMaxAttempts(objects.LibraryTries), storage.WithBackoff(waits))}
}

// pageSize is the most objects that the server lists at once.
const pageSize = 1000

// Traits lacks ReadsEarly, because a caller's client may speak HTTP/2.
func (*backend) Traits() objects.Traits { return objects.Traits{Streams: true, Chunks: true} }

// entry describes an object. It uses the generation as ETag, because the generation changes with the contents, and
// reads can request a specific one.
func entry(a *storage.ObjectAttrs) logstore.Entry {
	return logstore.Entry{Name: a.Name, Size: a.Size, ModTime: a.Updated, ETag: strconv.FormatInt(a.Generation, 10)}
}

func (b *backend) List(ctx context.Context, q objects.Query) (page objects.Page, err error) {
	query := &storage.Query{Prefix: q.Prefix, StartOffset: q.StartAfter}
	if !q.Deep {
		query.Delimiter = "/"
	}
	var listed []*storage.ObjectAttrs
	page.Next, err = iterator.NewPager(b.bucket.Objects(ctx, query), pageSize, q.Token).NextPage(&listed)
	if err != nil {
		return page, objects.RequestError(status(err), b.explain(err, "list"))
	}
	for _, a := range listed {
		if a.Name != "" { // not a folder
			page.Files = append(page.Files, entry(a))
		}
	}
	return page, nil
}

func (b *backend) attributes(ctx context.Context, key string) (*storage.ObjectAttrs, error) {
	a, err := b.bucket.Object(key).Attrs(ctx)
	return a, b.readError(err)
}

func (b *backend) Stat(ctx context.Context, key string) (logstore.Entry, error) {
	a, err := b.attributes(ctx, key)
	if err != nil {
		return logstore.Entry{}, err
	}
	return entry(a), nil
}

// Tail sends two requests at once, because the response to a read lacks some fields of the entry.
func (b *backend) Tail(ctx context.Context, key string, n int64) (tail []byte, e logstore.Entry, err error) {
	var g errgroup.Group
	g.Go(func() (err error) {
		e, err = b.Stat(ctx, key)
		return err
	})
	var generation int64
	r, err := b.bucket.Object(key).ReadCompressed(true).NewRangeReader(ctx, -n, -1)
	if err == nil {
		generation = r.Attrs.Generation
		tail, _, err = objects.ReadTail(r, logstore.Entry{Size: r.Attrs.Size}, n)
		r.Close()
	}
	if statErr := g.Wait(); statErr != nil {
		return nil, e, statErr
	}
	if err != nil || strconv.FormatInt(generation, 10) != e.ETag { // an empty object, or a replaced one
		return nil, e, nil
	}
	return tail, e, nil
}

func (b *backend) Read(
	ctx context.Context, key string, offset, n int64, etag string,
) (_ io.ReadCloser, e logstore.Entry, err error) {
	e = logstore.Entry{Name: key, ETag: etag}
	if etag == "" { // the response to a read lacks some fields of the entry
		if e, err = b.Stat(ctx, key); err != nil {
			return nil, e, err
		}
	}
	generation, err := strconv.ParseInt(e.ETag, 10, 64)
	if err != nil {
		return nil, e, err
	}
	r, err := b.bucket.Object(key).Generation(generation).ReadCompressed(true).NewRangeReader(ctx, offset, n)
	if err != nil {
		return nil, e, b.readError(err)
	}
	return r, e, nil
}

// once returns the handle for a write that the library doesn't repeat.
func (b *backend) once(key string, c objects.Condition) *storage.ObjectHandle {
	object := b.bucket.Object(key).Retryer(storage.WithPolicy(storage.RetryNever))
	if c == objects.IfAbsent {
		return object.If(storage.Conditions{DoesNotExist: true})
	}
	return object
}

// errAppendable refuses to write to a zonal bucket. A reader could see half of a commit there.
var errAppendable = errors.New("objects of a zonal bucket are visible before they are complete: " +
	"keep tables that deltaskip writes in another kind of bucket")

func (b *backend) Put(ctx context.Context, key string, data []byte, c objects.Condition) (string, error) {
	w := b.once(key, c).NewWriter(ctx)
	if w.Append {
		return "", errAppendable
	}
	w.ChunkSize = 0 // sends a single request
	_, err := w.Write(data)
	if closed := w.Close(); closed != nil {
		err = closed // this error contains the server's response
	}
	return "", b.writeError(c, err)
}

func (b *backend) Delete(ctx context.Context, key string) error {
	err := b.bucket.Object(key).Delete(ctx) // without a generation, the library doesn't repeat it
	if status(err) == 0 {
		return objects.PartError(0, err)
	}
	return objects.ReadError(status(err), b.explain(err, "delete"))
}

func (b *backend) Encryption(ctx context.Context, key string) (string, error) {
	a, err := b.attributes(ctx, key)
	switch {
	case err != nil:
		return "", err
	case a.KMSKeyName != "":
		return "the key " + a.KMSKeyName, nil
	}
	return "a key that Google manages", nil
}
