package s3store

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/deltaskip/deltaskip/cloud/internal/awserr"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// S3 passes on the errors of KMS with the prefix "KMS." and the status 400. MinIO has codes of its own.
const (
	amazonKMSPrefix = "KMS."
	minioKMSPrefix  = "kms:"

	// invalidKeyState may last or pass. For keys in CloudHSM or in an external key store, it reports any failure,
	// including those of the connection. Only the message tells them apart.
	invalidKeyState = "KMS.KMSInvalidStateException"
)

// unusableKey has the errors that last until a person acts.
var unusableKey = []string{
	"KMS.AccessDeniedException",
	"KMS.DisabledException",
	"KMS.IncorrectKeyException",
	"KMS.InvalidCiphertextException",
	"KMS.InvalidKeyUsageException",
	"KMS.NotFoundException",
	"kms:InvalidCiphertextException", // another key has the same name
	"kms:KeyNotFound",
}

// lastingKeyStates are the states of a key that last until a person acts, in lower case and without spaces. The state
// Unavailable isn't among them, because a key store is also disconnected for its maintenance.
var lastingKeyStates = []string{"pendingdeletion", "pendingreplicadeletion", "pendingimport"}

// passingKMSErrors has the errors for which KMS asks for a retry.
var passingKMSErrors = []string{
	"KMS.DependencyTimeoutException",
	"KMS.KMSInternalException",
	"KMS.KeyUnavailableException",
	"KMS.ThrottlingException",
	"ThrottlingException", // KMS's own spelling, in case a server adds no prefix
	invalidKeyState,
}

// isAboutKey reports whether an error concerns the key that encrypts an object.
func isAboutKey(code, message string) bool {
	return strings.HasPrefix(code, amazonKMSPrefix) || strings.HasPrefix(code, minioKMSPrefix) ||
		slices.Contains(passingKMSErrors, code) || strings.Contains(message, "kms:") // an ARN, or a permission
}

// adviseOnKey is like [backend.advise] for an error about a key. A delete drops a denied file without reading it, so an
// error that may pass must not match ErrDenied.
func adviseOnKey(status int, code, message string) (advice string, kind error) {
	advice = "check kmskeyid, and the permissions kms:GenerateDataKey and kms:Decrypt for the key: " + message
	switch {
	case status == http.StatusForbidden:
		return advice, logstore.ErrDenied
	case status != http.StatusBadRequest: // the status decides. After 5xx, a write may have taken effect
		return advice, nil
	case slices.Contains(unusableKey, code), code == invalidKeyState && namesLastingState(message):
		return advice, logstore.ErrDenied
	case slices.Contains(passingKMSErrors, code):
		return "KMS can't use the key now: if that lasts, check its quotas and the key's store: " + message,
			objects.ErrLater
	}
	return advice, nil
}

// namesLastingState reports whether a message is like "ARN is pending deletion." or "ARN is disabled.".
func namesLastingState(message string) bool {
	text := strings.ReplaceAll(strings.ToLower(message), " ", "")
	inText := func(state string) bool { return strings.Contains(text, state) }
	// Messages about an external key store list a disabled key as one of several possible causes.
	isDisabled := strings.HasPrefix(text, "arn:") && strings.Contains(text, "isdisabled")
	return isDisabled || slices.ContainsFunc(lastingKeyStates, inText)
}

// statusOf is like [awserr.Status], but returns 400 for MinIO's missing key, as S3 does. MinIO's own status is 404,
// which would mean that the object or the upload is missing.
func statusOf(err error) int {
	status := awserr.Status(err)
	if status == http.StatusNotFound && strings.HasPrefix(codeOf(err), minioKMSPrefix) {
		return http.StatusBadRequest
	}
	return status
}

// codeOf is like [awserr.Code], but also finds MinIO's errors about keys in the response to a HEAD, which has no body.
func codeOf(err error) string {
	if r, ok := errors.AsType[*awshttp.ResponseError](err); ok && r.Response != nil {
		if code := r.Response.Header.Get("X-Minio-Error-Code"); strings.HasPrefix(code, minioKMSPrefix) {
			return code
		}
	}
	return awserr.Code(err)
}
