package gcsstore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"cloud.google.com/go/storage"
	"github.com/googleapis/gax-go/v2"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// parts is a resumable upload by Google's writer. It implements [objects.Parts].
//
// A writer needs its condition before the first byte. So an object that may get a condition is written under a
// temporary name, and then copied within the bucket, which moves no data. Data files have no condition and skip this
// step: the bucket would bill the deleted copy for as long as it keeps deleted objects.
type parts struct {
	b      *backend
	plan   objects.Plan
	temp   string // empty if the writer creates the object itself
	writer *storage.Writer
	stored bool // the writer has succeeded
}

const (
	// chunkPatience is for how long a chunk is repeated after an error.
	chunkPatience = 2 * time.Minute
	// A chunk without a response is sent again after chunkPatience, plus its time at slowestRate, in bytes a second.
	// That cancels the first copy, so an upload on a slower line would never end.
	slowestRate = 32 << 10
	// refusedTokens is how often an upload goes on after its token was refused. The next request may get a new one.
	refusedTokens = 3
)

func (b *backend) Begin(ctx context.Context, plan objects.Plan) (objects.Parts, error) {
	p := &parts{b: b, plan: plan}
	key := plan.Key
	if !plan.Unconditional {
		p.temp = objects.TemporaryName(plan.Key)
		key = p.temp
	}
	failures := &failures{}
	// Without a condition, the library would not repeat the request that starts the upload.
	p.writer = b.bucket.Object(key).Retryer(
		storage.WithPolicy(storage.RetryAlways), storage.WithErrorFunc(failures.mayPass),
		storage.WithMaxAttempts(int(objects.Writes.Tries)),
		storage.WithBackoff(gax.Backoff{Initial: objects.Writes.First, Max: objects.Writes.Longest}),
	).NewWriter(ctx)
	if p.writer.Append {
		return nil, errAppendable
	}
	p.writer.ChunkSize = plan.ChunkBytes
	p.writer.ChunkTransferTimeout = chunkPatience + time.Duration(plan.ChunkBytes/slowestRate)*time.Second
	p.writer.ChunkRetryDeadline = 2*p.writer.ChunkTransferTimeout + chunkPatience // allows three tries
	p.writer.ProgressFunc = func(int64) { failures.since.Store(nil) }
	p.writer.Metadata = map[string]string{objects.UploadIDKey: plan.ID}
	return p, nil
}

// failures limits the retries of an upload after errors. The library's deadline is too long for that, because it has to
// outlast a timeout.
type failures struct {
	refusals int
	since    atomic.Pointer[time.Time] // the first error of the current chunk
}

// mayPass reports whether to repeat a request.
func (f *failures) mayPass(err error) bool {
	if status(err) == http.StatusUnauthorized {
		f.refusals++
		return f.refusals <= refusedTokens
	}
	if !storage.ShouldRetry(err) {
		return false
	}
	if first := f.since.Load(); first != nil {
		return time.Since(*first) < chunkPatience
	}
	f.since.Store(new(time.Now()))
	return true
}

func (p *parts) Send(_ context.Context, _ int, data []byte) error {
	_, err := p.writer.Write(data)
	return objects.RequestError(status(err), p.b.explain(err, "create"))
}

func (p *parts) Finish(ctx context.Context, c objects.Condition) error {
	if !p.stored {
		if err := p.closeWriter(ctx); err != nil {
			return fmt.Errorf("%w: %w", objects.ErrSpent, err)
		}
		p.stored = true
	}
	if p.temp == "" {
		return nil
	}
	_, err := p.b.once(p.plan.Key, c).CopierFrom(p.b.bucket.Object(p.temp)).Run(ctx) // copies the metadata, too
	return p.b.writeError(c, err)
}

// closeWriter sends the last chunk.
func (p *parts) closeWriter(ctx context.Context) error {
	err := p.writer.Close()
	if err == nil {
		return nil
	}
	// The library may have sent the chunk several times, and reports only the last answer.
	if p.temp == "" {
		return fmt.Errorf("%w: %v", logstore.ErrOutcomeUnknown, p.b.explain(err, "create"))
	}
	if own, _ := p.wrote(ctx, p.temp); own {
		return nil
	}
	return objects.RequestError(status(err), p.b.explain(err, "create"))
}

func (p *parts) Landed(ctx context.Context) (bool, error) { return p.wrote(ctx, p.plan.Key) }

// wrote reports whether this upload has created the object with a key.
func (p *parts) wrote(ctx context.Context, key string) (bool, error) {
	a, err := p.b.attributes(ctx, key)
	return err == nil && a.Metadata[objects.UploadIDKey] == p.plan.ID, err
}

// Release has nothing to do for the writer, whose context has ended. Google doesn't list or bill an unfinished
// resumable upload, and drops it after a week.
func (p *parts) Release(ctx context.Context) error {
	if p.temp == "" {
		return nil
	}
	if err := p.b.Delete(ctx, p.temp); !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	return nil
}
