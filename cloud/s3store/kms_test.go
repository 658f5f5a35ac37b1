package s3store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

const keyARN = "arn:aws:kms:us-east-1:111122223333:key/1"

// A failure is the response to a request that fails.
type failure struct {
	status        int
	code, message string
}

var (
	throttled   = failure{400, "KMS.ThrottlingException", "You have exceeded the rate at which you may call KMS."}
	serverError = failure{500, "InternalError", ""}

	passingFailures = []failure{
		throttled,
		{400, "KMS.KeyUnavailableException", ""},
		{400, invalidKeyState, "AWS KMS cannot communicate with the external key store proxy."},
	}
	lastingFailures = []failure{
		{400, invalidKeyState, keyARN + " is pending deletion."},
		{400, "kms:InvalidCiphertextException", "failed to decrypt ciphertext"},
		{404, "kms:KeyNotFound", "key with given key ID does not exist"},
	}
)

// A failingBucket is an HTTP client that needs no connection. It fails the first requests of one operation.
type failingBucket struct {
	operation string
	failures  []failure // the last one repeats if forever is set
	forever   bool
	empty     bool // reads find no object

	mu       sync.Mutex
	requests int // of the operation
}

func operationOf(r *http.Request) string {
	query := r.URL.Query()
	switch {
	case query.Has("list-type"):
		return "list"
	case query.Has("uploads"):
		return r.Method + " uploads"
	case query.Has("uploadId"):
		return r.Method + " upload"
	}
	return r.Method
}

func (b *failingBucket) nextFailure(operation string) (f failure, fails bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if operation != b.operation {
		return failure{404, "NoSuchKey", ""}, b.empty && (operation == "GET" || operation == "HEAD")
	}
	b.requests++
	return b.failures[min(b.requests, len(b.failures))-1], b.forever || b.requests <= len(b.failures)
}

