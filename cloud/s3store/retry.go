package s3store

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/internal/awserr"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// once turns off the library's retries.
func once(o *s3.Options) { o.RetryMaxAttempts = 1 }

// deniedTries is the maximum number of requests for a write that a look-alike of S3 denies.
//
// MinIO removes a folder with its last file, and answers AccessDenied to a concurrent write into that folder. The
// answer is the same as for a missing permission, and a proxy may hide that the server is MinIO. A denied request had
// no effect, so repeating it is safe for commits, too.
//
// CompleteMultipartUpload isn't repeated, because MinIO has deleted the parts' metadata by then.
const deniedTries = 3

// deniedByLookAlike reports whether a server other than Amazon's has answered AccessDenied. It looks at the request,
// because a client's resolver may choose any endpoint.
func deniedByLookAlike(err error) bool {
	var r *awshttp.ResponseError
	if awserr.Code(err) != "AccessDenied" || !errors.As(err, &r) || r.Response.Request == nil {
		return false
	}
	return !isAmazon(r.Response.Request.URL.String())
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
