package cloud_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud"
	"github.com/deltaskip/deltaskip/cloud/azurestore"
	"github.com/deltaskip/deltaskip/cloud/gcsstore"
	"github.com/deltaskip/deltaskip/cloud/hdfsstore"
	"github.com/deltaskip/deltaskip/cloud/s3store"
	"github.com/deltaskip/deltaskip/logstore"
)

// Each URL is refused before a client is made.
func TestErrorsRepeatNoSecretOfAURL(t *testing.T) {
	ctx := t.Context()
	failure := func(_ any, err error) error { return err }
	for _, url := range []string{
		"s3://key:SECRET/x@lake/t", "s3a://key:SECRET@lake/t?misspelled=1", "gs://lake/t?X-Goog-Signature=SECRET",
		"azblob://lake/t?sv=1&sig=SECRET", "hdfs://user:SECRET%zz@127.0.0.1/t", "ftp://user:SECRET@127.0.0.1/t",
		"https://127.0.0.1/t?sig=SECRET", "file://user:SECRET@127.0.0.1/t", "uc://user:SECRET@a.b.c",
	} {
		if _, err := cloud.Open(ctx, url); !errors.Is(err, cloud.ErrURL) {
			t.Errorf("%s: got %v", url, err)
		}
		for parser, err := range map[string]error{
			"cloud":     failure(cloud.Open(ctx, url)),
			"S3":        failure(s3store.Open(ctx, url, s3store.Options{})),
			"Google":    failure(gcsstore.Open(ctx, url, gcsstore.Options{})),
			"Azure":     failure(azurestore.Open(ctx, url, azurestore.Options{})),
			"HDFS":      failure(hdfsstore.Open(ctx, url, hdfsstore.Options{})),
			"location":  failure(s3store.Storage("")(ctx, url, nil)),
			"directory": failure(logstore.OpenLocal(url)),
			"server":    failure(catalog.NewClient(url, catalog.ClientOptions{})),
			"name":      failure(catalog.ParseName(url)),
		} {
			if err == nil || strings.Contains(err.Error(), "SECRET") {
				t.Errorf("%s, %s: got %v", parser, url, err)
			}
		}
	}
	_, err := s3store.Storage("endpoint=user:SECRET@127.0.0.1:1")(ctx, "s3://lake/t", nil)
	if !errors.Is(err, cloud.ErrURL) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("the parameters for a catalog's table: got %v", err)
	}
}
