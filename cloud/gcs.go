package cloud

import (
	"context"
	"errors"
	"io"
	"net/url"
	"strconv"

	"cloud.google.com/go/storage"
	_ "gocloud.dev/blob/gcsblob" // registers gs:// URLs
	"golang.org/x/sync/errgroup"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/iterator"

	"github.com/deltaskip/deltaskip/logstore"
)

type gcsBackend struct{ bucket *storage.BucketHandle }

func openGCS(ctx context.Context, u *url.URL) (backend, func() error, error) {
	var client *storage.Client
	closeBucket, err := openBucket(ctx, u, &client)
	if err != nil {
		return nil, nil, err
	}
	return &gcsBackend{client.Bucket(u.Host)}, closeBucket, nil
}

func gcsStatus(err error) int {
	var e *googleapi.Error
	if errors.As(err, &e) {
		return e.Code
	}
	if errors.Is(err, storage.ErrObjectNotExist) {
		return 404
	}
	return 0
}

// gcsEntry describes an object. It uses the generation as ETag, because the generation changes with the contents, and
// reads can request a specific one.
func gcsEntry(a *storage.ObjectAttrs) logstore.Entry {
	return logstore.Entry{Name: a.Name, Size: a.Size, ModTime: a.Updated, ETag: strconv.FormatInt(a.Generation, 10)}
}

func (b *gcsBackend) list(ctx context.Context, prefix, delimiter, startAfter string, yield func(logstore.Entry) bool) error {
	objects := b.bucket.Objects(ctx, &storage.Query{Prefix: prefix, Delimiter: delimiter, StartOffset: startAfter})
	for {
		a, err := objects.Next()
		switch {
		case errors.Is(err, iterator.Done):
			return nil
		case err != nil:
			return listError(gcsStatus(err), b.explain(err))
		case a.Name == "": // a folder
			continue
		}
		if !yield(gcsEntry(a)) {
			return nil
		}
	}
}

func (b *gcsBackend) stat(ctx context.Context, key string) (logstore.Entry, error) {
	a, err := b.bucket.Object(key).Attrs(ctx)
	if err != nil {
		return logstore.Entry{}, readError(gcsStatus(err), b.explain(err))
	}
	return gcsEntry(a), nil
}

// tail sends two requests at once, because the response to a read lacks some fields of the entry.
func (b *gcsBackend) tail(ctx context.Context, key string, n int64) (tail []byte, e logstore.Entry, err error) {
	object := b.bucket.Object(key)
	var g errgroup.Group
	g.Go(func() (err error) {
		e, err = b.stat(ctx, key)
		return err
	})
	var generation int64
	r, err := object.ReadCompressed(true).NewRangeReader(ctx, -n, -1)
	if err == nil {
		generation = r.Attrs.Generation
		tail, _, err = readTail(r, logstore.Entry{Size: r.Attrs.Size}, n)
		r.Close()
	}
	if statErr := g.Wait(); statErr != nil {
		return nil, e, statErr
	}
	if err != nil || strconv.FormatInt(generation, 10) != e.ETag { // such as an empty object, or one that was replaced in between
		return nil, e, nil
	}
	return tail, e, nil
}

func (b *gcsBackend) read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error) {
	object := b.bucket.Object(key)
	if etag == "" { // the response to a read lacks some fields of the entry
		a, err := object.Attrs(ctx)
		if err != nil {
			return nil, logstore.Entry{}, readError(gcsStatus(err), b.explain(err))
		}
		r, err := object.Generation(a.Generation).ReadCompressed(true).NewRangeReader(ctx, offset, n)
		return r, gcsEntry(a), readError(gcsStatus(err), b.explain(err))
	}
	generation, err := strconv.ParseInt(etag, 10, 64)
	if err != nil {
		return nil, logstore.Entry{}, err
	}
	r, err := object.Generation(generation).ReadCompressed(true).NewRangeReader(ctx, offset, n)
	if err != nil {
		return nil, logstore.Entry{}, readError(gcsStatus(err), b.explain(err))
	}
	return r, logstore.Entry{Name: key, Size: r.Attrs.Size, ModTime: r.Attrs.LastModified, ETag: etag}, nil
}

func (*gcsBackend) readsEarly() bool { return false } // the client may speak HTTP/2

func (b *gcsBackend) put(ctx context.Context, key string, data []byte, ifAbsent bool) error {
	object := b.bucket.Object(key).Retryer(storage.WithPolicy(storage.RetryNever))
	if ifAbsent {
		object = object.If(storage.Conditions{DoesNotExist: true})
	}
	w := object.NewWriter(ctx)
	w.ChunkSize = 0 // sends a single request
	_, err := w.Write(data)
	if closed := w.Close(); closed != nil {
		err = closed // this error contains the server's response
	}
	return writeError(gcsStatus(err), ifAbsent, b.explain(err))
}

func (b *gcsBackend) delete(ctx context.Context, key string) error {
	err := b.bucket.Object(key).Delete(ctx)
	return readError(gcsStatus(err), b.explain(err))
}

// gcsParts writes an object under a temporary name, because a writer needs the condition before the first part. Copying it to
// its name, within the bucket, moves no data.
type gcsParts struct {
	b         *gcsBackend
	temp, key string
	w         *storage.Writer
	cancel    context.CancelFunc
}

func (b *gcsBackend) begin(ctx context.Context, key string) (parts, error) {
	p := &gcsParts{b: b, temp: temporaryName(key), key: key}
	ctx, p.cancel = context.WithCancel(ctx)
	p.w = b.bucket.Object(p.temp).NewWriter(ctx)
	p.w.ChunkSize = partSize
	return p, nil
}

func (p *gcsParts) send(_ context.Context, data []byte) error {
	_, err := p.w.Write(data)
	return p.b.explain(err)
}

func (p *gcsParts) finish(ctx context.Context, ifAbsent bool) error {
	if err := p.w.Close(); err != nil {
		return final(p.b.explain(err))
	}
	to := p.b.bucket.Object(p.key).Retryer(storage.WithPolicy(storage.RetryNever))
	if ifAbsent {
		to = to.If(storage.Conditions{DoesNotExist: true})
	}
	_, err := to.CopierFrom(p.b.bucket.Object(p.temp)).Run(ctx)
	if err = writeError(gcsStatus(err), ifAbsent, p.b.explain(err)); err == nil {
		p.abort()
	}
	return err
}

func (p *gcsParts) abort() {
	p.cancel() // ends the writer
	ctx, cancel := context.WithTimeout(context.Background(), firstPatience)
	defer cancel()
	_ = p.b.bucket.Object(p.temp).Delete(ctx) // the cleanup of the log deletes it otherwise
}
