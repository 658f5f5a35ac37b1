package s3store

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestArchivedObjectNeedsNoPermission(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	b := mocked(t, &http.Client{Transport: &http.Transport{}}, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>InvalidObjectState</Code><StorageClass>GLACIER</StorageClass></Error>")
	})
	_, err := b.client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: b.bucket, Key: new("a.parquet")})
	err = b.readError(err)
	if !errors.Is(err, logstore.ErrDenied) || !strings.Contains(err.Error(), "archived: restore it") {
		t.Errorf("want a denial with its remedy: %v", err)
	}
}

// A delete drops a denied file without reading it, so an error that may pass must not look like a denial.
func TestOnlyUnusableKeysAreDenied(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, tt := range []struct {
		status        int
		code, message string
		denied        bool
	}{
		{400, "KMS.DisabledException", "", true},
		{400, "KMS.KMSInvalidStateException", keyARN + " is pending deletion.", true},
		{400, "KMS.KMSInvalidStateException", keyARN + " is pending import.", true},
		{400, "KMS.KMSInvalidStateException", keyARN + " is disabled.", true},
		{400, "KMS.KMSInvalidStateException", "The key state is PendingReplicaDeletion.", true},
		{400, "KMS.KMSInvalidStateException", keyARN + " is unavailable.", false},
		{400, "KMS.KMSInvalidStateException", "The proxy didn't respond. Check whether it is disabled.", false},
		{400, "KMS.KMSInvalidStateException", "", false},
		{403, "kms:NotAuthorized", "", true},
		{500, "kms:DecryptionFailed", "", false},
		{500, "KMS.KMSInternalException", "", false},
		{503, "KMS.ThrottlingException", "", false},
		{400, "KMS.NotFoundException", "", true},
		{400, "KMS.AccessDeniedException", "", true},
		{400, "InvalidRequest", "The object was stored using a form of Server Side Encryption.", true},
		{400, "InvalidRequest", "Something else is wrong.", false},
		{400, "KMS.ThrottlingException", "", false},
		{400, "KMS.KeyUnavailableException", "", false},
		{400, "KMS.DependencyTimeoutException", "", false},
		{400, "KMS.KMSInternalException", "", false},
		{503, "KMS.KMSInvalidStateException", "", false},
	} {
		b := mocked(t, &http.Client{Transport: &http.Transport{}}, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", tt.code, tt.message)
		})
		_, err := b.client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: b.bucket, Key: new("a.parquet")}, once)
		if read := b.readError(err); errors.Is(read, logstore.ErrDenied) != tt.denied {
			t.Errorf("%+v: %v", tt, read)
		}
		write := b.writeError(objects.IfAbsent, err)
		if unknown := errors.Is(write, logstore.ErrOutcomeUnknown); unknown != (tt.status >= 500) {
			t.Errorf("%+v: only the status decides whether a write may have taken effect: %v", tt, write)
		}
	}
}