func (b *failingBucket) Do(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return nil, err
		}
	}
	w := httptest.NewRecorder()
	switch f, fails := b.nextFailure(operationOf(r)); {
	case !fails:
		fmt.Fprint(w, "<Result><UploadId>1</UploadId></Result>")
	case r.Method == http.MethodHead:
		w.Header().Set("X-Minio-Error-Code", f.code)
		w.WriteHeader(f.status)
	default:
		w.WriteHeader(f.status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", f.code, f.message)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

// play makes a call in simulated time, so that retries don't wait.
func (b *failingBucket) play(t *testing.T, call storeCall) (err error) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	synctest.Test(t, func(t *testing.T) {
		store, openErr := New(s3.New(s3.Options{
			BaseEndpoint: aws.String("http://127.0.0.1:1"), Region: "us-east-1", UsePathStyle: true,
			Credentials: aws.AnonymousCredentials{}, HTTPClient: b,
			RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		}), "lake", "t", Options{})
		if openErr != nil {
			t.Fatal(openErr)
		}
		defer store.Close()
		err = call(t.Context(), store)
	})
	return err
}

type storeCall func(context.Context, logstore.Store) error

func createFile(ctx context.Context, s logstore.Store) error {
	return s.PutIfAbsent(ctx, "a", []byte("x"))
}

func createCommit(ctx context.Context, s logstore.Store) error {
	return s.PutIfAbsent(ctx, deltalog.CommitName(1), []byte("{}"))
}

// inParts returns a call that uploads a file in two parts, and then ends the upload.
func inParts(end func(logstore.Upload) error) storeCall {
	return func(ctx context.Context, s logstore.Store) error {
		u, err := s.(logstore.Creator).Create(ctx, "a")
		if err != nil {
			return err
		}
		defer u.Discard()
		if _, err := u.Write(make([]byte, objects.PartBytes+1)); err != nil {
			return err
		}
		return end(u)
	}
}

var uploadIfAbsent = inParts(func(u logstore.Upload) error { return u.(logstore.AbsentUpload).CommitIfAbsent() })

// callsByOperation has a call for each operation.
var callsByOperation = map[string]storeCall{
	"GET": func(ctx context.Context, s logstore.Store) error {
		_, _, err := s.Get(ctx, "a", 100)
		return err
	},
	"list": func(ctx context.Context, s logstore.Store) error {
		for _, err := range s.List(ctx, deltalog.Dir, "") {
			return err
		}
		return nil
	},
	"PUT":           createFile,
	"DELETE":        func(ctx context.Context, s logstore.Store) error { return s.Delete(ctx, "a") },
	"POST uploads":  uploadIfAbsent,
	"PUT upload":    uploadIfAbsent,
	"POST upload":   uploadIfAbsent,
	"DELETE upload": inParts(func(u logstore.Upload) error { return u.(storekind.PartUpload).Abort() }),
}

func TestPassingErrorsOfKMSAreRetried(t *testing.T) {
	for operation, call := range callsByOperation {
		for _, f := range passingFailures {
			brief := &failingBucket{operation: operation, failures: []failure{f, f}, empty: true}
			if err := brief.play(t, call); err != nil {
				t.Errorf("%s after %s twice: %v", operation, f.code, err)
			}
			endless := &failingBucket{operation: operation, failures: []failure{f}, forever: true, empty: true}
			err := endless.play(t, call)
			if !errors.Is(err, objects.ErrLater) || errors.Is(err, logstore.ErrDenied) {
				t.Errorf("%s after %s for good: %v", operation, f.code, err)
			}
		}
	}
}

func TestUnusableKeysAreNoMissingFiles(t *testing.T) {
	check := func(operation string, call storeCall, f failure) {
		bucket := &failingBucket{operation: operation, failures: []failure{f}, forever: true, empty: true}
		err := bucket.play(t, call)
		misleading := errors.Is(err, logstore.ErrNotFound) || errors.Is(err, logstore.ErrOutcomeUnknown) ||
			errors.Is(err, objects.ErrLater)
		if misleading || !errors.Is(err, logstore.ErrDenied) || !strings.Contains(err.Error(), "check kmskeyid") {
			t.Errorf("%s after %s: %v", operation, f.code, err)
		}
	}
	open := func(ctx context.Context, s logstore.Store) error {
		_, err := s.Open(ctx, "a")
		return err
	}
	for _, f := range lastingFailures {
		for operation, call := range callsByOperation {
			check(operation, call, f)
		}
		check("PUT", createCommit, f)
		if strings.HasPrefix(f.code, minioKMSPrefix) {
			check("HEAD", open, f)
		}
	}
}

// The committer retries a commit, and the store doesn't. It has to know whether the request had an effect.
func TestThrottledCommitIsNotWritten(t *testing.T) {
	bucket := &failingBucket{operation: "PUT", failures: []failure{throttled}}
	err := bucket.play(t, createCommit)
	if !errors.Is(err, logstore.ErrNotWritten) || errors.Is(err, logstore.ErrOutcomeUnknown) || bucket.requests != 1 {
		t.Errorf("%d requests: %v", bucket.requests, err)
	}
}

func TestErrorOfKMSDoesNotSettleAnEarlierRequest(t *testing.T) {
	for operation, call := range map[string]storeCall{"PUT": createFile, "POST upload": uploadIfAbsent} {
		for _, f := range append([]failure{throttled}, lastingFailures...) {
			failures := []failure{serverError, f}
			bucket := &failingBucket{operation: operation, failures: failures, forever: true, empty: true}
			err := bucket.play(t, call)
			if !errors.Is(err, logstore.ErrOutcomeUnknown) || errors.Is(err, logstore.ErrNotWritten) {
				t.Errorf("%s after a server error and %s: %v", operation, f.code, err)
			}
		}
	}
}

func TestThrottledWriteCanStillLose(t *testing.T) {
	for operation, call := range map[string]storeCall{"PUT": createFile, "POST upload": uploadIfAbsent} {
		failures := []failure{throttled, {412, "PreconditionFailed", ""}}
		bucket := &failingBucket{operation: operation, failures: failures, empty: true}
		if err := bucket.play(t, call); !errors.Is(err, logstore.ErrExists) {
			t.Errorf("%s: %v", operation, err)
		}
	}
}
