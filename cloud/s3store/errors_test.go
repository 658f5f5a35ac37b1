package s3store

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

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
