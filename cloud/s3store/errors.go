package s3store

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

func (b *backend) readError(err error) error {
	return objects.ReadError(statusOf(err), b.explain(err))
}

func (b *backend) partError(err error) error {
	return objects.PartError(statusOf(err), b.explain(err))
}

func (b *backend) writeError(c objects.Condition, err error) error {
	status := statusOf(err)
	err = b.explain(err)
	if errors.Is(err, objects.ErrLater) { // the server didn't get the whole request, or got no key for it
		return objects.NotWritten(err)
	}
	return objects.WriteError(status, c, err)
}

// explain explains the errors that a wrong URL, setting or permission causes. It returns other errors as they are.
func (b *backend) explain(err error) error {
	if err == nil {
		return nil
	}
	advice, kind := b.advise(err)
	if advice == "" {
		return err
	}
	o := b.client.Options()
	at := cmp.Or(b.endpoint, aws.ToString(o.BaseEndpoint), "Amazon S3 in "+o.Region)
	text := fmt.Sprintf("bucket %s at %s: %s", *b.bucket, at, advice)
	if code := codeOf(err); code != "" {
		text += " (" + code + ")"
	}
	return objects.Explain(text, errors.Join(kind, err))
}

// advise returns what to do about an error, or an empty string. kind is an error that the result must match, or nil.
func (b *backend) advise(err error) (advice string, kind error) {
	code := codeOf(err)
	status := statusOf(err)
	switch code {
	case "NoSuchBucket":
		return "there is no such bucket", nil
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken":
		return "the server doesn't accept the credentials: " +
			"check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or the profile", logstore.ErrDenied
	case "ExpiredToken", "TokenRefreshRequired", "RequestExpired": // with status 400
		return "the credentials have expired: get new ones", objects.ErrExpired
	case "RequestTimeout", "IncompleteBody": // with status 400
		return "the connection stalled or broke while the request was sent", objects.ErrLater
	case "InvalidObjectState":
		return "the object is archived: restore it, and exempt the table from archiving", logstore.ErrDenied
	case "RequestTimeTooSkewed":
		return "this machine's clock is wrong", nil
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "MovedPermanently":
		return "the bucket is in another region: add ?region=" + bucketRegion(err) + " to the URL", nil
	case "NotImplemented":
		return "the store doesn't support conditional writes, a checksum, or the encryption that ssetype asks for", nil
	}
	var operation *smithy.OperationError
	var api smithy.APIError
	if !errors.As(err, &operation) || !errors.As(err, &api) {
		return "", nil
	}
	switch {
	case isAboutKey(code, api.ErrorMessage()):
		return adviseOnKey(status, code, api.ErrorMessage())
	case code == "InvalidRequest" && strings.Contains(api.ErrorMessage(), needsCustomerKey):
		return "the object is encrypted with a key that its writer provided (SSE-C): " +
			"copy it with that key to another kind of encryption", logstore.ErrDenied
	case status == http.StatusForbidden, status == http.StatusUnauthorized:
		return b.adviseOnDenial(operation.Operation()), logstore.ErrDenied
	case status == http.StatusBadRequest && operation.Operation() == "HeadObject": // the response has no body
		return "the request was rejected without a reason: the credentials may have expired", objects.ErrExpired
	}
	return "", nil
}

// needsCustomerKey is in the response to a read that lacks the object's key. That error has no code of its own.
const needsCustomerKey = "stored using a form of Server Side Encryption"

// adviseOnDenial lists the causes of status 403. S3 doesn't say which one applies.
func (b *backend) adviseOnDenial(operation string) string {
	permission := cmp.Or(permissions[operation], operation)
	if b.directory {
		permission = "s3express:CreateSession"
	}
	advice := "access denied: the credentials need the permission " + permission
	if permission == "s3:PutObject" && b.encryption == "" {
		advice += "; the bucket's policy may demand ssetype and kmskeyid"
	}
	if !b.requesterPays {
		advice += "; if the requester pays for this bucket, add requester_pays=true to the URL"
	}
	return advice
}

// permissions maps operations to the permissions that they need.
var permissions = map[string]string{
	"ListObjectsV2":           "s3:ListBucket",
	"HeadObject":              "s3:GetObject (and s3:ListBucket, to learn that a file is missing)",
	"GetObject":               "s3:GetObject (and s3:ListBucket, to learn that a file is missing)",
	"PutObject":               "s3:PutObject",
	"CreateMultipartUpload":   "s3:PutObject",
	"UploadPart":              "s3:PutObject",
	"CompleteMultipartUpload": "s3:PutObject",
	"AbortMultipartUpload":    "s3:AbortMultipartUpload",
	"ListMultipartUploads":    "s3:ListBucketMultipartUploads",
	"ListParts":               "s3:ListMultipartUploadParts",
	"DeleteObject":            "s3:DeleteObject",
}

// bucketRegion returns the region of the bucket, or a placeholder if the response lacks it.
func bucketRegion(err error) string {
	if r, ok := errors.AsType[*awshttp.ResponseError](err); ok && r.Response != nil {
		return cmp.Or(r.Response.Header.Get("X-Amz-Bucket-Region"), "REGION")
	}
	return "REGION"
}
