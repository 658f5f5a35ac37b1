package s3store

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/internal/awserr"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/base/hedge"
)

// once turns off the library's retries.
func once(o *s3.Options) { o.RetryMaxAttempts = 1 }

// deniedTries limits how often a write is sent while its denial may pass.
const deniedTries = 3

// denialMayPass reports whether a write was denied by a server that may accept it at once. MinIO removes a folder with
// its last file, and answers AccessDenied to a write that is creating a file in that folder. The answer is the same as
// for a missing permission, and a proxy may hide that the server is MinIO. A denied request had no effect, so repeating
// it is safe for commits, too.
//
// That doesn't help the last request of a multipart upload, because MinIO has forgotten the parts by then.
func (b *backend) denialMayPass(err error) bool {
	return b.lookAlike && awserr.Code(err) == "AccessDenied"
}

// A quickRetryer repeats what the client's own retryer would, but without its waits of seconds. Package objects backs
// off if these tries fail.
type quickRetryer struct{ aws.Retryer }

// RetryDelay implements [aws.Retryer].
func (quickRetryer) RetryDelay(int, error) (time.Duration, error) {
	return rand.N(objects.LibraryWait), nil
}

// GetRetryToken implements [aws.Retryer].
func (r quickRetryer) GetRetryToken(ctx context.Context, failure error) (release func(error) error, err error) {
	hedge.Refused(ctx)
	return r.Retryer.GetRetryToken(ctx, failure)
}

// GetAttemptToken implements [aws.RetryerV2]. The adaptive mode limits its rate here.
func (r quickRetryer) GetAttemptToken(ctx context.Context) (release func(error) error, err error) {
	if newer, ok := r.Retryer.(aws.RetryerV2); ok {
		return newer.GetAttemptToken(ctx)
	}
	return r.GetInitialToken(), nil
}
